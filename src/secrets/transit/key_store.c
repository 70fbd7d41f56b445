/* SPDX-License-Identifier: Apache-2.0 */
/*
 * key_store.c — stores a key as keys/NAME with its latest version, and versions/NAME/NUMBER for each earlier one. So
 * the cost of using a key does not grow with its rotations.
 *
 * In the old layout, keys/NAME contains all versions. Such a record is split when its key is changed, or by
 * transit_tidy().
 */
#include <string.h>

#include "base/json.h"
#include "core/engine/request.h"
#include "secrets/transit/transit_private.h"

#define ALL_APART "config/versions-apart" /* exists once every key has been split */

static const char *key_path(struct request *req, const char *name)
{
    return arena_join(&req->arena, "keys/", name, NULL);
}

static const char *version_path(struct request *req, const json_t *key, int64_t number)
{
    return arena_printf(&req->arena, "versions/%s/%lld", json_str(key, "name", ""), (long long)number);
}

static bool is_apart(const json_t *key)
{
    return json_flag(key, "versions_apart", false);
}

static int64_t first_of(const json_t *key)
{
    int64_t available = json_int(key, "min_available_version", 0);
    return available > 0 ? available : 1;
}

/* ---- Reading ---- */

int key_is_stored(struct request *req, const char *name)
{
    return mount_has(req, key_path(req, name));
}

int key_load_for_use(struct request *req, const char *name, json_t **ret_key)
{
    int rc = mount_get(req, key_path(req, name), ret_key);
    if (rc == OK)
        request_own(req, *ret_key);
    return rc;
}

int key_bring(struct request *req, json_t *key, int64_t number)
{
    json_t *version;
    if (number == 0 || !is_apart(key) || number < first_of(key) || number >= json_int(key, "latest_version", 0) ||
        key_version(key, number) != NULL)
        return OK;
    int rc = mount_get(req, version_path(req, key, number), &version);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    json_object_set_new(json_object_get(key, "versions"), arena_printf(&req->arena, "%lld", (long long)number),
                        version);
    return OK;
}

int key_load(struct request *req, const char *name, json_t **ret_key)
{
    int rc = key_load_for_use(req, name, ret_key);
    for (int64_t number = rc == OK ? first_of(*ret_key) : 0;
         rc == OK && number < json_int(*ret_key, "latest_version", 0); number++)
        rc = key_bring(req, *ret_key, number);
    return rc;
}

/* ---- Writing ---- */

static int save_version(struct request *req, const json_t *key, int64_t number)
{
    const char *path = version_path(req, key, number);
    json_t *version = key_version(key, number), *stored = NULL;
    if (version == NULL)
        return OK;
    int rc = is_apart(key) ? mount_get(req, path, &stored) : ERR_NOTFOUND;
    bool is_new = rc == ERR_NOTFOUND || (rc == OK && !json_equal(stored, version));
    json_decref(stored);
    return is_new ? mount_put(req, path, version) : rc;
}

int key_save(struct request *req, json_t *key)
{
    const char *path = key_path(req, json_str(key, "name", ""));
    int64_t latest = json_int(key, "latest_version", 0);
    int rc = OK;
    for (int64_t number = first_of(key); rc == OK && number < latest; number++)
        rc = save_version(req, key, number);
    if (rc != OK)
        return rc;
    json_object_set_new(key, "versions_apart", json_true());
    json_t *record = json_copy(key);
    json_object_set_new(
        record, "versions",
        json_pack("{s:O}", arena_printf(&req->arena, "%lld", (long long)latest), key_version(key, latest)));
    return mount_put_new(req, path, record);
}

int key_forget_versions(struct request *req, json_t *key, int64_t until)
{
    int rc = OK;
    if (key_type_signs(key_type_of(key))) /* only signing keys are cached */
        mount_retire_keys(req);
    for (int64_t number = first_of(key); rc == OK && number < until; number++) {
        json_object_del(json_object_get(key, "versions"), arena_printf(&req->arena, "%lld", (long long)number));
        rc = is_apart(key) ? mount_delete(req, version_path(req, key, number)) : OK;
    }
    return rc;
}

int key_delete(struct request *req, json_t *key)
{
    int rc = key_forget_versions(req, key, json_int(key, "latest_version", 0));
    return rc == OK ? mount_delete(req, key_path(req, json_str(key, "name", ""))) : rc;
}

/* ---- Migrating the old layout ---- */

static int take_apart(struct request *req, const char *name)
{
    json_t *key;
    int rc = key_load_for_use(req, name, &key);
    if (rc != OK || is_apart(key))
        return rc == ERR_NOTFOUND ? OK : rc;
    rc = key_save(req, key);
    return rc == OK ? request_commit(req) : rc;
}

int transit_tidy(struct request *req)
{
    json_t *done, *names, *name;
    size_t i;
    int rc = mount_get(req, ALL_APART, &done);
    if (rc == OK)
        json_decref(done);
    if (rc != ERR_NOTFOUND)
        return rc;
    rc = mount_list(req, "keys/", &names);
    if (rc != OK)
        return rc;
    json_array_foreach(names, i, name)
        rc = rc == OK ? take_apart(req, json_string_value(name)) : rc;
    json_decref(names);
    return rc == OK ? mount_put_new(req, ALL_APART, json_true()) : rc;
}
