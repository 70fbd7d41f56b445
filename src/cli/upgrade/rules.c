/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/upgrade/rules.h"

#include "cli/upgrade/detect.h"

#define LENDING_PAGE "using/namespaces.md#limit-what-a-team-may-use-of-the-server"

const struct upgrade_release upgrade_releases[] = {
    {"58f3790", "2.0.0", FROM_58F3790, NULL},
    {"a75b8110", "2.1.0", FROM_A75B8110, NULL},
    {"a63f8f64", "2.1.0", FROM_A63F8F64, "sys/kv/move"},
    {"a40ff679", "2.2.0", FROM_A40FF679, NULL},
    {0},
};

const struct upgrade_rule upgrade_rules[] = {
    /* ---- Namespaces ---- */
    {.id = "namespace-aws-engine",
     .from = FROM_A75B8110,
     .needs_action = true,
     .change = "An `aws` engine in a namespace no longer gets the server's AWS identity. Without a whole key of its "
               "own, it can neither issue nor revoke credentials.",
     .advice = "Before the upgrade, write both `access_key` and `secret_key`. Or add a `namespace` block with `lend = "
               "[\"aws_identity\"]`, and the mount's endpoints in `trusted_endpoints`, to every node's configuration. "
               "Older versions ignore the block with a warning.",
     .page = LENDING_PAGE,
     .mount = "aws",
     .path = "",
     .affects = detect_aws_engine_without_key,
     .affects_mount = detect_namespaced},
    {.id = "namespace-aws-auth",
     .from = FROM_A75B8110,
     .needs_action = true,
     .change = "An `aws` auth method in a namespace no longer gets the server's AWS identity. Without a whole key of "
               "its own, it cannot look up users and roles.",
     .advice = "Before the upgrade, write both `access_key` and `secret_key`. Or add a `namespace` block with `lend = "
               "[\"aws_identity\"]`, and the mount's endpoints in `trusted_endpoints`, to every node's configuration.",
     .page = LENDING_PAGE,
     .mount = "auth/aws",
     .path = "",
     .affects = detect_aws_auth_without_key,
     .affects_mount = detect_namespaced},
    {.id = "namespace-pod-token",
     .from = FROM_A75B8110,
     .needs_action = true,
     .change = "A `kubernetes` auth method in a namespace no longer gets the token of the server's pod. If the server "
               "runs in a pod, logins fail.",
     .advice = "Before the upgrade, set `token_reviewer_jwt` or `disable_local_ca_jwt`, or add a `namespace` block "
               "with `lend = [\"pod_token\"]` to every node's configuration.",
     .page = LENDING_PAGE,
     .mount = "auth/kubernetes",
     .path = "config",
     .affects = detect_pod_token,
     .affects_mount = detect_namespaced},
    {.id = "namespace-files",
     .from = FROM_A75B8110,
     .needs_action = true,
     .change = "A `connection_url` in a namespace may no longer name files, as with `sslrootcert`. The mount can "
               "neither issue nor revoke: its users can still log in after their leases end. Revocations are retried "
               "until it works again.",
     .advice = "Before the upgrade, remove the files from the URL, or add a `namespace` block with `lend = "
               "[\"files\"]` to every node's configuration.",
     .page = LENDING_PAGE,
     .mount = "database",
     .path = "config/",
     .affects = detect_connection_files,
     .affects_mount = detect_namespaced},
    {.id = "namespace-sockets",
     .from = FROM_A75B8110,
     .needs_action = true,
     .change = "A `connection_url` in a namespace may no longer use a Unix socket or omit the host. The mount can "
               "neither issue nor revoke.",
     .advice = "Before the upgrade, connect by TCP, or add a `namespace` block with `lend = [\"sockets\"]` to every "
               "node's configuration.",
     .page = LENDING_PAGE,
     .mount = "database",
     .path = "config/",
     .affects = detect_connection_socket,
     .affects_mount = detect_namespaced},
    {.id = "namespace-environment",
     .from = FROM_A75B8110,
     .needs_action = true,
     .change = "A `connection_url` in a namespace may no longer use `service=` or Kerberos. The mount can neither "
               "issue nor revoke.",
     .advice =
         "Before the upgrade, add a `namespace` block with `lend = [\"environment\"]` to every node's configuration.",
     .page = LENDING_PAGE,
     .mount = "database",
     .path = "config/",
     .affects = detect_connection_environment,
     .affects_mount = detect_namespaced},
    {.id = "namespace-implicit-access",
     .from = FROM_A75B8110,
     .needs_action = true,
     .change = "A database or LDAP login in a namespace no longer gets the server's environment variables, home "
               "directory, Kerberos tickets or MariaDB's `dialog` plugin. An `aws` mount there with an `access_key` "
               "but no `secret_key` no longer gets the server's identity.",
     .advice = "Give the mount whole credentials of its own, or add a `namespace` block with `lend = "
               "[\"environment\"]` to every node's configuration.",
     .page = LENDING_PAGE},
    {.id = "namespace-addresses",
     .from = FROM_A75B8110,
     .needs_action = true,
     .change = "Mounts in a namespace cannot connect to link-local and metadata addresses. No setting allows them.",
     .advice = "Before the upgrade, use another address, or revoke the mount's leases.",
     .page = LENDING_PAGE},
    {.id = "namespace-mfa",
     .from = FROM_A75B8110,
     .needs_action = true,
     .change = "An MFA enforcement with `auth_method_types` also applies in the namespaces below its own. Users there "
               "cannot log in until they have a key.",
     .advice = "To keep the old scope, list `auth_method_accessors` instead before the upgrade. Otherwise generate "
               "keys for those users right after it.",
     .page = "using/auth/mfa.md#in-namespaces",
     .mount = "identity",
     .path = "mfa/login-enforcement/",
     .affects = detect_inherited_mfa},
    {.id = "namespace-authorization",
     .from = FROM_A75B8110,
     .change = "`sys/leases/revoke/<ID>` is authorized by the ID in the path, not by a `lease_id` in the body. "
               "`identity/mfa/method/totp/…generate` answers 400 for entities of other namespaces. A locked "
               "namespace's own token with `sudo` can no longer unlock it without the key.",
     .advice = "Unlock with the key, or with a token from a namespace above."},
    {.id = "namespace-visibility",
     .from = FROM_A75B8110,
     .change = "In `sys/internal/…`, the root token of a namespace with a seal sees only the mounts in and below it. "
               "`sys/leases/lookup` omits a holder from a namespace above the caller's. `sys/remount/status/<ID>` "
               "answers 404 in namespaces that the move does not concern, and the first move deletes the statuses of "
               "earlier ones. A failed `aws` login in a namespace repeats only errors in the format of STS."},
    {.id = "namespace-quotas",
     .from = FROM_A75B8110,
     .change = "Quotas also count sealed namespaces, and the metadata and root tokens of namespaces.",
     .advice = "Raise a quota that is nearly full."},
    {.id = "namespace-metrics",
     .from = FROM_A75B8110,
     .change = "The names of `vault_route_…` metrics include the namespace, as in `vault_route_read_team_secret_`. "
               "They used to add up all namespaces.",
     .advice = "Update dashboards and alerts."},
    {.id = "namespace-batch-tokens",
     .from = FROM_A75B8110,
     .change = "A namespace with a seal encrypts batch tokens with its own keys. One that was created before the last "
               "node was upgraded keeps using the cluster's.",
     .advice = "To switch, write to `sys/rotate/batch-tokens` in it. That revokes its batch tokens."},

    /* ---- Policies and quotas ---- */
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
               "with it. a63f8f64 denied the rule's paths; earlier releases left the rule out.",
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
    {.id = "rate-limit-case",
     .from = UP_TO_A75B8110,
     .change = "A rate limit whose path names a user, a policy or an auth method's role counts requests in upper and "
               "lower case alike."},

    /* ---- Auth methods ---- */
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
               "Terraform or of a configuration that you have read. With the default, `tls12`, a directory that "
               "requires TLS 1.3 is then unreachable.",
     .advice = "Write `tls_max_version=tls13`.",
     .page = "using/auth/ldap.md",
     .mount = "auth/ldap",
     .path = "config"},
    {.id = "lockout-counter",
     .from = UP_TO_A75B8110,
     .change = "`lockout_counter_reset` in a mount's `user_lockout_config` was ignored, and now takes effect."},
    {.id = "oidc-provider-codes",
     .from = UP_TO_A75B8110,
     .change = "An older node refuses this version's authorization codes. If it becomes active during the upgrade, "
               "logins in progress must start again. Older codes stay valid."},

    /* ---- Databases and leases ---- */
    {.id = "database-expiration",
     .from = UP_TO_A75B8110,
     .change = "`{{expiration}}` was the latest time to which a lease could be renewed. Where Coffer can move it, it "
               "is now the lease's end: each renewal moves it, and fails if the database is unreachable.",
     .advice = "To renew without the database, leave `VALID UNTIL` out of the role.",
     .page = "using/secrets/database.md",
     .mount = "database",
     .path = "roles/",
     .affects = detect_expiration},
    {.id = "database-connections",
     .from = UP_TO_A75B8110,
     .change = "`max_open_connections` takes effect, and is 4 by default. Idle connections stay open for a minute, "
               "during which PostgreSQL refuses `DROP DATABASE`.",
     .advice = "For the old behaviour, set `max_open_connections=-1 max_idle_connections=-1`.",
     .page = "using/credentials-under-load.md",
     .mount = "database",
     .path = "config/"},
    {.id = "database-url",
     .from = UP_TO_A75B8110,
     .needs_action = true,
     .change = "A `connection_url` is refused if `sslkey` contains a colon, if it has `sslkeylogfile`, `oauth_…` or "
               "`scram_…` parameters, or if a MySQL host contains `;`, `=` or `/`.",
     .advice = "Change the URL before the upgrade.",
     .mount = "database",
     .path = "config/",
     .affects = detect_refused_connection},
    {.id = "database-lockout",
     .from = UP_TO_A75B8110,
     .change =
         "A PostgreSQL user is locked out before `revocation_statements` drop it, so it cannot log in if they fail."},
    {.id = "database-owned-objects",
     .from = UP_TO_A63F8F64,
     .needs_action = true,
     .change = "A revoked database user who owns functions, views or other code now stays, locked. PostgreSQL ran them "
               "with the privileges of Coffer's login afterwards; in MySQL they broke, or the user kept working.",
     .advice = "In PostgreSQL, review the functions and views that Coffer's login owns, and set `object_owner` in "
               "roles that run migrations.",
     .page = "using/secrets/database.md#what-the-user-has-created"},
    {.id = "database-revocation",
     .from = UP_TO_A63F8F64,
     .change = "`revocation_statements` run even if no user has the generated name, and accounts such as `{{name}}_ro` "
               "are revoked too. A MySQL user is locked out before statements drop it. A PostgreSQL drop fails and is "
               "retried if a lock takes over 0.5 s.",
     .advice = "If a role creates logins of other names, remove those that earlier revocations have left.",
     .page = "using/secrets/database.md#what-happens-when-a-lease-ends"},
    {.id = "database-requests",
     .from = UP_TO_A63F8F64,
     .change = "`ttl` in a request for a database user, and a PostgreSQL `connect_timeout` below 15 s, were ignored "
               "and now take effect. A read-only database gives 502 instead of 400. A name collision no longer drops "
               "the existing user."},
    {.id = "database-fixed-expiration",
     .from = FROM_A63F8F64,
     .change = "Where renewals cannot move `{{expiration}}`, it covers all of them again. Such logins ended before "
               "their lease. Users that exist already keep their end, and their renewals still fail.",
     .advice = "Request new credentials, or give the role `renew_statements` that set `{{expiration}}`."},
    {.id = "lease-revoke-prefix",
     .from = UP_TO_A75B8110,
     .change = "Revoking a prefix or disabling a mount continues after a lease that fails, and still reports the "
               "error. A queued `revoke-prefix` with a whole lease ID revokes that lease; it used to revoke nothing."},

    /* ---- AWS ---- */
    {.id = "aws-session-name",
     .from = UP_TO_A75B8110,
     .needs_action = true,
     .change = "For an `assumed_role`, `.Type` in `username_template` is `IAM` instead of `STS`. The default session "
               "name changes from `vault-<time>-<random>` to `vault-<who>-<role>-<time>-<random>`.",
     .advice = "For the old names, write `session_name_type=STS` to `config/root` after the upgrade. Until then, a "
               "template of your own gives its old name only if AWS refuses the new one.",
     .page = "using/secrets/aws.md",
     .mount = "aws",
     .path = "roles/",
     .affects = detect_renamed_session},
    {.id = "aws-iam-region",
     .from = UP_TO_A75B8110,
     .change = "Calls to an `iam_endpoint` are signed for the home region of the partition, as IAM requires, instead "
               "of `region`.",
     .mount = "aws",
     .path = "config/root",
     .affects = detect_iam_endpoint},
    {.id = "aws-throttling",
     .from = UP_TO_A75B8110,
     .change = "A request that AWS throttles waits, or gets 503 with `Retry-After`, instead of 502.",
     .page = "using/credentials-under-load.md"},
    {.id = "aws-user-ttl",
     .from = UP_TO_A75B8110,
     .change = "`ttl` was ignored for IAM users, and now shortens the lease.",
     .advice = "For the old behaviour, leave it out."},
    {.id = "aws-half-key",
     .from = UP_TO_A75B8110,
     .change = "`aws/config/root` answers 400 to half a key. The mount used to act with the server's own AWS identity.",
     .advice = "To use that identity, write `access_key=\"\"`."},
    {.id = "aws-web-identity",
     .from = UP_TO_A75B8110,
     .change = "`role_arn` and `identity_token_audience` were ignored, and now take effect. An audience without a "
               "role, or a role with an access key, gets 400.",
     .advice = "For the old behaviour, leave them out."},
    {.id = "aws-role-lifetimes",
     .from = UP_TO_A63F8F64,
     .change = "`ttl` and `max_ttl` of a role for IAM users were ignored, and now take effect when it is written. A "
               "role beyond the limits of STS is still stored, with a warning in a header.",
     .page = "using/secrets/aws.md#parameters"},
    {.id = "aws-default-region",
     .from = UP_TO_A63F8F64,
     .change = "A new `aws/config/root` without `region` uses the server's `AWS_REGION`. So does a mount that uses the "
               "server's credentials in another partition, such as GovCloud.",
     .advice = "For the old behaviour, write `region=us-east-1`.",
     .page = "using/secrets/aws.md#parameters"},
    {.id = "aws-locked-out",
     .from = UP_TO_A63F8F64,
     .change = "The lease of a revoked IAM user is no longer listed as `locked_out` while a key or session that the "
               "user has created may still work.",
     .page = "using/secrets/aws.md#many-requests-at-once"},
    {.id = "alias-move",
     .from = UP_TO_A63F8F64,
     .change = "In a namespace, moving an alias to another entity needs `update` on that namespace's "
               "`identity/entity/merge`, and no longer on the root namespace's.",
     .page = "using/identity.md"},
    {.id = "lease-warnings",
     .from = UP_TO_A63F8F64,
     .change = "A lease that outlasts its token comes with a warning, and so does the revocation of an AWS session. "
               "The error for revoking a static role's lease no longer claims a rotation. The statuses stay.",
     .page = "using/leases.md#what-a-revocation-cannot-end"},
    {.id = "root-rotation",
     .from = UP_TO_A75B8110,
     .change = "`rotation_period` and `rotation_schedule` were ignored in the configuration of AWS, databases and "
               "LDAP, and now take effect.",
     .advice = "For the old behaviour, leave them out.",
     .page = "using/root-rotation.md"},

    /* ---- kv, transit and pki ---- */
    {.id = "kv-max-versions",
     .from = UP_TO_A75B8110,
     .needs_action = true,
     .change = "A secret's own `max_versions` applies even if the mount's is larger. A secret that already has more "
               "versions keeps the larger limit until its own is written again.",
     .advice = "To keep as many versions as the mount allows, set the secret's `max_versions` to 0.",
     .page = "using/secrets/kv.md",
     .mount = "kv-v2",
     .path = "metadata/",
     .affects = detect_kv_smaller_limit,
     .affects_mount = detect_kv_mount_limit},
    {.id = "kv-scan",
     .from = UP_TO_A75B8110,
     .change = "A `scan` of `kv` ignored `limit` and `after`, and now follows them.",
     .advice = "For the old behaviour, leave them out."},
    {.id = "transit-batch-version",
     .from = UP_TO_A75B8110,
     .change = "In `encrypt` and `rewrap`, a `key_version` beside `batch_input` was ignored. It now applies to the "
               "items that have none.",
     .advice = "For the old behaviour, leave it out."},
    {.id = "pki-subject-order",
     .from = UP_TO_A75B8110,
     .needs_action = true,
     .change = "Subjects have the order of Vault and OpenBao: C, ST, L, street, postalCode, O, OU, CN. It was C, O, "
               "OU, L, ST, street, postalCode, CN. A renewed certificate therefore has another distinguished name. "
               "Existing issuers keep theirs.",
     .advice = "If anything authorizes by that name, run `coffer patch PATH subject_order=legacy` once the last node "
               "is upgraded, before certificates are renewed.",
     .page = "using/secrets/pki.md",
     .mount = "pki",
     .path = "roles/",
     .affects = detect_reordered_subject},
    {.id = "pki-csr-key-usage",
     .from = UP_TO_A75B8110,
     .change = "`key_usage` was ignored when generating an intermediate's CSR, and is now requested in it."},
    {.id = "pki-issuer-ref",
     .from = UP_TO_A75B8110,
     .change = "`root/sign-intermediate`, `root/sign-self-issued` and `sign-verbatim` answer 400 if `issuer_ref` names "
               "another issuer than the default. They used to sign with the default.",
     .advice = "Leave it out, or use `pki/issuer/NAME/…`."},
    {.id = "pki-acme",
     .from = UP_TO_A75B8110,
     .change = "ACME answers `badCSR` for names that the issuer's name constraints forbid. With "
               "`VAULT_DISABLE_PUBLIC_ACME` or `BAO_DISABLE_PUBLIC_ACME` in the server's environment, it refuses "
               "accounts without an external account binding.",
     .advice = "To admit such accounts, unset the variable."},

    /* ---- Writes of settings ---- */
    {.id = "settings-jwt",
     .from = UP_TO_A75B8110,
     .change = "A write of the configuration keeps what it leaves out, such as `bound_issuer`, except another source "
               "of keys. A write of a role keeps `role_type` and `bound_claims_type`.",
     .advice = "To reset a setting, send it empty. With a new `oidc_discovery_url`, send `oidc_client_secret` again, "
               "or `oidc_client_id=\"\"`.",
     .page = "using/settings.md",
     .mount = "auth/jwt auth/oidc",
     .path = ""},
    {.id = "settings-aws",
     .from = UP_TO_A75B8110,
     .change = "A write to `config/root` keeps what it leaves out, including the key.",
     .advice = "To reset a setting, send it empty; `access_key=\"\"` removes the key.",
     .page = "using/settings.md",
     .mount = "aws",
     .path = "config/root"},
    {.id = "settings-kept",
     .from = UP_TO_A75B8110,
     .change = "Writes to `sys/config/cors`, `sys/quotas/config` and `identity/mfa/method/totp/…` keep what they leave "
               "out. So do writes of rate limit and lease count quotas, unless they have both `path` and the limit. "
               "`auth/aws/config/sts/…` keeps `external_id`. A `kubernetes` role keeps its namespace selector, unless "
               "the write has `bound_service_account_namespaces`.",
     .advice = "To reset a setting, send it empty or with its default.",
     .page = "using/settings.md"},
    {.id = "settings-accepted",
     .from = FROM_A63F8F64,
     .change = "These no longer get 400: `key_usage` for an intermediate's CSR, `padding_scheme=OAEP`, `pkcs1v15` with "
               "a key other than RSA, the request's own `namespace` in `sys/capabilities-self`, and a key written to "
               "`auth/aws/config/client` in two requests. A single seal's invalid `name` or `priority`, and a `plugin` "
               "block without a checksum, are ignored with a warning."},
    {.id = "settings-refused",
     .from = UP_TO_A75B8110,
     .change = "Parameters that restrict or redirect, and that Coffer does not implement, get 400. They were ignored "
               "with a warning.",
     .advice = "Leave them out. Check the roles that were written with them: they were stored without the restriction.",
     .page = "using/settings.md#parameters-that-are-refused"},

    /* ---- The command line ---- */
    {.id = "cli-confirmation",
     .from = UP_TO_A75B8110,
     .change = "Commands that destroy data ask first if they are typed on a terminal, or are its only command, as with "
               "`ssh -t HOST coffer …`.",
     .advice = "Add `-yes`, or set `COFFER_YES=true`.",
     .page = "using/command-line.md#questions-and-warnings"},
    {.id = "cli-scripts",
     .from = FROM_A63F8F64,
     .change = "Commands within a script no longer ask for confirmation, even on a terminal."},
    {.id = "cli-hidden-input",
     .from = UP_TO_A75B8110,
     .change = "On a terminal, `name=-` asks for one hidden line. It used to read until Ctrl-D, with echo and the last "
               "newline.",
     .advice = "For the old behaviour, use `-non-interactive` or a pipe."},
    {.id = "cli-mistakes",
     .from = UP_TO_A75B8110,
     .change = "An option after the arguments exits with 1 instead of being sent as data. `lease revoke PREFIX` "
               "without `-prefix` exits with 2 if there are leases below it. `kv put -cas=0` exits with 2 instead of "
               "replacing a secret of kv version 1.",
     .advice = "Put `--` before arguments that look like options. To replace such a secret, leave `-cas` out."},

    /* ---- Servers and clusters ---- */
    {.id = "mixed-cluster",
     .from = UP_TO_A75B8110,
     .change = "Until the last node is upgraded, these get 400: `iam_groups` for AWS sessions, `expires_in_aws`, "
               "`identity_token_audience`, automatic root rotation, `case_sensitive_alias=true`, "
               "`sys/rotate/batch-tokens`, plugins, and policy rules with `expiration`, `pagination_limit`, "
               "`subscribe`, `subscribe_event_types` or `recover`. Event subscriptions get 503. An older active node "
               "ignores the case of aliases on new mounts too.",
     .advice = "Use them after the upgrade."},
    {.id = "plugin-blocks",
     .from = UP_TO_A75B8110,
     .needs_action = true,
     .change =
         "A `plugin` block in the configuration was ignored, and now declares a plugin. One with `image` or without a "
         "checksum is still ignored with a warning; any other invalid block keeps the server from starting.",
     .advice = "Run the new program's `operator validate-config` on each node first.",
     .page = "operating/plugins.md"},
    {.id = "rotation-verified",
     .from = UP_TO_A63F8F64,
     .change =
         "A rotation logs in with the new password or key, and fails if only the old one works. A static database user "
         "that may not log in from Coffer's hosts is still rotated, with up to three failed logins and a warning in "
         "`static-creds`. In MariaDB and MySQL, `rotate-root` changes `CURRENT_USER()` instead of the account at `%`.",
     .advice = "Set `verify_password=false` for such users, and check that their lockout policy allows these logins.",
     .page = "using/secrets/database.md#verifying-passwords"},
    {.id = "rotation-retries",
     .from = UP_TO_A63F8F64,
     .change = "A static database role that misses its `rotation_window` waits for the next one. A `rotate-role` that "
               "fails without changing the password is no longer carried out later. Overlapping rotations of one login "
               "wait for each other.",
     .page = "using/root-rotation.md#how-a-rotation-works"},
    {.id = "plugin-trials",
     .from = FROM_A63F8F64,
     .change = "A tune or reload is refused if the plugin would not start, and `operator import -check` exits with 2. "
               "Mounts keep running a deregistered plugin, and follow a stanza whose version was raised. All of these "
               "left mounts at 503.",
     .advice = "To stop a plugin, disable its mounts.",
     .page = "operating/plugin-mounts.md#versions"},
    {.id = "plugin-files",
     .from = FROM_A63F8F64,
     .change = "A node that lacks the file of a plugin in use is unhealthy in autopilot, and hands leadership over.",
     .advice = "Install a new version beside the old file, not over it.",
     .page = "operating/plugin-mounts.md#a-node-that-lacks-a-plugin"},
    {.id = "plugin-replies",
     .from = FROM_A63F8F64,
     .change = "`HEAD` on a plugin's mount gets 405 where it left a lease or a token that nobody received. "
               "A plugin's `invalid credentials` is 400, not 500.",
     .advice = "Use `GET`."},
    {.id = "plugin-error",
     .from = UP_TO_A75B8110,
     .change = "For a well-known type such as `azure`, the error `plugin not found in the catalog` continues with "
               "where to get the plugin."},
    {.id = "redirects",
     .from = UP_TO_A75B8110,
     .change = "A standby forwards a request instead of answering with a second 307, for example for 90 seconds after "
               "it has led or restarted. With `X-Vault-No-Request-Forwarding` it answers 503. Older nodes can still "
               "send a second 307, which Go clients report as success.",
     .advice = "If Go clients write during the upgrade, first set `request_forwarding = true`, or send them to the "
               "active node, which `sys/leader` names.",
     .page = "operating/load-balancers.md#when-a-standby-does-not-redirect"},
    {.id = "initialize",
     .from = UP_TO_A75B8110,
     .change = "A node with `initialize` stanzas waits for every node in `retry_join` before it creates a cluster. "
               "Existing clusters are not affected.",
     .advice = "To begin with one node, leave `retry_join` out for its first start.",
     .page = "operating/configuration.md#initialising-a-cluster-from-its-configuration"},
    {.id = "promotion",
     .from = UP_TO_A63F8F64,
     .change = "A new node becomes a voter even while another voter is down. With `cleanup_dead_servers`, the dead one "
               "is then removed.",
     .page = "operating/cluster.md#replacing-and-removing"},
    {.id = "node-id-taken",
     .from = UP_TO_A63F8F64,
     .change = "A node that joins with the `node_id` of a running member is refused. It used to replace that member.",
     .advice = "Stop the old node before its replacement joins.",
     .page = "operating/cluster.md#replacing-and-removing"},
    {.id = "recovery-quarantine",
     .from = UP_TO_A75B8110,
     .change = "A recovery with `peers.json` puts expired leases in quarantine instead of revoking them.",
     .advice = "For the old behaviour, add `coffer operator raft quarantine revoke` to your procedure.",
     .page = "operating/recovery.md"},
    {.id = "pki-malformed",
     .from = UP_TO_A63F8F64,
     .change = "`pki` refuses to sign a URI, name constraint, subject, key or extension that Go or Python cannot "
               "parse. It drops repeated policies, and repeated or empty values in a subject. A new role with such "
               "usages or policies is refused; a stored one issues with a warning.",
     .advice = "To reissue a CA whose subject has such values, rotate it instead: the new subject differs.",
     .page = "using/secrets/pki.md#storage-long-crls-and-limits"},
    {.id = "pki-revocation",
     .from = UP_TO_A63F8F64,
     .change =
         "OCSP responses use the issuer's hash and omit the reason `unspecified`. A full CRL names its delta CRLs. A "
         "retired issuer has the CRL of its reissue. Mounts that pass `If-Modified-Since` may return 304.",
     .page = "using/secrets/pki.md"},
    {.id = "listener-restrictions",
     .from = UP_TO_A63F8F64,
     .change = "A listener enforces `metrics_only`, `metrics_path`, `disallow_metrics`, "
               "`tls_key_exchange_preferences`, `chroot_namespace`, `redact_*`, `disable_replication_status_endpoints` "
               "and `x_forwarded_for_client_cert_*`. They were ignored with a warning.",
     .advice = "If the log warns of one of these at the start, check that you want it.",
     .page = "operating/listeners.md"},
    {.id = "server-restrictions",
     .from = UP_TO_A63F8F64,
     .change = "`unsafe_allow_api_audit_creation = false` is enforced, and so are `plugin_file_uid` and "
               "`plugin_file_permissions` with `VAULT_ENABLE_FILE_PERMISSIONS_CHECK`. They were ignored.",
     .advice = "If your configuration has one of these, check that you want it.",
     .page = "operating/configuration.md"},
    {.id = "health-codes",
     .from = UP_TO_A63F8F64,
     .change = "`sys/health` returns 530 on a removed node, 474 without a leader, and 503 while requests make no "
               "progress. It returned 200 or 429. `coffer status` exits with 1 on a removed node.",
     .advice = "Give liveness probes `sealedcode=204`: they then get none of these codes.",
     .page = "operating/load-balancers.md"},
    {.id = "run-inputs",
     .from = FROM_A63F8F64,
     .change = "`coffer run` passes on the region of `AWS_PROFILE`, and with `-pass-token` the namespace. `| file` "
               "after text with references makes a file; it was passed as text.",
     .advice = "If a program writes the namespace into its paths, add `-env=VAULT_NAMESPACE=`.",
     .page = "using/run.md"},
    {.id = "run-supervision",
     .from = FROM_A63F8F64,
     .change = "`coffer run` waits 15 s for the server at its start, and stops what a program leaves behind after "
               "SIGTERM or SIGINT. Every 5 s, it looks up leases that it would replace, and with `-on-change` reads "
               "static roles of plugins.",
     .advice = "For fewer requests and audit entries, raise `-poll`. To fail at once, add `-wait=0`.",
     .page = "using/run.md"},
    {.id = "audit-file-timeout",
     .from = UP_TO_A63F8F64,
     .change = "A `file` audit device fails an entry that is not written within 5 s. Requests waited for ever.",
     .advice = "For a slower disk, set the device's `write_timeout`.",
     .page = "operating/audit.md#when-a-device-fails"},
    {.id = "damaged-data",
     .from = UP_TO_A75B8110,
     .change = "A running node checks its state, and reads about 512 KiB a second for that. A damaged record gets 500, "
               "where it could get 404. A member of a cluster then repairs itself; a single node exits.",
     .page = "operating/damage.md"},
    {.id = "lease-holder",
     .from = FROM_A75B8110 | FROM_A63F8F64,
     .change =
         "`sys/leases/lookup` returns `display_name`, `entity_id` and `meta` only to the lease's holder, and to tokens "
         "that may list the lease. Any token that knew the lease ID got them.",
     .advice = "Give programs that need them `list` and `sudo` on `sys/leases/lookup/*`.",
     .page = "using/leases.md#permissions"},
    {.id = "seal-removal",
     .from = UP_TO_A63F8F64,
     .change = "A seal, or `unseal_with_recovery_keys`, is removed only when no member is configured for it. SIGHUP "
               "reloads the `seal` stanzas.",
     .advice = "Change seals on all nodes, and after the upgrade.",
     .page = "operating/unsealing.md#surviving-the-loss-of-a-seal"},
    {.id = "throttled-logins",
     .from = UP_TO_A63F8F64,
     .change = "A login that its service throttles waits and tries again, for up to 55 s. If Kubernetes keeps "
               "answering 429, the login gets 502; it got 403, like a wrong token.",
     .page = "using/credentials-under-load.md#logins"},
    {.id = "restore-former-seal",
     .from = UP_TO_A63F8F64,
     .change = "A forced restore of the cluster's own snapshot that no configured seal opens is encrypted for the "
               "configured seals. With key shares, the nodes seal themselves.",
     .page = "operating/unsealing.md#a-new-seal-for-an-unsealed-cluster"},
    {.id = "events-for-readers",
     .from = FROM_A63F8F64,
     .change = "Who may subscribe to `data/K` of kv also gets that secret's other events, such as `kv-v2/destroy`. "
               "Moving, disabling or upgrading a mount, or deleting its namespace, closes its subscribers' sockets "
               "with 4410; they stayed silent. `delete_version_after` sends `kv-v2/data-delete` for deletions after "
               "the upgrade.",
     .page = "using/events.md#who-gets-which-event"},
    {.id = "monitor-token",
     .from = UP_TO_A63F8F64,
     .change = "A `sys/monitor` stream ends when its token ends or loses the right to it.",
     .advice = "Renew the token of a long-running `coffer monitor`.",
     .page = "operating/troubleshooting.md#inspecting-a-node"},
    {.id = "quarantine-extend",
     .from = UP_TO_A63F8F64,
     .change = "`quarantine extend` also extends the credentials of renewable leases, as a renewal does. A database "
               "login could expire while its lease lived.",
     .page = "operating/snapshots.md#quarantine"},
    {.id = "memory-budgets",
     .from = UP_TO_A63F8F64,
     .change = "A request that takes more than 256 MiB of memory, or 1 GiB in the root namespace, gets 413. A tenant "
               "beyond its memory budget gets 429. Revoking certificates works at a storage quota.",
     .page = "using/namespaces.md#memory-and-time"},
    {.id = "orphans-of-tenants",
     .from = FROM_A63F8F64,
     .change = "A tenant's search for orphaned users gives no reason from another tenant. Another tenant's sealed "
               "namespace stops it only if it finds a user that no other namespace needs.",
     .page = "using/leases.md"},
    {.id = "replaced-files",
     .from = UP_TO_A63F8F64,
     .change = "A node whose data directory is replaced while it runs answers writes with 503. They were acknowledged "
               "and lost.",
     .page = "operating/recovery.md#files-replaced-under-a-running-node"},
    {.id = "kv-trailing-slash",
     .from = UP_TO_A63F8F64,
     .change = "`kv metadata delete`, `kv destroy` and version 1's `kv delete` refuse `app/` if there is both a folder "
               "and a secret of that name. They destroyed the secret and left the folder.",
     .advice = "Leave out the slash for the secret, or delete the folder with `-recursive`."},
    {.id = "import-restrictions",
     .from = UP_TO_A75B8110,
     .change = "`operator import` takes over namespaces with their own seal, given their keys. It refuses to drop such "
               "a namespace, a policy, a second factor or an unknown setting. In its report, the last three have moved "
               "from `left_out` to `lost_restrictions`.",
     .advice = "Accept each loss by name.",
     .page = "operating/migrating.md#restrictions-that-cannot-be-imported"},
    {.id = "import-mistakes",
     .from = UP_TO_A75B8110,
     .needs_action = true,
     .change = "Earlier imports applied a namespace's rate limit to the root, lost the `deny` rules of policies that "
               "they left out, revived soft-deleted transit keys, put off overdue rotations of static database roles "
               "for 32 days, and did not apply `max_lease_ttl` of `auth/token` in namespaces.",
     .advice = "If you imported: write those quotas again with their whole `path`, write the policies again, "
               "soft-delete the keys, write to `database/rotate-role/NAME`, and tune `auth/token` in each namespace."},
    {0},
};
