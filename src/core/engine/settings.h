/* SPDX-License-Identifier: Apache-2.0 */
/*
 * settings.h — a write of one setting keeps the others.
 *
 * A handler that builds its record from the request's fields calls one of these first. The stored settings then count
 * as given, so one piece of code validates and stores both a new record and a change. An empty value is given, too,
 * and so clears its setting. tests/server/core/test_settings.py checks this on every route.
 */
#ifndef COFFER_CORE_SETTINGS_H
#define COFFER_CORE_SETTINGS_H

#include "core/engine/engine.h"

/*
 * Fills each field of the route that the caller left out from the member of `stored` with the same name. The members
 * must have the types of converted fields. stored may be NULL.
 */
void settings_keep(struct request *req, const json_t *stored);
/* The same from a record in the mount's storage, if it exists. */
int settings_keep_record(struct request *req, const char *path) MUST_CHECK;

/*
 * The warning of a write that answers 204, which clients test for. It goes to the server's log and into the header
 * X-Coffer-Warning, which the command line prints. The text must contain nothing that a client has sent.
 */
void settings_warn(struct request *req, const char *fmt, ...) PRINTF_LIKE(2, 3);
/*
 * For a write that looks like a whole definition, which some releases took as a replacement: the names of the settings
 * that it leaves out and that are not at their default, which is empty unless `defaults` (may be NULL) has another.
 * Call it before settings_keep().
 */
const char *settings_omitted(struct request *req, const json_t *stored, const json_t *defaults);
/* Warns of those, if there are any and the write has succeeded. Returns rc. */
int settings_warn_kept(struct request *req, int rc, const char *omitted) MUST_CHECK;

#endif
