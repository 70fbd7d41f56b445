/* SPDX-License-Identifier: Apache-2.0 */
/*
 * approle_credentials.c — lets the core find and revoke secret IDs, and list those that expire. A record's name is
 * "<role's uid>/<mac>".
 */
#include <string.h>

#include "auth/approle/approle_private.h"
#include "base/json.h"
#include "core/engine/credential_store.h"
#include "core/engine/expiring.h"

#define NS_PER_S        1000000000
#define ACCESSOR_LENGTH 36 /* a UUID */

static const char *role_uid(struct request *req, const char *name)
{
    return arena_strndup(&req->arena, name, strcspn(name, "/"));
}

/* Finds the first role for which `test` does not return ERR_NOTFOUND. */
static int find_role(struct request *req, int (*test)(struct request *req, const json_t *role, const char *text),
                     const char *text, const json_t **ret_role)
{
    json_t *names;
    int rc = mount_list(req, "role/", &names);
    if (rc != OK)
        return rc;
    request_own(req, names);
    rc = ERR_NOTFOUND;
    for (size_t i = 0; rc == ERR_NOTFOUND && i < json_array_size(names); i++) {
        rc = role_load_named(req, json_string_value(json_array_get(names, i)), ret_role);
        if (rc == OK)
            rc = test(req, *ret_role, text);
    }
    return rc;
}

static int has_uid(struct request *req, const json_t *role, const char *uid)
{
    (void)req;
    return json_str_is(role, "uid", uid) ? OK : ERR_NOTFOUND;
}

/* Finds the MAC under which a role stores a secret ID, by the secret ID or by its accessor. */
static int find_mac(struct request *req, const json_t *role, const char *text, const char **ret_mac)
{
    struct secret secret;
    json_t *entry;
    int rc = secret_load(req, role, text, &secret);
    if (rc == OK)
        *ret_mac = secret.mac;
    if (rc != ERR_NOTFOUND || strlen(text) != ACCESSOR_LENGTH || text[strspn(text, "0123456789abcdefABCDEF-")] != '\0')
        return rc;
    const char *accessor = arena_lower(&req->arena, text);
    rc = mount_get(req, arena_join(&req->arena, "accessor/", json_str(role, "uid", ""), "/", accessor, NULL), &entry);
    if (rc != OK)
        return rc;
    request_own(req, entry);
    *ret_mac = json_str(entry, "mac", "");
    return OK;
}

static int has_secret_id(struct request *req, const json_t *role, const char *text)
{
    const char *mac;
    return find_mac(req, role, text, &mac);
}

static int find_secret_id(struct request *req, const char *text, const char **ret_name)
{
    const json_t *role = NULL;
    const char *mac = NULL;
    int rc = find_role(req, has_secret_id, text, &role);
    if (rc == OK)
        rc = find_mac(req, role, text, &mac);
    if (rc == OK)
        *ret_name = arena_join(&req->arena, json_str(role, "uid", ""), "/", mac, NULL);
    return rc;
}

/* Secret IDs that were imported or created by earlier versions do not store their role's name. */
static int load_role_of(struct request *req, const char *name, const json_t *record, const json_t **ret_role)
{
    const char *role_name = json_str(record, "role", NULL);
    return role_name != NULL ? role_load_named(req, arena_lower(&req->arena, role_name), ret_role)
                             : find_role(req, has_uid, role_uid(req, name), ret_role);
}

static int describe_secret_id(struct request *req, const char *name, const json_t *record,
                              struct stored_credential *ret)
{
    const json_t *role = NULL;
    int64_t expires_ns = json_int(record, "expires", 0);
    if (expires_ns != 0 && expires_ns <= request_time_ns(req))
        return ERR_NOTFOUND;
    int rc = load_role_of(req, name, record, &role);
    if (rc != OK)
        return rc;
    const char *role_name = json_str(record, "role", json_str(role, "name", ""));
    *ret = (struct stored_credential){
        .issued_s = json_int(record, "created", 0) / NS_PER_S,
        .expires_s = expires_ns / NS_PER_S,
        .revoke_path = arena_join(&req->arena, "role/", role_name, "/secret-id-accessor/destroy", NULL),
        .label = arena_join(&req->arena, "role ", role_name, NULL),
        .alias = json_str(role, "role_id", ""),
        .role = role_name};
    return OK;
}

static int destroy_secret_id(struct request *req, const char *name, const json_t *record)
{
    const char *index =
        arena_join(&req->arena, "accessor/", role_uid(req, name), "/", json_str(record, "accessor", ""), NULL);
    int rc = mount_delete(req, index);
    return rc == OK ? mount_delete(req, arena_join(&req->arena, "secret/", name, NULL)) : rc;
}

/*
 * Finds the directory of a role's secret IDs. Falls back to the role's name, because the role ID may have changed since
 * the login while the secret IDs stay valid.
 */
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
    .describe = describe_secret_id,
    .revoke = destroy_secret_id,
    .login_dir = login_dir,
    .find = find_secret_id,
};

/* A secret ID that never expires is described too, because it replaces the role's earlier ones. */
static int describe_expiry(struct request *req, const char *name, const json_t *record, struct expiring_item *ret)
{
    const json_t *role = NULL;
    int64_t expires_ns = json_int(record, "expires", 0);
    int rc = load_role_of(req, name, record, &role);
    if (rc != OK)
        return rc;
    const char *role_name = json_str(role, "name", "");
    *ret = (struct expiring_item){
        .id = json_str(record, "accessor", ""),
        .name = role_name,
        .issued_s = json_int(record, "created", 0) / NS_PER_S,
        .expires_s = expires_ns != 0 ? expires_ns / NS_PER_S : INT64_MAX,
        .series = role_uid(req, name),
        .operation = OP_LIST,
        .path = arena_join(&req->arena, "role/", arena_lower(&req->arena, role_name), "/secret-id/", NULL)};
    return OK;
}

const struct expiring_source approle_expiring = {
    .kind = EXPIRING_SECRET_ID,
    .dir = "secret/",
    .describe = describe_expiry,
};
