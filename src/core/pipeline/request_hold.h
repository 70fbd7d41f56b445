/* SPDX-License-Identifier: Apache-2.0 */
/* request_hold.h — requests on paths with a control group: holding them, and executing them once they are approved. */
#ifndef COFFER_CORE_PIPELINE_REQUEST_HOLD_H
#define COFFER_CORE_PIPELINE_REQUEST_HOLD_H

#include "core/records/approval/approval.h"
#include "core/records/policy/policy.h"

/*
 * Handles a verdict that is not `allowed`. Returns OK only if it has passed the factors to the step `hold`, which then
 * stops the request.
 */
int hold_or_deny(struct request *req, const struct acl *acl, const char *path, struct acl_verdict verdict) MUST_CHECK;
/* Before a request restarts: drops what its last run has found, unless it is executing an approved request. */
void hold_forget(struct request *req);
/* Whether the caller is the wrapping token of a held request, and asks about itself. */
bool hold_is_own_unwrap(const struct request *req);

/* Whether the wrapping token that this request is about belongs to a held request. */
bool hold_is_subject(const struct request *req);
/* Evaluates the held request of req->pipeline->wrapping. ERR_INVALID if a restore or promotion has dropped it. */
int hold_evaluate(struct request *req, struct approval *ret_approval) MUST_CHECK;
/* Whether this is an unwrap that is about to restart as the approved request. */
bool hold_will_execute(const struct request *req);
/* For the handler of unwrap. If the held request is approved, this request restarts as that one once it is audited. */
int hold_unwrap(struct request *req) MUST_CHECK;

/*
 * For handlers that ask the ACL about further paths: whether the verdict on an operation allows it, or demands exactly
 * the approval that this request has.
 */
bool hold_allows(const struct request *req, enum operation operation, const struct acl_verdict *verdict);
/*
 * Whether this request has spent an approval, and its approvers would also satisfy those of the factors that control a
 * capability. At least one factor must control it.
 */
int hold_approvers_satisfy(struct request *req, const json_t *factors, const char *capability,
                           bool *ret_satisfy) MUST_CHECK;

#endif
