/* SPDX-License-Identifier: Apache-2.0 */
/*
 * external_keys_grants.c — which mounts may use an external key. Clients name a mount by its path, but a grant is
 * stored by its UUID: it follows the mount when that moves, and a new mount at the old path does not inherit it.
 */
#include <string.h>

#include "base/json.h"
#include "core/records/external_key/store.h"
#include "core/records/mount/mount.h"
#include "sys/external_keys.h"

static int find_key(struct request *req, struct external_key *ret)
{
    return external_key_find(req, capture(req, "config"), capture(req, "key"), ret);
}

/* The mount at exactly the captured path, or NULL. */
static const struct mount *named_mount(struct request *req)
{
    const char *path = capture(req, "mount");
    const struct mount *mount = mount_table_find(req->mounts, path);
    return mount != NULL && strlen(mount->path) >= strlen(path) ? mount : NULL;
}

int sys_external_grants_list(struct request *req)
{
    struct external_key key;
    const char *uuid;
    json_t *value;
    int rc = find_key(req, &key);
    if (rc != OK)
        return rc;
    json_t *paths = json_array();
    request_own(req, paths);
    json_object_foreach(json_object_get(key.record, "grants"), uuid, value) {
        const struct mount *mount = mount_table_by_uuid(req->mounts, uuid);
        if (mount != NULL && !mount->is_elsewhere)
            json_array_append_new(paths, json_string(mount->path));
    }
    return reply_keys(req, json_list_sorted(paths));
}

static void drop_grants_of_removed_mounts(struct request *req, json_t *grants)
{
    const char *uuid;
    json_t *value;
    void *next;
    json_object_foreach_safe(grants, next, uuid, value) {
        if (mount_table_by_uuid(req->mounts, uuid) == NULL)
            json_object_del(grants, uuid);
    }
}

int sys_external_grant_write(struct request *req)
{
    const struct mount *mount = named_mount(req);
    struct external_key key;
    int rc = find_key(req, &key);
    if (rc != OK)
        return rc;
    if (mount == NULL)
        return fail(req, ERR_INVALID, "there is no mount at \"%.256s\": enable it first", capture(req, "mount"));
    json_t *grants = json_object_get(key.record, "grants");
    drop_grants_of_removed_mounts(req, grants);
    json_object_set_new(grants, mount->uuid, json_true());
    return external_key_save(req, &key);
}

int sys_external_grant_delete(struct request *req)
{
    const struct mount *mount = named_mount(req);
    struct external_key key;
    int rc = find_key(req, &key);
    if (rc != OK || mount == NULL)
        return rc;
    json_object_del(json_object_get(key.record, "grants"), mount->uuid);
    return external_key_save(req, &key);
}
