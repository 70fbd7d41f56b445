/* SPDX-License-Identifier: Apache-2.0 */
#include "core/commit/commit.h"

#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/cond.h"
#include "base/turns.h"
#include "core/metrics.h"
#include "core/request/quota_leases.h"
#include "raft/cluster.h"
#include "storage/txn/batch.h"
#include "storage/state/store.h"

#define GROUP_BATCHES_MAX 512
#define GROUP_SIZE_MAX    (1u << 20)  /* others wait for it */
#define LARGE             (64u << 10) /* a batch that others would wait for by itself */
#define LARGE_WAITS_MS    100         /* at most: an entry may also take long because it hangs */
#define PATIENCE_MS       5000        /* for an entry: then those who wait for it hear that its fate is open */

struct waiting {
    struct turn turn; /* first: a turn is what waits */
    struct waiting *next;
    uint64_t epoch;
    struct batch *batch;
    commit_cb *cb;
    void *arg;
    int64_t since_us; /* 0 once it was counted */
    int rc;           /* OK while it is part of the entry */
};

struct commit {
    struct cluster *cluster;
    struct store *store;
    struct metrics *metrics;
    struct lease_quotas *quotas;
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t wake; /* batches came that are wanted, the entry in flight ended, or stopping */
    struct turns waiting, large;
    int64_t large_since_ms; /* when one of the large was taken that is not done with; 0: none */
    int64_t large_from_ms;  /* when the next one may be */
    bool has_small;         /* others came since a large one was taken */
    bool wants_batches;     /* the committer waits for them, not for an entry: nobody wakes it for each one then */
    bool stopping;          /* nothing is committed any more */
    bool closing;           /* and nothing comes: the thread may end */
    int n_pauses;
    bool is_busy; /* a group was taken and is not done with */

    /* The entry in flight; under the mutex. */
    struct waiting *in_flight; /* what it is made of, until somebody answers that */
    bool is_done;
    int done_rc;
    uint64_t done_index;

    /* The committer thread's own. */
    uint64_t epoch;
    struct window *window;
    bool is_unsettled; /* the state was changed, or may yet be, in ways that the window does not know */
};

/* The next of all who wait, each client in turn, as long as there is room. Under the mutex. */
static struct waiting *take_some(struct commit *commit, struct turns *turns, int n_max, size_t size_max)
{
    struct waiting *group = NULL, **last = &group;
    size_t size = 0;
    for (int n = 0; n < n_max && (*last = (struct waiting *)turns_first(turns)) != NULL; n++) {
        size += batch_size((*last)->batch);
        if (n > 0 && size > size_max)
            break;
        (void)turns_take(turns);
        atomic_fetch_sub(&commit->metrics->commit_waiting, 1);
        last = &(*last)->next;
    }
    *last = NULL;
    return group;
}

/*
 * A megabyte takes the disk several times as long as a short write, and whoever sends one after the other would have
 * everybody wait for them. So after each, short writes have the log to themselves for as long as it took, if there are
 * any. Under the mutex, like what follows.
 */
static void end_large(struct commit *commit)
{
    int64_t now_ms = clock_steady_ms();
    int64_t took_ms = now_ms - commit->large_since_ms;
    if (commit->large_since_ms != 0 && commit->has_small)
        commit->large_from_ms = now_ms + (took_ms < LARGE_WAITS_MS ? took_ms : LARGE_WAITS_MS);
    commit->large_since_ms = 0;
}

static int64_t large_waits_ms(const struct commit *commit)
{
    return commit->stopping ? 0 : commit->large_from_ms - clock_steady_ms();
}

static bool has_next(const struct commit *commit)
{
    if (commit->n_pauses > 0 && !commit->stopping)
        return false;
    return commit->waiting.n > 0 || (commit->large.n > 0 && large_waits_ms(commit) <= 0);
}

static void wait_for_next(struct commit *commit)
{
    if (commit->large.n == 0 || commit->n_pauses > 0) {
        pthread_cond_wait(&commit->wake, &commit->mutex);
        return;
    }
    struct timespec until = cond_deadline(large_waits_ms(commit));
    (void)pthread_cond_timedwait(&commit->wake, &commit->mutex, &until);
}

/* Large ones, if it is their time, and what else there is: to wait for the next entry would take longer. */
static struct waiting *take_next(struct commit *commit)
{
    struct waiting *group = NULL, **last = &group;
    if (commit->large.n > 0 && large_waits_ms(commit) <= 0) {
        group = take_some(commit, &commit->large, GROUP_BATCHES_MAX, GROUP_SIZE_MAX);
        commit->large_since_ms = clock_steady_ms();
        commit->has_small = false;
    }
    while (*last != NULL)
        last = &(*last)->next;
    *last = take_some(commit, &commit->waiting, GROUP_BATCHES_MAX, GROUP_SIZE_MAX);
    return group;
}

