/* SPDX-License-Identifier: Apache-2.0 */
/*
 * timeline.h — a random ID that changes whenever the state may have gone back in time: at a restore, an import, a
 * promotion and a recovery with peers.json. What may happen only once stores the ID, and is void on another timeline.
 *
 * The record is in clear, so that it can be part of the very log entry that replaces the state.
 */
#ifndef COFFER_CORE_RECORDS_SITE_TIMELINE_H
#define COFFER_CORE_RECORDS_SITE_TIMELINE_H

#include "core/engine/timeline.h"

/* These begin a new timeline: in a transaction, in the last entry of a restore, and in the entry of a promotion. */
int timeline_begin(struct request *req) MUST_CHECK;
void timeline_begin_at_restore(struct buf *entry);
void timeline_begin_at_promotion(struct buf *entry);

#endif
