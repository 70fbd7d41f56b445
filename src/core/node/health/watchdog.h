/* SPDX-License-Identifier: Apache-2.0 */
/*
 * watchdog.h — whether requests to this node can succeed. A leader whose requests cannot hands over.
 *
 * Threads: any. Nothing here waits for a lock that a request may hold.
 */
#ifndef COFFER_CORE_NODE_HEALTH_WATCHDOG_H
#define COFFER_CORE_NODE_HEALTH_WATCHDOG_H

#include <jansson.h>
#include <stdbool.h>

struct core;

enum node_health {
    NODE_HEALTHY,
    NODE_STALLED,    /* its requests are blocked, or cannot be audited */
    NODE_LEADERLESS, /* it has not heard from a leader for longer than an election takes */
    NODE_REMOVED,    /* and the leader has said that it is not a member */
};

enum node_health watchdog_health(struct core *core);
/* Adds it to a response of sys/health or sys/seal-status, unless the node is healthy. */
void watchdog_describe(struct core *core, json_t *status);

/* Whether any audit device took an entry. */
void watchdog_note_audit(struct core *core, bool is_taken);
/* While the work of its last term has not ended, the node cannot be active again, so another should lead. */
void watchdog_set_deactivating(struct core *core, bool is_deactivating);

#endif
