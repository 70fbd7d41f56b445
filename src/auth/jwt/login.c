/* SPDX-License-Identifier: Apache-2.0 */
/* login.c — a token of somebody else's becomes one of ours. */
#include <string.h>

#include "auth/jwt/jwt_private.h"
#include "base/json.h"
#include "core/engine/carried.h"
#include "core/engine/login_denial.h"
#include "core/engine/mount_keys.h"
#include "crypto/jwt.h"
#include "core/engine/token_params.h"

int jwt_find_role(struct request *req, const json_t *config, const char **ret_name, json_t **ret_role)
{
    char *name = arena_lower(&req->arena, field_str(req, "role", ""));
    *ret_name = name[0] != '\0' ? name : json_str(config, "default_role", "");
    if ((*ret_name)[0] == '\0')
        return fail(req, ERR_INVALID, "missing role");
    int rc = jwt_role_load(req, *ret_name, ret_role);
    return rc == ERR_NOTFOUND ? fail(req, ERR_INVALID, "role \"%.128s\" could not be found", *ret_name) : rc;
}

/* ---- The signature ---- */

static bool is_allowed(const json_t *config, const char *token)
{
    const json_t *allowed = json_list_at(config, "jwt_supported_algs");
    json_t *algorithm = jwt_algorithm_of(token);
    bool is =
        algorithm != NULL && (json_array_size(allowed) == 0 || json_list_has(allowed, json_string_value(algorithm)));
    json_decref(algorithm);
    return is;
}

int jwt_verify_signature(struct request *req, const json_t *config, const char *token, json_t **ret_claims,
                         struct err *err)
{
    json_t *told;
    int rc = ERR_DENIED;
    for (int again = 0; rc == ERR_DENIED && again < 2; again++) {
        if ((rc = jwt_service_get(req, config, again > 0, &told, err)) != OK)
            return rc;
        rc = jwt_verify(mount_key_owner(req), json_list_at(told, "keys"), token, ret_claims);
        json_decref(told);
    }
    if (rc == OK)
        request_own(req, *ret_claims);
    return rc == OK ? OK : ERR_DENIED;
}

/* Whatever is wrong with it, the answer is the same: it tells nobody how far he got. */
int jwt_check_signature(struct request *req, const json_t *config, const char *token, json_t **ret_claims)
{
    struct err err = {0};
    int rc = jwt_verify_signature(req, config, token, ret_claims, &err);
    if (rc == ERR_UPSTREAM)
        return fail(req, ERR_INVALID, "error configuring token validator: %s", err_text(&err));
    if (rc == ERR_DENIED)
        return fail(req, ERR_INVALID,
                    "error validating token: error verifying token signature: no known key successfully validated the "
                    "token signature");
    if (rc != OK)
        return fail_with(req, &err);
    return is_allowed(config, token)
               ? OK
               : fail(req, ERR_INVALID,
                      "error validating token: invalid algorithm (alg) header parameter: token signed with unexpected "
                      "algorithm");
}

/* ---- Who it is ---- */

static int find_user(struct request *req, const json_t *role, const json_t *claims, const char **ret_name)
{
    const char *claim = json_str(role, "user_claim", "");
    const json_t *user =
        json_flag(role, "user_claim_json_pointer", false) ? claim_get(claims, claim) : json_object_get(claims, claim);
    if (user == NULL || json_is_null(user))
        return fail(req, ERR_INVALID, "claim \"%.128s\" not found in token", claim);
    if (!json_is_string(user) || json_string_length(user) == 0)
        return fail(req, ERR_INVALID, "claim \"%.128s\" could not be converted to string", claim);
    *ret_name = json_string_value(user);
    return OK;
}

static void grant(struct request *req, const char *role_name, const json_t *role, const char *user,
                  const json_t *claims, json_t *metadata)
{
    json_object_set_new(metadata, "role", json_string(role_name));
    token_params_grant(req, role);
    req->auth.display_name = req->auth.alias = arena_strdup(&req->arena, user);
    req->auth.metadata = metadata;
    req->auth.alias_metadata = json_incref(metadata);
    req->auth.internal = json_pack("{s:s, s:O}", "role", role_name, "claims", claims);
}

