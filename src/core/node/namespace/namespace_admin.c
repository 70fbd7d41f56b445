/* SPDX-License-Identifier: Apache-2.0 */
#include "core/node/namespace/namespace_admin.h"

#include <ctype.h>

#include "base/encoding.h"
#include "base/failpoint.h"
#include "base/json.h"
#include "base/secret.h"
#include "core/node/namespace/namespace_end.h"
#include "core/node/namespace/realm_seal.h"
#include "core/node/state/node_private.h"
#include "core/records/event/event_backfill.h"
#include "core/records/mount_admin/mount_private.h"
#include "core/records/namespace/namespace_private.h"
#include "core/records/namespace/namespace_rules.h"
#include "core/records/policy/policy.h"
#include "core/engine/request.h"
#include "core/records/namespace/realm.h"
#include "core/records/token/token.h"
#include "storage/barrier/barrier.h"
#include "storage/txn/txn.h"

#define UNLOCK_KEY_LENGTH 24

/* ---- Records ---- */

static int get_record(struct request *req, const char *id, json_t **ret_record)
{
    const char *path;
    int rc = namespace_record_path(req, id, &path);
    return rc == OK ? txn_get(req->txn, path, ret_record) : rc;
}

static int put_and_own(struct request *req, const char *path, json_t *value)
{
    int rc = txn_put(req->txn, path, value);
    request_own(req, value);
    return rc;
}

int namespace_child(struct request *req, const char *name, const json_t **ret_record)
{
    json_t *entry, *record;
    int rc = txn_get(req->txn, namespace_child_path(req, req->namespace->id, name), &entry);
    if (rc != OK)
        return rc == ERR_INVALID ? ERR_NOTFOUND : rc;
    request_own(req, entry);
    rc = get_record(req, json_str(entry, "id", ""), &record);
    if (rc != OK)
        return rc;
    request_own(req, record);
    *ret_record = record;
    return OK;
}

bool namespace_is_reserved(const char *name)
{
    return namespace_name_is_reserved(name, strlen(name));
}

/* A locked namespace has "unlock_mac", or the plain "unlock_key" if an earlier version locked it. */
static bool is_locked(const json_t *record)
{
    return json_object_get(record, "unlock_mac") != NULL || json_object_get(record, "unlock_key") != NULL;
}

json_t *namespace_info(const struct request *req, const json_t *record)
{
    const char *id = json_str(record, "id", "");
    json_t *metadata = json_map_at(record, "metadata");
    json_t *info =
        json_pack("{s:s, s:O, s:O, s:b, s:b, s:o}", "id", id, "uuid", json_object_get(record, "uuid"), "path",
                  json_object_get(record, "path"), "tainted", json_flag(record, "tainted", false), "locked",
                  is_locked(record), "custom_metadata", metadata != NULL ? json_incref(metadata) : json_object());
    if (namespace_has_seal(id))
        json_object_set_new(info, "sealed", json_boolean(namespace_is_closed(req, id)));
    json_t *error = json_flag(record, "tainted", false) ? namespace_deletion_error(req, id) : NULL;
    if (error != NULL)
        json_object_set_new(info, "deletion_error", error);
    return info;
}

/* ---- Names ---- */

/* Rejects wildcards and braces, because a policy could not refer to such a name. */
static int check_name(struct request *req, const char *name)
{
    for (const char *c = name; *c != '\0'; c++) {
        if (isspace((unsigned char)*c))
            return fail(req, ERR_INVALID, "\"%s\" contains space characters that cannot be used in a namespace name",
                        name);
        if (*c == '+' || *c == '*')
            return fail(req, ERR_INVALID,
                        "\"%s\" contains wildcard characters that cannot be used in a namespace name: '%c'", name, *c);
        if (*c == '{' || *c == '}')
            return fail(req, ERR_INVALID, "\"%s\" contains braces, which cannot be used in a namespace name", name);
    }
    return OK;
}

static int check_mounts(struct request *req, const char *name)
{
    const char *other;
    int rc = mount_in_the_way(req, arena_join(&req->arena, name, "/", NULL), &other);
    if (rc == OK && other != NULL)
        return fail(req, ERR_INVALID, "new namespace conflicts with existing mount: %s", other);
    return rc;
}

/* ---- Creating ---- */

/* Gives a new namespace the same mounts and default policy as a new cluster. */
static int create_defaults(struct request *req, const char *id)
{
    const struct namespace *namespace, *was = req->namespace;
    int rc = namespace_find(req, id, &namespace);
    if (rc != OK)
        return rc;
    namespace_visit(req, namespace);
    rc = mount_init(req);
    if (rc == OK && namespace_has_seal(id))
        rc = event_backfill_skip_realm(req);
    if (rc == OK)
        rc = policy_write(req, &(struct policy_record){.name = "default", .text = policy_default_text}, NULL);
    namespace_visit(req, was);
    return rc;
}

