/* SPDX-License-Identifier: Apache-2.0 */
/*
 * event_outcome.h — events about a role or connection, for the last line of a handler:
 *
 *     return event_if_ok(req, record_delete(req, &roles), "database/role-delete", "roles/", name);
 *
 * The event's path is dir followed by name, and its metadata has the name. If name is NULL, dir is the whole path.
 * Both functions return rc.
 */
#ifndef COFFER_CORE_ENGINE_EVENT_OUTCOME_H
#define COFFER_CORE_ENGINE_EVENT_OUTCOME_H

struct request;

/* Adds the event if rc is OK. */
int event_if_ok(struct request *req, int rc, const char *type, const char *dir, const char *name);

/*
 * Sends "<type>-fail" if rc is an error, unless the request is going to run again. The error's text is left out,
 * because other services quote passwords and statements in theirs.
 */
int event_if_failed(struct request *req, int rc, const char *type, const char *dir, const char *name);

#endif
