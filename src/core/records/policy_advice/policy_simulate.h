/* SPDX-License-Identifier: Apache-2.0 */
/* policy_simulate.h — builds ACLs for what-if questions: for any principal, and with draft policies. */
#ifndef COFFER_CORE_POLICY_SIMULATE_H
#define COFFER_CORE_POLICY_SIMULATE_H

#include "core/records/policy/policy.h"
#include "core/records/policy/principal.h"

/* Checks a record as policy_write() does, and parses it for the request's namespace. An empty text has no rules. */
int policy_draft(struct request *req, const struct policy_record *record, struct policy **ret_policy) MUST_CHECK;
/*
 * Returns what this policy alone grants at a path in the request's namespace, as a new reference: "capabilities", and
 * "approvals" as from acl_approvals().
 */
json_t *policy_draft_access(struct request *req, struct policy *policy, const char *path);

/* Each draft replaces the stored policy of the same name, for principals that have that policy. */
struct policy_drafts {
    struct policy **policies;
    size_t n;
};

/*
 * Like policy_acl(), but does not evict the rights of real clients from the cache. For a generic principal, templates
 * stay as literal text.
 */
int policy_simulate(struct request *req, struct principal *principal, struct policy_drafts drafts, const char *path,
                    struct acl **ret_acl) MUST_CHECK;

#endif
