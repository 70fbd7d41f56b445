/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/credential/credential.h"

#include <string.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/str.h"
#include "base/text.h"
#include "core/records/identity/registry.h"
#include "core/records/lease/lease_grace.h"
#include "core/records/lease/lease_private.h"
#include "core/records/lease/lease_remains.h"
#include "core/records/mount/mount.h"
#include "core/records/token/token_private.h"
#include "storage/txn/txn.h"

#define MOUNTS_DIR "logical/"

static json_t *time_or_null(int64_t when_s)
{
    return when_s > 0 ? text_time(clock_ns_of_s(when_s)) : json_null();
}

/* The members that depend on the kind. */
struct details {
    const char *type;
    enum lease_status status;
    int64_t issued_s, expires_s;
    const char *revoke_path, *id_field;
    const char *label;        /* or NULL */
    const char *revoke_error; /* why its revocation has failed; or NULL */
    json_t *login;            /* the origin of a login with a stored credential; or NULL */
};

/* ---- Leases ---- */

static int load_lease(struct request *req, struct credential *credential)
{
    json_t *record;
    int rc = txn_get(req->txn, arena_join(&req->arena, credential->dir, credential->name, NULL), &record);
    if (rc != OK)
        return rc;
    struct lease *lease = lease_of(req, record);
    if (!lease_is_for_client(lease))
        return ERR_NOTFOUND;
    credential->lease = lease;
    credential->record = record;
    credential->id = lease->id;
    credential->mount = lease_mount(req, lease->mount_uuid);
    rc = lease_apply_grace(req, lease);
    return rc == OK ? lease_origin(req, lease, &credential->origin) : rc;
}

/* Returns "creds/deploy" for aws/creds/deploy/ID. */
static const char *lease_label(struct request *req, const struct credential *credential)
{
    const char *path = credential->id;
    if (credential->mount != NULL && str_starts_with(path, credential->mount->path))
        path += strlen(credential->mount->path);
    const char *slash = strrchr(path, '/');
    return slash != NULL ? arena_strndup(&req->arena, path, (size_t)(slash - path)) : NULL;
}

static int describe_lease(struct request *req, const struct credential *credential, struct details *ret)
{
    const struct lease *lease = credential->lease;
    *ret = (struct details){.type = "lease",
                            .status = lease_status(req, lease),
                            .issued_s = lease->issued_s,
                            .expires_s = lease->expires_s,
                            .revoke_path = "sys/leases/revoke",
                            .id_field = "lease_id",
                            .label = lease_label(req, credential)};
    return OK;
}

/*
 * Copies the origin into the lease first. A lease written by an earlier version has its origin only in its token, which
 * is about to be revoked.
 */
static int revoke_lease(struct request *req, const struct credential *credential)
{
    struct lease *lease = credential->lease;
    json_object_set(lease->record, "origin", credential->origin);
    return lease_is_being_revoked(req, lease) ? lease_store(req, lease) : lease_expire_now(req, lease);
}

/* ---- Credentials that engines store without a lease ---- */

const struct credential_store *credential_store_of(const struct mount *mount)
{
    return mount != NULL && mount->engine != NULL && !mount->is_disabled ? mount->engine->credential_store : NULL;
}

const char *credential_stored_dir(struct request *req, const struct mount *mount, const struct credential_store *store)
{
    return arena_join(&req->arena, MOUNTS_DIR, mount->uuid, "/", store->dir, NULL);
}

static int load_stored(struct request *req, struct credential *credential)
{
    const char *uuid = credential->dir + strlen(MOUNTS_DIR);
    json_t *record;
    credential->mount = lease_mount(req, arena_strndup(&req->arena, uuid, strcspn(uuid, "/")));
    const struct credential_store *store = credential_store_of(credential->mount);
    while (store != NULL && strcmp(credential_stored_dir(req, credential->mount, store), credential->dir) != 0)
        store = store->next;
    if (store == NULL)
        return ERR_NOTFOUND;
    credential->store = store;
    int rc = txn_get(req->txn, arena_join(&req->arena, credential->dir, credential->name, NULL), &record);
    if (rc != OK)
        return rc;
    request_own(req, record);
    credential->record = record;
    credential->id = store->id_member != NULL ? json_str(record, store->id_member, "") : credential->name;
    credential->origin = json_pack("{s:O*}", "created_by", json_map_at(record, "created_by"));
    request_own(req, credential->origin);
    return OK;
}

/*
 * Builds the origin that a login with this stored credential would have. It names no entity until the alias has logged
 * in once.
 */
