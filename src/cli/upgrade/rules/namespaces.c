/* SPDX-License-Identifier: Apache-2.0 */
/* namespaces.c — upgrade rules for namespaces. */
#include "cli/upgrade/detect.h"

#define LENDING_PAGE "using/namespaces.md#limit-what-a-team-may-use-of-the-server"

const struct upgrade_rule upgrade_namespace_rules[] = {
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
    {.id = "memory-budgets",
     .from = UP_TO_A63F8F64,
     .change = "A request that takes more than 256 MiB of memory, or 1 GiB in the root namespace, gets 413. A tenant "
               "beyond its memory budget gets 429. Revoking a certificate, reading a CRL, disabling an entity and "
               "locking a namespace work at a storage quota; they got 429.",
     .page = "using/namespaces.md#memory-and-time"},
    {.id = "orphans-of-tenants",
     .from = FROM_A63F8F64,
     .change = "A tenant's search for orphaned users gives no reason from another tenant. Another tenant's sealed "
               "namespace stops it only if it finds a user that no other namespace needs.",
     .page = "using/leases.md"},
    {0},
};
