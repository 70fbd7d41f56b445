/* SPDX-License-Identifier: Apache-2.0 */
/* policy_diff.h — how a changed policy alters somebody's access, found by trying sample paths. */
#ifndef COFFER_CORE_POLICY_DIFF_H
#define COFFER_CORE_POLICY_DIFF_H

#include "core/records/policy_advice/policy_simulate.h"

/*
 * Returns a new object: full path → {"gained", "lost", "restrictions_changed"}. A '*' or '+' in such a path stands for
 * a name that no more specific rule matches. Templates stay as they are written: otherwise a draft could be used to
 * read the metadata and aliases of entities. Errors: ERR_TIMEOUT, or ERR_DENIED as in policy_simulate().
 */
int policy_changes(struct request *req, struct principal *principal, struct policy *draft,
                   json_t **ret_changes) MUST_CHECK;

#endif
