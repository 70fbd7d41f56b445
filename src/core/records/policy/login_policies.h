/* SPDX-License-Identifier: Apache-2.0 */
/* login_policies.h — the policies that auth methods have stored for logins, and which of them an entity can get. */
#ifndef COFFER_CORE_POLICY_LOGIN_POLICIES_H
#define COFFER_CORE_POLICY_LOGIN_POLICIES_H

#include "core/engine/request.h"

/* Adds each group that req->mount itself maps to policies to the object `groups`, with those policies as its value. */
int login_policies_of_groups(struct request *req, json_t *groups) MUST_CHECK;
/*
 * Appends the policies that a login with any alias of the entity can get: those of every role that is not for another
 * alias, or with only_own, of the users and roles that name the alias, issue batch tokens or require groups. A plugin's
 * roles are unknown.
 */
int login_policies_of_entity(struct request *req, const json_t *entity, bool only_own, json_t *names) MUST_CHECK;
/* The policies of the entity's service tokens, owned by the request. NULL unless the index shows them all, and cheaply.
 */
int login_policies_of_tokens(struct request *req, const json_t *entity, json_t **ret_names) MUST_CHECK;

#endif
