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

#endif
