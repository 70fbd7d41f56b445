/* SPDX-License-Identifier: Apache-2.0 */
/*
 * visibility.h — for engines that record who did something. A caller may learn only the names of its own namespace and
 * of those below it, so a tenant does not learn who administers it.
 */
#ifndef COFFER_CORE_ENGINE_VISIBILITY_H
#define COFFER_CORE_ENGINE_VISIBILITY_H

#include "core/engine/engine.h"

/* The ID of the namespace of the caller's token, to store with its name. The request must have a token. */
const char *request_token_namespace_id(const struct request *req);
/* Whether the caller may learn a name that was stored with this ID. */
bool request_sees_namespace(struct request *req, const char *id);
/*
 * The name by which a person is shown (core/records/identity/person.h), if the caller is that person, or may read or
 * list its entity; else NULL. The name can hold an email address, which a right to a secret must not reveal.
 */
const char *request_person_name(struct request *req, const char *entity_id);

#endif