/* What the next entry may be made of; NULL when nothing will come any more. */
static struct waiting *take_group(struct commit *commit)
{
    pthread_mutex_lock(&commit->mutex);
    end_large(commit);
    commit->is_busy = false;
    commit->wants_batches = true;
    pthread_cond_broadcast(&commit->wake);
    while (!commit->closing && !has_next(commit))
        wait_for_next(commit);
    commit->wants_batches = false;
    commit->is_busy = true;
    struct waiting *group = take_next(commit);
    pthread_mutex_unlock(&commit->mutex);
    return group;
}

static void tell(struct waiting *waiting, int rc)
{
    commit_cb *cb = waiting->cb;
    waiting->cb = NULL;
    if (cb != NULL)
        cb(waiting->arg, rc);
}

static void count_batch(struct commit *commit, struct waiting *waiting)
{
    if (waiting->since_us == 0)
        return;
    if (waiting->rc == OK) {
        metric_count(&commit->metrics->commit_batches);
        metric_time(&commit->metrics->commit, clock_steady_us() - waiting->since_us);
    } else if (waiting->rc == ERR_CONFLICT) {
        metric_count(&commit->metrics->commit_conflicts);
    }
    waiting->since_us = 0;
}

static void finish_group(struct commit *commit, struct waiting *group)
{
    while (group != NULL) {
        struct waiting *next = group->next;
        count_batch(commit, group);
        batch_free(group->batch);
        tell(group, group->rc);
        free(group);
        group = next;
    }
}

static void mark_group(struct waiting *group, int rc)
{
    for (struct waiting *w = group; w != NULL; w = w->next)
        w->rc = rc;
}

static void fail_group(struct commit *commit, struct waiting *group, int rc)
{
    mark_group(group, rc);
    finish_group(commit, group);
}

/* Knows nothing of what was committed before: everything older than `index` conflicts, and runs again. */
static void begin_window(struct commit *commit, uint64_t index)
{
    window_free(commit->window);
    commit->window = window_new(index);
    commit->is_unsettled = false;
}

/*
 * At least as new as every snapshot of the group. The store tells its position a moment after an entry can be read: a
 * change noted with that would be held for known to a snapshot from that moment, in the same group.
 */
static uint64_t applied_index(struct commit *commit, const struct waiting *group)
{
    struct store_position position;
    store_position(commit->store, &position, NULL);
    uint64_t index = position.index;
    for (const struct waiting *w = group; w != NULL; w = w->next)
        if (batch_index(w->batch) > index)
            index = batch_index(w->batch);
    return index;
}

/* Whether this node leads. Whoever leads has applied all that the epochs before have left. */
static bool follow_epoch(struct commit *commit, uint64_t applied)
{
    struct cluster_status status;
    cluster_status(commit->cluster, &status);
    if (status.epoch != 0 && status.epoch != commit->epoch) {
        commit->epoch = status.epoch;
        begin_window(commit, applied);
    }
    return status.epoch != 0;
}

/* Puts into the entry what still holds. */
static int gather(struct commit *commit, struct waiting *group, uint64_t applied, struct buf *entry)
{
    int n = 0;
    for (struct waiting *w = group; w != NULL; w = w->next) {
        w->rc = w->epoch != commit->epoch                       ? ERR_NOTLEADER
                : window_conflicts(commit->window, w->batch)    ? ERR_CONFLICT
                : !lease_quotas_admit(commit->quotas, w->batch) ? ERR_CONFLICT /* run again, it hears why */
                                                                : OK;
        if (w->rc != OK)
            continue;
        entry_add(entry, w->batch);
        window_add(commit->window, w->batch, applied + 1);
        n++;
    }
    return n;
}

static struct waiting *take_in_flight(struct commit *commit)
{
    pthread_mutex_lock(&commit->mutex);
    struct waiting *group = commit->in_flight;
    commit->in_flight = NULL;
    pthread_mutex_unlock(&commit->mutex);
    return group;
}

