/* SPDX-License-Identifier: Apache-2.0 */
/* person_visibility.c — whether a caller's policies let it learn a person's name. */
#include <string.h>

#include "base/json.h"
#include "core/engine/visibility.h"
#include "core/records/identity/holder.h"
#include "core/records/identity/person.h"
#include "core/records/namespace/namespace.h"
#include "core/records/namespace/namespace_former.h"
#include "core/records/policy/policy.h"

/* A right that needs an approval, or a list that is filtered, does not count. */
static bool may_freely(struct request *req, const struct acl *acl, enum operation operation, const char *path)
{
    struct acl_verdict verdict = acl_check(req, acl, operation, path, NULL);
    return verdict.allowed && verdict.factors == NULL && verdict.names_filter == NULL;
}

/* A deny for the entity's path by name also closes the one by ID. dir: the whole path of "identity/entity/". */
static bool may_read(struct request *req, const struct acl *acl, const char *dir, const json_t *entity)
{
    const char *by_id = arena_join(&req->arena, dir, "id/", json_str(entity, "id", ""), NULL);
    const char *by_name = arena_join(&req->arena, dir, "name/", json_str(entity, "name", ""), NULL);
    return may_freely(req, acl, OP_READ, by_id) && acl_check(req, acl, OP_READ, by_name, NULL).reason != ACL_DENIED;
}

static bool may_see_entity(struct request *req, const char *id)
{
    const json_t *entity;
    struct acl *acl;
    if (holder_find(req, id, &entity) != OK || policy_acl(req, req->token, NULL, &acl) != OK)
        return false;
    const struct namespace *was = namespace_visit_of(req, namespace_current_name(req, id));
    const char *dir = arena_join(&req->arena, req->namespace->path, "identity/entity/", NULL);
    namespace_visit(req, was);
    bool may =
        may_freely(req, acl, OP_LIST, arena_join(&req->arena, dir, "id/", NULL)) || may_read(req, acl, dir, entity);
    acl_unref(acl);
    return may;
}

const char *request_person_name(struct request *req, const char *entity_id)
{
    if (req->token == NULL || *entity_id == '\0')
        return NULL;
    bool is_own = strcmp(entity_id, req->token->entity_id) == 0;
    return is_own || may_see_entity(req, entity_id) ? person_name(req, entity_id) : NULL;
}
