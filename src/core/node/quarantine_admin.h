/* SPDX-License-Identifier: Apache-2.0 */
/* quarantine_admin.h — listing and ending a quarantine of either kind. */
#ifndef COFFER_CORE_NODE_QUARANTINE_ADMIN_H
#define COFFER_CORE_NODE_QUARANTINE_ADMIN_H

#include "core/node/snapshot/quarantine.h"

/* Of either kind, for health and status. Any node. */
bool quarantine_is_on(struct core *core);
/*
 * What is in quarantine, in the order of its ends. after: a cursor that an earlier call gave, or "". ret_data (a new
 * reference): since, leases, tokens (how many had ended), next (a cursor, when there are more).
 */
int quarantine_list(struct request *req, const char *after, size_t limit, json_t **ret_data) MUST_CHECK;
/* What is in it ends now, by the worker; the quarantine is over. Waits. */
int quarantine_revoke(struct request *req) MUST_CHECK;
/*
 * Leases that are in it get a new end, so many seconds from now, however long they had; then it is over. Those that
 * were being revoked, tokens that had ended and what hangs on them end all the same. Commits, many times; waits.
 */
int quarantine_extend(struct request *req, int64_t ttl_s, size_t *ret_n) MUST_CHECK;

#endif