static int origin_of_login(struct request *req, const struct mount *mount, const struct stored_credential *stored,
                           json_t **ret_origin)
{
    const char *id;
    const json_t *alias = NULL;
    int rc = registry_find(req, ENTITY_ALIAS, mount->accessor, stored->alias, &id);
    if (rc == OK)
        rc = registry_get_shared(req, ENTITY_ALIAS, id, &alias);
    *ret_origin =
        json_pack("{s:s, s:s+, s:s, s:s, s:s}", "display_name", token_login_name(req, mount, NULL), "path", mount->path,
                  "login", "role", stored->role, "namespace", req->namespace->id, "entity", json_str(alias, "of", ""));
    request_own(req, *ret_origin);
    return rc == ERR_NOTFOUND ? OK : rc;
}

static int describe_stored(struct request *req, const struct credential *credential, struct details *ret)
{
    const struct credential_store *store = credential->store;
    const struct mount *own = req->mount;
    struct stored_credential stored;
    req->mount = credential->mount;
    int rc = store->describe(req, credential->name, credential->record, &stored);
    req->mount = own;
    if (rc != OK)
        return rc;
    const char *path = arena_join(&req->arena, credential->mount->path, stored.revoke_path, NULL);
    *ret = (struct details){.type = store->type,
                            .status = stored.revoke_error != NULL ? STATUS_FAILING : STATUS_ACTIVE,
                            .revoke_error = stored.revoke_error,
                            .issued_s = stored.issued_s,
                            .expires_s = stored.expires_s,
                            .revoke_path = path,
                            .id_field = store->id_field,
                            .label = stored.label};
    return stored.alias != NULL ? origin_of_login(req, credential->mount, &stored, &ret->login) : OK;
}

static int revoke_stored(struct request *req, const struct credential *credential)
{
    const struct mount *own = req->mount;
    req->mount = credential->mount;
    int rc = credential->store->revoke(req, credential->name, credential->record);
    req->mount = own;
    return rc;
}

int credential_warn_of_unmount(struct request *req, const struct mount *mount)
{
    const struct credential_store *store = credential_store_of(mount);
    const struct mount *own = req->mount;
    if (store == NULL || store->unmount_warnings == NULL)
        return OK;
    req->mount = mount;
    int rc = store->unmount_warnings(req);
    req->mount = own;
    return rc;
}

int credential_login_dir(struct request *req, const struct mount *mount, const char *alias, const char *role,
                         const char **ret_dir)
{
    const struct credential_store *store = credential_store_of(mount);
    const struct mount *own = req->mount;
    const char *dir;
    if (store == NULL || store->login_dir == NULL)
        return ERR_NOTFOUND;
    req->mount = mount;
    int rc = store->login_dir(req, alias, role, &dir);
    req->mount = own;
    if (rc == OK)
        *ret_dir = arena_join(&req->arena, credential_stored_dir(req, mount, store), dir, NULL);
    return rc;
}

int credential_find_secret(struct request *req, const struct mount *mount, const char *secret, const char **ret_name)
{
    const struct credential_store *store = credential_store_of(mount);
    const struct mount *own = req->mount;
    if (store == NULL || store->find == NULL)
        return ERR_NOTFOUND;
    req->mount = mount;
    int rc = store->find(req, secret, ret_name);
    req->mount = own;
    return rc;
}

/* ---- Tokens: a name is "<path where it was created>/<hash>", or only the hash ---- */

static const char *hash_of(const struct credential *credential)
{
    const char *slash = strrchr(credential->name, '/');
    return slash != NULL ? slash + 1 : credential->name;
}

/*
 * Reads the record directly. token_lookup_hash() would cache it, so a scan of a million tokens would evict the tokens
 * in use.
 */
static int load_token(struct request *req, struct credential *credential)
{
    const char *hash = hash_of(credential);
    json_t *record;
    int rc = txn_get(req->txn, token_record_path(req, hash), &record);
    if (rc != OK)
        return rc;
    request_own(req, record);
    credential->record = record;
    credential->id = token_is_named(hash) ? hash + 1 : json_str(record, "accessor", "");
    credential->mount = mount_table_find(req->mounts, arena_join(&req->arena, json_str(record, "path", ""), "/", NULL));
    credential->origin = origin_of_token(record, hash);
    request_own(req, credential->origin);
    return OK;
}

