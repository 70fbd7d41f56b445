/* SPDX-License-Identifier: Apache-2.0 */
/*
 * contact.h — what a node hears from the leader. Threads: any.
 */
#ifndef COFFER_RAFT_CONTACT_H
#define COFFER_RAFT_CONTACT_H

#include <stdbool.h>

struct cluster;

/* Within the last second. The status is no proof: a node without a vote names its last leader for ever. */
bool cluster_hears_leader(struct cluster *cluster);
/* Whether no leader was heard for two thirds of an election timeout, so that an election is likely. */
bool cluster_leader_is_silent(struct cluster *cluster);
/*
 * Whether a leader has refused this node as no member within the last second. That is how a node learns that it was
 * removed: it never gets the log entry, and may be down at the time.
 */
bool cluster_was_refused(struct cluster *cluster);

#endif
