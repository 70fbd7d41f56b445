/* SPDX-License-Identifier: Apache-2.0 */
#include "base/pool.h"

#include <assert.h>
#include <limits.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/cond.h"
#include "base/file.h"
#include "base/turns.h"

#define TENANT_TIMES 3 /* a tenant has fewer threads than so many times those that it leaves free */
#define NICENESS     5 /* a third of the processor, beside a thread of another pool that wants all of it, too */

#define ELASTIC_THREADS_MAX 768
#define SPARE_MS            500
#define ELASTIC_SHARE       8 /* an elastic pool takes an eighth of the files and threads that the process may have */
#define FILES_PER_THREAD    3 /* a connection, and libcurl's socket pair */

#define URGENT_RESERVE     8 /* urgent jobs beyond their share leave an eighth of the threads to others */
#define PENDING_PER_THREAD 2 /* a line's share and the jobs that it still runs then leave room for other lines */

/*
 * A job that has a thread is BUSY. It is also ACTIVE, except between pool_wait_begin() and pool_wait_end(). It is
 * PENDING from pool_pending_begin() to pool_pending_end() or pool_rerun().
 */
enum state { BUSY, ACTIVE, PENDING, STATES };

struct job {
    struct turn turn; /* first: a turn is its job */
    void (*fn)(void *arg);
    void *arg;
};

/* What the lines of one tenant have together. */
struct tenant {
    uint64_t id;
    int n_lines, n[STATES];
};

/* Somebody's work, as long as there is any. */
struct line {
    TAILQ_ENTRY(line) link;
    char *whose; /* or NULL */
    struct tenant *tenant;
    struct turns jobs;
    STAILQ_HEAD(fifo, turn) urgent, reruns; /* they go before the jobs, in this order */
    int n[STATES];
};

struct pool {
    char name[16];
    pthread_mutex_t mutex;
    pthread_cond_t wake, ended;
    TAILQ_HEAD(lines, line) lines; /* whose turn it was last stands behind the others */
    int n[STATES], max[STATES];
    int n_threads, n_idle; /* a thread that is starting counts as idle */
    pthread_t last_ended;  /* each thread that ends joins the one before it */
    bool has_ended;
    bool is_behind;
    int niceness; /* absolute, because a thread inherits that of the one that starts it */
    bool stopping;
};

struct pool_pending {
    struct pool *pool;
    struct line *line;
};

/* The job of this thread. */
static _Thread_local struct {
    struct pool *pool;
    struct line *line;
    int n_waits; /* nested */
} current;

struct pool *pool_new(const char *name, int threads)
{
    struct pool *pool = must_have(calloc(1, sizeof *pool));
    snprintf(pool->name, sizeof pool->name, "%s", name);
    pthread_mutex_init(&pool->mutex, NULL);
    cond_init(&pool->wake);
    pthread_cond_init(&pool->ended, NULL);
    TAILQ_INIT(&pool->lines);
    pool->max[BUSY] = pool->max[ACTIVE] = threads;
    pool->max[PENDING] = INT_MAX / TENANT_TIMES; /* no limit */
    return pool;
}

struct pool *pool_new_behind(const char *name, int threads)
{
    struct pool *pool = pool_new(name, threads);
    pool->is_behind = true;
    pool->niceness = getpriority(PRIO_PROCESS, (id_t)gettid()) + NICENESS;
    return pool;
}

static rlim_t process_limit(int resource)
{
    struct rlimit limit;
    return getrlimit(resource, &limit) == 0 ? limit.rlim_cur : RLIM_INFINITY;
}

static rlim_t container_thread_limit(void)
{
    struct buf text = BUF_INIT;
    rlim_t limit =
        file_read("/sys/fs/cgroup/pids.max", 4096, &text, NULL) == OK ? strtoul(buf_str(&text), NULL, 10) : 0;
    buf_close(&text);
    return limit > 0 ? limit : RLIM_INFINITY;
}