/* An earlier login's values are not used: a user could then hold on to a templated grant by making userinfo fail. */
static void warn_of_missing_metadata(struct request *req, const json_t *role, const struct claim_sources *sources,
                                     const json_t *metadata)
{
    if (sources->userinfo_error != NULL &&
        json_object_size(metadata) < json_object_size(json_map_at(role, "claim_mappings")))
        reply_warn(req, "metadata may be missing: %s", sources->userinfo_error);
}

int jwt_admit(struct request *req, const json_t *config, const char *role_name, const json_t *role,
              const struct claim_sources *sources, json_t *claims)
{
    const char *user = "";
    json_t *metadata;
    int rc = find_user(req, role, claims, &user);
    if (rc == OK)
        rc = jwt_find_groups(req, config, role, sources, claims);
    if (rc == OK)
        rc = claims_check_bound(req, role, claims);
    if (rc == OK)
        rc = groups_check_missing(req, user, json_list_at(role, "token_policies"), &req->auth.groups);
    if (rc == OK)
        rc = claims_metadata(req, role, claims, &metadata);
    if (rc != OK)
        return rc;
    warn_of_missing_metadata(req, role, sources, metadata);
    grant(req, role_name, role, user, claims, metadata);
    return OK;
}

int jwt_login(struct request *req)
{
    const char *token = field_trimmed(req, "jwt"), *role_name = NULL;
    const json_t *config;
    json_t *role, *claims;
    int rc = jwt_config_load(req, &config);
    if (rc == OK)
        rc = jwt_find_role(req, config, &role_name, &role);
    if (rc != OK)
        return rc;
    if (token[0] == '\0')
        return fail(req, ERR_INVALID, "missing token");
    if (strcmp(json_str(role, "role_type", ""), "oidc") == 0)
        return fail(req, ERR_INVALID, "role with oidc role_type is not allowed");
    if ((rc = login_check_address(req, json_list_at(role, "token_bound_cidrs"))) != OK)
        return rc;
    rc = jwt_check_signature(req, config, token, &claims);
    if (rc == OK)
        rc = claims_check(req, config, role, claims);
    const struct claim_sources sources = {.access_token = ""};
    return rc == OK ? jwt_admit(req, config, role_name, role, &sources, claims) : rc;
}

static int role_of_poll(struct request *req, const json_t *config, const char **ret_name)
{
    json_t *login;
    int rc = carried_open(req, json_str(config, "state_key", ""), field_str(req, "state", ""), &login);
    if (rc == OK)
        *ret_name = json_str(login, "role", "");
    return rc;
}

int jwt_login_role(struct request *req, const char **ret_name)
{
    const json_t *config;
    json_t *role;
    int rc = jwt_config_load(req, &config);
    if (rc == OK && req->route->handler == oidc_poll)
        return role_of_poll(req, config, ret_name);
    return rc == OK ? jwt_find_role(req, config, ret_name, &role) : rc;
}

/*
 * The claims of the login, against what the role requires now. Not their times and signature: a JWT is meant to expire
 * long before the token, and providers replace their keys as a routine.
 */
static int check_again(struct request *req, const json_t *role, const json_t *claims)
{
    const json_t *config;
    if (claims == NULL) /* a token of an earlier version, or an imported one */
        return json_flag(role, ROLE_REBOUND, false)
                   ? fail(req, ERR_DENIED, "the role's bounds have changed, not renewing")
                   : OK;
    int rc = jwt_config_load(req, &config);
    if (rc != OK)
        return rc;
    rc = strcmp(json_str(role, "role_type", ""), "oidc") == 0
             ? oidc_check_claims(req, claims_check_names, config, role, claims)
             : claims_check_names(req, config, role, claims);
    return rc == OK ? claims_check_bound(req, role, claims) : rc;
}

/* It says nothing of groups: what it knows is as old as the token, and somebody may have logged in anew since. */
int jwt_renew(struct request *req, const json_t *data, struct renew_terms *renewal)
{
    const char *name = json_str(data, "role", "");
    json_t *role;
    int rc = jwt_role_load(req, name, &role);
    if (rc == ERR_NOTFOUND)
        return fail(req, ERR_INTERNAL, "role %.128s does not exist during renewal", name);
    if (rc == OK)
        rc = check_again(req, role, json_map_at(data, "claims"));
    if (rc == OK)
        token_params_limits(role, renewal);
    renewal->groups.result = GROUPS_UNCHANGED;
    return rc;
}
