/* SPDX-License-Identifier: Apache-2.0 */
#include "crypto/public_issuers.h"

#include <stdio.h>
#include <string.h>

#include "base/glob.h"
#include "base/json.h"
#include "base/words.h"

/*
 * Claims about who started a job (`actor`, `user_login`) or about a shared workflow (`job_workflow_ref`) name no owner:
 * a job in a stranger's repository can have them too.
 */
static const struct public_issuer issuers[] = {
    {.name = "GitHub Actions",
     .urls = "https://token.actions.githubusercontent.com https://token.actions.githubusercontent.com/.well-known/jwks",
     .owner_claims = "repository repository_id repository_owner repository_owner_id enterprise enterprise_id "
                     "workflow_ref",
     .advice = "repository_id or repository_owner_id",
     .has_custom_subject = true},
    {.name = "GitLab.com",
     .urls = "https://gitlab.com https://gitlab.com/oauth/discovery/keys https://gitlab.com/-/jwks",
     .owner_claims = "project_id project_path namespace_id namespace_path "
                     "job_project_id job_project_path job_namespace_id job_namespace_path "
                     "source_project_id source_project_path source_namespace_id source_namespace_path "
                     "email nickname preferred_username groups groups_direct https://gitlab.org/claims/groups/owner "
                     "https://gitlab.org/claims/groups/maintainer https://gitlab.org/claims/groups/developer",
     .advice = "project_id, namespace_id or groups_direct"},
    {.name = "Google",
     .urls = "https://accounts.google.com accounts.google.com https://www.googleapis.com/oauth2/v3/certs",
     .owner_claims = "hd email /google/compute_engine/project_id /google/compute_engine/project_number "
                     "/google/compute_engine/instance_id",
     .advice = "hd or email"},
    {.name = "Buildkite",
     .urls = "https://agent.buildkite.com https://agent.buildkite.com/.well-known/jwks",
     .owner_claims = "organization_id organization_slug pipeline_id cluster_id queue_id",
     .advice = "organization_id or organization_slug"},
    {.name = "HCP Terraform",
     .urls = "https://app.terraform.io https://app.terraform.io/.well-known/jwks "
             "https://app.eu.terraform.io https://app.eu.terraform.io/.well-known/jwks",
     .owner_claims = "terraform_organization_id terraform_organization_name terraform_project_id "
                     "terraform_workspace_id terraform_full_workspace",
     .advice = "terraform_organization_id or terraform_workspace_id"},
};

const struct public_issuer *public_issuer_find(const char *url)
{
    for (size_t i = 0; i < sizeof issuers / sizeof issuers[0]; i++)
        if (has_word(issuers[i].urls, url))
            return &issuers[i];
    return NULL;
}

const struct public_issuer *public_issuer_of_config(const json_t *config)
{
    static const char *const fields[] = {"bound_issuer", "oidc_discovery_url", "jwks_url"};
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
        if (json_str(config, fields[i], "")[0] != '\0')
            return public_issuer_find(json_str(config, fields[i], ""));
    return NULL;
}

/* A domain's owner is at its end, so the text after the last '*' must begin at a label or include the '@'. */
static bool pins_domain(const char *pattern)
{
    const char *tail = strrchr(pattern, '*') + 1;
    return strchr(tail, '@') != NULL || glob_fits(".*.*", tail);
}

/* A path's owner is at its start, and ends at a '/', at the '@' before its ID, or at the second ':' of "key:owner:". */
static bool pins_path(const char *pattern)
{
    size_t n_colons = 0;
    for (const char *at = pattern; *at != '*'; at++)
        if (*at == '/' || *at == '@' || (*at == ':' && ++n_colons == 2))
            return true;
    return false;
}

/*
 * In "key:value:key:value", one of the pairs before the first '*' must spell out the owner. A value may look like a
 * key, as in "environment:enterprise", and "pull_request" has no value.
 */
static bool has_owner_pair(const struct public_issuer *issuer, const char *pattern)
{
    bool is_key = true;
    for (size_t length; pattern[length = strcspn(pattern, ":*")] == ':'; pattern += length + 1) {
        const char *value = pattern + length + 1;
        char word[64];
        snprintf(word, sizeof word, "%.*s", (int)length, pattern);
        bool names_owner = strcmp(word, "repo") == 0 || has_word(issuer->owner_claims, word);
        if (is_key && names_owner && value[strcspn(value, ":/@*")] != '*')
            return true;
        is_key = !is_key || strcmp(word, "pull_request") == 0;
    }
    return false;
}

/* Anybody can register a name that fits "acme*". A lone '*' for `sub` is the way to admit everybody on purpose. */
static bool pins_owner(const struct public_issuer *issuer, const char *claim, const char *pattern, bool is_glob)
{
    bool is_subject = strcmp(claim, "sub") == 0;
    if (is_subject && strcmp(pattern, "*") == 0)
        return true;
    if (is_subject && issuer->has_custom_subject)
        return has_owner_pair(issuer, pattern);
    if (!is_glob || strchr(pattern, '*') == NULL)
        return true;
    return has_word("email hd", claim) ? pins_domain(pattern) : pins_path(pattern);
}

/* `bound` is a pattern, or a list of alternatives. */
static bool all_pin_owner(const struct public_issuer *issuer, const char *claim, const json_t *bound, bool is_glob)
{
    for (size_t i = 0; i < json_array_size(bound); i++)
        if (!all_pin_owner(issuer, claim, json_array_get(bound, i), is_glob))
            return false;
    return !json_is_string(bound) || pins_owner(issuer, claim, json_string_value(bound), is_glob);
}

/* The JSON Pointer "/sub" is the claim "sub". */
static const char *plain_name(const char *name)
{
    return strrchr(name, '/') == name ? name + 1 : name;
}

bool public_issuer_admits_strangers(const struct public_issuer *issuer, const json_t *role)
{
    const char *name, *subject = json_str(role, "bound_subject", "");
    const json_t *bound;
    if (issuer == NULL || (subject[0] != '\0' && pins_owner(issuer, "sub", subject, false)))
        return false;
    json_object_foreach(json_map_at(role, "bound_claims"), name, bound) {
        const char *claim = plain_name(name);
        if ((strcmp(claim, "sub") == 0 || has_word(issuer->owner_claims, claim)) &&
            all_pin_owner(issuer, claim, bound, json_str_is(role, "bound_claims_type", "glob")))
            return false;
    }
    return true;
}
