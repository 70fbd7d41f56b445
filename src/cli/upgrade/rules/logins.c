/* SPDX-License-Identifier: Apache-2.0 */
/* logins.c — upgrade rules for how a login finds a user and their groups. */
#include <string.h>

#include "base/buf.h"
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

static bool lacks_groups_claim(const struct upgrade_record *role)
{
    return !has_groups_claim(role);
}

static bool requires_groups(const struct upgrade_record *role)
{
    return json_flag(role->data, "require_groups", false);
}

static bool waives_groups(const struct upgrade_record *role)
{
    return json_str_is(role->data, "role_type", "oidc") && !json_flag(role->data, "require_groups", true);
}

static bool may_require_userinfo(const struct upgrade_record *role)
{
    return json_str_is(role->data, "role_type", "oidc") && requires_groups(role);
}

static bool has_role(const struct upgrade_record *mount, upgrade_detector *matches)
{
    const json_t *names = json_list_at(upgrade_related(mount, "role/"), "keys");
    for (size_t i = 0; i < json_array_size(names); i++) {
        struct buf path = BUF_INIT;
        buf_printf(&path, "role/%s", json_string_value(json_array_get(names, i)));
        const struct upgrade_record role = {.data = upgrade_related(mount, buf_str(&path))};
        buf_close(&path);
        if (role.data != NULL && matches(&role))
            return true;
    }
    return false;
}

static bool refuses_unchecked_groups(const struct upgrade_record *mount)
{
    return has_role(mount, lacks_groups_claim) && has_role(mount, requires_groups);
}

static bool warns_of_unchecked_groups(const struct upgrade_record *mount)
{
    return has_role(mount, lacks_groups_claim) && has_role(mount, has_groups_claim) &&
           !has_role(mount, requires_groups);
}

const struct upgrade_rule upgrade_login_rules[] = {
    {.id = "ldap-upndomain",
     .from = UP_TO_30CEBE31,
     .needs_action = true,
     .change = "With `upndomain`, a user is refused unless exactly one entry below `userdn` is theirs. Users outside "
               "`userdn`, or with another `userPrincipalName`, were admitted without groups or with those of `binddn`.",
     .advice = "Check that `userdn` covers all users. If some have another UPN than account@`upndomain`, set "
               "`enable_samaccountname_login=true`. If the directory has no `userPrincipalName`, set a `userfilter` "
               "that finds name@`upndomain`, such as `(mail={{.Username}})`, right after the upgrade.",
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
               "have it put the claim into every ID token, also for users without groups. If userinfo never "
               "works, write `require_groups=false` to the role right after the upgrade.",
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
    {.id = "unchecked-groups",
     .from = UP_TO_0C1B5559,
     .needs_action = true,
     .change = "If a role of the mount has `require_groups`, a login through a role without `groups_claim` is refused "
               "when leaving the user's groups would lift a denial, a control group or a narrower rule. It lifted "
               "them, also for the "
               "user's earlier tokens.",
     .advice = "Give each role the `groups_claim` and `require_groups=true`, or have the members of such groups use a "
               "role that has them.",
     .page = "using/identity.md#when-groups-are-unknown",
     .mount = "auth/jwt auth/oidc",
     .path = "",
     .affects = refuses_unchecked_groups},
    {.id = "unchecked-groups-warning",
     .from = UP_TO_0C1B5559,
     .change = "A login through a role without `groups_claim` gets a warning when leaving the user's groups lifts a "
               "denial or a control group. It is refused if an imported role has the claim, since that role requires "
               "groups; releases before 2.5.0 do not show which roles are imported.",
     .advice = "If a group's policy denies something, give each role the `groups_claim` and `require_groups=true`.",
     .page = "using/identity.md#when-groups-are-unknown",
     .mount = "auth/jwt auth/oidc",
     .path = "",
     .affects = warns_of_unchecked_groups},
    {.id = "oidc-waived-groups",
     .from = FROM_0C1B5559,
     .change = "With an explicit `require_groups=false`, a token without the `groups_claim` logs in with a warning "
               "even if userinfo fails. That was refused, so users without groups could not log in at some providers.",
     .advice = "If a group's policy denies something, set `require_groups=true`.",
     .page = "using/identity.md#when-groups-are-unknown",
     .mount = "auth/jwt auth/oidc",
     .path = "role/",
     .affects = waives_groups},
    {.id = "oidc-role-write-back",
     .from = FROM_0C1B5559,
     .change = "A write that repeats an imported role's `groups_claim` and `require_groups=true` no longer makes the "
               "role refuse every login whose userinfo fails. Roles that were written back before still do.",
     .advice = "To admit such logins, write `require_groups=false`. To refuse them, write `require_groups=true` alone.",
     .page = "reference/access.md#uncertain-group-memberships",
     .mount = "auth/jwt auth/oidc",
     .path = "role/",
     .affects = may_require_userinfo},
    {.id = "oidc-userinfo",
     .from = FROM_0C1B5559,
     .change = "Signed userinfo whose `aud` lacks `oidc_client_id` counts as failed. Its claims were taken, though "
               "they were meant for another client."},
    {.id = "ldap-upndomain-filter",
     .from = FROM_0C1B5559,
     .change = "With `upndomain` and without `binddn`, a `userfilter` such as `(mail={{.Username}})` finds users "
               "who lack that `userPrincipalName`. They were refused.",
     .page = "using/auth/ldap.md#active-directory"},
    {.id = "write-back",
     .from = UP_TO_0C1B5559,
     .change = "Writing back all that a read returned no longer removes the `token_reviewer_jwt` of `kubernetes`, ends "
               "OIDC logins in progress, or repeats CORS headers. Nor does it begin to enforce the `tls_max_version` "
               "of `ldap`, or the `max_versions` of a secret that has more. AppRole roles and OIDC providers accept "
               "such a write; they refused it.",
     .advice = "To enforce `tls_max_version` or `max_versions`, write it alone."},
    {0},
};