struct pool *pool_new_elastic(const char *name, int threads)
{
    const rlim_t limits[] = {process_limit(RLIMIT_NOFILE) / FILES_PER_THREAD, process_limit(RLIMIT_NPROC),
                             container_thread_limit()};
    struct pool *pool = pool_new(name, threads);
    rlim_t max = ELASTIC_THREADS_MAX;
    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++)
        max = MIN(max, limits[i] / ELASTIC_SHARE);
    pool->max[BUSY] = MAX(threads, (int)max);
    pool->max[PENDING] = PENDING_PER_THREAD * pool->max[BUSY];
    return pool;
}

/* ---- Lines ---- */

static bool is_same(const char *a, const char *b)
{
    return a == b || (a != NULL && b != NULL && strcmp(a, b) == 0);
}

static struct line *line_find(struct pool *pool, const char *whose)
{
    struct line *line;
    TAILQ_FOREACH(line, &pool->lines, link)
    {
        if (is_same(line->whose, whose))
            break;
    }
    return line;
}

static struct tenant *tenant_join(struct pool *pool, uint64_t id)
{
    struct line *line = TAILQ_FIRST(&pool->lines);
    while (line != NULL && line->tenant->id != id)
        line = TAILQ_NEXT(line, link);
    struct tenant *tenant = line != NULL ? line->tenant : must_have(calloc(1, sizeof *tenant));
    tenant->id = id;
    tenant->n_lines++;
    return tenant;
}

static struct line *line_new(struct pool *pool, const char *whose)
{
    struct line *line = calloc(1, sizeof *line);
    if (line == NULL || (whose != NULL && (line->whose = strdup(whose)) == NULL))
        abort();
    line->tenant = tenant_join(pool, TURNS_TENANT_OF(turns_client(whose)));
    turns_init(&line->jobs);
    STAILQ_INIT(&line->urgent);
    STAILQ_INIT(&line->reruns);
    TAILQ_INSERT_TAIL(&pool->lines, line, link);
    return line;
}

static struct line *line_get(struct pool *pool, const char *whose)
{
    struct line *line = line_find(pool, whose);
    return line != NULL ? line : line_new(pool, whose);
}

static bool is_within_share(const struct pool *pool, const struct line *line, enum state state)
{
    int n_free = pool->max[state] - pool->n[state];
    bool is_tenants = line->tenant->id == 0 || line->tenant->n[state] < TENANT_TIMES * n_free;
    return line->whose == NULL ? n_free > 0 : line->n[state] < n_free && is_tenants;
}

static void count(struct pool *pool, struct line *line, enum state state, int change)
{
    line->n[state] += change;
    line->tenant->n[state] += change;
    pool->n[state] += change;
}

static bool may_begin(const struct pool *pool, const struct line *line)
{
    bool may_exceed =
        !STAILQ_EMPTY(&line->urgent) && pool->max[BUSY] - pool->n[BUSY] > pool->max[BUSY] / URGENT_RESERVE;
    return (may_exceed || is_within_share(pool, line, BUSY)) && is_within_share(pool, line, ACTIVE) &&
           (pool->stopping || is_within_share(pool, line, PENDING));
}

static bool has_queued(const struct line *line)
{
    return line->jobs.n > 0 || !STAILQ_EMPTY(&line->urgent) || !STAILQ_EMPTY(&line->reruns);
}

static struct turn *take_queued(struct line *line)
{
    struct fifo *fifo = !STAILQ_EMPTY(&line->urgent) ? &line->urgent : &line->reruns;
    struct turn *first = STAILQ_FIRST(fifo);
    if (first == NULL)
        return turns_take(&line->jobs);
    STAILQ_REMOVE_HEAD(fifo, link);
    return first;
}

/* The one whose turn it is; NULL when nothing waits that may have a thread. */
static struct line *line_next(struct pool *pool)
{
    struct line *line;
    TAILQ_FOREACH(line, &pool->lines, link)
    {
        if (has_queued(line) && may_begin(pool, line))
            break;
    }
    return line;
}

