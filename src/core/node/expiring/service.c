/* SPDX-License-Identifier: Apache-2.0 */
/* service.c — the index's thread, which works in rounds: it takes the notices, gives each source turns, and sums up. */
#include <stdlib.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/cond.h"
#include "base/failpoint.h"
#include "base/json.h"
#include "core/commit/commit_observer.h"
#include "core/node/expiring/expiring_private.h"
#include "core/node/state/node_private.h"
#include "core/records/namespace/namespace.h"

/* Settling a table costs in proportion to its size, so the pause between rounds grows with that. */
#define IDLE_MS_MIN 1000
#define IDLE_MS_MAX 5000
#define IDLE_FACTOR 50
#define ROUND_MS    200 /* a round then updates the summary, even if work is left */
#define CATCH_UP_MS 600
#define NICENESS    10
#define NOTICES_MAX (16u << 20) /* bytes; beyond that, everything is scanned again */
/* This timer keeps running across elections, so that they cannot postpone the events for ever. */
#define FIRST_EVENTS_MS 900000
#define EVENTS_MS       3600000

struct worker {
    struct background_job job;
    struct expiring_index index;
    bool has_begun;
};

struct expiring {
    int64_t events_ms;           /* steady clock: when events are due; only for the worker */
    pthread_mutex_t index_mutex; /* guards the index, and `index` */
    struct expiring_index *index;

    pthread_mutex_t mutex; /* guards what follows */
    pthread_cond_t round_ended;
    struct worker *worker; /* NULL unless this node is active */
    struct buf notices;
    bool has_missed_notices;
    uint64_t n_rounds_begun, n_rounds_ended;
    struct expiring_summary summary;
};

/* ---- Notices ---- */

static void queue_notices(void *arg, const struct buf *notices)
{
    struct expiring *expiring = arg;
    pthread_mutex_lock(&expiring->mutex);
    if (expiring->notices.len > NOTICES_MAX)
        expiring->has_missed_notices = true;
    else if (expiring->worker != NULL)
        buf_put(&expiring->notices, notices->data, notices->len);
    pthread_mutex_unlock(&expiring->mutex);
}

static void miss_notices(void *arg)
{
    struct expiring *expiring = arg;
    pthread_mutex_lock(&expiring->mutex);
    expiring->has_missed_notices = true;
    pthread_mutex_unlock(&expiring->mutex);
}

/* A source that is not in the index yet needs no notice, because it will be scanned. */
static void apply_notice(struct expiring_index *index, const char *root, const char *key, const char *name)
{
    char namespace_id[NAMESPACE_ID_MAX + 1];
    namespace_in_path(root, namespace_id);
    const struct indexed_namespace *namespace = index_find(index, namespace_id);
    struct source *source = namespace != NULL ? tree_find(&namespace->by_key, key) : NULL;
    if (*key == '\0')
        index_outdate(index, namespace_id);
    else if (source != NULL && *name == '\0')
        source->wants_scan = true;
    else if (source != NULL && source->unreadable == NULL)
        json_object_set_new(source->changed, name, json_true());
}

static void apply_notices(struct expiring_index *index, const struct buf *notices)
{
    for (size_t at = 0; at < notices->len;) {
        const char *root = (const char *)notices->data + at, *key = root + strlen(root) + 1,
                   *name = key + strlen(key) + 1;
        apply_notice(index, root, key, name);
        at += (size_t)(name - root) + strlen(name) + 1;
    }
}

static void scan_everything(struct expiring_index *index)
{
    struct indexed_namespace *namespace;
    struct source *source;
    LIST_FOREACH(namespace, &index->namespaces, link) {
        index_outdate(index, namespace->id);
        LIST_FOREACH(source, &namespace->sources, link)
            source->wants_scan = true;
    }
    json_decref(index->realms);
    index->realms = NULL;
}

static void begin_round(struct expiring *expiring, struct expiring_index *index)
{
    pthread_mutex_lock(&expiring->mutex);
    struct buf notices = expiring->notices;
    bool has_missed = expiring->has_missed_notices;
    expiring->notices = (struct buf)BUF_INIT;
    expiring->has_missed_notices = false;
    expiring->n_rounds_begun++;
    pthread_mutex_unlock(&expiring->mutex);
    apply_notices(index, &notices);
    buf_close(&notices);
    if (has_missed)
        scan_everything(index);
}