/* ERR_NOTFOUND if the token has expired or lost its parent. The expiry worker removes such tokens. */
static int find_live_token(struct request *req, const char *hash, struct token **ret_token)
{
    int rc = token_lookup_hash(req, hash, ret_token);
    if (rc != ERR_DENIED)
        return rc;
    req->err = (struct err){0};
    return ERR_NOTFOUND;
}

/* The role is added, because all logins of an AppRole mount have the same display name. */
static const char *token_label(struct request *req, const json_t *origin)
{
    const char *name = json_str(origin, "display_name", ""), *role = json_str(origin, "role", NULL);
    return role != NULL ? arena_join(&req->arena, name, ", role ", role, NULL) : name;
}

static int describe_token(struct request *req, const struct credential *credential, struct details *ret)
{
    struct token *token;
    int rc = find_live_token(req, hash_of(credential), &token);
    if (rc == OK)
        *ret = (struct details){.type = "token",
                                .status = STATUS_ACTIVE,
                                .issued_s = token->created_s,
                                .expires_s = token->expires_s,
                                .revoke_path = "auth/token/revoke-accessor",
                                .id_field = "accessor",
                                .label = token_label(req, credential->origin)};
    return rc;
}

static int revoke_token(struct request *req, const struct credential *credential)
{
    struct token *token;
    int rc = find_live_token(req, hash_of(credential), &token);
    return rc == OK ? token_revoke(req, token) : rc;
}

/* ---- All kinds ---- */

static const struct kind {
    int (*load)(struct request *req, struct credential *credential);
    int (*describe)(struct request *req, const struct credential *credential, struct details *ret);
    int (*revoke)(struct request *req, const struct credential *credential);
} kinds[] = {
    [CREDENTIAL_LEASE] = {load_lease, describe_lease, revoke_lease},
    [CREDENTIAL_STORED] = {load_stored, describe_stored, revoke_stored},
    [CREDENTIAL_TOKEN] = {load_token, describe_token, revoke_token},
};

const json_t *credential_dirs(struct request *req)
{
    json_t *dirs = json_pack("[s, s]", LEASE_ID_DIR, CREDENTIAL_TOKEN_DIR);
    for (size_t i = 0; i < mount_table_count(req->mounts); i++) {
        const struct mount *mount = mount_table_at(req->mounts, i);
        for (const struct credential_store *store = credential_store_of(mount); store != NULL; store = store->next)
            json_array_append_new(dirs, json_string(credential_stored_dir(req, mount, store)));
    }
    json_t *sorted = json_list_sorted(dirs);
    json_decref(dirs);
    request_own(req, sorted);
    return sorted;
}

int credential_load(struct request *req, const char *dir, const char *name, struct credential *ret)
{
    *ret = (struct credential){.kind = CREDENTIAL_STORED, .dir = dir, .name = name};
    if (strcmp(dir, LEASE_ID_DIR) == 0)
        ret->kind = CREDENTIAL_LEASE;
    else if (strcmp(dir, CREDENTIAL_TOKEN_DIR) == 0)
        ret->kind = CREDENTIAL_TOKEN;
    return kinds[ret->kind].load(req, ret);
}

json_t *credential_describe_damaged(struct request *req, const struct credential *credential)
{
    const char *type = credential->store != NULL ? credential->store->type : "lease";
    const char *id = credential->id != NULL ? credential->id : credential->name;
    if (credential->kind == CREDENTIAL_TOKEN) {
        type = "token";
        id = credential->id != NULL ? credential->id : hash_of(credential) + token_is_named(hash_of(credential));
    }
    return json_pack("{s:s, s:s, s:s, s:s}", "type", type, "id", id, "namespace", req->namespace->path, "mount",
                     credential->mount != NULL ? credential->mount->path : "");
}

bool credential_has_name(struct request *req, const struct credential *credential, const char *name)
{
    if (credential->lease == NULL)
        return strcasecmp(credential->id, name) == 0;
    return strcmp(credential->id, name) == 0 || lease_has_name(req, credential->lease, name);
}

/* The hash of the token itself, or of the token that a lease belongs to; otherwise "". */
static const char *token_of(const struct credential *credential)
{
    if (credential->lease != NULL)
        return credential->lease->token;
    return credential->kind == CREDENTIAL_TOKEN ? hash_of(credential) : "";
}

