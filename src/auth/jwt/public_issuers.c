/* SPDX-License-Identifier: Apache-2.0 */
/* public_issuers.c — issuers that give anybody a token with any audience, so that an audience proves nothing. */
#include <string.h>

#include "auth/jwt/jwt_private.h"
#include "base/json.h"
#include "base/str.h"
#include "base/words.h"

static const char *const issuers[] = {
    "https://token.actions.githubusercontent.com",
    "https://gitlab.com",
    "https://accounts.google.com",
    "accounts.google.com",
    "https://agent.buildkite.com",
    "https://app.terraform.io",
    "https://app.eu.terraform.io",
};

static bool is_public(const char *issuer)
{
    for (size_t i = 0; i < sizeof issuers / sizeof issuers[0]; i++)
        if (strcmp(issuer, issuers[i]) == 0)
            return true;
    return false;
}

/* Everybody's token has the same issuer and audience. A claim's name may be a JSON pointer. */
static bool binds_users(const json_t *role)
{
    const char *name;
    const json_t *bound;
    json_object_foreach(json_map_at(role, "bound_claims"), name, bound) {
        if (!has_word("iss /iss aud /aud", name) && !str_starts_with(name, "/aud/"))
            return true;
    }
    return json_str(role, "bound_subject", "")[0] != '\0';
}

/* A browser login is exempt: its token is for the mount's own client, and only the provider chooses that audience. */
int jwt_check_public_issuer(struct request *req, const json_t *role, const char *issuer)
{
    if (!is_public(issuer) || json_str_is(role, "role_type", "oidc") || binds_users(role))
        return OK;
    return fail(
        req, ERR_INVALID,
        "the role must have bound_subject or bound_claims other than \"aud\" and \"iss\", because %s gives "
        "anybody a token with any audience. To admit everybody, bind \"sub\" to \"*\" with bound_claims_type=glob",
        issuer);
}
