/* SPDX-License-Identifier: Apache-2.0 */
/*
 * version.h — which versions of the program have been active with this data, and since when.
 */
#ifndef COFFER_CORE_VERSION_H
#define COFFER_CORE_VERSION_H

#include "core/engine/engine.h"

/* The date of the commit that was built; "unknown" outside of a repository. */
const char *version_date(void);
/* At each activation: puts this version on record if it is new. For request_run_internal(). */
int version_note(struct request *req, void *arg);
/* The oldest first: [{version, installed (ns since 1970), date}, …]. A new reference. */
int version_history(struct request *req, json_t **ret_history) MUST_CHECK;

#endif