/* On the cluster's thread. Clients hear of it at once, and not only when the committer has woken up. */
static void entry_done(void *arg, int rc, uint64_t index)
{
    struct commit *commit = arg;
    for (struct waiting *w = rc == OK ? take_in_flight(commit) : NULL; w != NULL; w = w->next) {
        if (w->rc != OK)
            continue;
        count_batch(commit, w);
        tell(w, OK);
    }
    pthread_mutex_lock(&commit->mutex);
    commit->is_done = true;
    commit->done_rc = rc;
    commit->done_index = index;
    pthread_mutex_unlock(&commit->mutex);
    pthread_cond_broadcast(&commit->wake); /* only now: whoever wakes up wants the lock */
}

/* Until the entry is done, or time is up, or the node stops. Under the mutex. */
static void wait_for_entry(struct commit *commit)
{
    struct timespec until = cond_deadline(PATIENCE_MS);
    while (!commit->is_done && !commit->stopping)
        if (pthread_cond_timedwait(&commit->wake, &commit->mutex, &until) == ETIMEDOUT)
            return;
}

/*
 * The entry hangs: a disk that is full, or a majority that is away without our having lost the leadership yet. Those
 * who wait for it are told that it may still happen; those who come meanwhile, that theirs did not.
 */
static void sit_out(struct commit *commit)
{
    pthread_mutex_unlock(&commit->mutex);
    for (struct waiting *w = take_in_flight(commit); w != NULL; w = w->next)
        tell(w, w->rc == OK ? ERR_UNAVAILABLE : w->rc);
    pthread_mutex_lock(&commit->mutex);
    commit->wants_batches = true;
    while (!commit->is_done) {
        struct turns *turns = commit->waiting.n > 0 ? &commit->waiting : &commit->large;
        struct waiting *late = take_some(commit, turns, INT_MAX, SIZE_MAX);
        if (late == NULL) {
            pthread_cond_wait(&commit->wake, &commit->mutex);
            continue;
        }
        pthread_mutex_unlock(&commit->mutex);
        fail_group(commit, late, ERR_NOSPACE);
        pthread_mutex_lock(&commit->mutex);
    }
    commit->wants_batches = false;
}

/* Waits for what becomes of it. */
static int propose(struct commit *commit, struct waiting *group, const struct buf *entry)
{
    commit->is_done = false;
    commit->in_flight = group;
    metric_count(&commit->metrics->commit_entries);
    cluster_submit(commit->cluster, commit->epoch, entry->data, entry->len, entry_done, commit);
    pthread_mutex_lock(&commit->mutex);
    wait_for_entry(commit);
    if (!commit->is_done)
        sit_out(commit);
    pthread_mutex_unlock(&commit->mutex);
    return commit->done_rc;
}

static void carry_out(struct commit *commit, struct waiting *group, const struct buf *entry)
{
    int rc = propose(commit, group, entry);
    commit->is_unsettled = rc != OK; /* it may yet take effect, and the window holds what it was to change */
    for (struct waiting *w = group; w != NULL; w = w->next) {
        if (w->rc != OK)
            continue;
        w->rc = rc;
        if (w->rc != OK)
            lease_quotas_take_back(commit->quotas, w->batch);
        /* Its index is known only now: another entry, a member's, may have come between. */
        if (w->rc == OK)
            window_add(commit->window, w->batch, commit->done_index);
    }
}

/*
 * Proposes an entry that changes nothing. Once it is applied, the fate of all before it is known: those who wait run
 * again on what came of it. As long as it cannot be applied, nothing can, and a conflict would have them try for ever.
 */
static void settle(struct commit *commit, struct waiting *group, const struct buf *entry)
{
    mark_group(group, ERR_NOSPACE);
    int rc = propose(commit, group, entry);
    if (rc == OK) {
        begin_window(commit, commit->done_index);
        lease_quotas_recount(commit->quotas);
    }
    if (rc == OK || rc == ERR_NOTLEADER)
        mark_group(group, rc == OK ? ERR_CONFLICT : rc);
}

static void handle_group(struct commit *commit, struct waiting *group)
{
    struct buf entry = BUF_INIT;
    uint64_t applied = applied_index(commit, group);
    entry_begin(&entry, cluster_format(commit->cluster), cluster_time_ns(commit->cluster) / 1000000);
    if (!follow_epoch(commit, applied))
        mark_group(group, ERR_NOTLEADER);
    else if (commit->is_unsettled)
        settle(commit, group, &entry);
    else if (gather(commit, group, applied, &entry) > 0)
        carry_out(commit, group, &entry);
    buf_close(&entry);
    finish_group(commit, group);
}

static bool is_stopping(struct commit *commit)
{
    pthread_mutex_lock(&commit->mutex);
    bool stopping = commit->stopping;
    pthread_mutex_unlock(&commit->mutex);
    return stopping;
}

