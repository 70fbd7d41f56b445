/* SPDX-License-Identifier: Apache-2.0 */
/* servers.c — upgrade rules for servers and clusters. */
#include <string.h>

#include "cli/upgrade/rules.h"

static bool is_root_namespace(const struct upgrade_record *record)
{
    return record->namespace[0] == '\0';
}

static json_t *disconnected_secondaries(const struct upgrade_record *status)
{
    const json_t *secondaries = json_list_at(status->data, "secondaries");
    json_t *names = json_array();
    for (size_t i = 0; i < json_array_size(secondaries); i++) {
        const json_t *secondary = json_array_get(secondaries, i);
        if (strcmp(json_str(secondary, "connection_status", ""), "connected") != 0)
            json_array_append_new(names, json_string(json_str(secondary, "node_id", "")));
    }
    return names;
}

static bool has_disconnected_secondary(const struct upgrade_record *status)
{
    json_t *names = disconnected_secondaries(status);
    bool has_any = json_array_size(names) > 0;
    json_decref(names);
    return has_any;
}

static bool is_in_quarantine(const struct upgrade_record *status)
{
    return json_flag(status->data, "quarantine", false);
}

const struct upgrade_rule upgrade_server_rules[] = {
    {.id = "mixed-cluster",
     .from = UP_TO_A75B8110,
     .change = "Until the last node is upgraded, these get 400: `iam_groups` for AWS sessions, `expires_in_aws`, "
               "`identity_token_audience`, automatic root rotation, `case_sensitive_alias=true`, "
               "`sys/rotate/batch-tokens`, plugins, and policy rules with `expiration`, `pagination_limit`, "
               "`subscribe`, `subscribe_event_types` or `recover`. Event subscriptions get 503. An older active node "
               "ignores the case of aliases on new mounts too.",
     .advice = "Use them after the upgrade."},
    {.id = "mixed-cluster-fields",
     .from = UP_TO_A63F8F64,
     .change = "While a node runs a version before 2.2.0, fields that are harmful to ignore get 400, such as "
               "`disable_automated_rotation`, `object_owner`, `source_identity` and `revoke_sessions`. That version "
               "ignored them with a warning.",
     .advice = "Leave them out until the last node is upgraded."},
    {.id = "format-8",
     .from = UP_TO_0C1B5559,
     .needs_action = true,
     .change = "Once the last node is upgraded, the cluster writes format 8, which earlier releases cannot read. Until "
               "then, fields that are harmful to ignore get 400.",
     .advice = "Save a snapshot before the upgrade: afterwards, the only way back is to restore it into a new, "
               "empty cluster. Upgrade secondary sites first: an older site cannot follow an upgraded primary.",
     .page = "operating/how-to/upgrading.md#downgrading"},
    {.id = "missing-library",
     .from = UP_TO_30CEBE31,
     .needs_action = true,
     .change = "A node that lacks a library which a mount or an MFA method needs has the finding `library_missing`. If "
               "the leader has the library, autopilot calls that node unhealthy, and a step-down to it gets 503. At a "
               "secondary site, it is the problem `plugin`. Such a node counted as fit, and failed once it led.",
     .advice = "Install the package that `coffer status` names, or disable the mount.",
     .page = "operating/deploying.md#optional-libraries"},
    {.id = "missing-library-restart",
     .from = FROM_0C1B5559,
     .change = "A node remembers a missing library across restarts, in `missing-libraries.json` in its data directory. "
               "If all nodes lacked one, each restart of a standby moved the leadership to it."},
    {.id = "leader-behind",
     .from = UP_TO_0C1B5559,
     .change = "In the Raft configuration and autopilot's state, the leader's own `behind` is always 0. It could be "
               "higher just after a write."},
    {.id = "free-inodes",
     .from = UP_TO_0C1B5559,
     .change = "With fewer than 32 free inodes, a node's `disk_space` is `low`, so it refuses requests that add data "
               "or hands over. Such a node counted as fit until a write failed, and a restore could hang.",
     .advice = "Check `df -i` for the data directory.",
     .page = "reference/limits.md#disk-space"},
    {.id = "low-disk-leader",
     .from = UP_TO_0533FF59,
     .change = "A leader whose `disk_space` is `low` hands over to a node that has room, and `sys/step-down` from "
               "that node to one without gets 503. Such a leader stayed, and the whole cluster refused logins. A "
               "leader of an earlier release still does.",
     .page = "operating/cluster.md#which-node-leads"},
    {.id = "sealed-leader",
     .from = UP_TO_0533FF59,
     .change = "A sealed leader hands over to an unsealed `non_leader` if no other voter is unsealed. It stayed, and "
               "nobody served. Both nodes need this version.",
     .page = "operating/cluster.md#which-node-leads"},
    {.id = "failure-tolerance",
     .from = UP_TO_0533FF59,
     .change = "Autopilot's failure tolerance is 0 if no standby could take over, for example because all are sealed. "
               "It counted them, although the loss of the leader stopped the service. Nor does it count a voter whose "
               "disk is nearly full.",
     .page = "operating/cluster.md#which-node-leads"},
    {.id = "remove-leader",
     .from = UP_TO_0533FF59,
     .change = "`remove-peer` of the active node gets 204. It got 503, although the node was removed."},
    {.id = "step-down",
     .changes_exit_code = true,
     .from = UP_TO_A40FF679,
     .change = "`sys/step-down` gets 503 if the successor would hand the leadership straight back, for example because "
               "all standbys are sealed. It used to report success while the same node led. At a standby, `operator "
               "step-down` prints a warning instead of `Success!`, and still exits with 0.",
     .advice = "Unseal a standby first, and send the request to the active node.",
     .page = "operating/cluster.md#moving-the-leadership"},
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
    {.id = "listener-restrictions",
     .from = UP_TO_A63F8F64,
     .needs_action = true,
     .change =
         "A listener enforces `metrics_only`, `metrics_path`, `disallow_metrics`, `tls_key_exchange_preferences`, "
         "`chroot_namespace`, `redact_*`, `disable_replication_status_endpoints` and `x_forwarded_for_client_cert_*`. "
         "They were ignored with a warning. A server does not start if its OpenSSL has none of the key exchanges.",
     .advice = "If the log warns of one of these at the start, check that you want it. Run the new program's `operator "
               "validate-config` on each node.",
     .page = "operating/listeners.md"},
    {.id = "cors-head", .from = UP_TO_A63F8F64, .change = "A CORS preflight for `HEAD` is accepted. It got 405."},
    {.id = "server-restrictions",
     .from = UP_TO_A63F8F64,
     .change = "`unsafe_allow_api_audit_creation = false` is enforced, and so are `plugin_file_uid` and "
               "`plugin_file_permissions` with `VAULT_ENABLE_FILE_PERMISSIONS_CHECK`. They were ignored.",
     .advice = "If your configuration has one of these, check that you want it.",
     .page = "operating/configuration.md"},
    {.id = "image-data",
     .from = UP_TO_A40FF679,
     .needs_action = true,
     .change = "The image keeps `/vault/file` and the like in its volume if nothing is mounted there. Older images "
               "left that data in the container, so replacing the container, also for this upgrade, destroys it.",
     .advice = "If your data directory is on no volume, stop the container, save the directory with `docker cp`, and "
               "mount the copy, owned by user 8200.",
     .page = "operating/deploying.md#container-image"},
    {.id = "image-start",
     .from = UP_TO_A40FF679,
     .change = "The image's health check asks the container's own server before `VAULT_ADDR`. With "
               "`VAULT_DEV_ROOT_TOKEN_ID` and no command, configuration or data, it starts a development server. "
               "`server -dev` keeps running if it cannot store its token.",
     .page = "operating/deploying.md#container-image"},
    {.id = "image-root",
     .from = UP_TO_0533FF59,
     .needs_action = true,
     .change = "If the image is started as root, programs that start no server stay root; they ran as user 8200. That "
               "user no longer gets all of `/vault` and `/openbao`, but only what Coffer needs.",
     .advice =
         "If a root container makes files for the server and keeps running, have it run `chown -R coffer:` on them. "
         "Change `chown vault` in init containers to `chown coffer`. Give 8200 the files that only settings in the API "
         "name.",
     .page = "reference/options.md#container-image"},
    {.id = "image-init-container",
     .from = FROM_30CEBE31,
     .change =
         "When a program that the image ran as root ends, user 8200 gets those of root's files that a server could "
         "not use otherwise. A key that an init container made was unreadable for the server.",
     .advice = "To keep all owners, set `SKIP_CHOWN=1`.",
     .page = "reference/options.md#container-image"},
    {.id = "image-copies",
     .from = FROM_0533FF59,
     .needs_action = true,
     .change = "If nothing is mounted at `/vault/file`, that is a link, and `docker cp` or `tar` copies no data. The "
               "server now warns of this.",
     .advice = "Check such backups. Take snapshots instead, or copy `/vault/file/.` of the stopped container.",
     .page = "operating/deploying.md#container-image"},
    {.id = "unreadable-storage",
     .from = UP_TO_0533FF59,
     .change = "A new server refuses a directory with the file storage of Vault or OpenBao even if it may not read "
               "that. It started as an empty one, which scripts then initialized.",
     .advice = "Import the data into an empty directory.",
     .page = "operating/migrating.md"},
    {.id = "listener-conflict",
     .from = UP_TO_A40FF679,
     .needs_action = true,
     .change = "A server does not start if two listeners have the same address and different settings. Each connection "
               "got the settings of either. The image no longer ignores `VAULT_LOCAL_CONFIG` for `vault server "
               "-config=/vault/config`.",
     .advice = "Remove one of two such listeners. If Vault's image has left `/vault/config/local.json`, delete it."},
    {.id = "health-codes",
     .changes_exit_code = true,
     .from = UP_TO_A63F8F64,
     .change = "`sys/health` returns 530 on a removed node, 474 without a leader, and 503 while requests make no "
               "progress. It returned 200 or 429. `coffer status` exits with 1 on a removed node.",
     .advice = "Give liveness probes `sealedcode=204`: they then get none of these codes.",
     .page = "operating/load-balancers.md"},
    {.id = "health-during-hand-over",
     .from = UP_TO_0533FF59,
     .change = "`sys/health` reports a leader that is handing over as a standby (429). It returned 200, although "
               "writes failed.",
     .advice = "Use `standbyok=true` in checks that every unsealed node should pass.",
     .page = "operating/load-balancers.md"},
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
    {.id = "seal-removal",
     .from = UP_TO_A63F8F64,
     .change = "A seal, or `unseal_with_recovery_keys`, is removed only when no member is configured for it, and a "
               "rekey that would remove it earlier is refused. SIGHUP reloads the `seal` stanzas.",
     .advice = "Change seals on all nodes, and after the upgrade.",
     .page = "operating/unsealing.md#surviving-the-loss-of-a-seal"},
    {.id = "seal-reload-status",
     .from = FROM_A40FF679,
     .change = "After a SIGHUP that changes a seal's key, every node reports a migration until the old key is no "
               "longer needed. Only the active node did.",
     .page = "operating/unsealing.md#changing-the-key-of-a-seal"},
    {.id = "restore-former-seal",
     .from = UP_TO_A63F8F64,
     .change = "A forced restore of the cluster's own snapshot that no configured seal opens is encrypted for the "
               "configured seals. With key shares, the nodes seal themselves.",
     .page = "operating/unsealing.md#a-new-seal-for-an-unsealed-cluster"},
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
    {.id = "quarantine-namespaces",
     .from = UP_TO_A40FF679,
     .change = "The list of the quarantine has the leases of child namespaces too. It left them out, although "
               "`quarantine revoke` ended them. `extend` also keeps the leases of an expired token's descendants, and "
               "those that it has in a namespace with its own seal. A quarantine no longer holds revocations that "
               "clients ask for on this version. A lease count quota that counts something held allows twice its "
               "maximum: held leases could fill it, and stop all logins.",
     .page = "operating/snapshots.md#quarantine"},
    {.id = "quarantine-tokens",
     .from = UP_TO_A40FF679,
     .change = "Revoking an expired token in quarantine, also by its accessor, a prefix or its auth method, revokes "
               "its leases and descendants. It reported success and did nothing. `extend` waits for such a revocation, "
               "and answers 503 after 20 s.",
     .page = "operating/snapshots.md#quarantine"},
    {.id = "quarantine-limits",
     .from = UP_TO_0533FF59,
     .change = "`quarantine extend` gives no more than a renewal could. It revived leases that were not renewable, or "
               "past their own or their token's maximum TTL. It also renews the leases and tokens that have not "
               "expired yet, which ended while their clients counted on a lost renewal.",
     .page = "operating/snapshots.md#quarantine"},
    {.id = "quarantine-ttl",
     .from = UP_TO_30CEBE31,
     .needs_action = true,
     .change =
         "Without `-ttl`, `quarantine extend` gives each expired lease one renewal. It gave the default lease TTL, "
         "32 days. With `-ttl`, unexpired leases and tokens get at least one renewal. Those that outlasted the "
         "option got none, and ended while their clients counted on a lost renewal.",
     .advice = "Remove `-ttl=1h` from runbooks.",
     .page = "operating/snapshots.md#quarantine"},
    {.id = "quarantine-ssh-otp",
     .from = UP_TO_30CEBE31,
     .change = "An SSH one-time password is refused as soon as its lease or token expires. It worked for as long as a "
               "quarantine held the lease, as those from before the upgrade still do.",
     .page = "operating/snapshots.md#quarantine"},
    {.id = "restore-room",
     .from = UP_TO_30CEBE31,
     .change = "A restore or import is refused unless a majority of the nodes has disk space for it. It filled the "
               "standbys' disks, which stopped all writes.",
     .page = "operating/snapshots.md#restoring"},
    {.id = "stuck-standby",
     .from = UP_TO_30CEBE31,
     .change = "A node that cannot write to its data directory, for example for lack of inodes, is unhealthy, and "
               "does not count for the failure tolerance.",
     .page = "operating/cluster.md#which-node-leads"},
    {.id = "quarantine-timers",
     .from = UP_TO_0533FF59,
     .needs_action = true,
     .change =
         "A quarantine no longer stops the fetching of CRLs, which let revoked certificates log in. The fetches and "
         "rotations that `quarantine extend` has put off run after the upgrade. A new `snapshot restore -force` "
         "of another cluster's snapshot holds all scheduled rotations until its quarantine ends: a rehearsal could "
         "lock out the original.",
     .advice = "End each quarantine, also in scripts that restore. Load the new alert rules: `CofferRevocationOnHold` "
               "now fires for every quarantine.",
     .page = "operating/snapshots.md#quarantine"},
    {.id = "quarantine-own-snapshot",
     .from = FROM_30CEBE31,
     .change =
         "A forced restore no longer holds later rotations if one of the cluster's present nodes was a member when "
         "the snapshot was saved. `static-creds` warns while a quarantine holds its rotation.",
     .page = "operating/snapshots.md#quarantine"},
    {.id = "quarantine-open",
     .from = UP_TO_0533FF59,
     .needs_action = true,
     .change = "A quarantine that was never ended sets off the critical alert `CofferRevocationOnHold`.",
     .advice = "End it after the upgrade: see `coffer operator raft quarantine`.",
     .page = "operating/snapshots.md#quarantine",
     .mount = "sys",
     .path = "seal-status",
     .affects = is_in_quarantine,
     .affects_mount = is_root_namespace},
    {.id = "namespace-timers",
     .from = UP_TO_A40FF679,
     .change = "A namespace with a static role is deleted without `force`. Its deletion never finished, and the "
               "password went on rotating."},
    {.id = "replaced-files",
     .from = UP_TO_A63F8F64,
     .change = "A node whose data directory is replaced while it runs answers writes with 503. They were acknowledged "
               "and lost.",
     .page = "operating/recovery.md#files-replaced-under-a-running-node"},
    {.id = "haproxy-dns",
     .from = UP_TO_0533FF59,
     .change = "The configurations for HAProxy follow DNS. Earlier ones resolve names once, and serve nobody if "
               "HAProxy starts before DNS answers.",
     .advice = "Add a `resolvers` section, and entries that use it, to your `haproxy.cfg`.",
     .page = "reference/upgrade-steps.md#files-from-an-earlier-setup"},
    {.id = "haproxy-silent-node",
     .from = UP_TO_30CEBE31,
     .needs_action = true,
     .change = "The configurations for HAProxy end connections to a silent machine after 8 s. With earlier ones, "
               "clients wait for their own timeout.",
     .advice =
         "In your `haproxy.cfg`, add the `srvtcpka` lines of `deploy/load-balancers/haproxy-active.cfg`. Give each "
         "`server` line `tcp-ut 8s`, and `ipv4@` before its host name, or `ipv6@` if that has only an IPv6 address.",
     .page = "operating/load-balancers.md#haproxy"},
    {.id = "tidy-interrupted",
     .from = UP_TO_30CEBE31,
     .change = "PKI's `tidy-status` has the state `Error` after an interrupted run. It stayed `Running`."},
    {.id = "balancer-examples",
     .from = UP_TO_0533FF59,
     .change =
         "`deploy/load-balancers/aws.tf` no longer has the NLB, so applying the new file to the old state destroys "
         "that load balancer. `deploy/load-balancers/haproxy.cfg` is gone: `operator setup` writes that file.",
     .advice = "If you use either file from a checkout, keep your copy of the earlier one.",
     .page = "operating/load-balancers.md"},
    {.id = "hold-alert-label",
     .from = FROM_0533FF59,
     .change = "The alert `CofferRevocationOnHold` no longer has the label `secondary`.",
     .advice = "Route and silence it by its name, or by `coffer_site`.",
     .page = "operating/metrics.md"},
    {.id = "nlb-drain",
     .from = UP_TO_30CEBE31,
     .change =
         "For an NLB, `operator setup` writes a `drain_time` of 55 s. With less, new connections can fail while a "
         "node stops. After `drain_time`, a stopping node keeps idle connections for at most 15 s; it kept them "
         "for `drain_time` again. The systemd unit waits 165 s for a stop instead of 90.",
     .advice = "Behind an NLB, raise `drain_time` in each node's `coffer.hcl`. `sys/step-down` answers only after "
               "that time, so give its callers a longer timeout: hvac's default is 30 s.",
     .page = "operating/load-balancers.md#aws"},
    {.id = "terraform-uploads",
     .from = FROM_30CEBE31 | FROM_0C1B5559,
     .needs_action = true,
     .change = "In the module `deploy/aws`, a transfer counts only if S3 confirms it. With AWS CLI 2.33 or later, a "
               "closed or stalled connection counted as success: `publish` said `Published`, `aws s3 sync` skipped "
               "files, and the machines of 2.5.0 deleted audit files that had not arrived. Debian 13's own CLI is "
               "older. An audit file of more than 1 GiB now becomes several objects.",
     .advice = "If your machines have such a CLI, roll them soon. Fetch the log with `./download audit`: `coffer audit "
               "search` reports missing entries.",
     .page = "operating/aws.md#search-the-audit-log"},
    {.id = "terraform-alarms",
     .from = FROM_30CEBE31 | FROM_0C1B5559,
     .change = "The module `deploy/aws` adds an alarm `not-serving` for each node, and all alarms also notify when "
               "they end. A plan warns unless `key_name` and `ssh_cidrs` are both set.",
     .advice = "The new alarms fire until `./roll` has replaced the machines.",
     .page = "operating/aws.md#5-subscribe-to-the-alarms"},
    {.id = "terraform-module",
     .from = FROM_30CEBE31,
     .change =
         "The module `deploy/aws` adds a volume for each node's logs, an SNS topic and CloudWatch alarms. All files "
         "in `/var/log/coffer`, also the old ones, move to the bucket, and are no longer deleted after a year. The "
         "bucket requires TLS. A new machine serves only once the package's recommended libraries and `curl` are "
         "installed: it served without them. The output `username_template` includes the caller's name.",
     .advice =
         "Install the new `coffer` on your workstation first, and give `operator setup` the output "
         "`setup_arguments`. Set `key_name` and `ssh_cidrs` before you roll, and subscribe to the alarm afterwards. "
         "If machines reach no mirror, put those packages into your image.",
     .page = "operating/aws.md"},
    {.id = "helm-values",
     .from = UP_TO_0533FF59,
     .change = "The Helm values forward requests, keep pods that are not ready out of the Services, reload "
               "certificates, write an audit log and serve metrics. With earlier ones, clients can fail after a "
               "change of leader.",
     .advice = "On Kubernetes, run `helm upgrade` with the new values, and delete the pods one at a time.",
     .page = "reference/upgrade-steps.md#earlier-helm-values"},
    {.id = "install-node-checks",
     .changes_exit_code = true,
     .from = FROM_0533FF59,
     .change =
         "`install-node` refuses certificates and seals that would not work, and links, which it skipped. It exits "
         "with 1 if the server does. It removes configuration files that it installed and that have left the node's "
         "directory. `operator setup` and `validate-config` refuse a static seal with which no server starts.",
     .advice = "If you have changed the CA without this version's `operator setup`, give `install-node` the option "
               "`-new-ca`.",
     .page = "operating/production.md#what-the-installer-does"},
    {.id = "site-outage",
     .from = FROM_A40FF679,
     .needs_action = true,
     .change = "After an outage, a primary site revokes and rotates nothing by itself until its secondaries have "
               "answered. It could lock out a promoted secondary and its users.",
     .advice = "Revoke secondaries that no longer exist, and load the alert `CofferRevocationOnHold`.",
     .page = "operating/second-site.md#outages-and-cuts"},
    {.id = "site-disconnected",
     .from = FROM_A40FF679,
     .needs_action = true,
     .change = "With a secondary that does not answer, expired credentials stay alive from the next restart of all "
               "nodes on. For a primary of one node, that is the upgrade.",
     .advice = "Bring the secondary back, or write its `id` to `sys/replication/dr/primary/revoke-secondary`.",
     .page = "operating/second-site.md#outages-and-cuts",
     .mount = "sys",
     .path = "replication/dr/status",
     .affects = has_disconnected_secondary,
     .affects_mount = is_root_namespace,
     .names = disconnected_secondaries},
    {.id = "site-roles",
     .from = FROM_A40FF679,
     .change = "A promotion that was taken back stops no primary, and repeating it needs `force` unless the former "
               "primary confirms that nothing is lost. Of two promoted secondaries, the earlier one stops. A secondary "
               "of a demoted site reports a problem, and a primary that has demoted itself accepts `primary/demote`.",
     .page = "operating/second-site.md#taking-back-a-promotion"},
    {.id = "site-switch-checks",
     .changes_exit_code = true,
     .from = FROM_A40FF679,
     .change = "`operator site switch` stops beforehand if the reversed link lacks a client certificate, or while the "
               "primary waits for another secondary. `join` stores a new `-primary-ca-cert`, and after a failure "
               "disables the replication that it enabled.",
     .page = "operating/second-site.md#checking"},
    {.id = "site-switch-format",
     .changes_exit_code = true,
     .from = FROM_A40FF679 | FROM_0533FF59 | FROM_30CEBE31 | FROM_0C1B5559,
     .change = "`operator site switch` refuses beforehand if the primary cannot read the secondary's data format. It "
               "failed after the promotion, and left the new primary without a secondary.",
     .advice = "Upgrade both sites before you switch, or add `-ignore=format`.",
     .page = "operating/second-site.md#upgrades"},
    {.id = "site-switch-seals",
     .from = FROM_0533FF59,
     .change = "If it would seal a namespace, `operator site switch` warns, and asks only on a terminal. It refused.",
     .advice = "A script that must stop there can read `switch_problems` in the secondary's status.",
     .page = "operating/second-site.md#checking"},
    {.id = "site-audit-keys",
     .from = FROM_A40FF679,
     .change = "With replication, the HMAC key of an `audit` stanza outlives its device. Each switch destroyed it.",
     .page = "operating/second-site.md#checking"},
    {0},
};
