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

#endif
