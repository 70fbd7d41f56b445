/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ui.c — sys/internal/ui: what a user interface, or a command line, asks of what the caller may do and see.
 */
#include <string.h>

#include "base/json.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "core/records/policy/policy.h"
#include "core/engine/denial.h"
#include "core/engine/request.h"
#include "core/records/token/token.h"
#include "sys/handlers.h"

/* ---- Mounts, asked for before a mount's version is known. A token is not needed, but counts. ---- */

static bool has_token(const struct request *req)
{
    return req->client_token != NULL && req->client_token[0] != '\0';
}

/* NULL: there is none. */
static int find_caller(struct request *req, struct token **ret_token)
{
    *ret_token = NULL;
    int rc = has_token(req) ? token_lookup(req, req->client_token, ret_token) : OK;
    if (rc == ERR_DENIED)
        return request_deny(req, "token_invalid");
    return rc == OK && *ret_token != NULL ? token_check_address(req, *ret_token) : rc;
}

static bool is_valid_here(const struct request *req, const struct token *token)
{
    return token != NULL && namespace_is_within(req->namespace, token->namespace);
}

/* The paths of other policies begin with their namespace; the root policy has none that would confine it. */
static int acl_of(struct request *req, struct token *token, struct acl **ret_acl)
{
    if (token != NULL && (!token->is_root || is_valid_here(req, token)))
        return policy_acl(req, token, NULL, ret_acl);
    *ret_acl = acl_new(NULL, 0, false);
    return OK;
}

int sys_caller_acl(struct request *req, struct acl **ret_acl)
{
    struct token *token;
    int rc = find_caller(req, &token);
    return rc == OK ? acl_of(req, token, ret_acl) : rc;
}

/* A mount that is being disabled is still listed, but serves no requests: a page must not offer any. */
static json_t *info_with_state(const struct mount *mount)
{
    json_t *info = mount_info(mount);
    if (mount->is_tainted)
        json_object_set_new(info, "tainted", json_true());
    return info;
}

/* Whoever has not logged in here is told what a login form needs, and no more. */
static json_t *info_for_caller(const struct request *req, const struct token *token, const struct mount *mount)
{
    json_t *info = info_with_state(mount);
    if (is_valid_here(req, token))
        return info;
    json_t *public = json_pack("{s:O, s:O, s:O}", "type", json_object_get(info, "type"), "description",
                               json_object_get(info, "description"), "options", json_object_get(info, "options"));
    json_decref(info);
    return public;
}

int sys_ui_mounts_list(struct request *req)
{
    struct token *token;
    struct acl *acl;
    int rc = find_caller(req, &token);
    if (rc == OK)
        rc = acl_of(req, token, &acl);
    if (rc != OK)
        return rc;
    json_t *secret = json_object(), *auth = json_object();
    for (size_t i = 0; i < mount_table_count(req->mounts); i++) {
        const struct mount *mount = mount_table_at(req->mounts, i);
        const char *visibility = json_str(mount->config, "listing_visibility", "");
        if (strcmp(visibility, "unauth") == 0 || acl_touches(acl, request_whole_path(req, mount->path)))
            json_object_set_new(mount_is_auth(mount) ? auth : secret, mount_listed_path(mount),
                                info_for_caller(req, token, mount));
    }
    acl_unref(acl);
    reply_data(req, json_pack("{s:o, s:o}", "secret", secret, "auth", auth));
    return OK;
}

/* A path may lead into a namespace below: then ret_below is that one's, else "". */
static int enter_below(struct request *req, const char *path, const char **ret_below)
{
    const struct namespace *namespace;
    size_t len, above = strlen(req->namespace->path);
    int rc = namespace_resolve(req, request_whole_path(req, path), &namespace, &len);
    *ret_below = "";
    if (rc != OK || len <= above)
        return rc;
    *ret_below = arena_strndup(&req->arena, path, len - above);
    namespace_enter(req, namespace);
    return mount_table_get(req, &req->mounts);
}

/*
 * Lets the command line guard against overwriting or deleting by mistake, without spending a token's use. Each answer
 * is null if the caller may not know it. There are none if a policy filters the list, which only listing can apply.
 */
static int add_presence(struct request *req, const struct acl *acl, const struct mount_path *key, json_t *data)
{
    const struct mount *own = req->mount;
    struct key_presence found;
    req->mount = key->mount;
    int rc = key->mount->engine->find_key(req, key->path, &found);
    req->mount = own;
    if (rc != OK)
        return rc;
    const char *path = arena_join(&req->arena, req->namespace->path, key->mount->path, found.path, NULL);
    struct acl_verdict list = acl_check(req, acl, OP_LIST, arena_join(&req->arena, path, "/", NULL), NULL);
    json_t *secret = acl_check(req, acl, OP_READ, path, NULL).allowed ? json_boolean(found.is_secret) : json_null();
    json_t *folder = list.allowed ? json_boolean(found.is_folder) : json_null();
    if (list.names_filter == NULL)
        json_object_set_new(data, "exists", json_pack("{s:o, s:o}", "secret", secret, "folder", folder));
    return OK;
}

static bool asks_for_presence(struct request *req, const struct mount_path *key)
{
    const struct mount *mount = key->mount;
    return strcmp(json_str(request_data(req), "exists", ""), "true") == 0 && mount->engine != NULL &&
           mount->engine->find_key != NULL && !mount->is_upgrading && !mount->is_tainted && *key->path != '\0' &&
           key->path[strlen(key->path) - 1] != '/';
}

/* path ends in an added slash, and begins with `below`. */
static int reply_mount(struct request *req, const struct acl *acl, const char *path, const char *below)
{
    const struct mount *mount = mount_table_find(req->mounts, path + strlen(below));
    if (mount == NULL || !acl_touches(acl, request_whole_path(req, mount->path)))
        return fail(
            req, ERR_DENIED,
            "preflight capability check returned 403, please ensure client's policies grant access to path \"%s\"",
            path);
    json_t *data = info_with_state(mount);
    json_object_set_new(data, "path", json_string(arena_join(&req->arena, below, mount_listed_path(mount), NULL)));
    reply_data(req, data);
    size_t key_at = strlen(below) + strlen(mount->path);
    const struct mount_path key = {mount, key_at < strlen(path) ? capture(req, "path") + key_at : ""};
    return asks_for_presence(req, &key) ? add_presence(req, acl, &key, data) : OK;
}

int sys_ui_mounts_read(struct request *req)
{
    struct acl *acl;
    const char *path = arena_printf(&req->arena, "%s/", capture(req, "path")), *below;
    if (!has_token(req))
        return fail(req, ERR_DENIED, "permission denied");
    int rc = enter_below(req, path, &below);
    if (rc == OK)
        rc = sys_caller_acl(req, &acl);
    if (rc != OK)
        return rc;
    rc = reply_mount(req, acl, path, below);
    acl_unref(acl);
    return rc;
}

/* ---- What the caller may do ---- */

int sys_ui_resultant_acl(struct request *req)
{
    struct acl *acl;
    int rc = policy_acl(req, req->token, NULL, &acl);
    if (rc != OK)
        return rc;
    reply_data(req, acl_describe(acl));
    acl_unref(acl);
    return OK;
}
