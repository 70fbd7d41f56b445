/* SPDX-License-Identifier: Apache-2.0 */
/* role.c — what a token must say, and what whoever brings it may do then. */
#include <string.h>

#include "auth/jwt/jwt_private.h"
#include "base/json.h"
#include "core/engine/record.h"
#include "core/engine/request.h"
#include "core/engine/token_params.h"
#include "core/engine/ttl.h"
#include "import/import.h"

/* What is kept as it was given; what never was is shown as the value of its kind. */
static const struct {
    const char *name;
    enum { NUMBER, TEXT, TRUTH, NOTHING } otherwise;
} parts[] = {
    {"expiration_leeway", NUMBER}, {"not_before_leeway", NUMBER},
    {"clock_skew_leeway", NUMBER}, {"bound_audiences", NOTHING},
    {"bound_subject", TEXT},       {"bound_claims", NOTHING},
    {"claim_mappings", NOTHING},   {"oauth2_metadata", NOTHING},
    {"user_claim", TEXT},          {"user_claim_json_pointer", TRUTH},
    {"groups_claim", TEXT},        {"allowed_redirect_uris", NOTHING},
    {"oidc_scopes", NOTHING},      {"verbose_oidc_logging", TRUTH},
    {"max_age", NUMBER},           {"token_policies_template_claims", TRUTH},
};

#define N_PARTS (sizeof parts / sizeof parts[0])

const struct record_kind jwt_role_records = {.dir = "role/", .ignores_case = true};

int jwt_role_load(struct request *req, const char *name, json_t **ret_role)
{
    return record_load(req, &jwt_role_records, name, ret_role);
}

bool jwt_role_is_device(const json_t *role)
{
    return json_str_is(role, "role_type", "oidc") && json_str_is(role, "callback_mode", "device");
}

/* ---- Checking ---- */

/* As given, or else as stored; the default if that is empty. */
static const char *kind_of(struct request *req, const json_t *role, const char *name, const char *fallback)
{
    const char *kind = field_str(req, name, json_str(role, name, ""));
    return kind[0] != '\0' ? arena_strdup(&req->arena, kind) : fallback;
}

static int take_kinds(struct request *req, json_t *role)
{
    const char *type = kind_of(req, role, "role_type", "oidc");
    const char *match = kind_of(req, role, "bound_claims_type", "string");
    const char *callback = kind_of(req, role, "callback_mode", "client");
    if (strcmp(type, "jwt") != 0 && strcmp(type, "oidc") != 0)
        return fail(req, ERR_INVALID, "invalid 'role_type': %.64s", type);
    if (strcmp(match, "string") != 0 && strcmp(match, "glob") != 0)
        return fail(req, ERR_INVALID, "invalid 'bound_claims_type': %.64s", match);
    if (strcmp(callback, "client") != 0 && strcmp(callback, "direct") != 0 && strcmp(callback, "device") != 0)
        return fail(req, ERR_INVALID, "invalid 'callback_mode': %.64s", callback);
    json_object_set_new(role, "role_type", json_string(type));
    json_object_set_new(role, "bound_claims_type", json_string(match));
    json_object_set_new(role, "callback_mode", json_string(callback));
    return OK;
}

static int check_globs(struct request *req, const json_t *role)
{
    const char *name;
    json_t *value, *one;
    size_t i;
    if (strcmp(json_str(role, "bound_claims_type", ""), "glob") != 0)
        return OK;
    json_object_foreach(json_map_at(role, "bound_claims"), name, value) {
        json_t *list = claim_list(value);
        bool is_text = list != NULL;
        json_array_foreach(list, i, one)
            is_text = is_text && json_is_string(one);
        json_decref(list);
        if (!is_text)
            return fail(req, ERR_INVALID, "claim is not a string or a list of strings: \"%.128s\"", name);
    }
    return OK;
}

