/* SPDX-License-Identifier: Apache-2.0 */
/* config.c — whose tokens are believed. */
#include <string.h>

#include "auth/jwt/jwt_private.h"
#include "base/json.h"
#include "crypto/jwt.h"
#include "crypto/x509_text.h"
#include "core/engine/carried.h"
#include "core/engine/settings.h"
#include "import/import.h"

/* What is kept as it was given, and shown again. The secret is not. */
static const struct {
    const char *name;
    enum { TEXT, LIST, MAP, SECRET } kind;
} parts[] = {
    {"oidc_discovery_url", TEXT}, {"oidc_discovery_ca_pem", TEXT},
    {"oidc_client_id", TEXT},     {"oidc_client_secret", SECRET},
    {"oidc_response_mode", TEXT}, {"oidc_response_types", LIST},
    {"jwks_url", TEXT},           {"jwks_ca_pem", TEXT},
    {"default_role", TEXT},       {"jwt_validation_pubkeys", LIST},
    {"jwt_supported_algs", LIST}, {"bound_issuer", TEXT},
    {"provider_config", MAP},     {"override_allowed_server_names", LIST},
};

#define N_PARTS (sizeof parts / sizeof parts[0])

static json_t *empty(int kind)
{
    return kind == LIST ? json_array() : kind == MAP ? json_object() : json_string("");
}

/* The sources of keys, of which a configuration has exactly one, and the settings that belong to each. */
static const char *const sources[][5] = {
    {"oidc_discovery_url", "oidc_discovery_ca_pem", "oidc_client_id", "oidc_client_secret"},
    {"jwks_url", "jwks_ca_pem"},
    {"jwt_validation_pubkeys"},
    {"jwks_pairs"},
};

#define N_SOURCES (sizeof sources / sizeof sources[0])

static bool is_set(const struct request *req, const char *name)
{
    return json_string_length(field_json(req, name)) > 0 || json_array_size(field_json(req, name)) > 0;
}

static bool has_source(const struct request *req)
{
    for (size_t i = 0; i < N_SOURCES; i++)
        if (is_set(req, sources[i][0]))
            return true;
    return false;
}

/* A new source of keys takes the place of the stored one. */
static void drop_other_sources(const struct request *req, json_t *stored)
{
    for (size_t i = 0; has_source(req) && i < N_SOURCES; i++)
        for (const char *const *name = sources[i]; !is_set(req, sources[i][0]) && *name != NULL; name++)
            json_object_del(stored, *name);
}

/* The client's secret is never sent to another provider: whoever changes the address may not know it. */
static int keep_stored(struct request *req, json_t *before, const char **ret_omitted)
{
    json_t *stored = json_copy(before);
    request_own(req, stored);
    drop_other_sources(req, stored);
    if (field_given(req, "oidc_client_id") && !is_set(req, "oidc_client_id"))
        json_object_del(stored, "oidc_client_secret");
    bool keeps_secret =
        !field_given(req, "oidc_client_secret") && json_str(stored, "oidc_client_secret", "")[0] != '\0';
    if (keeps_secret && is_set(req, "oidc_discovery_url") &&
        strcmp(field_str(req, "oidc_discovery_url", ""), json_str(stored, "oidc_discovery_url", "")) != 0)
        return fail(req, ERR_INVALID,
                    "both 'oidc_client_id' and 'oidc_client_secret' must be set for OIDC: the stored secret is not "
                    "sent to another 'oidc_discovery_url'");
    json_t *defaults = json_pack("{s:b}", "namespace_in_state", true);
    request_own(req, defaults);
    *ret_omitted = has_source(req) ? settings_omitted(req, stored, defaults) : "";
    settings_keep(req, stored);
    return OK;
}

static json_t *take_parts(struct request *req)
{
    json_t *config = json_object();
    for (size_t i = 0; i < N_PARTS; i++) {
        json_t *value = field_given(req, parts[i].name) ? json_object_get(req->fields, parts[i].name) : NULL;
        json_object_set_new(config, parts[i].name, value != NULL ? json_incref(value) : empty(parts[i].kind));
    }
    char *role = arena_lower(&req->arena, field_str(req, "default_role", ""));
    json_object_set_new(config, "default_role", json_string(role));
    json_object_set_new(config, "namespace_in_state", json_boolean(field_bool(req, "namespace_in_state", true)));
    request_own(req, config);
    return config;
}