static struct job *line_begin(struct pool *pool, struct line *line)
{
    count(pool, line, BUSY, 1);
    count(pool, line, ACTIVE, 1);
    TAILQ_REMOVE(&pool->lines, line, link);
    TAILQ_INSERT_TAIL(&pool->lines, line, link);
    return (struct job *)take_queued(line);
}

static void line_free_if_unused(struct pool *pool, struct line *line)
{
    if (line->n[BUSY] > 0 || line->n[PENDING] > 0 || has_queued(line))
        return;
    TAILQ_REMOVE(&pool->lines, line, link);
    if (--line->tenant->n_lines == 0)
        free(line->tenant);
    free(line->whose);
    free(line);
}

static void line_end(struct pool *pool, struct line *line)
{
    count(pool, line, BUSY, -1);
    count(pool, line, ACTIVE, -1);
    line_free_if_unused(pool, line);
}

/* ---- Threads ---- */

static void *work(void *arg);

static void start_thread(struct pool *pool)
{
    pthread_t thread;
    if (pool->stopping || pool->n_threads == pool->max[BUSY] || pthread_create(&thread, NULL, work, pool) != 0)
        return;
    pool->n_threads++;
    pool->n_idle++;
}

/* Has a thread look for work, if there is any to be had. */
static void call_thread(struct pool *pool)
{
    if (line_next(pool) == NULL)
        return;
    if (pool->n_idle > 0)
        pthread_cond_signal(&pool->wake);
    else
        start_thread(pool);
}

/* Unlocks the mutex. */
static void end_thread(struct pool *pool)
{
    pthread_t previous = pool->last_ended;
    bool has_previous = pool->has_ended;
    pool->last_ended = pthread_self();
    pool->has_ended = true;
    pool->n_threads--;
    pthread_cond_signal(&pool->ended);
    pthread_mutex_unlock(&pool->mutex);
    if (has_previous)
        pthread_join(previous, NULL);
}

/* False if enough other threads are idle, and nobody has called this one for a while. */
static bool idle(struct pool *pool)
{
    struct timespec until = cond_deadline(SPARE_MS);
    bool is_spare = pool->n_idle++ >= pool->max[ACTIVE];
    int rc = is_spare ? pthread_cond_timedwait(&pool->wake, &pool->mutex, &until)
                      : pthread_cond_wait(&pool->wake, &pool->mutex);
    return --pool->n_idle < pool->max[ACTIVE] || rc == 0;
}

/* NULL: the thread is not needed any more. */
static struct line *wait_for_line(struct pool *pool)
{
    struct line *line;
    for (bool is_needed = true; (line = line_next(pool)) == NULL && !pool->stopping && is_needed;)
        is_needed = idle(pool);
    return line;
}

static void *work(void *arg)
{
    struct pool *pool = arg;
    struct line *line;
    pthread_setname_np(pthread_self(), pool->name);
    if (pool->is_behind)
        (void)setpriority(PRIO_PROCESS, (id_t)gettid(), pool->niceness);
    pthread_mutex_lock(&pool->mutex);
    pool->n_idle--;
    current.pool = pool;
    while ((line = current.line = wait_for_line(pool)) != NULL) {
        struct job *job = line_begin(pool, line);
        call_thread(pool);
        pthread_mutex_unlock(&pool->mutex);
        job->fn(job->arg);
        assert(current.n_waits == 0);
        free(job);
        pthread_mutex_lock(&pool->mutex);
        line_end(pool, line);
    }
    end_thread(pool);
    return NULL;
}

/* Counts a change that may let a queued job begin. */
static void recount(struct pool *pool, struct line *line, enum state state, int change)
{
    pthread_mutex_lock(&pool->mutex);
    bool was_called = line_next(pool) != NULL; /* that thread calls the next one */
    count(pool, line, state, change);
    line_free_if_unused(pool, line);
    if (!was_called)
        call_thread(pool);
    pthread_mutex_unlock(&pool->mutex);
}

