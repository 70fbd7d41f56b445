/* SPDX-License-Identifier: Apache-2.0 */
/*
 * person.h — the one name by which people are shown to each other.
 *
 *   ann                            the entity's name, unless a login has generated it
 *   ann                            else its first login's user name, if operators give those and nobody else has it
 *   ann (ldap)                     else that login with its mount
 *   ann@example.com (oidc/d46a…)   with a claim in front, if nobody else at that mount has the same
 *
 * People can often choose their claims, and sometimes their login name. So neither appears without the mount, and
 * neither can contain parentheses, with which it could imitate another person's mount.
 */
#ifndef COFFER_CORE_IDENTITY_PERSON_H
#define COFFER_CORE_IDENTITY_PERSON_H

#include "core/engine/request.h"

/* Whether an auth mount's aliases may be shown. An AppRole alias is a credential, and a plugin's alias may be one. */
bool alias_is_public(const struct mount *mount);

/*
 * The name of an entity of any namespace, owned by the request; NULL if there is no such entity. Show it only to those
 * who may see the entity's ID. It is for reading: nothing is decided by it.
 */
const char *person_name(struct request *req, const char *entity_id);
/* Sets the object's "person_name", if there is such an entity. */
void person_add_name(struct request *req, const char *entity_id, json_t *object);

#endif
