/* SPDX-License-Identifier: Apache-2.0 */
/* logins.c — upgrade rules for how a login finds a user and their groups. */
#include <string.h>

#include "cli/upgrade/detect.h"

static bool has_text(const struct upgrade_record *record, const char *name)
{
    return json_str(record->data, name, "")[0] != '\0';
}

static bool has_upndomain(const struct upgrade_record *config)
{
    return has_text(config, "upndomain");
}

static bool finds_groups_by_name(const struct upgrade_record *config)
{
    return has_text(config, "groupdn") && !json_flag(config->data, "use_token_groups", false) &&
           strstr(json_str(config->data, "groupfilter", ""), ".Username") != NULL;
}

static bool has_groups_claim(const struct upgrade_record *role)
{
    return has_text(role, "groups_claim");
}

const struct upgrade_rule upgrade_login_rules[] = {
    {.id = "ldap-upndomain",
     .from = UP_TO_30CEBE31,
     .needs_action = true,
     .change = "With `upndomain`, a user is refused unless exactly one entry below `userdn` is theirs. Users outside "
               "`userdn`, or with another `userPrincipalName`, were admitted without groups or with those of `binddn`.",
     .advice = "Check that `userdn` covers all users. If some have another UPN than account@`upndomain`, set "
               "`enable_samaccountname_login=true`.",
     .page = "using/auth/ldap.md#active-directory",
     .mount = "auth/ldap",
     .path = "config",
     .affects = has_upndomain},
    {.id = "ldap-member-spelling",
     .from = UP_TO_30CEBE31,
     .change =
         "`groupfilter` also gets the name as the user's entry spells it, so `memberUid: JSmith` matches, also "
         "after a login by mail address. Users whose policies change by that must log in again instead of renewing.",
     .page = "using/auth/ldap.md",
     .mount = "auth/ldap",
     .path = "config",
     .affects = finds_groups_by_name},
    {.id = "oidc-unknown-groups",
     .from = UP_TO_30CEBE31,
     .needs_action = true,
     .change = "A login without the `groups_claim` is refused if userinfo has failed, or if the token says that the "
               "groups are elsewhere (`hasgroups`, `_claim_names`). The user lost all groups, also those that deny. "
               "Userinfo that is signed, redirects or is not UTF-8 is now read, so its claims count.",
     .advice = "If the log often has \"cannot fetch further data about a user\", repair the provider's userinfo, or "
               "have it put the claim into every ID token, also for users without groups.",
     .page = "using/identity.md#when-groups-are-unknown",
     .mount = "auth/jwt auth/oidc",
     .path = "role/",
     .affects = has_groups_claim},
    {.id = "incomplete-groups",
     .from = UP_TO_30CEBE31,
     .change = "A login gets a warning if its groups may be incomplete: a token lacks the `groups_claim`, userinfo "
               "fails, a directory hides them, or a GitHub token is not authorized for single sign-on.",
     .advice = "If a group's policy denies something, set `require_groups=true` to refuse such logins.",
     .page = "using/identity.md#when-groups-are-unknown"},
    {0},
};
