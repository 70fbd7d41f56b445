/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/policy_advice/policy_origin.h"

#include <string.h>

#include "base/json.h"
#include "core/engine/request.h"
#include "core/records/identity/holder.h"
#include "core/records/identity/registry.h"
#include "core/records/namespace/namespace_former.h"

static void add_origin(json_t *origins, const json_t *policies, enum principal_kind kind, const char *name,
                       const char *via)
{
    const char *policy;
    json_t *list;
    json_object_foreach(origins, policy, list)
        if (json_list_has(policies, policy))
            json_array_append_new(
                list, json_pack("{s:s, s:s, s:s*}", "type", principal_kind_name(kind), "name", name, "via", via));
}

/* Adds the policies of the group and of its ancestors to `origins`. */
static int add_groups(struct request *page, const char *id, json_t *origins)
{
    json_t *member = json_pack("{s:s, s:[s]}", "id", id, "groups", id), *groups = NULL, *group;
    const char *other;
    request_own(page, member);
    int rc = holder_all_groups(page, member, &groups);
    const char *name = json_str(json_object_get(groups, id), "name", "");
    json_object_foreach(groups, other, group)
        add_origin(origins, json_list_at(group, "policies"), PRINCIPAL_GROUP, json_str(group, "name", ""),
                   strcmp(other, id) != 0 ? name : NULL);
    return rc;
}

static int add_entity(struct request *page, const char *id, json_t *origins)
{
    const json_t *entity = NULL;
    int rc = holder_find(page, id, &entity);
    const json_t *groups = json_list_at(entity, "groups");
    add_origin(origins, json_list_at(entity, "policies"), PRINCIPAL_ENTITY, json_str(entity, "name", ""), NULL);
    for (size_t i = 0; rc == OK && i < json_array_size(groups); i++)
        rc = add_groups(page, json_string_value(json_array_get(groups, i)), origins);
    return rc;
}

/* An entity of another namespace gives no policies here. */
int principal_add_origins(struct request *page, const struct principal *principal, json_t *origins)
{
    const struct token *token = &principal->token;
    if (principal->kind == PRINCIPAL_GROUP)
        return add_groups(page, principal->id, origins);
    if (principal->kind != PRINCIPAL_ENTITY)
        add_origin(origins, token->policies, principal->kind, principal->name, NULL);
    bool has_entity = token->entity_id[0] != '\0' && namespace_owns_name(page, token->entity_id);
    return has_entity ? add_entity(page, token->entity_id, origins) : OK;
}
