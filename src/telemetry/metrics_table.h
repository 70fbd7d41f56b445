/* SPDX-License-Identifier: Apache-2.0 */
/*
 * metrics_table.h — defines every metric of a node. metrics_gather.c collects the values, and src/reference generates
 * docs/reference/metrics.md from the table.
 */
#ifndef COFFER_SYS_METRICS_TABLE_H
#define COFFER_SYS_METRICS_TABLE_H

#include "telemetry/metrics_format.h"

enum metric_id {
    M_UNSEALED,
    M_SEAL_HEALTHY,
    M_ACTIVE,
    M_FINDINGS,
    M_CLUSTER_FINDINGS,
    M_EARLIEST_EXPIRY,
    M_EXPIRY_SCANNED,
    M_IN_FLIGHT,
    M_REQUEST,
    M_LOGIN,
    M_ROUTE,
    M_CONNECTIONS,
    M_REQUEST_SECONDS,
    M_RESPONSES,
    M_STATUS_CODES,
    M_MEMORY,
    M_FILES,
    M_FILES_MAX,
    M_CPU,
    M_LEASES,
    M_TOKENS,
    M_TOKENS_BY_POLICY,
    M_TOKENS_BY_TTL,
    M_TOKENS_BY_AUTH,
    M_IRREVOCABLE,
    M_OVERDUE,
    M_REVOCATIONS_WAITING,
    M_CLEANUPS_WAITING,
    M_REVOCATIONS_RUNNING,
    M_REVOCATIONS_FAILING,
    M_TARGET_WAITING,
    M_TARGET_RUNNING,
    M_TARGET_PACE,
    M_TARGET_CALLS,
    M_TARGET_THROTTLED,
    M_TARGET_REFUSED,
    M_EXTERNAL_KEY_STALE,
    M_PLUGIN_PROCESSES,
    M_PLUGIN_STARTS,
    M_PLUGIN_FAILURES,
    M_PLUGIN_CALLS,
    M_PLUGIN_TIMEOUTS,
    M_PLUGIN_UNANSWERED,
    M_PLUGIN_UNLEASED,
    M_KV_SECRETS,
    M_ENTITIES,
    M_RSA_READY,
    M_RSA_TAKEN,
    M_AUDIT_REQUEST_FAILURE,
    M_AUDIT_RESPONSE_FAILURE,
    M_AUDIT_DEVICE_FAILURES,
    M_AUDIT_REQUEST,
    M_AUDIT_RESPONSE,
    M_HEALTHY,
    M_TOLERANCE,
    M_NODE_HEALTHY,
    M_DISK_SLOW,
    M_STATE_DAMAGED,
    M_STATE_REPAIRS,
    M_STATE_SCRUBS,
    M_STATE_COMPARISONS,
    M_RAFT_STATE,
    M_PEERS,
    M_TERM,
    M_COMMIT_INDEX,
    M_APPLIED_INDEX,
    M_PENDING,
    M_FIRST_INDEX,
    M_LAST_INDEX,
    M_FOLLOWER_DELTA,
    M_FOLLOWER_HEARD,
    M_COMMIT_SECONDS,
    M_COMMIT_TIME,
    M_COMMIT_WAITING,
    M_COMMIT_ENTRIES,
    M_RAFT_APPLY,
    M_COMMIT_WRITES,
    M_COMMIT_CONFLICTS,

    M_SUBSCRIPTIONS,
    M_EVENTS_QUEUED,
    M_EVENTS_SENT,
    M_SUBSCRIPTIONS_SLOW,
    M_SUBSCRIPTIONS_LOST,

    M_SITE_PRIMARY,
    M_SITE_SECONDARY,
    M_SITE_CONNECTED,
    M_SITE_LAG,
    M_SITE_DATA_AGE,
    M_SITE_AWAITED,
    M_SITE_PROBLEMS,
    METRICS
};

struct metric_section {
    const char *title;
    enum metric_id first;
};

/* Indexed by metric_id, in the order in which the manual shows them. */
extern const struct metric_def metrics_table[METRICS];
extern const struct metric_section metrics_sections[]; /* a NULL title ends it */

#endif