static int check_mappings(struct request *req, const json_t *role)
{
    json_t *targets = json_object(), *target;
    const char *source;
    request_own(req, targets);
    json_object_foreach(json_map_at(role, "claim_mappings"), source, target) {
        const char *key = json_string_value(target);
        if (strcmp(key, "role") == 0)
            return fail(req, ERR_INVALID, "metadata key \"role\" is reserved and may not be a mapping destination");
        if (json_object_get(targets, key) != NULL)
            return fail(req, ERR_INVALID, "multiple keys are mapped to metadata key \"%.128s\"", key);
        json_object_set_new(targets, key, json_true());
    }
    return OK;
}

static int check_browser(struct request *req, const json_t *role)
{
    bool is_device = jwt_role_is_device(role);
    if (!is_device && json_array_size(json_list_at(role, "allowed_redirect_uris")) == 0)
        return fail(req, ERR_INVALID, "'allowed_redirect_uris' must be set if 'role_type' is 'oidc' or unspecified.");
    if (!is_device && strcmp(json_str(role, "callback_mode", ""), "client") != 0)
        return fail(req, ERR_INVALID, "callback_mode can only be client or device");
    if (json_array_size(json_list_at(role, "oauth2_metadata")) > 0)
        return fail(req, ERR_INVALID,
                    "oauth2_metadata is not supported: it would put secrets into metadata, which is logged");
    return OK;
}

/* What would let somebody in who must not be is not there, or bound to something. */
static int check_bounds(struct request *req, const json_t *role)
{
    bool is_bound = json_array_size(json_list_at(role, "bound_audiences")) > 0 ||
                    json_array_size(json_list_at(role, "token_bound_cidrs")) > 0 ||
                    json_str(role, "bound_subject", "")[0] != '\0' ||
                    json_object_size(json_map_at(role, "bound_claims")) > 0;
    if (json_str(role, "user_claim", "")[0] == '\0')
        return fail(req, ERR_INVALID, "a user claim must be defined on the role");
    if (json_flag(role, "token_policies_template_claims", false))
        return fail(
            req, ERR_INVALID,
            "token_policies_template_claims is not supported: map the claims to metadata by claim_mappings, and "
            "use that in a policy's path");
    if (json_str_is(role, "role_type", "oidc"))
        return check_browser(req, role);
    if (!is_bound)
        return fail(req, ERR_INVALID, "must have at least one bound constraint when creating/updating a role");
    return OK;
}

/* Logins check this too, because a role may be imported, or written before the configuration. */
static int check_issuer(struct request *req, const json_t *role)
{
    json_t *config;
    int rc = mount_get_settings(req, "config", "{}", &config);
    if (rc != OK || import_is_caller(req))
        return rc;
    const char *bound = json_str(config, "bound_issuer", "");
    return jwt_check_public_issuer(req, role, bound[0] != '\0' ? bound : json_str(config, "oidc_discovery_url", ""));
}

/* Whether a bound, which is a value or a list of alternatives, existed before and has lost none of them. */
static bool keeps_alternatives(const json_t *now, const json_t *before)
{
    json_t *offered = claim_list(now), *needed = claim_list(before);
    bool keeps = json_array_size(needed) > 0;
    for (size_t i = 0; keeps && i < json_array_size(needed); i++) {
        keeps = false;
        for (size_t k = 0; !keeps && k < json_array_size(offered); k++)
            keeps = json_equal(json_array_get(needed, i), json_array_get(offered, k));
    }
    json_decref(offered);
    json_decref(needed);
    return keeps;
}

static bool uses_globs(const json_t *role)
{
    return json_str_is(role, "bound_claims_type", "glob");
}

static bool is_narrower(const json_t *role, const json_t *before)
{
    static const char *const bounds[] = {"bound_audiences", "bound_subject"};
    const char *name;
    json_t *now;
    for (size_t i = 0; i < sizeof bounds / sizeof bounds[0]; i++) {
        now = json_object_get(role, bounds[i]);
        if (json_array_size(now) + json_string_length(now) > 0 &&
            !keeps_alternatives(now, json_object_get(before, bounds[i])))
            return true;
    }
    json_object_foreach(json_map_at(role, "bound_claims"), name, now) {
        if ((uses_globs(before) && !uses_globs(role)) ||
            !keeps_alternatives(now, json_object_get(json_map_at(before, "bound_claims"), name)))
            return true;
    }
    return false;
}

