/* SPDX-License-Identifier: Apache-2.0 */
/*
 * horizon.h — how far the log may be told: as far as both this node and a leader have applied it.
 *
 * A follower can apply an entry before the leader has, and reads go to the leader. So a follower with subscribers asks
 * the leader, once a second, to send it a note whenever it has applied more. Later leaders serve only once they have
 * applied that much too.
 *
 * Threads: horizon_take_note() any; the others the dispatcher's.
 */
#ifndef COFFER_CORE_NODE_EVENTS_HORIZON_H
#define COFFER_CORE_NODE_EVENTS_HORIZON_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct core;

struct horizon *horizon_new(struct core *core);
void horizon_free(struct horizon *horizon);

/* False: the note is not about events. */
bool horizon_take_note(struct horizon *horizon, const char *node_id, const void *note, size_t len);
/* A leader has just granted a subscription at this index. is_first: this node had no other. */
void horizon_confirm(struct horizon *horizon, uint64_t index, bool is_first);
/* Sends the notes that are due, and returns the index. To be called after each apply, and several times a second. */
uint64_t horizon_update(struct horizon *horizon, bool has_subscribers);
/* Whether other nodes wait for notes from this one. */
bool horizon_is_watched(struct horizon *horizon);
/* Whether this node has not kept up with any leader for ten seconds. */
bool horizon_is_stale(const struct horizon *horizon);

#endif