static void *committer(void *arg)
{
    struct commit *commit = arg;
    pthread_setname_np(pthread_self(), "committer");
    struct waiting *group;
    while ((group = take_group(commit)) != NULL) {
        if (is_stopping(commit))
            fail_group(commit, group, ERR_NOTLEADER);
        else
            handle_group(commit, group);
    }
    return NULL;
}

struct commit *commit_start(struct cluster *cluster, struct store *store, struct metrics *metrics,
                            struct lease_quotas *quotas)
{
    struct commit *commit = must_have(calloc(1, sizeof *commit));
    commit->cluster = cluster;
    commit->store = store;
    commit->metrics = metrics;
    commit->quotas = quotas;
    turns_init(&commit->waiting);
    turns_init(&commit->large);
    commit->window = window_new(0);
    pthread_mutex_init(&commit->mutex, NULL);
    cond_init(&commit->wake);
    if (pthread_create(&commit->thread, NULL, committer, commit) != 0)
        abort();
    return commit;
}

void commit_halt(struct commit *commit)
{
    if (commit == NULL)
        return;
    pthread_mutex_lock(&commit->mutex);
    commit->stopping = true;
    pthread_cond_broadcast(&commit->wake);
    pthread_mutex_unlock(&commit->mutex);
}

void commit_pause(struct commit *commit)
{
    pthread_mutex_lock(&commit->mutex);
    commit->n_pauses++;
    while (commit->is_busy && !commit->stopping)
        pthread_cond_wait(&commit->wake, &commit->mutex);
    pthread_mutex_unlock(&commit->mutex);
}

void commit_resume(struct commit *commit)
{
    pthread_mutex_lock(&commit->mutex);
    commit->is_unsettled = true;
    pthread_mutex_unlock(&commit->mutex);
    commit_go_on(commit);
}

void commit_go_on(struct commit *commit)
{
    pthread_mutex_lock(&commit->mutex);
    commit->n_pauses--;
    pthread_cond_broadcast(&commit->wake);
    pthread_mutex_unlock(&commit->mutex);
}

void commit_stop(struct commit *commit)
{
    if (commit == NULL)
        return;
    pthread_mutex_lock(&commit->mutex);
    commit->stopping = commit->closing = true;
    pthread_cond_broadcast(&commit->wake);
    pthread_mutex_unlock(&commit->mutex);
    pthread_join(commit->thread, NULL);
    window_free(commit->window);
    pthread_mutex_destroy(&commit->mutex);
    pthread_cond_destroy(&commit->wake);
    free(commit);
}

void commit_submit(struct commit *commit, uint64_t epoch, const char *client, struct batch *batch, commit_cb *cb,
                   void *arg)
{
    struct waiting *waiting = must_have(calloc(1, sizeof *waiting));
    *waiting = (struct waiting){.epoch = epoch, .batch = batch, .cb = cb, .arg = arg, .since_us = clock_steady_us()};
    atomic_fetch_add(&commit->metrics->commit_waiting, 1);
    pthread_mutex_lock(&commit->mutex);
    bool is_large = batch_size(batch) > LARGE;
    commit->has_small |= !is_large;
    turns_add(is_large ? &commit->large : &commit->waiting, turns_client(client), &waiting->turn);
    bool is_wanted = commit->wants_batches;
    pthread_mutex_unlock(&commit->mutex);
    if (is_wanted)
        pthread_cond_broadcast(&commit->wake);
}

struct waiter {
    pthread_mutex_t mutex;
    pthread_cond_t done;
    bool is_done;
    int rc;
};

static void waiter_done(void *arg, int rc)
{
    struct waiter *waiter = arg;
    pthread_mutex_lock(&waiter->mutex);
    waiter->is_done = true;
    waiter->rc = rc;
    pthread_cond_signal(&waiter->done);
    pthread_mutex_unlock(&waiter->mutex);
}

int commit_wait(struct commit *commit, uint64_t epoch, struct batch *batch)
{
    struct waiter waiter = {.is_done = false};
    pthread_mutex_init(&waiter.mutex, NULL);
    pthread_cond_init(&waiter.done, NULL);
    commit_submit(commit, epoch, NULL, batch, waiter_done, &waiter);
    pthread_mutex_lock(&waiter.mutex);
    while (!waiter.is_done)
        pthread_cond_wait(&waiter.done, &waiter.mutex);
    pthread_mutex_unlock(&waiter.mutex);
    pthread_mutex_destroy(&waiter.mutex);
    pthread_cond_destroy(&waiter.done);
    return waiter.rc;
}