/* Tokens that do not have the claims of their login can be renewed only while the role admits all that it did. */
static void note_rebinding(json_t *role, const json_t *before)
{
    if (json_object_size(before) > 0 && is_narrower(role, before))
        json_object_set_new(role, ROLE_REBOUND, json_true());
}

/* ---- Requests ---- */

static bool repeats_field(const struct request *req, const char *name, const json_t *stored)
{
    return json_equal(json_object_get(req->fields, name), stored);
}

/*
 * A read shows an imported role's flag as require_groups=true. Written back with its groups_claim, that changes
 * nothing. Written without it, it is the administrator's own choice, and makes the role require userinfo too.
 */
static void take_require_groups(struct request *req, json_t *role, const json_t *before)
{
    if (repeats_field(req, "groups_claim", json_object_get(before, "groups_claim")) &&
        repeats_field(req, REQUIRE_GROUPS, json_object_get(before, ROLE_REQUIRES_GROUPS)))
        return;
    if (import_is_caller(req) || field_given(req, REQUIRE_GROUPS))
        json_object_set_new(role, ROLE_REQUIRES_GROUPS, json_boolean(field_bool(req, REQUIRE_GROUPS, true)));
    if (!import_is_caller(req) && field_given(req, REQUIRE_GROUPS))
        json_object_set(role, ROLE_REQUIRES_USERINFO, json_object_get(role, ROLE_REQUIRES_GROUPS));
}

int jwt_role_write(struct request *req)
{
    const char *name = capture(req, "name");
    json_t *role = NULL;
    int rc = jwt_role_load(req, name, &role);
    if (rc == ERR_NOTFOUND) {
        role = json_object();
        request_own(req, role);
        rc = OK;
    }
    if (rc != OK)
        return rc;
    json_t *before = json_copy(role);
    request_own(req, before);
    rc = take_kinds(req, role);
    if (rc == OK)
        rc = token_params_take(req, role, token_old_names);
    if (rc == OK)
        rc = ttl_check_period(req, json_int(role, "token_period", 0));
    for (size_t i = 0; rc == OK && i < N_PARTS; i++)
        if (field_given(req, parts[i].name))
            json_object_set(role, parts[i].name, json_object_get(req->fields, parts[i].name));
    if (rc == OK)
        rc = check_globs(req, role);
    if (rc == OK)
        rc = check_mappings(req, role);
    if (rc == OK)
        rc = check_bounds(req, role);
    if (rc == OK)
        rc = check_issuer(req, role);
    if (rc == OK)
        take_require_groups(req, role, before);
    note_rebinding(role, before);
    return rc == OK ? record_save(req, &jwt_role_records, name, role) : rc;
}

static json_t *usual(int kind)
{
    return kind == NUMBER  ? json_integer(0)
           : kind == TEXT  ? json_string("")
           : kind == TRUTH ? json_false()
                           : json_null();
}

int jwt_role_read(struct request *req)
{
    static const char *const kinds[] = {"role_type", "bound_claims_type", "callback_mode"};
    json_t *role;
    int rc = jwt_role_load(req, capture(req, "name"), &role);
    if (rc != OK)
        return rc;
    json_t *data = json_object();
    for (size_t i = 0; i < N_PARTS; i++) {
        json_t *value = json_object_get(role, parts[i].name);
        json_object_set_new(data, parts[i].name, value != NULL ? json_incref(value) : usual(parts[i].otherwise));
    }
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        json_object_set(data, kinds[i], json_object_get(role, kinds[i]));
    if (json_str(role, "groups_claim", "")[0] != '\0')
        json_object_set(data, REQUIRE_GROUPS, json_object_get(role, ROLE_REQUIRES_GROUPS));
    json_object_set_new(data, "oidc_disable_confirmation", json_false());
    token_params_describe(role, token_old_names, data);
    reply_data(req, data);
    return OK;
}
