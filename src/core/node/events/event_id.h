/* SPDX-License-Identifier: Apache-2.0 */
/*
 * event_id.h — positions in the log, and the ids by which clients know them.
 *
 * An id is a UUID of version 8, "iiiiiiii-iiii-8ppp-8ppp-ttttcccccccc": index, place, the low bits of the entry's term,
 * and a tag of the cluster. The last two tell an id of another history from one of this log.
 */
#ifndef COFFER_CORE_NODE_EVENTS_EVENT_ID_H
#define COFFER_CORE_NODE_EVENTS_EVENT_ID_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

struct core;

#define EVENT_ID_SIZE 37
#define PLACE_END     0xffffff /* behind all events of an entry; an entry has room for fewer */

/* Just behind the event number `place`, counted from 1, of the entry at `index`. */
struct log_position {
    uint64_t index;
    uint32_t place;
    uint16_t term;
};

static inline bool position_is_before(struct log_position a, struct log_position b)
{
    return a.index != b.index ? a.index < b.index : a.place < b.place;
}

/* The first entry that may have events behind the position. */
static inline uint64_t position_next_index(struct log_position position)
{
    return position.index + (position.place == PLACE_END);
}

/* It changes when the site is demoted or promoted. ERR_SEALED, and errors of the store. */
int event_id_cluster_tag(struct core *core, uint32_t *ret_tag) MUST_CHECK;
void event_id_write(struct log_position position, uint32_t cluster_tag, char ret_id[EVENT_ID_SIZE]);
/* False for a text that is no id. */
bool event_id_read(const char *id, struct log_position *ret_position, uint32_t *ret_cluster_tag);

#endif