/* ---- Checking ---- */

static int check_algorithms(struct request *req, const json_t *config)
{
    const json_t *name;
    size_t i;
    json_array_foreach(json_list_at(config, "jwt_supported_algs"), i, name)
    {
        if (!jwt_knows(json_string_value(name)))
            return fail(req, ERR_INVALID, "invalid jwt_supported_algs: unsupported signing algorithm \"%.64s\"",
                        json_string_value(name));
    }
    return OK;
}

static int check_response(struct request *req, const json_t *config)
{
    const json_t *types = json_list_at(config, "oidc_response_types"), *type;
    const char *mode = json_str(config, "oidc_response_mode", "");
    size_t i;
    json_array_foreach(types, i, type)
    {
        if (strcmp(json_string_value(type), "code") != 0 && strcmp(json_string_value(type), "id_token") != 0)
            return fail(req, ERR_INVALID, "invalid response_types: 'code' and 'id_token' are allowed");
    }
    if (mode[0] != '\0' && strcmp(mode, "query") != 0 && strcmp(mode, "form_post") != 0)
        return fail(req, ERR_INVALID, "invalid response_mode: \"%.64s\"", mode);
    if (strcmp(mode, "form_post") != 0 && json_list_has(types, "id_token"))
        return fail(req, ERR_INVALID, "query response_mode may not be used with an id_token response_type");
    return OK;
}

/* What is not there is refused: nobody must think that it works. */
static int check_missing(struct request *req, const json_t *config)
{
    if (json_array_size(json_list_at(config, "override_allowed_server_names")) > 0)
        return fail(req, ERR_INVALID,
                    "override_allowed_server_names is not supported: the certificate must be of the URL's host");
    if (strcmp(json_str(config, "oidc_response_mode", ""), "form_post") == 0 ||
        json_list_has(json_list_at(config, "oidc_response_types"), "id_token"))
        return fail(req, ERR_INVALID,
                    "form_post and id_token are not supported: providers must return the code in the query");
    return provider_check(req, config);
}

static int read_pems(struct request *req, json_t *config)
{
    struct err err = {0};
    json_t *keys;
    if (jwt_keys_of_pems(json_list_at(config, "jwt_validation_pubkeys"), &keys, &err) != OK)
        return fail(req, ERR_INVALID, "error parsing public key: %s", err_text(&err));
    json_object_set_new(config, "keys", keys);
    return OK;
}

/* Whether the service is there, and tells keys. */
static int try_service(struct request *req, const json_t *config)
{
    struct err err = {0};
    json_t *told;
    bool discovers = json_str(config, "oidc_discovery_url", "")[0] != '\0';
    if (import_is_caller(req))
        return OK;
    int rc = jwt_service_get(req, config, true, &told, &err);
    if (rc == OK)
        json_decref(told);
    if (rc != ERR_UPSTREAM)
        return rc == OK ? OK : fail_with(req, &err);
    const char *sentence = discovers ? "error checking oidc discovery URL" : "error checking jwks URL";
    if (!field_bool(req, "skip_jwks_validation", false))
        return fail(req, ERR_INVALID, "%s: %s", sentence, err_text(&err));
    reply_data(req, NULL);
    reply_warn(req, "%s", sentence);
    return OK;
}

/* Where nobody asks the service now, it would show when somebody logs in. */
static int check_authorities(struct request *req, const json_t *config)
{
    static const char *const names[] = {"oidc_discovery_ca_pem", "jwks_ca_pem"};
    struct err err = {0};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (json_str(config, names[i], "")[0] != '\0' &&
            x509_check_pem(json_str(config, names[i], ""), NULL, &err) != OK)
            return fail(req, ERR_INVALID, "invalid %s: %s", names[i], err_text(&err));
    return OK;
}

static int try_pairs(struct request *req, const json_t *pairs)
{
    int rc = OK;
    for (size_t i = 0; rc == OK && i < json_array_size(pairs); i++)
        rc = try_service(req, json_array_get(pairs, i));
    return rc;
}

