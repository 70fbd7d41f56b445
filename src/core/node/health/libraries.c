/* SPDX-License-Identifier: Apache-2.0 */
/*
 * libraries.c — NOTE_LIBRARIES is followed by a JSON object whose keys are the names of the needed libraries.
 * MISSING_FILE has the same form.
 */
#include "core/node/health/libraries.h"

#include <limits.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/json.h"
#include "base/json_text.h"
#include "base/log.h"
#include "core/context/note.h"
#include "core/engine/library_need.h"
#include "core/node/state/node_private.h"
#include "core/records/request/request_run.h"

#define ROUND_MS     3000
#define SEARCH_PAUSE 200 /* the pause between searches, as a multiple of the last search's duration */
#define MISSING_FILE "missing-libraries.json"
#define MISSING_MAX  65536

struct libraries {
    struct background_job job;
    uint64_t searched_index; /* only the job uses this member and the next */
    int64_t next_search_ms;

    pthread_mutex_t mutex; /* guards what follows */
    json_t *needed, *missing;
};

/* Returns a deep copy of the member, or NULL. */
static json_t *get_shared(struct libraries *libraries, json_t *const *member)
{
    pthread_mutex_lock(&libraries->mutex);
    json_t *value = json_deep_copy(*member);
    pthread_mutex_unlock(&libraries->mutex);
    return value;
}

/* Takes ownership of the value. */
static void set_shared(struct libraries *libraries, json_t **member, json_t *value)
{
    pthread_mutex_lock(&libraries->mutex);
    json_decref(*member);
    *member = value;
    pthread_mutex_unlock(&libraries->mutex);
}

json_t *libraries_missing(struct core *core)
{
    return get_shared(core->node->libraries, &core->node->libraries->missing);
}

/* ---- On every node ---- */

/*
 * A node remembers what it lacked. Otherwise it would look complete after a restart, until the leader's next note, and
 * a leader with the same lack would hand over to it. Errors are ignored, since the file only saves that hand-over.
 */
static void save_missing(struct core *core, const json_t *missing)
{
    char path[PATH_MAX];
    struct buf text = BUF_INIT;
    struct err err = {0};
    snprintf(path, sizeof path, "%s/" MISSING_FILE, core->options.data_dir);
    json_put(&text, missing);
    if (json_object_size(missing) == 0 || file_replace(path, text.data, text.len, 0600, &err) != OK)
        (void)remove(path);
    buf_close(&text);
}

/* Returns a new object, or NULL. */
static json_t *load_missing(struct core *core)
{
    char path[PATH_MAX];
    struct buf text = BUF_INIT;
    struct err err = {0};
    json_t *missing = NULL;
    snprintf(path, sizeof path, "%s/" MISSING_FILE, core->options.data_dir);
    if (file_read(path, MISSING_MAX, &text, &err) != OK || json_parse(buf_str(&text), text.len, &missing, NULL) != OK)
        missing = NULL;
    buf_close(&text);
    return missing;
}

/* Returns a new object that maps each missing library to its error. Ignores names that only a newer leader knows. */
static json_t *find_missing(struct core *core, const json_t *needed)
{
    json_t *missing = json_object();
    for (const struct engine *const *engine = core->options.engines; *engine != NULL; engine++) {
        for (const struct library_need *need = (*engine)->libraries; need != NULL && need->name != NULL; need++) {
            struct err err = {0};
            if (json_object_get(needed, need->name) != NULL && need->load(&err) != OK)
                json_object_set_new(missing, need->name, json_string(err_text(&err)));
        }
    }
    return missing;
}

static void check_own_libraries(struct core *core, const json_t *needed)
{
    struct libraries *libraries = core->node->libraries;
    json_t *missing = find_missing(core, needed), *cause;
    const char *name;
    json_object_foreach(missing, name, cause) {
        if (json_object_get(libraries->missing, name) == NULL) /* needs no lock: only this thread replaces it */
            log_warn("core", "this node cannot load %s, which a mount needs: %s", name, json_string_value(cause));
    }
    core_set_degraded(core, CORE_LACKS_LIBRARY, json_object_size(missing) > 0);
    if (libraries->missing == NULL ? needed != NULL : !json_equal(missing, libraries->missing))
        save_missing(core, missing);
    set_shared(libraries, &libraries->missing, missing);
}