static int new_id(struct request *req, const char **ret_id)
{
    char own[NAMESPACE_ID_LENGTH + 1];
    int rc;
    do {
        json_t *record = NULL;
        random_base62(own, NAMESPACE_ID_LENGTH);
        *ret_id = arena_join(&req->arena, realm_of(req), own, NULL);
        rc = namespace_has_seal(*ret_id) ? OK : get_record(req, *ret_id, &record);
        if (rc == OK)
            json_decref(record);
    } while (rc == OK);
    return rc == ERR_NOTFOUND ? OK : rc;
}

static int check_new(struct request *req, const char *name)
{
    int rc = check_name(req, name);
    if (rc == OK)
        rc = namespace_check_room(req);
    return rc == OK ? check_mounts(req, name) : rc;
}

/*
 * If the namespace is inside a realm (a namespace with its own seal), lists it in a record outside that realm, so that
 * its existence is known even while the realm is sealed.
 */
static int note_below(struct request *req, const char *id)
{
    const char *realm = realm_of(req);
    return realm[0] != '\0' ? put_and_own(req, namespace_below_path(req, realm, id), json_object()) : OK;
}

static int create_as(struct request *req, const char *id, const char *name, const json_t *metadata,
                     const json_t **ret_record)
{
    char uuid[37];
    const char *path;
    int rc = namespace_record_path(req, id, &path);
    if (rc != OK)
        return rc;
    random_uuid(uuid);
    json_t *record = json_pack("{s:s, s:s, s:s, s:s, s:O*}", "id", id, "uuid", uuid, "path",
                               arena_join(&req->arena, req->namespace->path, name, "/", NULL), "parent",
                               req->namespace->id, "metadata", metadata);
    rc = put_and_own(req, path, record);
    if (rc == OK)
        rc = put_and_own(req, namespace_child_path(req, req->namespace->id, name), json_pack("{s:s}", "id", id));
    if (rc == OK)
        rc = note_below(req, id);
    if (rc == OK)
        rc = create_defaults(req, id);
    if (rc == OK)
        *ret_record = record;
    return rc;
}

int namespace_create(struct request *req, const char *name, const json_t *metadata, const json_t **ret_record)
{
    const char *id;
    int rc = check_new(req, name);
    if (rc == OK)
        rc = new_id(req, &id);
    return rc == OK ? create_as(req, id, name, metadata, ret_record) : rc;
}

/* This node holds the new realm's keys only until the commit. After that the namespace is sealed on all nodes. */
static int create_sealed(struct request *req, const char *name, const json_t *metadata, const struct realm_order *order,
                         const json_t **ret_record, json_t **ret_shares)
{
    const char *realm;
    json_t *shares = NULL;
    realm_lock(req->core);
    int rc = realm_make(req, order, &realm, &shares);
    if (rc == OK)
        rc = create_as(req, namespace_id_of_realm(req, realm), name, metadata, ret_record);
    if (rc == OK)
        rc = request_commit(req);
    if (shares != NULL)
        (void)realm_close(req->core, realm);
    realm_unlock(req->core);
    if (rc == OK)
        *ret_shares = shares;
    else
        json_decref(shares);
    return rc;
}

int namespace_create_sealed(struct request *req, const char *name, const json_t *metadata,
                            const struct realm_order *order, const json_t **ret_record, json_t **ret_shares)
{
    int rc = check_new(req, name);
    return rc == OK ? create_sealed(req, name, metadata, order, ret_record, ret_shares) : rc;
}

/* ---- Updating ---- */

static int store_record(struct request *req, json_t *record)
{
    const char *path;
    int rc = namespace_record_path(req, json_str(record, "id", ""), &path);
    if (rc == OK)
        return put_and_own(req, path, record);
    json_decref(record);
    return rc;
}

int namespace_set_metadata(struct request *req, const json_t *record, const json_t *metadata, const json_t **ret_record)
{
    if (json_flag(record, "tainted", false))
        return fail(req, ERR_INVALID, "namespace with that name exists and is currently tainted");
    json_t *changed = json_copy((json_t *)record);
    if (metadata != NULL)
        json_object_set(changed, "metadata", (json_t *)metadata);
    else
        json_object_del(changed, "metadata");
    *ret_record = changed;
    return store_record(req, changed);
}

/* ---- Locking ---- */

/* Finds a namespace and its record. `path` is relative to the request's namespace; "" means that namespace itself. */
static int find_below(struct request *req, const char *path, const struct namespace **ret_namespace,
                      json_t **ret_record)
{
    size_t len;
    const char *whole = arena_join(&req->arena, req->namespace->path, path, NULL);
    int rc = namespace_resolve(req, whole, ret_namespace, &len);
    if (rc == OK && whole[len] != '\0')
        rc = fail(req, ERR_INVALID, "requested namespace does not exist");
    if (rc == OK && namespace_is_top(*ret_namespace))
        rc = fail(req, ERR_INVALID, "root namespace cannot be locked/unlocked");
    if (rc == OK)
        rc = get_record(req, (*ret_namespace)->id, ret_record);
    if (rc == OK)
        request_own(req, *ret_record);
    return rc;
}

