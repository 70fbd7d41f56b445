/* SPDX-License-Identifier: Apache-2.0 */
/* access.c — upgrade rules for policies, identity and auth methods. */
#include <string.h>

#include "cli/upgrade/detect.h"

static bool allows_null_bind(const struct upgrade_record *config)
{
    return !json_flag(config->data, "deny_null_bind", true);
}

const struct upgrade_rule upgrade_access_rules[] = {
    {.id = "policy-templated-deny",
     .from = UP_TO_A75B8110,
     .needs_action = true,
     .change = "A `deny` rule whose template cannot be filled was left out. Now it denies every path that it could "
               "match, also for tokens without an entity.",
     .advice = "Before the upgrade, give each entity with this policy a value, or take the policy away from it.",
     .page = "using/identity.md#one-policy-for-everybody",
     .mount = "sys",
     .path = "policies/acl/",
     .affects = detect_templated_deny},
    {.id = "policy-templated-grant",
     .from = UP_TO_A63F8F64,
     .change = "If a template's value contains `/`, `*` or `+`, a request must be allowed both without the rule and "
               "with it. 2.1.0 (a63f8f64) denied the rule's paths; earlier releases left the rule out.",
     .advice = "If entities have such values, check that the rule grants all that they need on its paths.",
     .page = "using/identity.md#one-policy-for-everybody",
     .mount = "sys",
     .path = "policies/acl/",
     .affects = detect_templated_grant},
    {.id = "policy-parameters",
     .from = UP_TO_A75B8110,
     .needs_action = true,
     .change =
         "`allowed_parameters` and `denied_parameters` compare values as the path reads them. Each member of a list "
         "and each pair of a map must be allowed: `team-*` refuses `team-a,admin`, and `*prod*` refuses the `metadata` "
         "`{\"env\":\"prod\",\"host\":\"a\"}`. A denied object also denies objects that contain it. An entry also "
         "covers a parameter's other name, such as `policies` for `token_policies`, unless that has its own.",
     .advice = "If clients send a value that is now refused, add it to the policy.",
     .page = "using/policies.md#how-values-are-compared",
     .mount = "sys",
     .path = "policies/acl/",
     .affects = detect_parameter_limits},
    {.id = "policy-parameter-names",
     .from = FROM_A63F8F64,
     .change = "If a rule lists both names of a parameter, such as `token_policies` and `policies`, each follows its "
               "own entry. Denied values still hold for both.",
     .page = "using/policies.md#how-values-are-compared",
     .mount = "sys",
     .path = "policies/acl/",
     .affects = detect_parameter_limits},
    {.id = "policy-name-spellings",
     .from = UP_TO_0C1B5559,
     .needs_action = true,
     .change = "A rule for a namespace, or for its API lock, also applies to requests with a final slash. A rule for a "
               "header of the web UI applies in upper and lower case alike. Such requests followed a wider rule, and "
               "so passed a `deny` or a control group.",
     .advice = "If a client needs what it could do only in the other spelling, grant it in the rule for the name. "
               "Search the audit log for such requests.",
     .page = "using/policies.md#upper-and-lower-case",
     .mount = "sys",
     .path = "policies/acl/",
     .affects = detect_respelled_name},
    {.id = "policy-write-warnings",
     .from = UP_TO_0C1B5559,
     .change = "Writing a policy gets 200 with `warnings` instead of 204 if a repeated JSON key drops rules, or if a "
               "control group can be bypassed. The check now knows all second paths, and which rule wins.",
     .advice = "After the upgrade, run `coffer policy diff NAME FILE` for these policies, and follow its warnings.",
     .page = "using/policies.md",
     .mount = "sys",
     .path = "policies/acl/",
     .affects = detect_serious_findings},
    {.id = "join-endpoint",
     .from = UP_TO_0C1B5559,
     .change =
         "A join request whose `auto_join` has an `endpoint` outside AWS must bring its own keys. The node sent its "
         "AWS session there, for a caller without a token. `retry_join` is unchanged.",
     .advice = "Add the keys, or set `AWS_ENDPOINT_URL_EC2` to that URL in the node's environment."},
    {.id = "rate-limit-case",
     .from = UP_TO_A75B8110,
     .change = "A rate limit whose path names a user, a policy or an auth method's role counts requests in upper and "
               "lower case alike."},
    {.id = "kubernetes-renewal",
     .from = UP_TO_A75B8110,
     .needs_action = true,
     .change = "Each renewal calls the cluster's API. Tokens from before the upgrade, and all tokens whose login JWT "
               "has expired, are renewed only if Coffer may read the service account and pod. Otherwise even a "
               "periodic token ends, and its leases with it.",
     .advice = "Before the upgrade, grant the reviewer `get` on `serviceaccounts` and `pods`; `system:auth-delegator` "
               "is not enough. Set `token_reviewer_jwt` unless Coffer uses its own pod's token.",
     .page = "using/auth/kubernetes.md#renewal",
     .mount = "auth/kubernetes",
     .path = "config"},
    {.id = "login-renewal",
     .from = UP_TO_A75B8110,
     .change = "A token is not renewed if its login would now be refused, as after a change of the password, the "
               "`role_id` or the role's bounds. This cannot be turned off. Older and imported tokens of `jwt` and "
               "`oidc` are renewed until the role's `bound_…` parameters are narrowed; imported ones of `cert` never; "
               "those of other methods but `kubernetes` as before.",
     .advice = "To end an older token, revoke it.",
     .page = "using/auth/token.md#renewing-the-token-of-a-login",
     .mount = "auth/userpass auth/approle auth/jwt auth/oidc auth/cert",
     .path = ""},
    {.id = "login-unchanged",
     .from = FROM_A63F8F64,
     .change = "Writing a user's password again, or widening the bounds of a `jwt` role, no longer stops renewals.",
     .advice = "To end a user's tokens, revoke them or set another password."},
    {.id = "alias-case",
     .from = UP_TO_A75B8110,
     .change = "Aliases are case-sensitive on new mounts. Existing mounts still give names that differ only in case "
               "the same entity and external groups.",
     .advice = "Check that aliases are spelled as the provider sends them: another spelling gets a new entity and does "
               "not join the group. After the upgrade, run `coffer auth tune -case-sensitive-alias=true PATH`. For the "
               "old rule on a new mount, enable it with `-case-sensitive-alias=false`.",
     .page = "using/identity.md#upper-and-lower-case",
     .mount = "auth/jwt auth/oidc auth/cert auth/kubernetes auth/aws auth/approle",
     .path = ""},
    {.id = "alias-move",
     .from = UP_TO_A63F8F64,
     .change = "In a namespace, moving an alias to another entity needs `update` on that namespace's "
               "`identity/entity/merge`, and no longer on the root namespace's.",
     .page = "using/identity.md"},
    {.id = "ldap-userfilter",
     .from = UP_TO_A75B8110,
     .needs_action = true,
     .change = "`userfilter` also applies without `binddn`, and with `enable_samaccountname_login`. Users whom it does "
               "not find cannot log in or renew.",
     .advice = "Without `binddn`, let users read their own entry. For logins by account name, use `{{.UserAttr}}` in "
               "the filter. To admit everybody, write `userfilter=\"\"`.",
     .page = "using/auth/ldap.md",
     .mount = "auth/ldap",
     .path = "config",
     .affects = detect_ignored_userfilter},
    {.id = "ldap-tls-max-version",
     .from = UP_TO_A75B8110,
     .change = "`tls_max_version` had no effect. It applies from the next write that contains it, such as one by "
               "Terraform. With the default, `tls12`, a directory that requires TLS 1.3 is then unreachable.",
     .advice = "Write `tls_max_version=tls13`.",
     .page = "using/auth/ldap.md",
     .mount = "auth/ldap",
     .path = "config"},
    {.id = "ldap-rotation",
     .from = FROM_A63F8F64,
     .change = "`rotate-root` logs in with the new password, and fails if only the old one works.",
     .page = "using/root-rotation.md#how-a-rotation-works",
     .mount = "auth/ldap",
     .path = "config"},
    {.id = "ldap-empty-password",
     .from = UP_TO_30CEBE31,
     .needs_action = true,
     .change = "An empty password is always refused, also at a renewal. With `deny_null_bind=false`, which Terraform's "
               "provider may have written, it logged in as any user of a directory that allows unauthenticated binds.",
     .advice = "If your directory allows them, revoke the mount's tokens: `coffer token revoke -mode=path auth/ldap/`.",
     .page = "using/auth/ldap.md",
     .mount = "auth/ldap",
     .path = "config",
     .affects = allows_null_bind},
    {.id = "unknown-lookups",
     .from = UP_TO_30CEBE31,
     .change = "A login or renewal gets 502 if GitHub, Kubernetes or a directory sends an answer that is malformed or "
               "cut short. That counted as no teams, groups or annotations, or as an invalid token (403)."},
    {.id = "ldap-import-group-names",
     .from = UP_TO_30CEBE31,
     .changes_exit_code = true,
     .change = "An import stops at an `ldap` mount whose groups `use_pre111_group_cn_behavior` may name by their DNs. "
               "Their policies silently stopped applying.",
     .page = "operating/migrating.md"},
    {.id = "lockout-counter",
     .from = UP_TO_A75B8110,
     .change = "`lockout_counter_reset` in a mount's `user_lockout_config` was ignored, and now takes effect."},
    {.id = "oidc-provider-codes",
     .from = UP_TO_A75B8110,
     .change = "An older node refuses this version's authorization codes. If it becomes active during the upgrade, "
               "logins in progress must start again. Older codes stay valid."},
    {.id = "settings-jwt",
     .from = UP_TO_A75B8110,
     .change = "A write of the configuration keeps what it leaves out, such as `bound_issuer`, except another source "
               "of keys. A write of a role keeps `role_type` and `bound_claims_type`.",
     .advice = "To reset a setting, send it empty. With a new `oidc_discovery_url`, send `oidc_client_secret` again, "
               "or `oidc_client_id=\"\"`.",
     .page = "using/settings.md",
     .mount = "auth/jwt auth/oidc",
     .path = ""},
    {.id = "throttled-logins",
     .from = UP_TO_A63F8F64,
     .change = "A login that its service throttles waits and tries again, for up to 55 s. If Kubernetes keeps "
               "answering 429, the login gets 502; it got 403, like a wrong token.",
     .page = "using/credentials-under-load.md#logins"},
    {.id = "agent-invalid-token",
     .from = UP_TO_0533FF59,
     .change = "If a token is invalid and the `User-Agent` begins with `Vault Agent` or `Vault Proxy`, the 403 has a "
               "second error, `invalid token`. Without it, they did not log in again after a revocation."},
    {.id = "limited-token-revoked",
     .from = FROM_A63F8F64 | FROM_A40FF679,
     .change = "A request whose token has `num_uses` gets 403 if the token is revoked or expires while the request "
               "waits for a database, AWS or a plugin. It used to be carried out."},
    {.id = "revocation-read-error",
     .from = UP_TO_A40FF679,
     .change = "A revocation that cannot read its lease, its token or the mount table fails. It could "
               "report success while the credential still worked."},
    {.id = "entity-revoke-complete",
     .from = FROM_A40FF679,
     .change = "Revoking an entity also ends what its former entities hold, its codes and access tokens of the OIDC "
               "provider, and with `created` what its `entity_alias` tokens have created. These survived. Its child "
               "tokens with `entity_alias`, and their leases, count as `held`.",
     .page = "using/holders.md"},
    {.id = "policy-diff-logins",
     .from = FROM_A40FF679,
     .change = "`policy diff` combines an entity with its last JWT or OIDC role. It missed losses of people who were "
               "not logged in."},
    {.id = "audit-remount",
     .from = UP_TO_A40FF679,
     .change = "The audit log has `from` and `to` of `sys/remount` in clear text, like other paths. With their hashes, "
               "a search lost track of the mount's secrets."},
    {.id = "jwt-failed-refresh",
     .from = UP_TO_A40FF679,
     .change = "After a failed fetch, the keys of a JWT issuer are fetched again within a minute. A withdrawn key used "
               "to be accepted for another 15 minutes.",
     .page = "using/auth/jwt.md"},
    {.id = "lockout-stale-secret-id",
     .from = UP_TO_A40FF679,
     .change =
         "A wrong secret ID in the form of a UUID does not count towards the lockout, and `coffer run` does not resend "
         "a wrong secret ID or password. One client with a stale secret ID locked out all others of its role.",
     .advice = "If you set custom secret IDs in that form, make sure that they are random.",
     .page = "using/auth/lockout.md"},
    {0},
};
