/* SPDX-License-Identifier: Apache-2.0 */
/* orphans_private.h — between orphans.c and orphans_claims.c. */
#ifndef COFFER_CORE_ORPHANS_PRIVATE_H
#define COFFER_CORE_ORPHANS_PRIVATE_H

#include "core/engine/orphans.h"

/*
 * Finds out which of these names (the keys of an object) are in use anywhere on this server. It goes through all leases
 * of the engine, in short transactions. ret_claims belongs to the request.
 */
int orphan_claims_find(struct request *req, const struct orphan_target *target, const json_t *names,
                       const struct orphan_claims **ret_claims) MUST_CHECK;
/*
 * The end of a sentence: "has a lease". NULL for an orphan. A claim from outside the request's tenant counts only for a
 * user that is at the target, and its reason is not told.
 */
const char *orphan_claims_reason(const struct orphan_claims *claims, const char *name, bool is_at_target);
/* Before a user at the target is called an orphan: refuses if a sealed namespace, of any tenant, may still need it. */
int orphan_claims_check_complete(struct request *req, const struct orphan_claims *claims) MUST_CHECK;

#endif
