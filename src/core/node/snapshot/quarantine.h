/* SPDX-License-Identifier: Apache-2.0 */
/*
 * quarantine.h — begins a quarantine. What it holds: core/records/expiry/quarantine_record.h.
 *
 * The record is one in clear, and is put in place by the same entry of the log that ends the restore: so there is no
 * moment at which the restored state is without it. It holds a time and IDs (core/node/namespace/realm_restore.c),
 * nothing secret.
 *
 * A primary's wait for its secondaries (quarantine_awaits_sites()) is listed and ended in the same way. It is stored in
 * the site's record instead, since the secondaries must not inherit it.
 */
#ifndef COFFER_CORE_QUARANTINE_H
#define COFFER_CORE_QUARANTINE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "core/records/expiry/quarantine_record.h"

struct core;
struct request;

/*
 * Appends the record of a quarantine that begins now to the last log entry of a restore. is_copy: the cluster that the
 * state comes from may still be serving.
 */
void quarantine_put_begin(struct core *core, enum quarantine_cause cause, bool is_copy, struct buf *entry);
/* If the state is such a copy, gives it its own key for batch tokens, once. A job for the node that becomes active. */
int quarantine_settle_copy(struct request *req, void *arg) MUST_CHECK;
/* The same in the entry of a forced promotion, which also renews what was alive at current_ms (grace.h). */
int quarantine_put_promotion(struct core *core, int64_t current_ms, struct buf *entry, struct err *err) MUST_CHECK;
/* The same in a transaction. */
int quarantine_begin(struct request *req) MUST_CHECK;
/* Begins one if this node was recovered with peers.json and no leader has done so. Before it becomes active; waits. */
int quarantine_after_recovery(struct core *core, uint64_t epoch, struct err *err) MUST_CHECK;

#endif
