/* SPDX-License-Identifier: Apache-2.0 */
/*
 * event_timer.c — scheduled events. Each has a record in its mount, {"type", "path", "when", "timer", "timer_s"}, and a
 * timer in the expiry index. The timer may fire early, so postponing an event only changes its record.
 */
#include "core/records/event/event_timer.h"

#include <string.h>
#include <sys/param.h>

#include "base/json.h"
#include "base/secret.h"
#include "core/engine/event.h"
#include "core/engine/event_schedule.h"
#include "core/records/expiry/expiry_order.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "core/records/request/request_run.h"
#include "storage/txn/txn.h"

#define QUEUE       "scheduled-events"
#define TIMER_S_MAX INT64_C(604800) /* a week, so that the timers of a deleted mount are gone by then */

static const char *path_of(struct request *req, const char *name)
{
    return arena_join(&req->arena, "scheduled-events/", name, NULL);
}

/* Loads the event's record, or an empty object if there is none. Owned by the request. */
static int load_scheduled_event(struct request *req, const char *name, json_t **ret_event)
{
    int rc = mount_get(req, path_of(req, name), ret_event);
    if (rc == ERR_NOTFOUND)
        *ret_event = json_object();
    else if (rc != OK)
        return rc;
    request_own(req, *ret_event);
    return OK;
}

/* Timers do not follow a mount into another namespace, so only a timer of the current namespace counts. */
static bool has_timer(const struct request *req, const json_t *event)
{
    const char *timer = json_str(event, "timer", NULL);
    return timer != NULL && namespace_has_name(req->namespace, timer);
}

/* A timer that is already due does not count: it may have fired while its mount was in another namespace. */
static bool has_running_timer(const struct request *req, const json_t *event)
{
    return has_timer(req, event) && json_int(event, "timer_s", 0) > request_time_s(req);
}

static int stop_timer(struct request *req, const json_t *event)
{
    if (!has_timer(req, event))
        return OK;
    return expiry_unfile(req, json_int(event, "timer_s", 0), EVENT_TIMER_KIND, json_str(event, "timer", ""));
}

static int save_with_new_timer(struct request *req, const char *name, json_t *event)
{
    char random[25];
    random_base62(random, sizeof random - 1);
    const char *timer = arena_join(&req->arena, random, namespace_suffix(req), NULL);
    int64_t timer_s = MIN(json_int(event, "when", 0), request_time_s(req) + TIMER_S_MAX);
    json_object_update_new(event, json_pack("{s:s, s:I}", "timer", timer, "timer_s", (json_int_t)timer_s));
    json_t *entry =
        json_pack("{s:s, s:s, s:s, s:s}", "to", timer, "mount", QUEUE, "uuid", req->mount->uuid, "name", name);
    int rc = expiry_file_entry(req, timer_s, EVENT_TIMER_KIND, timer, entry);
    return rc == OK ? mount_put(req, path_of(req, name), event) : rc;
}

int event_schedule(struct request *req, const char *name, int64_t when_s, const char *type, const char *path)
{
    json_t *event;
    int rc = load_scheduled_event(req, name, &event);
    if (rc != OK)
        return rc;
    json_object_update_new(event, json_pack("{s:s, s:s, s:I}", "type", type, "path", path, "when", (json_int_t)when_s));
    if (has_running_timer(req, event) && json_int(event, "timer_s", 0) <= when_s)
        return mount_put(req, path_of(req, name), event);
    rc = stop_timer(req, event);
    return rc == OK ? save_with_new_timer(req, name, event) : rc;
}

int event_cancel(struct request *req, const char *name)
{
    json_t *event;
    int rc = load_scheduled_event(req, name, &event);
    if (rc == OK)
        rc = stop_timer(req, event);
    return rc == OK ? mount_delete(req, path_of(req, name)) : rc;
}

int event_lacks_timer(struct request *req, const char *name, bool *ret_lacks)
{
    json_t *event;
    int rc = load_scheduled_event(req, name, &event);
    if (rc == OK)
        *ret_lacks = json_object_size(event) > 0 && !has_running_timer(req, event);
    return rc;
}

/* ---- When a timer is due ---- */

static int publish_if_due(struct request *req, const char *name, const char *timer)
{
    json_t *event;
    int rc = load_scheduled_event(req, name, &event);
    if (rc != OK || strcmp(json_str(event, "timer", ""), timer) != 0)
        return rc;
    if (json_int(event, "when", 0) > request_time_s(req))
        return save_with_new_timer(req, name, event);
    event_add(req, &(struct event_draft){
                       .type = json_str(event, "type", ""), .path = json_str(event, "path", ""), .modified = true});
    return mount_delete(req, path_of(req, name));
}

static int visit_mount(struct request *req, const json_t *entry)
{
    struct mount_table *table;
    int rc = mount_table_get(req, &table);
    if (rc != OK)
        return rc;
    req->mount = mount_table_by_uuid(table, json_str(entry, "uuid", ""));
    if (req->mount != NULL && !req->mount->is_disabled && !req->mount->is_elsewhere)
        rc = publish_if_due(req, json_str(entry, "name", ""), json_str(entry, "to", ""));
    req->mount = NULL;
    mount_table_unref(table);
    return rc;
}

/* The timer, its namespace or its mount may be gone by now. */
static int fire_timer(struct request *req, void *arg)
{
    const struct due *due = arg;
    json_t *entry;
    int rc = txn_get(req->txn, due->entry, &entry);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    request_own(req, entry);
    rc = namespace_enter_id(req, namespace_id_in(due->target));
    if (rc == OK)
        rc = visit_mount(req, entry);
    return rc == OK || rc == ERR_NOTFOUND ? txn_delete(req->txn, due->entry) : rc;
}

int event_timer_run(struct core *core, uint64_t epoch, const struct due *due)
{
    return request_run_internal(core, epoch, fire_timer, (void *)due, NULL);
}
