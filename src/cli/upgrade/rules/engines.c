/* SPDX-License-Identifier: Apache-2.0 */
/* engines.c — upgrade rules for other secrets engines, and for leases, settings, plugins and events. */
#include "cli/upgrade/detect.h"

const struct upgrade_rule upgrade_engine_rules[] = {
    {.id = "lease-revoke-prefix",
     .from = UP_TO_A75B8110,
     .change = "Revoking a prefix or disabling a mount continues after a lease that fails, and still reports the "
               "error. A queued `revoke-prefix` with a whole lease ID revokes that lease; it used to revoke nothing."},
    {.id = "lease-warnings",
     .from = UP_TO_A63F8F64,
     .change = "A lease that outlasts its token comes with a warning, and so does the revocation of an AWS session. "
               "The error for revoking a static role's lease no longer claims a rotation. The statuses stay.",
     .page = "using/leases.md#what-a-revocation-cannot-end"},
    {.id = "lease-holder",
     .from = FROM_A75B8110 | FROM_A63F8F64,
     .change =
         "`sys/leases/lookup` returns `display_name`, `entity_id` and `meta` only to the lease's holder, and to tokens "
         "that may list the lease. Any token that knew the lease ID got them.",
     .advice = "Give programs that need them `list` and `sudo` on `sys/leases/lookup/*`.",
     .page = "using/leases.md#permissions"},
    {.id = "root-rotation",
     .from = UP_TO_A75B8110,
     .change = "`rotation_period` and `rotation_schedule` were ignored in the configuration of AWS, databases and "
               "LDAP, and now take effect.",
     .advice = "For the old behaviour, leave them out.",
     .page = "using/root-rotation.md",
     .mount = "aws auth/aws database auth/ldap",
     .path = ""},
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
    {.id = "pki-acme-directory",
     .from = UP_TO_A40FF679,
     .change = "The ACME directory of a role or issuer whose name ends in `acme` lists working URLs. They used to lead "
               "nowhere, so that no client could order from it.",
     .advice = "Create its external account bindings again. To keep a role closed, leave it out of `allowed_roles`."},
    {.id = "pki-acme-accounts",
     .from = UP_TO_30CEBE31,
     .change = "`tidy_acme` counts `acme_account_safety_buffer` from the expiry of an account's last certificate, and "
               "`operator import` keeps ACME accounts. Both used to delete accounts that were in use.",
     .advice =
         "Leave `tidy_acme` off until the last node is upgraded. A client whose renewal gets `accountDoesNotExist` "
         "must register again, with a new external account binding if it needs one.",
     .page = "using/secrets/pki.md#acme",
     .mount = "pki",
     .path = "config/acme",
     .affects = detect_enabled},
    {.id = "pki-acme-validation",
     .from = UP_TO_30CEBE31,
     .change =
         "An ACME challenge that fails stays `processing` for a minute, and is tried again when its client polls. "
         "It used to be `invalid` within seconds. `http-01` works for IPv6 addresses, and asks `dns_resolver` "
         "first for the target of a redirect. Finished orders no longer count towards an account's limit.",
     .page = "using/secrets/pki.md#acme",
     .mount = "pki",
     .path = "config/acme",
     .affects = detect_enabled},
    {.id = "pki-malformed",
     .from = UP_TO_A63F8F64,
     .change = "`pki` refuses to sign a URI, name constraint, subject, key or extension that Go or Python cannot "
               "parse. It drops repeated policies, and repeated or empty values in a subject. A new role with such "
               "usages or policies is refused; a stored one issues with a warning.",
     .advice = "To reissue a CA whose subject has such values, rotate it instead: the new subject differs.",
     .page = "using/secrets/pki.md#storage-long-crls-and-limits"},
    {.id = "pki-key-usage",
     .from = UP_TO_A63F8F64,
     .change = "Beside other key usages, `EncipherOnly` and `DecipherOnly` are left out of a certificate unless it has "
               "`KeyAgreement`.",
     .advice = "To keep them, add `KeyAgreement` to the role's `key_usage`.",
     .mount = "pki",
     .path = "roles/",
     .affects = detect_dropped_key_usage},
    {.id = "pki-acme-server-auth",
     .from = UP_TO_30CEBE31,
     .needs_action = true,
     .change =
         "With `allow_role_ext_key_usage`, an ACME certificate has exactly the extended key usages of its role. It "
         "also had `ServerAuth`, even if the role had `server_flag=false`.",
     .advice = "If servers use these certificates, run `coffer patch PATH server_flag=true`.",
     .mount = "pki",
     .path = "roles/",
     .affects = detect_acme_without_server_auth},
    {.id = "pki-revocation",
     .from = UP_TO_A63F8F64,
     .change =
         "OCSP responses use the issuer's hash and omit the reason `unspecified`. A full CRL names its delta CRLs. A "
         "retired issuer has the CRL of its reissue. Mounts that pass `If-Modified-Since` may return 304.",
     .page = "using/secrets/pki.md"},
    {.id = "cert-revoked-entity",
     .from = UP_TO_0C1B5559,
     .change = "A `cert` login or renewal gets 400 if its certificate is from a `pki` mount, is revoked, and was "
               "obtained by an entity that is revoked too, or by a login with a credential that it created. `entity "
               "revoke` and `audit search -entity` include the "
               "logins with certificates that the entity created.",
     .advice = "If a program still logs in with such a certificate, issue it a new one.",
     .page = "using/auth/cert.md#revoked-certificates",
     .mount = "auth/cert",
     .path = "certs/"},
    {.id = "x509-policy-constraints",
     .from = UP_TO_0C1B5559,
     .change = "A certificate that violates the policy constraints of an intermediate CA is refused, as by Vault and "
               "OpenBao: in `cert` logins, by listeners that verify client certificates, and in HTTPS calls to other "
               "services.",
     .advice = "Reissue it with a policy that the CA allows, or trust the intermediate CA directly.",
     .page = "using/auth/cert.md"},
    {.id = "cert-crl-issuer",
     .from = UP_TO_0C1B5559,
     .change =
         "A CRL that is written or fetched after the upgrade revokes only the certificates of its own issuer. It "
         "used to refuse its serial numbers from every CA. A delta CRL's `removeFromCRL` lifts a hold; it counted "
         "as a revocation.",
     .advice = "If a list blocks certificates of another CA, put them on a list with that CA's name.",
     .page = "using/auth/cert.md#revoked-certificates",
     .mount = "auth/cert",
     .path = "crls/"},
    {.id = "pki-csr-extensions",
     .from = UP_TO_0C1B5559,
     .change = "If a CSR that is signed verbatim has no subject, its alternative names are marked critical. Its empty "
               "lists, such as of policies, are left out. A certificate without any name comes with a warning."},
    {.id = "pki-acme-creator",
     .from = UP_TO_0C1B5559,
     .change = "`entity revoke -created` also revokes the ACME bindings that the entity creates after the upgrade, "
               "their accounts, and those accounts' certificates. Older bindings and accounts have no creator.",
     .advice = "Create the bindings of servers with a login that is not a person's.",
     .page = "using/secrets/pki.md#acme",
     .mount = "pki",
     .path = "config/acme",
     .affects = detect_enabled},
    {.id = "pki-revocation-reports",
     .from = UP_TO_0C1B5559,
     .change = "Revoking a certificate that no full CRL will list comes with a warning, as does removing a CRL's "
               "issuer or mount. The statuses stay. `entity revoke` counts a leased certificate once, as its lease, "
               "with the outcome `outlives_lease` if there is such a warning. `audit search -to-rotate` also lists ID "
               "tokens. `outlives_token` was ignored in `pki` roles; it now takes effect, and needs `max_ttl`.",
     .page = "using/secrets/pki.md#listing-and-revoking-certificates"},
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
    {.id = "plugin-blocks",
     .from = UP_TO_A75B8110,
     .needs_action = true,
     .change =
         "A `plugin` block in the configuration was ignored, and now declares a plugin. One with `image` or without a "
         "checksum is still ignored with a warning; any other invalid block keeps the server from starting.",
     .advice = "Run the new program's `operator validate-config` on each node first.",
     .page = "operating/plugins.md"},
    {.id = "plugin-trials",
     .changes_exit_code = true,
     .from = FROM_A63F8F64,
     .change = "A tune or reload is refused if the plugin would not start, and `operator import -check` exits with 2. "
               "Mounts follow a stanza whose version was raised. All of these left mounts at 503.",
     .page = "operating/plugin-mounts.md#versions"},
    {.id = "plugin-deregistration",
     .from = FROM_A63F8F64,
     .needs_action = true,
     .change = "Deregistering a plugin no longer stops it. Its mounts and connections keep running it, and a warning "
               "names them. They used to fail until it was registered again.",
     .advice = "If a procedure deregisters a plugin to stop it, have it switch them to another version, or disable "
               "them. Disabling a mount deletes its data.",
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
    {.id = "events-for-readers",
     .from = FROM_A63F8F64,
     .change = "Who may subscribe to `data/K` of kv also gets that secret's other events, such as `kv-v2/destroy`. "
               "`delete_version_after` sends `kv-v2/data-delete` for deletions after the upgrade.",
     .page = "using/events.md#who-gets-which-event"},
    {.id = "events-mount-changes",
     .from = FROM_A63F8F64,
     .needs_action = true,
     .change = "Moving, disabling or upgrading a mount, or deleting its namespace, closes its subscribers' sockets "
               "with 4410, also in a replay. They stayed silent although the secrets had changed. No event is lost.",
     .advice = "If a client of your own gives up at 4410, have it resume with the `after=ID` that ends the close "
               "reason. The command line of every release resumes by itself.",
     .page = "using/events.md#who-gets-which-event"},
    {.id = "rotation-bursts",
     .from = UP_TO_A40FF679,
     .change = "Rotations that a busy database or AWS account cannot serve in time get 503 with `Retry-After`. Many at "
               "once could stall the mount, and fail with 502.",
     .advice = "Send them again after that time.",
     .page = "using/credentials-under-load.md",
     .mount = "database aws",
     .path = "static-roles/"},
    {0},
};
