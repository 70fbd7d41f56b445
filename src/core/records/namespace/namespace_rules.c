/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/namespace/namespace_rules.h"

#include <openssl/sha.h>
#include <string.h>

#include "base/json.h"
#include "base/json_text.h"
#include "core/context/core.h"
#include "core/records/namespace/namespace.h"
#include "core/records/namespace/namespace_private.h"
#include "core/engine/request.h"
#include "storage/txn/txn.h"

/* Returns the rules of the nearest `namespace` configuration block at or above the request's namespace, or NULL. */
static const json_t *rules_of(const struct request *req)
{
    const json_t *blocks = core_options(req->core)->namespaces, *rules;
    const char *path = req->namespace->path;
    for (size_t len = strlen(path); len > 0; len--)
        if (path[len - 1] == '/' && (rules = json_object_getn(blocks, path, len)) != NULL)
            return rules;
    return namespace_is_top(req->namespace) ? NULL : json_object_get(blocks, "*");
}

struct host_access namespace_host_access(const struct request *req)
{
    if (namespace_is_top(req->namespace))
        return HOST_UNRESTRICTED;
    return (struct host_access){.has_loopback = req->has_loopback || core_options(req->core)->dev_mode,
                                .rules = rules_of(req)};
}

int namespace_check_mount_type(struct request *req, bool is_auth, const char *type)
{
    const char *setting = is_auth ? "allowed_auth_methods" : "allowed_secrets_engines";
    const json_t *allowed = json_object_get(rules_of(req), setting);
    if (allowed == NULL || json_list_has(allowed, type))
        return OK;
    return fail(req, ERR_INVALID,
                "the type \"%s\" is not allowed in this namespace: see %s in the server's `namespace` block", type,
                setting);
}

/* ---- Comparing the rules of two sites ---- */

static uint32_t hash_setting(const char *path, const char *name, json_t *value)
{
    unsigned char hash[SHA256_DIGEST_LENGTH];
    struct buf text = BUF_INIT;
    json_t *canonical = json_is_array(value) ? json_list_sorted(value) : json_incref(value);
    buf_printf(&text, "%s %s ", path, name);
    if (strstr(name, "_addresses") == NULL && strcmp(name, "trusted_endpoints") != 0)
        json_put(&text, canonical);
    SHA256(text.data, text.len, hash);
    json_decref(canonical);
    buf_close(&text);
    return (uint32_t)hash[0] << 24 | (uint32_t)hash[1] << 16 | (uint32_t)hash[2] << 8 | hash[3];
}

/* XOR makes the digest independent of the order of the settings. */
int64_t namespace_rules_digest(const json_t *blocks)
{
    const char *path, *name;
    json_t *rules, *value;
    uint32_t digest = 0;
    json_object_foreach((json_t *)blocks, path, rules) {
        json_object_foreach(rules, name, value)
            digest ^= hash_setting(path, name, value);
    }
    return (int64_t)digest + 1;
}

/* ---- Counting namespaces ---- */

static int count_below(struct request *req, const char *id, int64_t *n);

/*
 * Counts the namespaces under a namespace seal. It uses markers that are stored outside that seal
 * (namespace_below_path()), so the count also works while sealed.
 */
static int count_in_realm(struct request *req, const char *id, int64_t *n)
{
    json_t *ids, *member;
    size_t i;
    int rc = txn_list(req->txn, namespace_below_path(req, namespace_realm(req, id), ""), NULL, 0, &ids);
    if (rc != OK)
        return rc;
    request_own(req, ids);
    *n += (int64_t)json_array_size(ids);
    json_array_foreach(ids, i, member) {
        if (rc == OK && namespace_has_seal(json_string_value(member)))
            rc = count_in_realm(req, json_string_value(member), n);
    }
    return rc;
}

static int count_child(struct request *req, const char *parent_id, const char *name, int64_t *n)
{
    json_t *entry;
    int rc = txn_get(req->txn, namespace_child_path(req, parent_id, name), &entry);
    if (rc != OK)
        return rc;
    request_own(req, entry);
    ++*n;
    return count_below(req, json_str(entry, "id", ""), n);
}

/* Adds the number of the namespace's descendants to *n. */
static int count_below(struct request *req, const char *id, int64_t *n)
{
    json_t *names;
    if (namespace_has_seal(id))
        return count_in_realm(req, id, n);
    int rc = txn_list(req->txn, namespace_child_path(req, id, ""), NULL, 0, &names);
    if (rc != OK)
        return rc;
    request_own(req, names);
    for (size_t i = 0; rc == OK && i < json_array_size(names); i++)
        rc = count_child(req, id, json_string_value(json_array_get(names, i)), n);
    return rc;
}

/* Returns max_namespaces for this path, or a negative number if there is no limit. */
static int64_t limit_at(const struct request *req, const char *path)
{
    const json_t *blocks = core_options(req->core)->namespaces;
    bool is_top_level = strchr(path, '/')[1] == '\0';
    int64_t usual = is_top_level ? json_int(json_object_get(blocks, "*"), "max_namespaces", -1) : -1;
    return json_int(json_object_get(blocks, path), "max_namespaces", usual);
}

static int check_room_below(struct request *req, const char *path)
{
    const struct namespace *namespace;
    int64_t n = 0, limit = limit_at(req, path);
    size_t len;
    if (limit < 0)
        return OK;
    int rc = namespace_resolve(req, path, &namespace, &len);
    if (rc == OK)
        rc = count_below(req, namespace->id, &n);
    if (rc != OK || n < limit)
        return rc;
    return fail(
        req, ERR_INVALID,
        "there may be at most %lld namespaces below \"%s\": see max_namespaces in the server's `namespace` block",
        (long long)limit, path);
}

int namespace_check_room(struct request *req)
{
    const char *path = req->namespace->path;
    int rc = OK;
    for (size_t i = 0; rc == OK && path[i] != '\0'; i++)
        if (path[i] == '/')
            rc = check_room_below(req, arena_strndup(&req->arena, path, i + 1));
    return rc;
}
