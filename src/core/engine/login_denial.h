/* SPDX-License-Identifier: Apache-2.0 */
/* login_denial.h — what a user would gain by leaving the external groups of a mount. */
#ifndef COFFER_CORE_ENGINE_LOGIN_DENIAL_H
#define COFFER_CORE_ENGINE_LOGIN_DENIAL_H

#include "base/err.h"

struct request;

/*
 * Finds a policy with a denial or a control group that the entity with this alias has only through the external groups
 * of req->mount. A login that reports no groups would remove it from all of the entity's tokens. ret_policy is its
 * name, owned by the request, or NULL if there is none.
 */
int login_find_group_denial(struct request *req, const char *alias, const char **ret_policy) MUST_CHECK;

#endif
