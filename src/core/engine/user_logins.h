/* SPDX-License-Identifier: Apache-2.0 */
/*
 * user_logins.h — for an auth method that stores its users, whose logins have the path "login/NAME": ends those logins.
 *
 * Their tokens, with batch tokens, children and logins that wait for a second factor, are refused once the request has
 * committed. The expiry worker then revokes their leases. Until all nodes read FORMAT_2_7, these functions only warn.
 */
#ifndef COFFER_CORE_ENGINE_USER_LOGINS_H
#define COFFER_CORE_ENGINE_USER_LOGINS_H

#include "core/engine/engine.h"

/* After a change of the password: ends all logins but the one that the caller's token stems from. */
int user_end_other_logins(struct request *req, const char *name) MUST_CHECK;
/*
 * After a deletion: ends all logins, and deletes the alias, so that a new user of that name gets a new entity.
 * ret_entity_id: the entity that has lost the alias, or NULL.
 */
int user_retire(struct request *req, const char *name, const char **ret_entity_id) MUST_CHECK;
/* Whether an entity that user_retire() has named is revoked or disabled now. */
int user_is_blocked(struct request *req, const char *entity_id, bool *ret_is_blocked) MUST_CHECK;

#endif
