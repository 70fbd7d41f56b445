/* SPDX-License-Identifier: Apache-2.0 */
/* oidc_key.c — the API of the keys that sign identity tokens; core/records/oidc/issuer.h has the keys themselves. */
#include <string.h>

#include "base/json.h"
#include "crypto/jwt.h"
#include "secrets/identity/oidc_private.h"
#include "secrets/identity/provider_private.h"

static const char *name_of(const struct request *req)
{
    return capture(req, "name");
}

/* Nothing that the key signs may be valid for longer than it is known. longest: what a kind calls that. */
static int check_ttls(struct request *req, const struct record_kind *kind, const char *longest, int64_t ttl_s,
                      const char *what)
{
    json_t *names, *name, *record;
    size_t i;
    int rc = record_users(req, kind, "key", name_of(req), &names);
    if (rc != OK)
        return rc;
    json_array_foreach(names, i, name)
    {
        rc = record_load(req, kind, json_string_value(name), &record);
        if (rc != OK)
            return rc;
        if (json_int(record, longest, 0) > ttl_s)
            return fail(req, ERR_INVALID,
                        "unable to update key \"%s\" because it is currently referenced by one or more %s greater than "
                        "%lld seconds",
                        name_of(req), what, (long long)ttl_s);
    }
    return OK;
}

static int take_times(struct request *req, json_t *key)
{
    int64_t period_s = field_int(req, "rotation_period", json_int(key, "rotation_period", OIDC_KEY_LIFE_S)),
            ttl_s = field_int(req, "verification_ttl", json_int(key, "verification_ttl", OIDC_KEY_LIFE_S));
    if (period_s < 60)
        return fail(req, ERR_INVALID, "rotation_period must be at least one minute");
    if (ttl_s > 10 * period_s)
        return fail(req, ERR_INVALID, "verification_ttl cannot be longer than 10x rotation_period");
    json_object_set_new(key, "rotation_period", json_integer(period_s));
    json_object_set_new(key, "verification_ttl", json_integer(ttl_s));
    int rc = check_ttls(req, &oidc_roles, "ttl", ttl_s, "roles with a token ttl");
    return rc == OK ? check_ttls(req, &oidc_clients, "id_token_ttl", ttl_s, "clients with an id_token_ttl") : rc;
}

/* ret_changed: what was made for the former algorithm signs no more. */
static int take_algorithm(struct request *req, json_t *key, bool *ret_changed)
{
    const char *before = json_str(key, "algorithm", ""),
               *algorithm = field_str(req, "algorithm", before[0] != '\0' ? before : "RS256");
    json_t *known = jwt_algorithms();
    bool is_known = json_list_has(known, algorithm);
    json_decref(known);
    if (!is_known)
        return fail(req, ERR_INVALID, "unknown signing algorithm \"%.64s\"", algorithm);
    *ret_changed = strcmp(before, algorithm) != 0;
    json_object_set_new(key, "algorithm", json_string(algorithm));
    return OK;
}

int oidc_key_write(struct request *req)
{
    json_t *key = NULL;
    bool is_changed = false;
    int rc = oidc_key_load(req, name_of(req), &key);
    if (rc == ERR_NOTFOUND) {
        key = json_object();
        request_own(req, key);
        rc = OK;
    }
    if (rc == OK)
        rc = take_times(req, key);
    if (rc == OK)
        rc = take_algorithm(req, key, &is_changed);
    if (rc != OK)
        return rc;
    if (field_given(req, "allowed_client_ids"))
        json_object_set(key, "allowed_client_ids", field_json(req, "allowed_client_ids"));
    if (is_changed)
        rc = oidc_key_restart(req, key);
    else if (json_int(key, "next_rotation", 0) >
             request_time_s(req) + json_int(key, "rotation_period", OIDC_KEY_LIFE_S))
        oidc_key_schedule(req, key);
    return rc == OK ? oidc_key_save(req, name_of(req), key) : rc;
}

int oidc_key_exists(struct request *req, bool *ret_exists)
{
    json_t *key;
    int rc = oidc_key_load(req, name_of(req), &key);
    *ret_exists = rc == OK;
    return rc == ERR_NOTFOUND ? OK : rc;
}

int oidc_key_read(struct request *req)
{
    json_t *key;
    int rc = oidc_key_load(req, name_of(req), &key);
    if (rc != OK)
        return rc;
    json_t *clients = json_object_get(key, "allowed_client_ids");
    reply_data(req, json_pack("{s:O, s:O, s:O, s:o}", "algorithm", json_object_get(key, "algorithm"), "rotation_period",
                              json_object_get(key, "rotation_period"), "verification_ttl",
                              json_object_get(key, "verification_ttl"), "allowed_client_ids",
                              clients != NULL ? json_incref(clients) : json_array()));
    return OK;
}

int oidc_key_delete(struct request *req)
{
    if (strcmp(name_of(req), OIDC_DEFAULT_KEY) == 0)
        return fail(req, ERR_INVALID, "deletion of key \"%s\" not allowed", OIDC_DEFAULT_KEY);
    int rc = record_check_unused(req, "key", &oidc_roles, "key", "roles");
    if (rc == OK)
        rc = record_check_unused(req, "key", &oidc_clients, "key", "clients");
    return rc == OK ? oidc_key_remove(req, name_of(req)) : rc;
}

int oidc_key_list(struct request *req)
{
    json_t *names;
    int rc = mount_list(req, "oidc/key/", &names);
    if (rc != OK)
        return rc;
    json_array_append_new(names, json_string(OIDC_DEFAULT_KEY));
    json_t *sorted = json_list_sorted(names);
    json_decref(names);
    return reply_keys(req, sorted);
}

int oidc_key_rotate(struct request *req)
{
    json_t *key;
    int rc = oidc_key_load(req, name_of(req), &key);
    if (rc == ERR_NOTFOUND)
        return fail(req, ERR_INVALID, "no named key found at \"%s\"", name_of(req));
    if (rc == OK)
        rc = oidc_key_advance(req, key,
                              field_int(req, "verification_ttl", json_int(key, "verification_ttl", OIDC_KEY_LIFE_S)));
    return rc == OK ? oidc_key_save(req, name_of(req), key) : rc;
}
