/* SPDX-License-Identifier: Apache-2.0 */
#include "sys/metrics_table.h"

#include <stddef.h>

#define COUNTED "Counted every ten minutes. Only on the active node."

const struct metric_section metrics_sections[] = {
    {"Node and requests", M_UNSEALED},
    {"Leases and tokens", M_LEASES},
    {"Secrets and identities", M_KV_SECRETS},
    {"Audit log", M_AUDIT_REQUEST_FAILURE},
    {"Cluster", M_HEALTHY},
    {"Writes", M_COMMIT_SECONDS},
    {0},
};

const struct metric_def metrics_table[METRICS] = {
    [M_UNSEALED] = {"vault.core.unsealed", METRIC_GAUGE, NULL, "1 if this node is unsealed."},
    [M_ACTIVE] = {"vault.core.active", METRIC_GAUGE, NULL, "1 if this node is active."},
    [M_IN_FLIGHT] = {"vault.core.in_flight_requests", METRIC_GAUGE, NULL, "Requests being processed."},
    [M_REQUEST] = {"vault.core.handle_request", METRIC_SUMMARY, NULL,
                   "Milliseconds to process a request, except logins."},
    [M_LOGIN] = {"vault.core.handle_login_request", METRIC_SUMMARY, NULL, "Milliseconds to process a login."},
    /* One for each kind of request and mount: vault.route.create-secret- */
    [M_ROUTE] = {"vault.route.", METRIC_SUMMARY, NULL, "Milliseconds to process requests of this kind to a mount."},
    [M_CONNECTIONS] = {"coffer.http.connections", METRIC_GAUGE, NULL, "Open client connections."},
    [M_REQUEST_SECONDS] = {"coffer.http.request_seconds", METRIC_TIMES, NULL,
                           "Seconds from receiving a request to its response."},
    [M_RESPONSES] = {"coffer.http.responses_total", METRIC_COUNTER, "code", "Responses by status code."},
    /* By the names that Prometheus' own libraries use. */
    [M_MEMORY] = {"process_resident_memory_bytes", METRIC_GAUGE, NULL, "Resident memory in bytes."},
    [M_FILES] = {"process_open_fds", METRIC_GAUGE, NULL, "Open file descriptors."},
    [M_FILES_MAX] = {"process_max_fds", METRIC_GAUGE, NULL, "The maximum number of open file descriptors."},
    [M_CPU] = {"process_cpu_seconds_total", METRIC_COUNTER, NULL, "CPU time used, in seconds."},

    [M_LEASES] = {"vault.expire.num_leases", METRIC_GAUGE, NULL,
                  "Leases, including those of tokens. Only on the active node."},
    [M_TOKENS] = {"vault.token.count", METRIC_GAUGE, NULL,
                  "Tokens that have a lease: all but batch tokens and the first root token. Only on the active node."},
    [M_TOKENS_BY_POLICY] = {"vault.token.count.by_policy", METRIC_GAUGE, "policy",
                            "Tokens that have this policy, for up to 500 policies. " COUNTED},
    [M_TOKENS_BY_TTL] = {"vault.token.count.by_ttl", METRIC_GAUGE, "creation_ttl",
                         "Tokens whose TTL, when they were created, was in this group: up to 1m, 10m, 20m, 1h, 2h, 1d, "
                         "2d, 7d, 30d, or more (+Inf). " COUNTED},
    [M_TOKENS_BY_AUTH] = {"vault.token.count.by_auth", METRIC_GAUGE, "auth_method",
                          "Tokens created by this type of auth method. " COUNTED},
    [M_IRREVOCABLE] = {"vault.expire.num_irrevocable_leases", METRIC_GAUGE, NULL,
                       "Leases whose revocation has failed at least six times. " COUNTED},
    [M_OVERDUE] = {"coffer.revocation.overdue_seconds", METRIC_GAUGE, NULL,
                   "The age of the oldest overdue revocation, in seconds."},
    [M_REVOCATIONS_WAITING] = {"coffer.revocation.waiting", METRIC_GAUGE, NULL, "Leases waiting to be revoked."},
    [M_REVOCATIONS_RUNNING] = {"coffer.revocation.running", METRIC_GAUGE, NULL, "Leases being revoked."},
    [M_REVOCATIONS_FAILING] = {"coffer.revocation.failing_mounts", METRIC_GAUGE, NULL,
                               "Mounts, or individual databases in them, whose last revocation failed."},

    [M_KV_SECRETS] = {"vault.secret.kv.count", METRIC_GAUGE, "mount_point",
                      "Secrets in this mount of the kv engine. " COUNTED},
    [M_ENTITIES] = {"vault.identity.entity.count", METRIC_GAUGE, NULL, "Identity entities. " COUNTED},

    [M_AUDIT_REQUEST_FAILURE] = {"vault.audit.log_request_failure", METRIC_COUNTER, NULL,
                                 "Requests that were refused because no audit device could log them."},
    [M_AUDIT_RESPONSE_FAILURE] = {"vault.audit.log_response_failure", METRIC_COUNTER, NULL,
                                  "Responses that were withheld because no audit device could log them."},
    [M_AUDIT_DEVICE_FAILURES] = {"coffer.audit.device_failures_total", METRIC_COUNTER, NULL,
                                 "Entries that an audit device could not log. Another one may have logged them."},
    [M_AUDIT_REQUEST] = {"vault.audit.log_request", METRIC_SUMMARY, NULL,
                         "Milliseconds to write a request to the audit log."},
    [M_AUDIT_RESPONSE] = {"vault.audit.log_response", METRIC_SUMMARY, NULL,
                          "Milliseconds to write a response to the audit log."},

    [M_HEALTHY] = {"vault.autopilot.healthy", METRIC_GAUGE, NULL, "1 if all members are healthy. Only on the leader."},
    [M_TOLERANCE] = {"vault.autopilot.failure_tolerance", METRIC_GAUGE, NULL,
                     "The number of further voters that can fail without loss of the quorum. Only on the leader."},
    [M_NODE_HEALTHY] = {"vault.autopilot.node.healthy", METRIC_GAUGE, "node_id",
                        "1 if this member is healthy. Only on the leader."},
    [M_RAFT_STATE] = {"coffer.raft.state", METRIC_GAUGE, "state",
                      "1 for the state that this node has in the Raft cluster: outside, follower, candidate or "
                      "leader."},
    [M_PEERS] = {"vault.raft.peers", METRIC_GAUGE, NULL, "Members of the Raft cluster."},
    [M_TERM] = {"vault.raft-storage.stats.term", METRIC_GAUGE, NULL, "The current Raft term."},
    [M_COMMIT_INDEX] = {"vault.raft-storage.stats.commit_index", METRIC_GAUGE, NULL,
                        "The index of the last committed log entry."},
    [M_APPLIED_INDEX] = {"vault.raft-storage.stats.applied_index", METRIC_GAUGE, NULL,
                         "The index of the last log entry applied to the state."},
    [M_PENDING] = {"vault.raft-storage.stats.fsm_pending", METRIC_GAUGE, NULL,
                   "Log entries that are committed but not yet applied."},
    [M_FIRST_INDEX] = {"coffer.raft.first_index", METRIC_GAUGE, NULL,
                       "The index of the oldest log entry. A node that is further behind is sent the whole state."},
    [M_LAST_INDEX] = {"coffer.raft.last_index", METRIC_GAUGE, NULL, "The index of the last log entry."},
    [M_FOLLOWER_DELTA] = {"vault.raft_storage.follower.applied_index_delta", METRIC_GAUGE, "peer_id",
                          "The number of log entries that a follower is behind the leader. Only on the leader."},
    [M_FOLLOWER_HEARD] = {"vault.raft_storage.follower.last_heartbeat_ms", METRIC_GAUGE, "peer_id",
                          "Milliseconds since the leader last heard from a follower. Only on the leader."},

    [M_COMMIT_SECONDS] = {"coffer.commit.seconds", METRIC_TIMES, NULL,
                          "Seconds until a write is durable on a majority of the voters and applied."},
    [M_COMMIT_TIME] = {"vault.raft.commitTime", METRIC_SUMMARY, NULL,
                       "Milliseconds until a write is durable on a majority of the voters and applied."},
    [M_COMMIT_WAITING] = {"coffer.commit.waiting", METRIC_GAUGE, NULL, "Writes waiting to become part of a log entry."},
    [M_COMMIT_ENTRIES] = {"coffer.commit.entries_total", METRIC_COUNTER, NULL, "Log entries proposed by this node."},
    [M_RAFT_APPLY] = {"vault.raft.apply", METRIC_COUNTER, NULL, "Log entries proposed by this node."},
    [M_COMMIT_WRITES] = {"coffer.commit.writes_total", METRIC_COUNTER, NULL, "Writes committed by this node."},
    [M_COMMIT_CONFLICTS] = {"coffer.commit.conflicts_total", METRIC_COUNTER, NULL,
                            "Requests that were repeated because of a conflicting write."},
};
