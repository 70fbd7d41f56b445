/* SPDX-License-Identifier: Apache-2.0 */
/* verdict.h — the ACL's verdict on a routed request, and who may see the reason. `path` is request_guarded_path(). */
#ifndef COFFER_CORE_PIPELINE_VERDICT_H
#define COFFER_CORE_PIPELINE_VERDICT_H

#include "core/records/policy/policy.h"

/* acl_decide(), adjusted for the route's flags. Both real requests and explanations use this. */
struct acl_verdict request_verdict(struct request *req, const struct acl *acl, const char *path,
                                   enum operation operation);
/* Whether rules for other paths than the request's may decide it, so that all templates need their values. */
bool request_is_decided_elsewhere(const struct request *req);
/* Whether the caller may read its own rules. `acl` is the caller's ACL. */
bool request_may_see_rules(struct request *req, const struct acl *acl);

/* Like request_deny(), with the message that clients expect when a policy denies a request. */
int request_deny_by_policy(struct request *req, const char *reason);
/*
 * Like request_deny_by_policy(), and also reports the deciding rule: to the audit log, and in a response header if the
 * caller may read its rules.
 */
int request_deny_by_acl(struct request *req, const struct acl *acl, const char *path, struct acl_verdict verdict);

/* The spelling of `path` by which this ACL decides; it differs only on routes with ROUTE_RULE_SPELLINGS. */
const char *request_rule_spelling(struct request *req, const struct acl *acl, const char *path);

#endif
