/* SPDX-License-Identifier: Apache-2.0 */
/*
 * autopilot.h — what the cluster may do with its members by itself: kept behind the barrier, told to Raft by whoever
 * becomes active. A sealed leader goes by what it was told last, or by the defaults, which remove nobody.
 */
#ifndef COFFER_CORE_AUTOPILOT_H
#define COFFER_CORE_AUTOPILOT_H

#include <jansson.h>

#include "raft/cluster.h"

struct core;
struct request;

/* As it was set, or the defaults. */
int autopilot_get(struct request *req, struct cluster_autopilot *ret) MUST_CHECK;
/* Commits it, and only then acts on it; for a handler that blocks. */
int autopilot_set(struct request *req, const struct cluster_autopilot *autopilot) MUST_CHECK;
/* A node that becomes active: from the store to Raft. */
int autopilot_load(struct core *core, uint64_t epoch, struct err *err) MUST_CHECK;

/*
 * What Vault calls healthy: every member is. The tolerance: whichever so many voters are lost, a majority is left, and
 * one that can take over (raft/fitness.h). Known to the leader.
 */
struct autopilot_health {
    bool is_healthy;
    int failure_tolerance;
};
struct autopilot_health autopilot_judge(const struct cluster_member *members, int n);
/* Whether one of the members keeps up, and has the plugins that the leader has. */
bool autopilot_is_healthy(const struct cluster_member *member, const struct cluster_member *members, int n);
/* Why it could not take over from the leader, such as "is sealed"; NULL if it could. */
const char *autopilot_shortfall(const struct cluster_member *member, const struct cluster_member *members, int n);
/* How many entries it lacks of the leader's log, which ends at `last_index`. */
uint64_t autopilot_behind(const struct cluster_member *member, uint64_t last_index);

/* Adds the present settings to a site's record, which the caller stores. */
int autopilot_move_to_site(struct request *req, json_t *site) MUST_CHECK;

#endif
