/* SPDX-License-Identifier: Apache-2.0 */
#include "core/engine/static_index.h"

#include <openssl/sha.h>
#include <string.h>

#include "base/encoding.h"
#include "base/json.h"
#include "core/engine/record.h"
#include "core/engine/rotation.h"

#define COMPLETE  "static-index/complete"
#define BATCH_MAX 200

static const struct record_kind roles = {.dir = "static-roles/"};

static const char *path_of(struct request *req, const char *user)
{
    unsigned char digest[SHA256_DIGEST_LENGTH];
    char hex[2 * sizeof digest + 1];
    hex_encode(SHA256((const unsigned char *)user, strlen(user), digest), sizeof digest, hex);
    return arena_join(&req->arena, "static-index/", hex, NULL);
}

static int load_entry(struct request *req, const char *user, json_t **ret_names)
{
    json_t *entry;
    int rc = mount_get_settings(req, path_of(req, user), "{\"roles\": []}", &entry);
    if (rc == OK) {
        *ret_names = json_copy(json_list_at(entry, "roles"));
        request_own(req, *ret_names);
    }
    return rc;
}

static int list_all(struct request *req, json_t **ret_names)
{
    int rc = mount_list(req, roles.dir, ret_names);
    if (rc == OK)
        request_own(req, *ret_names);
    return rc;
}

/* ---- Writing ---- */

static int update_entry(struct request *req, const char *user, const char *name, bool is_listed)
{
    json_t *names;
    int rc = load_entry(req, user, &names);
    if (rc != OK || json_list_has(names, name) == is_listed)
        return rc;
    for (size_t i = json_array_size(names); i-- > 0;)
        if (strcmp(json_string_value(json_array_get(names, i)), name) == 0)
            json_array_remove(names, i);
    if (is_listed)
        json_array_append_new(names, json_string(name));
    return json_array_size(names) > 0 ? mount_put_new(req, path_of(req, user), json_pack("{s:O}", "roles", names))
                                      : mount_delete(req, path_of(req, user));
}

static int update_entries(struct request *req, const char *const *members, const char *name, const json_t *role,
                          bool is_listed)
{
    int rc = OK;
    for (; rc == OK && *members != NULL; members++)
        if (json_str(role, *members, "")[0] != '\0')
            rc = update_entry(req, json_str(role, *members, ""), name, is_listed);
    return rc;
}

int static_index_add(struct request *req, const char *const *members, const char *name, const json_t *role)
{
    return update_entries(req, members, name, role, true);
}

int static_index_remove(struct request *req, const char *const *members, const char *name, const json_t *role)
{
    return update_entries(req, members, name, role, false);
}

struct batch_of_roles {
    const char *const *members;
    json_t *names;
    size_t first;
};

static int add_batch(struct request *req, void *arg)
{
    const struct batch_of_roles *batch = arg;
    for (size_t i = batch->first; i < batch->first + BATCH_MAX; i++) {
        const char *name = json_string_value(json_array_get(batch->names, i));
        json_t *role;
        if (name == NULL)
            return mount_put_new(req, COMPLETE, json_object());
        int rc = record_load(req, &roles, name, &role);
        if (rc == OK)
            rc = static_index_add(req, batch->members, name, role);
        if (rc != OK && rc != ERR_NOTFOUND)
            return rc;
    }
    return OK;
}

int static_index_build(struct request *req, const char *const *members)
{
    struct batch_of_roles batch = {.members = members};
    int rc = mount_has(req, COMPLETE);
    if (rc != ERR_NOTFOUND)
        return rc;
    rc = list_all(req, &batch.names);
    for (; rc == OK && batch.first <= json_array_size(batch.names); batch.first += BATCH_MAX)
        rc = rotation_transact(req, add_batch, &batch);
    return rc;
}

/* ---- Reading ---- */

static int find_names(struct request *req, const char *user, json_t **ret_names)
{
    int rc = user != NULL ? mount_has(req, COMPLETE) : ERR_NOTFOUND;
    if (rc == ERR_NOTFOUND)
        return list_all(req, ret_names);
    return rc == OK ? load_entry(req, user, ret_names) : rc;
}

int static_index_find(struct request *req, const char *user, json_t **ret_roles)
{
    json_t *names, *role, *found = json_object();
    request_own(req, found);
    int rc = find_names(req, user, &names);
    for (size_t i = 0; rc == OK && i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        rc = record_load(req, &roles, name, &role);
        if (rc == OK)
            json_object_set(found, name, role);
        else if (rc == ERR_NOTFOUND) /* a stale entry: an older version deleted the role without updating the index */
            rc = OK;
    }
    if (rc == OK)
        *ret_roles = found;
    return rc;
}
