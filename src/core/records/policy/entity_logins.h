/* SPDX-License-Identifier: Apache-2.0 */
/* entity_logins.h — the policies that an entity's next logins would give it. */
#ifndef COFFER_CORE_POLICY_ENTITY_LOGINS_H
#define COFFER_CORE_POLICY_ENTITY_LOGINS_H

#include "core/engine/request.h"

/* Both lists are owned by the request. */
struct entity_logins {
    json_t *known;     /* {"path", "policies"} for each login whose user, role or configuration is stored */
    json_t *uncertain; /* the paths of mounts that can give other policies too: by another role, or by outside groups */
};

/* The entity is of the request's namespace. */
int entity_logins_load(struct request *req, const char *entity_id, struct entity_logins *ret_logins) MUST_CHECK;

#endif
