/* SPDX-License-Identifier: Apache-2.0 */
/* policy_restricts.h — whether a token that loses one policy gains access through its others. */
#ifndef COFFER_CORE_POLICY_RESTRICTS_H
#define COFFER_CORE_POLICY_RESTRICTS_H

#include "core/records/policy/policy.h"

/* The ACL of one stored policy, whose templates stay as literal text. */
int policy_literal_acl(struct request *req, const char *name, struct acl **ret_acl) MUST_CHECK;
/* Whether it has a denial or a control group. */
bool acl_denies(const struct acl *acl);
/* Whether a denial, control group or narrower rule of it may limit what `other` grants. */
bool acl_restricts(struct request *req, const struct acl *acl, const struct acl *other);

#endif
