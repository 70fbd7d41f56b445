/* SPDX-License-Identifier: Apache-2.0 */
/* policy_simulate.h — ACLs for questions about access: of any principal, and with policies that are not stored. */
#ifndef COFFER_CORE_POLICY_SIMULATE_H
#define COFFER_CORE_POLICY_SIMULATE_H

#include "core/records/policy/policy.h"
#include "core/records/policy/principal.h"

/* Checks a record as policy_write() does, and parses it for the request's namespace. An empty text has no rules. */
int policy_draft(struct request *req, const struct policy_record *record, struct policy **ret_policy) MUST_CHECK;
/* Sentences about rules that no request can match. Considers only mounts that `viewer` may see. A new reference. */
json_t *policy_draft_warnings(struct request *req, const char *text, const struct acl *viewer);
/* The same checks for the path of a routed request: what is wrong with it, or NULL. */
const char *policy_path_mistake(struct request *req, const struct acl *viewer);
/* What a token with only this policy may do at a path of the request's namespace. A new reference. */
json_t *policy_draft_capabilities(struct request *req, struct policy *policy, const char *path);

/* Each replaces the stored policy of its name, for those who have that name. */
struct policy_drafts {
    struct policy **policies;
    size_t n;
};

/*
 * Like policy_acl(), but does not push the rights of real clients out of the cache. For a generic principal, each
 * template stands for its own text.
 */
int policy_simulate(struct request *req, struct principal *principal, struct policy_drafts drafts, const char *path,
                    struct acl **ret_acl) MUST_CHECK;

#endif
