/* SPDX-License-Identifier: Apache-2.0 */
/* groups.c — finds a user's groups, in the role's groups_claim or at the endpoint that the token refers to. */
#include "auth/jwt/jwt_private.h"
#include "base/json.h"

static bool is_missing(const json_t *value)
{
    return value == NULL || json_is_null(value);
}

static int read_names(struct request *req, const char *claim, const json_t *value, json_t *names)
{
    json_t *list = claim_list(value);
    request_own(req, list);
    if (list == NULL)
        return fail(req, ERR_INVALID, "\"%.128s\" claim could not be converted to string list", claim);
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *name = json_array_get(list, i);
        if (!json_is_string(name))
            return fail(req, ERR_INVALID, "a value in groups claim could not be parsed as string");
        if (json_string_length(name) > 0)
            json_array_append(names, name);
    }
    return OK;
}

/*
 * Handles a token without the groups claim. Many providers omit it for a user without groups, but a missing scope or a
 * misspelt claim name looks the same. So the groups count as incomplete, or as unknown if userinfo failed too. Only an
 * explicit require_groups=false accepts that, for providers whose userinfo always fails.
 */
static int judge_missing_claim(struct request *req, const json_t *role, const char *claim,
                               const struct claim_sources *sources)
{
    const char *reason = arena_printf(&req->arena, "\"%.128s\" claim not found in token", claim);
    bool has_failed = sources->userinfo_error != NULL;
    if (has_failed)
        reason = arena_join(&req->arena, reason, ", and ", sources->userinfo_error, NULL);
    const json_t *is_required = json_object_get(role, ROLE_REQUIRES_GROUPS);
    return groups_incomplete(req, &req->auth.groups, is_required == NULL && has_failed ? json_true() : is_required,
                             reason);
}

/*
 * If the userinfo call failed, the groups count as incomplete, because it might have listed more than the ID token.
 * They do not count as unknown, since the call always fails with some providers.
 */
static int judge_present_claim(struct request *req, const json_t *role, const struct claim_sources *sources)
{
    if (sources->userinfo_error == NULL)
        return OK;
    return groups_incomplete(req, &req->auth.groups, json_object_get(role, ROLE_REQUIRES_USERINFO),
                             sources->userinfo_error);
}

int jwt_find_groups(struct request *req, const json_t *config, const json_t *role, const struct claim_sources *sources,
                    json_t *claims)
{
    const char *claim = json_str(role, "groups_claim", "");
    req->auth.groups = groups_found(req, json_array());
    if (claim[0] == '\0') {
        req->auth.groups.result = GROUPS_WAIVED;
        return OK;
    }
    int rc = is_missing(claim_get(claims, claim))
                 ? provider_fetch_groups(req, config, claim, sources->access_token, claims)
                 : OK;
    if (rc != OK)
        return rc;
    provider_split_groups(req, config, claim, claims);
    const json_t *value = claim_get(claims, claim);
    if (is_missing(value))
        return judge_missing_claim(req, role, claim, sources);
    rc = read_names(req, claim, value, req->auth.groups.names);
    return rc == OK ? judge_present_claim(req, role, sources) : rc;
}