/* ---- A round ---- */

static int64_t sped_up(int64_t ms, int64_t fast_ms)
{
    return failpoint("rotator.look_often") ? fast_ms : ms;
}

static void schedule_events(struct expiring *expiring, struct expiring_index *index)
{
    struct indexed_namespace *namespace;
    struct source *source;
    if (clock_steady_ms() < expiring->events_ms)
        return;
    expiring->events_ms = clock_steady_ms() + sped_up(EVENTS_MS, 6000);
    LIST_FOREACH(namespace, &index->namespaces, link)
        LIST_FOREACH(source, &namespace->sources, link)
            if (source->engine != NULL && source->engine->announce != NULL)
                source->wants_scan = source->wants_announcing = true;
}

static void follow_namespaces(struct worker *worker)
{
    struct expiring_index *index = &worker->index;
    index_find_namespaces(index);
    for (struct indexed_namespace *namespace = LIST_FIRST(&index->namespaces), *next;
         namespace != NULL && !worker->job.is_stopping; namespace = next) {
        next = LIST_NEXT(namespace, link);
        if (namespace->is_outdated && namespace->retry_ms <= clock_steady_ms())
            index_list_sources(index, namespace);
    }
}

/* Each source gets one page, so the small ones finish first. Returns whether any had work. */
static bool give_turns(struct worker *worker)
{
    struct indexed_namespace *namespace;
    struct source *source;
    bool had_work = false;
    LIST_FOREACH(namespace, &worker->index.namespaces, link) {
        LIST_FOREACH(source, &namespace->sources, link) {
            if (worker->job.is_stopping || !source_has_work(source))
                continue;
            source_work(&worker->index, namespace, source);
            had_work = true;
        }
    }
    return had_work;
}

/* The caller holds the mutex. */
static void set_summary(struct expiring *expiring, struct expiring_summary summary)
{
    if (summary.incomplete_since_ms != 0 && expiring->summary.incomplete_since_ms != 0)
        summary.incomplete_since_ms = expiring->summary.incomplete_since_ms;
    json_decref(expiring->summary.earliest);
    expiring->summary = summary;
}

static void end_round(struct expiring *expiring, struct expiring_index *index)
{
    index_settle(index);
    struct expiring_summary summary = index->is_changed ? index_summarize(index) : (struct expiring_summary){0};
    pthread_mutex_lock(&expiring->mutex);
    if (index->is_changed)
        set_summary(expiring, summary);
    expiring->n_rounds_ended = expiring->n_rounds_begun;
    pthread_cond_broadcast(&expiring->round_ended);
    pthread_mutex_unlock(&expiring->mutex);
    index->is_changed = false;
}

static int64_t run_round(void *arg)
{
    struct worker *worker = arg;
    struct expiring *expiring = worker->index.core->node->expiring;
    int64_t until_ms = clock_steady_ms() + ROUND_MS;
    bool had_work;
    if (!worker->has_begun)
        (void)setpriority(PRIO_PROCESS, (id_t)gettid(), getpriority(PRIO_PROCESS, (id_t)gettid()) + NICENESS);
    worker->has_begun = true;
    begin_round(expiring, &worker->index);
    follow_namespaces(worker);
    schedule_events(expiring, &worker->index);
    do
        had_work = give_turns(worker);
    while (had_work && clock_steady_ms() < until_ms);
    int64_t cpu_us = clock_thread_cpu_us();
    end_round(expiring, &worker->index);
    return had_work ? 0 : MIN(MAX((clock_thread_cpu_us() - cpu_us) * IDLE_FACTOR / 1000, IDLE_MS_MIN), IDLE_MS_MAX);
}

/* ---- For other threads ---- */

void expiring_catch_up(struct core *core)
{
    struct expiring *expiring = core->node->expiring;
    const struct timespec until = cond_deadline(CATCH_UP_MS);
    pthread_mutex_lock(&expiring->mutex);
    uint64_t round = expiring->n_rounds_begun + 1;
    if (expiring->worker != NULL)
        job_wake(&expiring->worker->job);
    for (int rc = 0; rc == 0 && expiring->worker != NULL && expiring->n_rounds_ended < round;)
        rc = pthread_cond_timedwait(&expiring->round_ended, &expiring->mutex, &until);
    pthread_mutex_unlock(&expiring->mutex);
}