/* Only the unlock key's MAC is stored, because records read with txn_get_shared() must not contain secrets. */
static int mac_of(struct request *req, const char *key, char ret_mac[65])
{
    unsigned char mac[32];
    int rc = barrier_mac(req->core->barrier, "unlock", key, strlen(key), mac);
    if (rc == OK)
        hex_encode(mac, sizeof mac, ret_mac);
    return rc;
}

/* Stores the namespace as locked with this key, or as unlocked if key is NULL. */
static int store_lock(struct request *req, json_t *record, const char *key)
{
    char mac[65];
    int rc = key != NULL ? mac_of(req, key, mac) : OK;
    if (rc != OK)
        return rc;
    const char *path = json_str(record, "path", ""), *name = path;
    for (const char *c = path; *c != '\0'; c++)
        if (*c == '/' && c[1] != '\0')
            name = c + 1;
    json_object_del(record, "unlock_key");
    json_object_del(record, "unlock_mac");
    if (key != NULL && failpoint("namespace.as_of_old"))
        json_object_set_new(record, "unlock_key", json_string(key));
    else if (key != NULL)
        json_object_set_new(record, "unlock_mac", json_string(mac));
    json_t *entry = json_pack("{s:O}", "id", json_object_get(record, "id"));
    if (key != NULL)
        json_object_set_new(entry, "locked", json_true());
    rc = put_and_own(
        req,
        namespace_child_path(req, json_str(record, "parent", ""), arena_strndup(&req->arena, name, strlen(name) - 1)),
        entry);
    return rc == OK ? store_record(req, json_incref(record)) : rc;
}

int namespace_lock(struct request *req, const char *path, const char **ret_key)
{
    const struct namespace *namespace;
    char key[UNLOCK_KEY_LENGTH + 1];
    json_t *record;
    int rc = find_below(req, path, &namespace, &record);
    if (rc != OK)
        return rc;
    if (is_locked(record))
        return fail(req, ERR_INVALID, "cannot lock namespace \"%s\": is already locked", namespace->path);
    if (namespace->locked_at != NULL)
        return fail(req, ERR_INVALID, "cannot lock namespace \"%s\": ancestor namespace \"%s\" is already locked",
                    namespace->path, namespace->locked_at);
    random_base62(key, UNLOCK_KEY_LENGTH);
    *ret_key = arena_strdup(&req->arena, key);
    rc = store_lock(req, record, key);
    secret_wipe(key, sizeof key);
    return rc;
}

static int check_key(struct request *req, const json_t *record, const char *key)
{
    char mac[65] = "";
    const char *stored = json_str(record, "unlock_key", NULL);
    int rc = mac_of(req, key, mac);
    bool fits =
        stored != NULL ? secret_equal_str(key, stored) : secret_equal_str(mac, json_str(record, "unlock_mac", ""));
    return rc == OK && !fits ? fail(req, ERR_INVALID, "incorrect unlock key") : rc;
}

int namespace_unlock(struct request *req, const char *path, const char *key)
{
    const struct namespace *namespace;
    json_t *record;
    int rc = find_below(req, path, &namespace, &record);
    if (rc != OK)
        return rc;
    if (!is_locked(record))
        return fail(req, ERR_INVALID, "namespace \"%s\" is not locked", namespace->path);
    if (key == NULL && namespace_is_within(req->token->namespace, namespace))
        return fail(req, ERR_INVALID,
                    "provided empty key: only a token from above the namespace unlocks it without one");
    if (strcmp(namespace->locked_at, namespace->path) != 0)
        return fail(req, ERR_INVALID, "cannot unlock \"%s\" with namespace \"%s\" being locked", namespace->path,
                    namespace->locked_at);
    rc = key != NULL ? check_key(req, record, key) : OK;
    return rc == OK ? store_lock(req, record, NULL) : rc;
}

/* ---- Importing ---- */

int namespace_take_over(struct request *req, const json_t *row)
{
    const char *key = json_str(row, "unlock_key", "");
    json_t *metadata = json_map_at(row, "custom_metadata");
    json_t *record =
        json_pack("{s:O, s:O, s:O, s:O, s:O*}", "id", json_object_get(row, "id"), "uuid", json_object_get(row, "uuid"),
                  "path", json_object_get(row, "path"), "parent", json_object_get(row, "parent"), "metadata", metadata);
    request_own(req, record);
    if (record == NULL || namespace_id_in(arena_join(&req->arena, "x.", json_str(row, "id", ""), NULL))[0] == '\0')
        return fail(req, ERR_INVALID, "its record has an unknown format");
    int rc = note_below(req, json_str(row, "id", ""));
    return rc == OK ? store_lock(req, record, key[0] != '\0' ? key : NULL) : rc;
}
