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

const struct field jwt_role_fields[] = {
    {"name", FIELD_STRING, "The name of the role."},
    {"role_type", FIELD_STRING, "jwt for logins with a token, or oidc for logins with a browser. Default: oidc.",
     .flags = FIELD_PLAIN | FIELD_EMPTY_RESETS, .fallback = "oidc", .choices = "jwt oidc",
     .refusal = "invalid 'role_type': %s"},
    {"user_claim", FIELD_STRING, "The claim that identifies the user.", .flags = FIELD_PLAIN | FIELD_SPARSE},
    {"user_claim_json_pointer", FIELD_BOOL, "Whether a user_claim that begins with a slash is a JSON Pointer.",
     .flags = FIELD_PLAIN | FIELD_SPARSE},
    {"groups_claim", FIELD_STRING, "The claim that contains the user's groups.", .flags = FIELD_PLAIN | FIELD_SPARSE},
    {REQUIRE_GROUPS, FIELD_BOOL,
     "Whether to refuse a token without the groups_claim. Default: refuse only if a group of this mount has a policy "
     "that restricts, or if userinfo has failed too; true for an imported role. With false, only if the user is known "
     "to be in such a group.",
     .flags = FIELD_UNSTORED},
    {"bound_audiences", FIELD_LIST, "The accepted audiences: aud must contain one of them.", .flags = FIELD_NULLABLE},
    {"bound_subject", FIELD_STRING, "The value that sub must have.", .flags = FIELD_SPARSE},
    {"bound_claims", FIELD_MAP, "The values that other claims must have: one value, or a list of accepted ones.",
     .flags = FIELD_NULLABLE},
    {"bound_claims_type", FIELD_STRING, "string, or glob to let * match any string. Default: string.",
     .flags = FIELD_EMPTY_RESETS, .fallback = "string", .choices = "string glob",
     .refusal = "invalid 'bound_claims_type': %s"},
    {"claim_mappings", FIELD_KV, "The claims to copy to the metadata: a map of claims to metadata keys.",
     .flags = FIELD_PLAIN | FIELD_NULLABLE},
    {"clock_skew_leeway", FIELD_SIGNED_DURATION,
     "The tolerated difference between the clocks; -1 for none. Default: 60s.", .flags = FIELD_SPARSE},
    {"expiration_leeway", FIELD_SIGNED_DURATION,
     "How long a token without exp is valid; -1 for no time. Default: 150s.", .flags = FIELD_SPARSE},
    {"not_before_leeway", FIELD_SIGNED_DURATION,
     "How long before its exp a token without nbf and iat becomes valid; -1 for no time. Default: 150s.",
     .flags = FIELD_SPARSE},
    {"allowed_redirect_uris", FIELD_LIST, "oidc only: the URLs that the provider may redirect the browser to.",
     .flags = FIELD_NULLABLE},
    {"callback_mode", FIELD_STRING,
     "oidc only: client, or device for a login with a browser on another machine. Default: client.",
     .flags = FIELD_PLAIN | FIELD_EMPTY_RESETS, .fallback = "client", .menu = "client device"},
    {"oidc_scopes", FIELD_LIST, "oidc only: the scopes to request in addition to openid, such as email or groups.",
     .flags = FIELD_PLAIN | FIELD_NULLABLE},
    {"oauth2_metadata", FIELD_LIST, "Not supported; must be empty.",
     .flags = FIELD_PLAIN | FIELD_OBSOLETE | FIELD_NULLABLE},
    {"verbose_oidc_logging", FIELD_BOOL, "Has no effect: claims are not logged.",
     .flags = FIELD_PLAIN | FIELD_OBSOLETE | FIELD_SPARSE},
    {"max_age", FIELD_DURATION, "oidc only: the maximum time since the user logged in to the provider; 0 for no limit.",
     .flags = FIELD_SPARSE},
    {"token_policies_template_claims", FIELD_BOOL, "Not supported; must be false.",
     .flags = FIELD_PLAIN | FIELD_OBSOLETE | FIELD_SPARSE},
    TOKEN_OLD_FIELDS,
    TOKEN_PARAM_FIELDS,
    {0},
};

int jwt_role_load(struct request *req, const char *name, json_t **ret_role)
{
    return record_load(req, &jwt_role_records, name, ret_role);
}

bool jwt_role_is_device(const json_t *role)
{
    return json_str_is(role, "role_type", "oidc") && json_str_is(role, "callback_mode", "device");
}

/* ---- Checking ---- */

/* A role of the type jwt may have direct, which has no effect there. */
static int check_callback(struct request *req, const json_t *role)
{
    const char *callback = json_str(role, "callback_mode", "");
    if (strcmp(callback, "client") != 0 && strcmp(callback, "direct") != 0 && strcmp(callback, "device") != 0)
        return fail(req, ERR_INVALID, "invalid 'callback_mode': %.64s", callback);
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
    int rc = record_settings(req, &jwt_config_record, &config);
    if (rc != OK || import_is_caller(req))
        return rc;
    return claims_check_owner(req, config, role, "");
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

/* ---- The record ---- */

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

static int check_role(struct request *req, json_t *role, const json_t *stored)
{
    int rc = check_callback(req, role);
    if (rc == OK)
        rc = token_params_check(req, role);
    if (rc == OK)
        rc = ttl_check_period(req, json_int(role, "token_period", 0));
    if (rc == OK)
        rc = check_globs(req, role);
    if (rc == OK)
        rc = check_mappings(req, role);
    if (rc == OK)
        rc = check_bounds(req, role);
    if (rc == OK)
        rc = check_issuer(req, role);
    take_require_groups(req, role, stored);
    note_rebinding(role, stored);
    return rc;
}

static int show_role(struct request *req, const json_t *role, json_t *data)
{
    if (json_str(role, "groups_claim", "")[0] != '\0')
        json_object_set(data, REQUIRE_GROUPS, json_object_get(role, ROLE_REQUIRES_GROUPS));
    json_object_set_new(data, "oidc_disable_confirmation", json_false());
    return token_params_show(req, role, data);
}

const struct record_kind jwt_role_records = {
    .dir = "role/", .ignores_case = true, .fields = jwt_role_fields, .check = check_role, .show = show_role};
