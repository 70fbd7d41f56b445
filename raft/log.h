/* SPDX-License-Identifier: Apache-2.0 */
/*
 * log.h — reading the part of the log that this node has applied. It is on this node's disk, and never changes, until
 * it is trimmed or a peer's state takes its place.
 *
 * Threads: any. The calls read from the disk.
 */
#ifndef COFFER_RAFT_LOG_H
#define COFFER_RAFT_LOG_H

#include <stdbool.h>
#include <stdint.h>

#include "raft/driver/entry.h"

struct cluster;

/* A new reference; NULL when the log does not have it any more, or it is damaged. index must have been applied. */
struct entry *cluster_log_read(struct cluster *cluster, uint64_t index);
/* Only its term; 0 when the log does not have it. */
uint64_t cluster_log_term(struct cluster *cluster, uint64_t index);

/* Keeps the entries from `index` on, unless the log exceeds max_bytes. Replaces the last call; index 0 keeps none. */
void cluster_log_hold(struct cluster *cluster, uint64_t index, uint64_t max_bytes);

/* From now on, fn(cluster_options.ctx) is called whenever more was applied. It must only queue. NULL ends that. */
void cluster_watch_applied(struct cluster *cluster, void (*fn)(void *ctx));

#endif
