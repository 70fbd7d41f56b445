/* SPDX-License-Identifier: Apache-2.0 */
/*
 * event_backfill.h — schedules the missing events of data that an older version wrote, that was imported, or whose
 * mount came from another namespace.
 *
 * Each realm is searched once for such mounts, and each of those is then scanned. Both jobs are entries in the order of
 * expiry that hold their cursor, so any leader resumes them, on the threads of their tenant.
 */
#ifndef COFFER_CORE_RECORDS_EVENT_EVENT_BACKFILL_H
#define COFFER_CORE_RECORDS_EVENT_EVENT_BACKFILL_H

#include "core/engine/mount.h"

#define EVENT_BACKFILL_KIND 'b' /* of its entries in the order of expiry */

struct core;
struct due;

/* These three are called in the top namespace of a realm, or of the cluster. A new, empty one is skipped. */
int event_backfill_skip_realm(struct request *req) MUST_CHECK;
int event_backfill_is_needed(struct request *req, bool *ret_is_needed) MUST_CHECK;
/* Events that were due before since_ns, in cluster time, are left out. */
int event_backfill_start_realm(struct request *req, int64_t since_ns) MUST_CHECK;
/* In an import: events that were due before it are left out too, in all realms. */
int event_backfill_note_import(struct request *req) MUST_CHECK;
/* For a mount that arrives in the request's namespace. */
int event_backfill_start_mount(struct request *req, const struct mount *mount) MUST_CHECK;

/* Works on a job for a short time, and files the rest for later. Waits. */
int event_backfill_run(struct core *core, uint64_t epoch, const struct due *due) MUST_CHECK;

#endif
