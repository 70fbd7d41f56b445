/* SPDX-License-Identifier: Apache-2.0 */
/* login_denial.h — keeps a login that may lack some of the user's groups from lifting their restrictions. */
#ifndef COFFER_CORE_ENGINE_LOGIN_DENIAL_H
#define COFFER_CORE_ENGINE_LOGIN_DENIAL_H

#include "core/engine/login_lookup.h"

/*
 * Refuses a GROUPS_INCOMPLETE or GROUPS_WAIVED lookup with 400 if a missing group restricts: one of its policies has a
 * denial, a control group or a narrower rule. Otherwise the result becomes GROUPS_FOUND. Other results stay as they
 * are. The error names the group, so call this after all other checks of the login or renewal.
 *
 * alias: the user's name at req->mount. policies: those that the token gets from the auth method, or NULL.
 */
int groups_check_missing(struct request *req, const char *alias, const json_t *policies,
                         struct group_lookup *lookup) MUST_CHECK;

#endif
