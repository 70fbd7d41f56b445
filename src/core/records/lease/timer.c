/* SPDX-License-Identifier: Apache-2.0 */
/* timer.c — creates, triggers, moves and deletes the timers of mounts. timer_run.c runs them. */
#include "core/engine/timer.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "base/json.h"
#include "core/records/lease/lease_private.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "core/records/request/request_run.h"
#include "storage/txn/leaves.h"

#define RENAMED_AT_ONCE 256

int timer_begin(struct request *req, const struct lease_terms *terms, json_t *data, json_t *owner)
{
    assert(terms->is_timer);
    int rc = lease_begin(req, terms, data);
    if (rc == OK)
        json_object_set_new(owner, "lease", json_string(req->lease->id));
    return rc;
}

/*
 * Finds a timer by the ID in its owner's record. If the mount has moved since, the ID begins with a former path of
 * unknown length, so each of its tails is tried below the present path. Returns ERR_INVALID if there is none.
 */
static int find_timer(struct request *req, const struct mount *mount, const char *id, struct lease **ret_lease)
{
    const struct err before = req->err;
    int rc = lease_get(req, id, ret_lease);
    for (const char *slash = strchr(id, '/'); rc == ERR_INVALID && slash != NULL; slash = strchr(slash + 1, '/'))
        rc = lease_get(req, arena_join(&req->arena, mount->path, slash + 1, NULL), ret_lease);
    if (rc == OK || rc == ERR_INVALID)
        req->err = before;
    return rc;
}

static int begin_due_now(struct request *req, const struct lease_terms *terms, json_t *data, json_t *owner)
{
    int rc = timer_begin(req, terms, data, owner);
    if (rc == OK) {
        req->lease->deadline_s = 0; /* no call is in flight for it, so it need not outlast its mount */
        rc = lease_expire_now(req, req->lease);
    }
    req->lease = NULL; /* keeps it out of the response */
    return rc;
}

int timer_trigger(struct request *req, const struct lease_terms *terms, json_t *data, json_t *owner)
{
    struct lease *lease;
    int rc = find_timer(req, req->mount, json_str(owner, "lease", ""), &lease);
    if (rc == ERR_INVALID)
        return begin_due_now(req, terms, data, owner);
    json_decref(data);
    return rc == OK ? lease_expire_now(req, lease) : rc;
}

int timer_cancel(struct request *req, const json_t *owner)
{
    struct lease *lease;
    int rc = find_timer(req, req->mount, json_str(owner, "lease", ""), &lease);
    if (rc != ERR_INVALID)
        return rc == OK ? lease_remove(req, lease) : rc;
    return OK;
}

/* ---- Moving a mount to another namespace ---- */

/* "x/<24>.AbC123" → "x/<24>.XyZ789"; those of the top end in no namespace. */
static const char *id_within(struct request *req, const struct namespace *namespace, const char *id)
{
    size_t len = strlen(id) - strlen(namespace_id_in(id));
    const char *bare = arena_strndup(&req->arena, id, id[len] != '\0' ? len - 1 : len);
    return namespace_is_top(namespace) ? bare : arena_join(&req->arena, bare, ".", namespace->id, NULL);
}

static int renew_within(struct request *req, const struct namespace *to, const struct lease *lease, json_t *record)
{
    json_t *taken = json_deep_copy(lease->record), *id = json_string(id_within(req, to, lease->id));
    json_object_set(taken, "id", id);
    json_object_set_new(record, "lease", id);
    return lease_take_over(req, taken);
}

int lease_take_along(struct request *req, const struct mount *mount, const struct namespace *to, const char *id,
                     json_t *record)
{
    struct lease *lease;
    int rc = find_timer(req, mount, id, &lease);
    if (rc == ERR_INVALID)
        return OK;
    if (rc != OK || !lease->is_timer || strcmp(lease->mount_uuid, mount->uuid) != 0)
        return rc;
    rc = lease_remove(req, lease);
    return rc == OK && strcmp(json_str(record, "lease", ""), id) == 0 ? renew_within(req, to, lease, record) : rc;
}

/* ---- Moving a mount to another path ---- */

struct renaming {
    const char *uuid, *from;
    char after[REQUEST_PATH_MAX + 1]; /* the last ID of the committed pages, without `from` */
    char last[REQUEST_PATH_MAX + 1];  /* that of the current page; "" if it is empty */
};

static int rename_timer(struct request *req, const struct renaming *renaming, const char *tail)
{
    struct lease *lease;
    const struct mount *mount = lease_mount(req, renaming->uuid);
    int rc = lease_get(req, arena_join(&req->arena, renaming->from, tail, NULL), &lease);
    if (rc != OK || mount == NULL || !lease->is_timer || strcmp(lease->mount_uuid, mount->uuid) != 0)
        return rc;
    json_t *renamed = json_deep_copy(lease->record);
    json_object_set_new(renamed, "id", json_string(arena_join(&req->arena, mount->path, tail, NULL)));
    request_own(req, renamed);
    rc = lease_remove(req, lease);
    return rc == OK ? lease_take_over(req, json_incref(renamed)) : rc;
}

static int rename_page(struct request *req, void *arg)
{
    struct renaming *renaming = arg;
    const char *root = arena_join(&req->arena, LEASE_ID_DIR, renaming->from, NULL);
    struct txn_iterator it = {req->txn, root, renaming->after, .page = RENAMED_AT_ONCE, .is_deep = true};
    renaming->last[0] = '\0';
    while (it.n < it.page && txn_next(&it)) {
        snprintf(renaming->last, sizeof renaming->last, "%s", it.name);
        it.rc = rename_timer(req, renaming, it.name);
    }
    return txn_iterator_close(&it);
}

int lease_rename_timers(struct core *core, uint64_t epoch, const char *namespace_id, const char *mount_uuid,
                        const char *from, struct err *err)
{
    struct renaming renaming = {.uuid = mount_uuid, .from = from};
    int rc;
    while ((rc = request_run_within(core, epoch, namespace_id, rename_page, &renaming, err)) == OK &&
           renaming.last[0] != '\0')
        memcpy(renaming.after, renaming.last, sizeof renaming.after);
    return rc;
}
