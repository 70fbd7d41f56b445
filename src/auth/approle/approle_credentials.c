/* SPDX-License-Identifier: Apache-2.0 */
/* approle_credentials.c — lets the core find and revoke secret IDs. A record's name is "<role's uid>/<mac>". */
#include <string.h>

#include "auth/approle/approle_private.h"
#include "base/json.h"
#include "core/engine/credential_store.h"

#define NS_PER_S 1000000000

static const char *role_uid(struct request *req, const char *name)
{
    return arena_strndup(&req->arena, name, strcspn(name, "/"));
}

/* For secret IDs of earlier versions, which do not name their role. */
static int find_role(struct request *req, const char *uid, const char **ret_name)
{
    const json_t *role;
    json_t *names;
    int rc = mount_list(req, "role/", &names);
    if (rc != OK)
        return rc;
    request_own(req, names);
    for (size_t i = 0; i < json_array_size(names); i++) {
        *ret_name = json_string_value(json_array_get(names, i));
        rc = role_load_named(req, *ret_name, &role);
        if (rc != OK || strcmp(json_str(role, "uid", ""), uid) == 0)
            return rc;
    }
    return ERR_NOTFOUND;
}

static int describe(struct request *req, const char *name, const json_t *record, struct stored_credential *ret)
{
    const char *role = json_str(record, "role", NULL);
    int64_t expires_ns = json_int(record, "expires", 0);
    if (expires_ns != 0 && expires_ns <= request_time_ns(req))
        return ERR_NOTFOUND;
    int rc = role == NULL ? find_role(req, role_uid(req, name), &role) : OK;
    if (rc == OK)
        *ret = (struct stored_credential){
            .issued_s = json_int(record, "created", 0) / NS_PER_S,
            .expires_s = expires_ns / NS_PER_S,
            .revoke_path = arena_join(&req->arena, "role/", role, "/secret-id-accessor/destroy", NULL)};
    return rc;
}

static int destroy(struct request *req, const char *name, const json_t *record)
{
    const char *index =
        arena_join(&req->arena, "accessor/", role_uid(req, name), "/", json_str(record, "accessor", ""), NULL);
    int rc = mount_delete(req, index);
    return rc == OK ? mount_delete(req, arena_join(&req->arena, "secret/", name, NULL)) : rc;
}

/* A role keeps its secret IDs when it gets a new role ID. */
static int login_dir(struct request *req, const char *role_id, const char *role_name, const char **ret_dir)
{
    const json_t *role;
    int rc = role_load_by_id(req, role_id, &role);
    if (rc == ERR_NOTFOUND && *role_name != '\0')
        rc = role_load_named(req, role_name, &role);
    if (rc == OK)
        *ret_dir = arena_join(&req->arena, json_str(role, "uid", ""), "/", NULL);
    return rc;
}

const struct credential_store approle_credential_store = {
    .type = "secret_id",
    .dir = "secret/",
    .id_member = "accessor",
    .id_field = "secret_id_accessor",
    .describe = describe,
    .revoke = destroy,
    .login_dir = login_dir,
};