void pool_wait_begin(void)
{
    if (current.n_waits++ == 0 && current.pool != NULL)
        recount(current.pool, current.line, ACTIVE, -1);
}

void pool_wait_end(void)
{
    assert(current.n_waits > 0);
    if (--current.n_waits == 0 && current.pool != NULL)
        recount(current.pool, current.line, ACTIVE, 1);
}

struct pool_pending *pool_pending_begin(void)
{
    assert(current.pool != NULL);
    struct pool_pending *pending = must_have(malloc(sizeof *pending));
    *pending = (struct pool_pending){current.pool, current.line};
    recount(pending->pool, pending->line, PENDING, 1);
    return pending;
}

void pool_pending_end(struct pool_pending *pending)
{
    if (pending != NULL)
        recount(pending->pool, pending->line, PENDING, -1);
    free(pending);
}

/* ---- For others ---- */

static struct job *job_new(void (*fn)(void *arg), void *arg)
{
    struct job *job = must_have(malloc(sizeof *job));
    *job = (struct job){.fn = fn, .arg = arg};
    return job;
}

void pool_rerun(struct pool_pending *pending, void (*fn)(void *arg), void *arg)
{
    struct pool *pool = pending->pool;
    struct job *job = job_new(fn, arg);
    pthread_mutex_lock(&pool->mutex);
    STAILQ_INSERT_TAIL(&pending->line->reruns, &job->turn, link);
    count(pool, pending->line, PENDING, -1);
    call_thread(pool);
    pthread_mutex_unlock(&pool->mutex);
    free(pending);
}

void pool_run_in_turn(struct pool *pool, const char *whose, const char *client, void (*fn)(void *arg), void *arg)
{
    struct job *job = job_new(fn, arg);
    pthread_mutex_lock(&pool->mutex);
    turns_add(&line_get(pool, whose)->jobs, turns_client(client), &job->turn);
    call_thread(pool);
    pthread_mutex_unlock(&pool->mutex);
}

void pool_run_urgent(struct pool *pool, const char *whose, void (*fn)(void *arg), void *arg)
{
    struct job *job = job_new(fn, arg);
    pthread_mutex_lock(&pool->mutex);
    struct line *line = line_get(pool, whose);
    STAILQ_INSERT_TAIL(&line->urgent, &job->turn, link);
    call_thread(pool);
    pthread_mutex_unlock(&pool->mutex);
}

void pool_run_for(struct pool *pool, const char *whose, void (*fn)(void *arg), void *arg)
{
    pool_run_in_turn(pool, whose, NULL, fn, arg);
}

void pool_run(struct pool *pool, void (*fn)(void *arg), void *arg)
{
    pool_run_for(pool, NULL, fn, arg);
}

int pool_queued(struct pool *pool, const char *whose, const char *client)
{
    pthread_mutex_lock(&pool->mutex);
    const struct line *line = line_find(pool, whose);
    int n = line != NULL ? (int)turns_count(&line->jobs, turns_client(client)) : 0;
    pthread_mutex_unlock(&pool->mutex);
    return n;
}

void pool_free(struct pool *pool)
{
    if (pool == NULL)
        return;
    pthread_mutex_lock(&pool->mutex);
    pool->stopping = true;
    pthread_cond_broadcast(&pool->wake);
    while (pool->n_threads > 0)
        pthread_cond_wait(&pool->ended, &pool->mutex);
    pthread_mutex_unlock(&pool->mutex);
    if (pool->has_ended)
        pthread_join(pool->last_ended, NULL);
    pthread_mutex_destroy(&pool->mutex);
    pthread_cond_destroy(&pool->wake);
    pthread_cond_destroy(&pool->ended);
    free(pool);
}