static int check_source(struct request *req, json_t *config)
{
    const char *issuer = json_str(config, "oidc_discovery_url", ""), *url = json_str(config, "jwks_url", "");
    bool has_keys = json_array_size(json_list_at(config, "jwt_validation_pubkeys")) > 0;
    bool has_id = json_str(config, "oidc_client_id", "")[0] != '\0';
    const json_t *pairs = json_list_at(config, "jwks_pairs");
    if ((issuer[0] != '\0') + (url[0] != '\0') + has_keys + (json_array_size(pairs) > 0) != 1)
        return fail(req, ERR_INVALID,
                    "exactly one of 'jwt_validation_pubkeys', 'jwks_url', 'jwks_pairs', 'oidc_discovery_url', or "
                    "'provider_config' must be set");
    if (has_id != (json_str(config, "oidc_client_secret", "")[0] != '\0'))
        return fail(req, ERR_INVALID, "both 'oidc_client_id' and 'oidc_client_secret' must be set for OIDC");
    if (strstr(issuer, ".well-known/openid-configuration") != NULL)
        return fail(req, ERR_INVALID, "'oidc_discovery_url' contains '.well-known' component");
    if (has_id && issuer[0] == '\0')
        return fail(req, ERR_INVALID, "'oidc_discovery_url' must be set for OIDC");
    if (json_array_size(pairs) > 0)
        return try_pairs(req, pairs);
    return has_keys ? read_pems(req, config) : try_service(req, config);
}

/* ---- Requests ---- */

/* ERR_NOTFOUND without a sentence. */
static int load(struct request *req, json_t **ret_config)
{
    int rc = mount_get(req, "config", ret_config);
    if (rc == OK)
        request_own(req, *ret_config);
    return rc;
}

int jwt_config_load(struct request *req, const json_t **ret_config)
{
    json_t *config;
    int rc = load(req, &config);
    if (rc == ERR_NOTFOUND)
        return fail(req, ERR_INVALID, "could not load configuration");
    if (rc == OK)
        *ret_config = config;
    return rc;
}

/* A new key ends the logins in progress, so a write that changes nothing keeps the stored one. */
static void set_state_key(json_t *config, const json_t *before)
{
    json_object_set(config, "state_key", json_object_get(before, "state_key"));
    if (json_object_get(config, "state_key") == NULL || !json_equal(config, before))
        json_object_set_new(config, "state_key", carried_key());
}

int jwt_config_write(struct request *req)
{
    json_t *before = NULL;
    const char *omitted = "";
    int rc = load(req, &before);
    if (rc == OK)
        rc = keep_stored(req, before, &omitted);
    if (rc != OK && rc != ERR_NOTFOUND)
        return rc;
    json_t *config = take_parts(req);
    rc = jwt_pairs_take(req, config);
    if (rc == OK)
        rc = check_response(req, config);
    if (rc == OK)
        rc = check_missing(req, config);
    if (rc == OK)
        rc = check_authorities(req, config);
    if (rc == OK)
        rc = check_source(req, config);
    if (rc == OK)
        rc = check_algorithms(req, config);
    if (rc == OK && json_str(config, "oidc_client_id", "")[0] != '\0')
        set_state_key(config, before);
    return rc == OK ? settings_warn_kept(req, mount_put(req, "config", config), omitted) : rc;
}

int jwt_config_read(struct request *req)
{
    struct err err = {0};
    json_t *config, *told = NULL;
    int rc = load(req, &config);
    if (rc != OK)
        return rc;
    json_t *data = json_object();
    for (size_t i = 0; i < N_PARTS; i++)
        if (parts[i].kind != SECRET)
            json_object_set(data, parts[i].name, json_object_get(config, parts[i].name));
    json_object_set(data, "namespace_in_state", json_object_get(config, "namespace_in_state"));
    if (json_array_size(json_list_at(config, "jwks_pairs")) > 0)
        json_object_set(data, "jwks_pairs", json_object_get(config, "jwks_pairs"));
    rc = jwt_service_get(req, config, false, &told, &err);
    json_decref(told);
    json_object_set_new(data, "status", json_string(rc == OK ? "valid" : "invalid"));
    reply_data(req, data);
    if (rc == ERR_UPSTREAM)
        reply_warn(req, "failed to construct JWK validator: %s", err_text(&err));
    return rc == ERR_UPSTREAM || rc == OK ? OK : fail_with(req, &err);
}
