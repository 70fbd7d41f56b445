/* SPDX-License-Identifier: Apache-2.0 */
/* password_store.h — passwords by the policies that sys/policies/password keeps, for engines that make them. */
#ifndef COFFER_CORE_PASSWORD_STORE_H
#define COFFER_CORE_PASSWORD_STORE_H

#include "base/buf.h"
#include "core/engine/request.h"

#define PASSWORD_POLICY_DIR "password-policy/" /* of sys/'s own storage */

/*
 * Appends a password. name: of the policy; "" for 20 letters, digits and '-', each kind at least once. ERR_INVALID,
 * said, when there is no such policy.
 */
int password_by_policy(struct request *req, const char *name, struct buf *ret_password) MUST_CHECK;

#endif
