/* SPDX-License-Identifier: Apache-2.0 */
/* verdict.h — what an ACL says about a routed request, and who is told why. `path` is request_guarded_path(). */
#ifndef COFFER_CORE_PIPELINE_VERDICT_H
#define COFFER_CORE_PIPELINE_VERDICT_H

#include "core/records/policy/policy.h"

/* acl_decide(), and what the route's flags add to it. Real requests and explanations both use this. */
struct acl_verdict request_verdict(const struct request *req, const struct acl *acl, const char *path,
                                   enum operation operation);
/* Whether the caller, whose ACL this is, may read its own rules. */
bool request_may_see_rules(struct request *req, const struct acl *acl);

/* Like request_deny(), with the message that clients know of a refusal by policy. */
int request_deny_by_policy(struct request *req, const char *reason);
/* The same with the deciding rule: for the audit log, and in a response header if the caller may read its rules. */
int request_deny_by_acl(struct request *req, const struct acl *acl, const char *path, struct acl_verdict verdict);

#endif
