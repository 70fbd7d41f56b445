/* SPDX-License-Identifier: Apache-2.0 */
/* login_denial.h — what a user would gain by leaving the external groups of a mount. */
#ifndef COFFER_CORE_ENGINE_LOGIN_DENIAL_H
#define COFFER_CORE_ENGINE_LOGIN_DENIAL_H

#include <jansson.h>

#include "base/err.h"

struct request;

/* Adds the names of the policies that the mount's logins can give to their tokens. */
typedef int login_policy_lister(struct request *req, json_t *names);

/*
 * Finds a restricting policy that the entity with this alias has only through the external groups of req->mount. A
 * policy restricts if a denial, control group or narrower rule in it limits one of the user's other policies. A login
 * that reports no groups would remove it from all of the entity's tokens. ret_policy is its name, owned by the request,
 * or NULL if there is none.
 */
int login_find_group_denial(struct request *req, const char *alias, login_policy_lister *list_policies,
                            const char **ret_policy) MUST_CHECK;

#endif
