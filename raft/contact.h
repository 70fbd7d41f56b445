/* SPDX-License-Identifier: Apache-2.0 */
/* contact.h — whether a node is in contact with the leader, and whether a leader will remain one. Threads: any. */
#ifndef COFFER_RAFT_CONTACT_H
#define COFFER_RAFT_CONTACT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

struct cluster;

/*
 * True if a leader was heard in the last second. The cluster status cannot tell this, because a non-voter reports its
 * last leader forever.
 */
bool cluster_hears_leader(struct cluster *cluster);
/* Whether no leader was heard for two thirds of an election timeout, so that an election is likely. */
bool cluster_leader_is_silent(struct cluster *cluster);
/*
 * Whether a leader has refused this node as a non-member within the last second. That is how a node learns that it was
 * removed: it never gets the log entry, and may be down at the time.
 */
bool cluster_was_refused(struct cluster *cluster);
/* ERR_UNSUPPORTED, with the ways to upgrade, while this node refuses a running peer as too old (base/format.h). */
int cluster_check_peers(struct cluster *cluster, struct err *err) MUST_CHECK;
/*
 * Whether this node leads in `epoch` and is not handing over. Also false until cluster_set_sealed(false) has taken
 * effect, since a sealed leader may start to hand over at any moment. on_change is called when the result changes.
 */
bool cluster_stays_leader(struct cluster *cluster, uint64_t epoch);

#endif
