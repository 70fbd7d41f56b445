/* SPDX-License-Identifier: Apache-2.0 */
/*
 * event_backfill.c — a job's entry in the expiry index is {"to", "mount", "uuid", "since", "after"}; the job that
 * searches a realm has no "uuid".
 *
 * A step finds work in a read-only transaction and does it in another, so that it does not conflict with clients'
 * writes to the other records of its page. Repeating a step does no harm.
 */
#include "core/records/event/event_backfill.h"

#include <stdio.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/failpoint.h"
#include "base/json.h"
#include "core/context/core_private.h"
#include "core/engine/event_schedule.h"
#include "core/records/expiry/expiry_order.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "core/records/request/request_run.h"
#include "storage/txn/leaves.h"

#define QUEUE        "event-backfill"
#define STARTED      "core/event-backfill" /* marks a realm that needs no further search; stored in its top namespace */
#define IMPORTED     "/core/import-time"
#define PAGE         256
#define COMMIT_BYTES (1 << 20)
#define SLICE_MS     100 /* working time per second */
#define PAUSE_S      10  /* delay before a failed job is retried */

/* ---- Starting ---- */

/* Schedules the job in the expiry index. Takes over `entry`. */
static int schedule_job(struct request *req, json_t *entry, int64_t delay_s)
{
    int64_t when_s;
    request_own(req, entry);
    int rc = expiry_outside_quarantine(req, request_time_s(req) + delay_s, &when_s);
    if (rc != OK)
        return rc;
    return expiry_file_entry(req, when_s, EVENT_BACKFILL_KIND, json_str(entry, "to", ""), json_incref(entry));
}

static int start_job(struct request *req, const char *uuid, int64_t since_ns)
{
    const char *id = arena_join(&req->arena, uuid != NULL ? uuid : "realm", namespace_suffix(req), NULL);
    json_t *entry =
        json_pack("{s:s, s:s, s:s*, s:I}", "to", id, "mount", QUEUE, "uuid", uuid, "since", (json_int_t)since_ns);
    return schedule_job(req, entry, 0);
}

int event_backfill_skip_realm(struct request *req)
{
    return txn_put(req->txn, STARTED, json_true());
}

int event_backfill_is_needed(struct request *req, bool *ret_is_needed)
{
    int rc = txn_has(req->txn, STARTED);
    *ret_is_needed = rc == ERR_NOTFOUND;
    return rc == ERR_NOTFOUND ? OK : rc;
}

int event_backfill_start_realm(struct request *req, int64_t since_ns)
{
    json_t *imported = NULL;
    int rc = txn_get(req->txn, IMPORTED, &imported);
    int64_t imported_ns = json_integer_value(imported);
    json_decref(imported);
    if (rc == OK || rc == ERR_NOTFOUND)
        rc = event_backfill_skip_realm(req);
    return rc == OK ? start_job(req, NULL, MAX(since_ns, imported_ns)) : rc;
}

int event_backfill_note_import(struct request *req)
{
    json_t *now = json_integer(request_time_ns(req));
    request_own(req, now);
    return txn_put(req->txn, IMPORTED, now);
}

static bool can_backfill(const struct mount *mount)
{
    return mount->engine != NULL && mount->engine->event_backfill != NULL && !mount->is_disabled;
}

int event_backfill_start_mount(struct request *req, const struct mount *mount)
{
    return can_backfill(mount) ? start_job(req, mount->uuid, request_time_ns(req)) : OK;
}

/* ---- Shared by both kinds of job ---- */

struct job {
    struct core *core;
    uint64_t epoch;
    const struct due *due;
    json_t *entry;
    const char *uuid; /* NULL for a realm */
    int64_t since_ns, deadline_ms;
    char after[TXN_PATH_MAX + 1]; /* the cursor: a namespace ID or a record path */
    bool is_done;
    json_t *found; /* the work of this step: mounts' UUIDs, or records' paths */
    size_t n_committed, n_handled;
};

typedef int step_fn(struct request *req, void *job);

static int handle_some(struct request *req, struct job *job, int (*handle)(struct request *, const char *, int64_t))
{
    int rc = OK;
    job->n_handled = job->n_committed;
    do
        rc = handle(req, json_string_value(json_array_get(job->found, job->n_handled++)), job->since_ns);
    while (rc == OK && job->n_handled < json_array_size(job->found) && txn_memory(req->txn) < COMMIT_BYTES);
    return rc;
}

static int find_and_handle(struct job *job, const char *namespace_id, step_fn *find, step_fn *handle)
{
    json_array_clear(job->found);
    job->n_committed = 0;
    int rc = request_run_within(job->core, job->epoch, namespace_id, find, job, NULL);
    for (; rc == OK && job->n_committed < json_array_size(job->found); job->n_committed = job->n_handled)
        rc = request_run_within(job->core, job->epoch, namespace_id, handle, job, NULL);
    return rc;
}

static const char *records_dir(struct request *req, const struct mount *mount)
{
    return arena_join(&req->arena, "logical/", mount->uuid, "/", mount->engine->event_backfill->dir, NULL);
}

/* ---- Searching a realm ---- */

static int find_mounts(struct request *req, void *arg)
{
    struct job *job = arg;
    int rc = mount_table_get(req, &req->mounts);
    for (size_t i = 0; rc == OK && i < mount_table_count(req->mounts); i++) {
        const struct mount *mount = mount_table_at(req->mounts, i);
        bool has_records = false;
        if (can_backfill(mount))
            rc = txn_has_dir(req->txn, records_dir(req, mount), &has_records);
        if (has_records)
            json_array_append_new(job->found, json_string(mount->uuid));
    }
    return rc;
}