static void take_note(struct core *core, const char *node_id, const char *note, size_t len)
{
    struct libraries *libraries = core->node->libraries;
    json_t *needed;
    (void)node_id;
    if (note[0] != NOTE_LIBRARIES || json_parse(note + 1, len - 1, &needed, NULL) != OK)
        return;
    set_shared(libraries, &libraries->needed, needed);
    job_wake(&libraries->job);
}

/* ---- On the leader ---- */

static bool may_need_libraries(const struct mount *mount)
{
    return mount->engine != NULL && mount->engine->libraries != NULL;
}

static int add_needs_of_mount(struct request *req, void *needed)
{
    int rc = OK;
    for (const struct library_need *need = req->mount->engine->libraries; rc == OK && need->name != NULL; need++) {
        bool is_needed = true;
        if (need->is_needed != NULL && json_object_get(needed, need->name) == NULL)
            rc = need->is_needed(req, &is_needed);
        if (rc == OK && is_needed)
            json_object_set_new(needed, need->name, json_true());
    }
    return rc;
}

/* If the search fails for some mounts, it may add libraries to the needed set, but removes none. */
static void search_mounts_if_due(struct core *core, uint64_t epoch, json_t *former)
{
    struct libraries *libraries = core->node->libraries;
    struct store_position position;
    int64_t started_ms = clock_steady_ms();
    store_position(core->store, &position, NULL);
    if (position.index == libraries->searched_index || started_ms < libraries->next_search_ms)
        return;
    struct mount_work work = {.fits = may_need_libraries, .fn = add_needs_of_mount, .arg = json_object()};
    if (mount_work_on_all(core, epoch, &work) == OK && core_leader_epoch(core) == epoch)
        libraries->searched_index = position.index;
    else
        json_object_update(work.arg, former);
    set_shared(libraries, &libraries->needed, work.arg);
    libraries->next_search_ms = started_ms + (clock_steady_ms() - started_ms) * SEARCH_PAUSE;
}

static void tell_members(struct core *core, const json_t *needed)
{
    struct buf note = BUF_INIT;
    buf_put_u8(&note, NOTE_LIBRARIES);
    json_put(&note, needed);
    cluster_send_note(core->cluster, NULL, note.data, note.len);
    buf_close(&note);
}

/*
 * The leader stops requiring a library before the other members do, and starts requiring one a cycle after them.
 * Otherwise, if all nodes lack it, the others would briefly look healthier, and the leader would step down.
 */
static void lead_round(struct core *core, uint64_t epoch, json_t *former)
{
    const char *name;
    json_t *value;
    void *next;
    search_mounts_if_due(core, epoch, former);
    json_t *needed = get_shared(core->node->libraries, &core->node->libraries->needed);
    json_object_foreach_safe(former, next, name, value) {
        if (json_object_get(needed, name) == NULL)
            json_object_del(former, name);
    }
    check_own_libraries(core, former);
    if (needed != NULL)
        tell_members(core, needed);
    json_decref(needed);
}

/* ---- The job ---- */

static int64_t run_round(void *arg)
{
    struct core *core = arg;
    uint64_t epoch = core_leader_epoch(core);
    json_t *needed = get_shared(core->node->libraries, &core->node->libraries->needed);
    if (epoch != 0)
        lead_round(core, epoch, needed);
    else
        check_own_libraries(core, needed);
    json_decref(needed);
    return ROUND_MS;
}

static void libraries_start(struct core *core)
{
    json_t *missed = load_missing(core);
    if (missed != NULL) {
        check_own_libraries(core, missed);
        set_shared(core->node->libraries, &core->node->libraries->needed, missed);
    }
    job_start(&core->node->libraries->job, "libraries", ROUND_MS, run_round, core);
}

static void libraries_stop(struct core *core)
{
    job_stop(&core->node->libraries->job);
}

static void libraries_close(struct core *core)
{
    json_decref(core->node->libraries->needed);
    json_decref(core->node->libraries->missing);
}

const struct service libraries_service = {SERVICE_STATE(libraries), .start = libraries_start, .stop = libraries_stop,
                                          .close = libraries_close, .take_note = take_note};
