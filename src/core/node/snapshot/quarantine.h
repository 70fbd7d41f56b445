/* SPDX-License-Identifier: Apache-2.0 */
/*
 * quarantine.h — what had ended by the time a snapshot was restored is left alone until the operator has chosen.
 *
 * The restored state does not know of what was renewed after the snapshot was taken: leases that it takes for ended may
 * be in use. So until the quarantine is over nothing is revoked, and nothing is cleared away, that stands in the order
 * of expiry at or before its beginning. What ends later, and what somebody revokes by name, is not touched by it. A
 * token that has ended cannot be used all the same.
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

/* Puts the record on top of an entry that ends a restore: a quarantine as of now. */
void quarantine_put_begin(struct core *core, struct buf *entry);
/*
 * The same in the entry of a site's forced promotion. It also holds automatic rotation, and renews what was alive at
 * current_ms (core/records/expiry/grace.h).
 */
int quarantine_put_promotion(struct core *core, int64_t current_ms, struct buf *entry, struct err *err) MUST_CHECK;
/* The same in a transaction. */
int quarantine_begin(struct request *req) MUST_CHECK;
/* Begins one if this node was recovered with peers.json and no leader has done so. Before it becomes active; waits. */
int quarantine_after_recovery(struct core *core, uint64_t epoch, struct err *err) MUST_CHECK;

#endif
