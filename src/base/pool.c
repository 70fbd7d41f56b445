/* SPDX-License-Identifier: Apache-2.0 */
#include "base/pool.h"

#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/turns.h"

#define TENANT_TIMES 3 /* a tenant has fewer threads than so many times those that it leaves free */
#define NICENESS     5 /* a third of the processor, beside a thread of another pool that wants all of it, too */

struct job {
    struct turn turn; /* first: a turn is its job */
    void (*fn)(void *arg);
    void *arg;
};

/* What the lines of one tenant have together. */
struct tenant {
    uint64_t id;
    int n_lines, n_running;
};

/* Somebody's work, as long as there is any. */
struct line {
    TAILQ_ENTRY(line) link;
    char *whose; /* or NULL */
    struct tenant *tenant;
    struct turns jobs;
    int n_running;
};

struct pool {
    char name[16];
    pthread_mutex_t mutex;
    pthread_cond_t wake;
    TAILQ_HEAD(lines, line) lines; /* whose turn it was last stands behind the others */
    pthread_t *threads;
    int n_threads, threads_max, n_idle, n_running;
    int niceness;
    bool stopping;
};

struct pool *pool_new(const char *name, int threads)
{
    struct pool *pool = must_have(calloc(1, sizeof *pool));
    pool->threads = must_have(calloc((size_t)threads, sizeof *pool->threads));
    snprintf(pool->name, sizeof pool->name, "%s", name);
    pthread_mutex_init(&pool->mutex, NULL);
    pthread_cond_init(&pool->wake, NULL);
    TAILQ_INIT(&pool->lines);
    pool->threads_max = threads;
    return pool;
}

struct pool *pool_new_behind(const char *name, int threads)
{
    struct pool *pool = pool_new(name, threads);
    pool->niceness = NICENESS;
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
    TAILQ_INSERT_TAIL(&pool->lines, line, link);
    return line;
}

static bool may_have_thread(const struct line *line, int n_free)
{
    bool is_tenants = line->tenant->id == 0 || line->tenant->n_running < TENANT_TIMES * n_free;
    return line->whose == NULL || (line->n_running < n_free && is_tenants);
}

/* The one whose turn it is; NULL when nothing waits that may have a thread. */
static struct line *line_next(struct pool *pool)
{
    int n_free = pool->threads_max - pool->n_running;
    struct line *line;
    TAILQ_FOREACH(line, &pool->lines, link)
    {
        if (line->jobs.n > 0 && may_have_thread(line, n_free))
            break;
    }
    return line;
}

static struct job *line_begin(struct pool *pool, struct line *line)
{
    line->n_running++;
    line->tenant->n_running++;
    pool->n_running++;
    TAILQ_REMOVE(&pool->lines, line, link);
    TAILQ_INSERT_TAIL(&pool->lines, line, link);
    return (struct job *)turns_take(&line->jobs);
}

static void line_end(struct pool *pool, struct line *line)
{
    pool->n_running--;
    line->tenant->n_running--;
    if (--line->n_running > 0 || line->jobs.n > 0)
        return;
    TAILQ_REMOVE(&pool->lines, line, link);
    if (--line->tenant->n_lines == 0)
        free(line->tenant);
    free(line->whose);
    free(line);
}

/* ---- Threads ---- */

static void *work(void *arg);

/* Has a thread look for work, if there is any to be had. */
static void call_thread(struct pool *pool)
{
    if (line_next(pool) == NULL)
        return;
    if (pool->n_idle > 0)
        pthread_cond_signal(&pool->wake);
    else if (!pool->stopping && pool->n_threads < pool->threads_max &&
             pthread_create(&pool->threads[pool->n_threads], NULL, work, pool) == 0)
        pool->n_threads++;
}

static struct line *wait_for_line(struct pool *pool)
{
    struct line *line;
    while ((line = line_next(pool)) == NULL && !pool->stopping) {
        pool->n_idle++;
        pthread_cond_wait(&pool->wake, &pool->mutex);
        pool->n_idle--;
    }
    return line;
}

static void *work(void *arg)
{
    struct pool *pool = arg;
    struct line *line;
    pthread_setname_np(pthread_self(), pool->name);
    if (pool->niceness != 0)
        (void)setpriority(PRIO_PROCESS, (id_t)gettid(), getpriority(PRIO_PROCESS, (id_t)gettid()) + pool->niceness);
    pthread_mutex_lock(&pool->mutex);
    while ((line = wait_for_line(pool)) != NULL) {
        struct job *job = line_begin(pool, line);
        call_thread(pool);
        pthread_mutex_unlock(&pool->mutex);
        job->fn(job->arg);
        free(job);
        pthread_mutex_lock(&pool->mutex);
        line_end(pool, line);
    }
    pthread_mutex_unlock(&pool->mutex);
    return NULL;
}

/* ---- For others ---- */

void pool_run_in_turn(struct pool *pool, const char *whose, const char *client, void (*fn)(void *arg), void *arg)
{
    struct job *job = must_have(malloc(sizeof *job));
    *job = (struct job){.fn = fn, .arg = arg};
    pthread_mutex_lock(&pool->mutex);
    struct line *line = line_find(pool, whose);
    if (line == NULL)
        line = line_new(pool, whose);
    turns_add(&line->jobs, turns_client(client), &job->turn);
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
    int n = pool->n_threads;
    pthread_mutex_unlock(&pool->mutex);
    for (int i = 0; i < n; i++)
        pthread_join(pool->threads[i], NULL);
    pthread_mutex_destroy(&pool->mutex);
    pthread_cond_destroy(&pool->wake);
    free(pool->threads);
    free(pool);
}
