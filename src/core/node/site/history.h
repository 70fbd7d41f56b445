/* SPDX-License-Identifier: Apache-2.0 */
/*
 * history.h — decides whether a secondary's state is one that the primary has had.
 *
 * Indexes and terms are not enough, because a primary that starts from older disks reuses them. So the primary's log is
 * divided into segments called histories, one for each time that a node becomes active. Before its first write, that
 * node records {id, index, time_ms}: a random ID, and the position where the segment starts. A history ends where the
 * next one begins. The first history after a promotion also has `fork`, the position in the former primary's log.
 */
#ifndef COFFER_CORE_NODE_SITE_HISTORY_H
#define COFFER_CORE_NODE_SITE_HISTORY_H

#include "core/records/site/site_record.h"

#define HISTORIES_MAX 256 /* a secondary that misses more changes of leader needs update-primary */

/*
 * Appends a history that starts at the current state or, for a former primary that is promoted again, at its demotion.
 * For a promotion, `fork` is the site's position in the former primary's log; otherwise it is NULL.
 */
void history_begin(struct site_records *records, const struct site_position *fork);
/*
 * Returns whether this site has ever had the state at `position`. If the position is where this site forked from its
 * former primary, it is rewritten to the same point in this site's own log.
 */
bool history_locate(const struct site_records *records, struct site_position *position);
/* Sets position->history to the history that contains its index. */
void history_label(const struct site_records *records, struct site_position *position);
/* Returns the position where the last history ends: the current state or, on a demoted site, the demotion. */
struct site_position history_end(const struct site_records *records);

#endif
