/* SPDX-License-Identifier: Apache-2.0 */
/*
 * static_index.h — finds the static roles of a user without reading all of static-roles/.
 *
 *   static-index/<SHA-256 of the user>   {"roles": [names]}
 *   static-index/complete                exists once the roles that older versions wrote are in the index
 *
 * `members` names the members of a role's record that identify its users, and ends with NULL.
 */
#ifndef COFFER_CORE_ENGINE_STATIC_INDEX_H
#define COFFER_CORE_ENGINE_STATIC_INDEX_H

#include "core/engine/request.h"

/* Call these in the transaction that stores or deletes the role. */
int static_index_add(struct request *req, const char *const *members, const char *name, const json_t *role) MUST_CHECK;
int static_index_remove(struct request *req, const char *const *members, const char *name,
                        const json_t *role) MUST_CHECK;

/* Adds the roles that older versions wrote to the index. Commits, as rotation_transact() does. */
int static_index_build(struct request *req, const char *const *members) MUST_CHECK;

/*
 * Returns the roles that may have this user, as an object keyed by role name and owned by the request. Returns all
 * roles if `user` is NULL or the index is incomplete.
 */
int static_index_find(struct request *req, const char *user, json_t **ret_roles) MUST_CHECK;

#endif
