/* SPDX-License-Identifier: Apache-2.0 */
/*
 * event_schedule.h — events for changes that time alone brings about. They are stored with the request's writes, below
 * scheduled-events/ in its mount, and told once by whichever node leads then.
 */
#ifndef COFFER_CORE_ENGINE_EVENT_SCHEDULE_H
#define COFFER_CORE_ENGINE_EVENT_SCHEDULE_H

#include "core/engine/engine.h"

/* Replaces the event with this name. when_s: cluster time. type and path: as in struct event_draft. */
int event_schedule(struct request *req, const char *name, int64_t when_s, const char *type,
                   const char *path) MUST_CHECK;
/* OK if there is none. */
int event_cancel(struct request *req, const char *name) MUST_CHECK;
/* Whether the event is yet to be told, but may have lost its timer in a move. event_schedule() gives it a new one. */
int event_lacks_timer(struct request *req, const char *name, bool *ret_lacks) MUST_CHECK;

/* After an upgrade, an import, or a move to another namespace, the core scans a mount's records for missing events. */
struct event_backfill {
    const char *dir; /* of the records, ending in '/'; paths are relative to it */
    /* Only reads; the record may be gone. An event that was never scheduled and due before since_ns is not missing. */
    int (*check)(struct request *req, const char *path, int64_t since_ns, bool *ret_is_missing);
    int (*schedule)(struct request *req, const char *path);
};

#endif