static const char *gap_of(const struct source *source)
{
    if (source->unreadable != NULL)
        return source->unreadable;
    if (!source->table.is_complete)
        return "it has not been scanned yet";
    if (source->retry_ms != 0)
        return "its latest changes could not be read";
    return json_object_size(source->damaged) > 0 ? "some of its records cannot be read; the server's log has the reason"
                                                 : NULL;
}

static void visit_source(const struct source *source, int64_t until_s, const struct expiring_visitor *visitor)
{
    struct expiring_entry *entry;
    visitor->source(visitor->arg, source->mount_path, gap_of(source));
    LIST_FOREACH(entry, &source->table.entries, link) {
        if (!entry->counts || entry->item.expires_s > until_s)
            continue;
        atomic_fetch_add(&entry->refs, 1);
        visitor->item(visitor->arg, entry);
    }
}

bool expiring_visit(struct core *core, const char *namespace_id, int64_t until_s,
                    const struct expiring_visitor *visitor)
{
    struct expiring *expiring = core->node->expiring;
    const struct source *source;
    pthread_mutex_lock(&expiring->index_mutex);
    const struct indexed_namespace *namespace =
        expiring->index != NULL ? index_find(expiring->index, namespace_id) : NULL;
    bool is_known = namespace != NULL && namespace->is_listed && !namespace->is_outdated;
    if (namespace != NULL)
        LIST_FOREACH(source, &namespace->sources, link)
            visit_source(source, until_s, visitor);
    pthread_mutex_unlock(&expiring->index_mutex);
    return is_known;
}

struct expiring_summary expiring_summary(struct core *core)
{
    struct expiring *expiring = core->node->expiring;
    pthread_mutex_lock(&expiring->mutex);
    struct expiring_summary summary = expiring->summary;
    json_incref(summary.earliest);
    pthread_mutex_unlock(&expiring->mutex);
    return summary;
}

/* ---- Starting and stopping ---- */

static void show_index(struct expiring *expiring, struct expiring_index *index)
{
    pthread_mutex_lock(&expiring->index_mutex);
    expiring->index = index;
    pthread_mutex_unlock(&expiring->index_mutex);
}

void expiring_activate(struct core *core, uint64_t epoch)
{
    struct expiring *expiring = core->node->expiring;
    struct worker *worker = must_have(calloc(1, sizeof *worker));
    worker->index = (struct expiring_index){.core = core, .epoch = epoch, .mutex = &expiring->index_mutex};
    show_index(expiring, &worker->index);
    pthread_mutex_lock(&expiring->mutex);
    expiring->worker = worker;
    set_summary(expiring,
                (struct expiring_summary){.earliest = json_array(), .incomplete_since_ms = clock_steady_ms()});
    pthread_mutex_unlock(&expiring->mutex);
    job_start(&worker->job, "expiring", 0, run_round, worker);
}

void expiring_deactivate(struct core *core)
{
    struct expiring *expiring = core->node->expiring;
    struct worker *worker = expiring->worker; /* only this thread changes it */
    if (worker == NULL)
        return;
    job_stop(&worker->job);
    pthread_mutex_lock(&expiring->mutex);
    expiring->worker = NULL;
    buf_close(&expiring->notices);
    set_summary(expiring, (struct expiring_summary){0});
    pthread_cond_broadcast(&expiring->round_ended);
    pthread_mutex_unlock(&expiring->mutex);
    show_index(expiring, NULL);
    index_close(&worker->index);
    free(worker);
}

static void open_expiring(struct core *core)
{
    cond_init(&core->node->expiring->round_ended);
    core->node->expiring->events_ms = clock_steady_ms() + sped_up(FIRST_EVENTS_MS, 6000);
}

static void start_expiring(struct core *core)
{
    commit_observe(core->commit, (struct commit_observer){queue_notices, miss_notices, core->node->expiring});
}

const struct service expiring_service = {SERVICE_STATE(expiring), .open = open_expiring, .start = start_expiring};