int credential_match(struct request *req, const struct credential *credential, const json_t *revocations,
                     struct origin_match *ret_match)
{
    struct origin_match match = origin_match(credential->origin, revocations);
    const char *hash = match.is_created ? token_of(credential) : "";
    struct token *token;
    int rc = OK;
    while (!match.is_held && *hash != '\0' && (rc = find_live_token(req, hash, &token)) == OK) {
        struct origin_match above = origin_match(token->record, revocations);
        match.is_held = above.is_held;
        match.is_revoked |= above.is_revoked;
        hash = token->parent;
    }
    /* Revoking an ancestor deletes the tokens below it, so only the origin still shows whose descendant this was. */
    bool outlives_token = credential->lease != NULL && credential->lease->outlives_token;
    match.is_revoked |= rc == ERR_NOTFOUND && match.is_ancestor_revoked && !outlives_token;
    *ret_match = match;
    return rc == ERR_NOTFOUND ? OK : rc;
}

static json_t *describe_holder(struct request *req, const struct credential *credential)
{
    json_t *holder = origin_describe(req, credential->origin);
    struct token *token;
    if (holder != NULL && *token_of(credential) != '\0' && find_live_token(req, token_of(credential), &token) == OK &&
        namespace_is_within(token->namespace, req->token->namespace))
        json_object_update_new(
            holder, json_pack("{s:s, s:s}", "accessor", token->accessor, "token_namespace", token->namespace->path));
    return holder;
}

/* An engine's further stores, such as ACME accounts, hold credentials that only Coffer itself accepts. */
static unsigned outlasts_of(const struct credential *credential)
{
    const struct engine *engine = credential->mount != NULL ? credential->mount->engine : NULL;
    if (engine == NULL || credential->kind == CREDENTIAL_TOKEN)
        return 0;
    return credential->store == NULL || credential->store == engine->credential_store ? engine->outlasts : 0;
}

static json_t *item_of(struct request *req, const struct credential *credential, const struct details *details)
{
    const struct lease *lease = credential->lease;
    json_t *item = json_pack("{s:s, s:s, s:s, s:s, s:s}", "type", details->type, "id", credential->id, "namespace",
                             req->namespace->path, "mount", credential->mount != NULL ? credential->mount->path : "",
                             "state", lease_status_names[details->status]);
    json_object_set_new(item, "names", lease != NULL ? lease_names(req, lease) : json_array());
    json_object_set_new(item, "label", json_string(details->label != NULL ? details->label : ""));
    json_object_set_new(item, "issue_time", time_or_null(details->issued_s));
    json_object_set_new(item, "expire_time", time_or_null(details->expires_s));
    json_object_set_new(item, "holder",
                        details->login != NULL ? origin_describe(req, details->login)
                                               : describe_holder(req, credential));
    json_object_set_new(item, "created_by", origin_describe(req, json_map_at(credential->origin, "created_by")));
    json_object_set_new(item, "revoke",
                        json_pack("{s:s, s:s}", "path", details->revoke_path, "field", details->id_field));
    json_object_set_new(item, "locked_out", json_boolean(lease != NULL && lease->is_locked_out));
    json_object_set_new(item, "revoke_error", json_string(details->revoke_error != NULL ? details->revoke_error : ""));
    if (lease != NULL)
        lease_describe_remains(req, lease, item);
    if (outlasts_of(credential) != 0)
        json_object_set_new(item, "revoke_note", json_string(outlasting_text(&req->arena, outlasts_of(credential))));
    if (lease != NULL && lease->outlives_token)
        json_object_set_new(item, "outlives_token", json_true());
    return item;
}

int credential_append(struct request *req, const struct credential *credential, json_t *list, json_t **ret_item)
{
    struct details details;
    int rc = kinds[credential->kind].describe(req, credential, &details);
    *ret_item = rc == OK ? item_of(req, credential, &details) : NULL;
    json_array_append_new(list, *ret_item);
    return rc == ERR_NOTFOUND ? OK : rc;
}

int credential_append_if_revoked(struct request *req, const struct credential *credential, json_t *list)
{
    const struct credential_store *store = credential->store;
    const struct mount *own = req->mount;
    int64_t time_ns;
    if (store == NULL || store->find_revocation == NULL)
        return OK;
    req->mount = credential->mount;
    int rc = store->find_revocation(req, credential->name, &time_ns);
    req->mount = own;
    if (rc == OK)
        json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:s, s:o}", "type", store->type, "id", credential->id,
                                              "namespace", req->namespace->path, "mount", credential->mount->path,
                                              "revoke_time", text_time(time_ns)));
    return rc == ERR_NOTFOUND ? OK : rc;
}

int credential_revoke(struct request *req, const struct credential *credential)
{
    int rc = kinds[credential->kind].revoke(req, credential);
    return rc == ERR_NOTFOUND ? OK : rc;
}