static int start_scans(struct request *req, void *job)
{
    return handle_some(req, job, start_job);
}

static int next_namespace(struct request *req, void *arg)
{
    struct job *job = arg;
    const char *id = NULL;
    int rc = namespace_next_in_realm(req, job->after, &id);
    job->is_done = rc == OK && id == NULL;
    if (id != NULL)
        snprintf(job->after, sizeof job->after, "%s", id);
    return rc;
}

/* Searches one namespace; the realm's top namespace comes last. Sealable namespaces are searched by their own job. */
static int step_realm(struct job *job)
{
    const char *top = namespace_id_in(job->due->target);
    int rc = request_run_within(job->core, job->epoch, top, next_namespace, job, NULL);
    if (rc != OK || (!job->is_done && namespace_has_seal(job->after)))
        return rc;
    rc = find_and_handle(job, job->is_done ? top : job->after, find_mounts, start_scans);
    return rc == ERR_NOTFOUND ? OK : rc;
}

/* ---- Scanning a mount ---- */

/* Returns ERR_BUSY while the mount is moving, because the move might copy only part of what is written now. */
static int enter_mount(struct request *req, const struct job *job)
{
    int rc = mount_table_get(req, &req->mounts);
    if (rc != OK)
        return rc;
    req->mount = mount_table_by_uuid(req->mounts, job->uuid);
    if (req->mount == NULL || !can_backfill(req->mount))
        return ERR_NOTFOUND;
    return req->mount->is_tainted ? ERR_BUSY : OK;
}

static int find_records(struct request *req, void *arg)
{
    struct job *job = arg;
    int rc = enter_mount(req, job);
    if (rc != OK)
        return rc;
    struct txn_iterator it = {req->txn, records_dir(req, req->mount), job->after, .page = PAGE + 1, .is_deep = true};
    while (it.n < it.page && txn_next(&it) && (it.n == 1 || clock_steady_ms() < job->deadline_ms)) {
        bool is_missing = false;
        snprintf(job->after, sizeof job->after, "%s", it.name);
        it.rc = req->mount->engine->event_backfill->check(req, job->after, job->since_ns, &is_missing);
        if (is_missing)
            json_array_append_new(job->found, json_string(it.name));
    }
    job->is_done = it.name == NULL;
    return txn_iterator_close(&it);
}

static int schedule_if_missing(struct request *req, const char *path, int64_t since_ns)
{
    const struct event_backfill *engine = req->mount->engine->event_backfill;
    bool is_missing = false;
    int rc = engine->check(req, path, since_ns, &is_missing);
    return rc == OK && is_missing ? engine->schedule(req, path) : rc;
}

static int schedule_events(struct request *req, void *job)
{
    int rc = cluster_room(req->core->cluster) == CLUSTER_ROOM_ENOUGH ? enter_mount(req, job) : ERR_NOSPACE;
    return rc == OK ? handle_some(req, job, schedule_if_missing) : rc;
}

static int step_mount(struct job *job)
{
    return find_and_handle(job, namespace_id_in(job->due->target), find_records, schedule_events);
}

/* ---- One time slice ---- */

static int load_job(struct request *req, void *arg)
{
    struct job *job = arg;
    int rc = txn_get(req->txn, job->due->entry, &job->entry);
    if (rc != OK)
        return rc;
    job->uuid = json_str(job->entry, "uuid", NULL);
    job->since_ns = json_int(job->entry, "since", 0);
    snprintf(job->after, sizeof job->after, "%s", json_str(job->entry, "after", ""));
    return OK;
}

static int end_job(struct request *req, void *arg)
{
    const struct job *job = arg;
    return txn_delete(req->txn, job->due->entry);
}

static int reschedule_job(struct request *req, struct job *job, int64_t delay_s)
{
    int rc = end_job(req, job);
    return rc == OK ? schedule_job(req, json_incref(job->entry), delay_s) : rc;
}

static int continue_job(struct request *req, void *job)
{
    return reschedule_job(req, job, 1);
}

static int pause_job(struct request *req, void *job)
{
    return reschedule_job(req, job, PAUSE_S);
}

/* Works for one time slice. Returns the function that then ends, continues or pauses the job. */
static step_fn *run_slice(struct job *job)
{
    job->deadline_ms = clock_steady_ms() + (failpoint("events.short_backfill") ? 0 : SLICE_MS);
    do {
        int rc = job->uuid != NULL ? step_mount(job) : step_realm(job);
        if (rc != OK)
            return rc == ERR_NOTFOUND ? end_job : pause_job;
        json_object_set_new(job->entry, "after", json_string(job->after));
    } while (!job->is_done && clock_steady_ms() < job->deadline_ms);
    return job->is_done ? end_job : continue_job;
}

int event_backfill_run(struct core *core, uint64_t epoch, const struct due *due)
{
    struct job job = {.core = core, .epoch = epoch, .due = due, .found = json_array()};
    int rc = request_run_internal(core, epoch, load_job, &job, NULL);
    if (rc == OK)
        rc = request_run_internal(core, epoch, run_slice(&job), &job, NULL);
    json_decref(job.entry);
    json_decref(job.found);
    return rc == ERR_NOTFOUND ? OK : rc;
}
