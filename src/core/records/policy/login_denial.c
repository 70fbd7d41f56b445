/* SPDX-License-Identifier: Apache-2.0 */
#include "core/engine/login_denial.h"

#include "base/json.h"
#include "core/engine/request.h"
#include "core/records/identity/holder.h"
#include "core/records/identity/registry.h"
#include "core/records/mount/mount.h"
#include "core/records/policy/policy_private.h"

/* A rule without capabilities denies too, because it wins over wider rules. */
static bool rule_restricts(unsigned capabilities, const struct rule_limits *limits)
{
    return capabilities == 0 || (capabilities & CAP_DENY) != 0 || limits->factors != NULL;
}

static int policy_restricts(struct request *req, const char *name, bool *ret_restricts)
{
    struct acl *acl;
    int rc = policy_acl_of(req, name, &acl);
    if (rc != OK)
        return rc;
    *ret_restricts = false;
    for (size_t i = 0; i < acl->n_rules; i++)
        *ret_restricts |= rule_restricts(acl->rules[i].capabilities, &acl->rules[i].limits);
    for (size_t i = 0; i < acl->n_templates; i++)
        *ret_restricts |= rule_restricts(acl->awaiting[i].rule->capabilities, &acl->awaiting[i].rule->limits);
    acl_unref(acl);
    return OK;
}

static int find_entity(struct request *req, const char *alias, const json_t **ret_entity)
{
    const json_t *record;
    const char *id;
    int rc = registry_find(req, ENTITY_ALIAS, req->mount->accessor, alias, &id);
    if (rc == OK)
        rc = registry_get_shared(req, ENTITY_ALIAS, id, &record);
    return rc == OK ? holder_find(req, json_str(record, "of", ""), ret_entity) : rc;
}

static int is_group_of_mount(struct request *req, const char *group_id, bool *ret_is)
{
    const json_t *group, *alias;
    int rc = registry_get_shared(req, GROUP, group_id, &group);
    if (rc == OK)
        rc = registry_get_shared(req, GROUP_ALIAS, json_str(group, "alias", ""), &alias);
    *ret_is = rc == OK && json_str_is(alias, "accessor", req->mount->accessor);
    return rc == ERR_NOTFOUND ? OK : rc;
}

/* The policies that the entity would have without the external groups of req->mount. */
static int find_remaining_policies(struct request *req, const json_t *entity, json_t **ret_policies)
{
    json_t *remaining = json_copy((json_t *)entity), *groups = json_array(), *id;
    size_t i;
    request_own(req, remaining);
    json_object_set_new(remaining, "groups", groups);
    json_array_foreach(json_list_at(entity, "groups"), i, id) {
        bool is_left;
        int rc = is_group_of_mount(req, json_string_value(id), &is_left);
        if (rc != OK)
            return rc;
        if (!is_left)
            json_array_append_new(groups, json_copy(id));
    }
    return holder_record_policies(req, remaining, ret_policies);
}

int login_find_group_denial(struct request *req, const char *alias, const char **ret_policy)
{
    const json_t *entity;
    json_t *current = NULL, *remaining = NULL;
    bool restricts = false;
    *ret_policy = NULL;
    int rc = find_entity(req, alias, &entity);
    if (rc != OK || json_flag(entity, "disabled", false)) /* the core refuses the login of a disabled entity */
        return rc == ERR_NOTFOUND ? OK : rc;
    rc = holder_record_policies(req, entity, &current);
    if (rc == OK)
        rc = find_remaining_policies(req, entity, &remaining);
    for (size_t i = 0; rc == OK && !restricts && i < json_array_size(current); i++) {
        const char *name = json_string_value(json_array_get(current, i));
        if (!json_list_has(remaining, name))
            rc = policy_restricts(req, name, &restricts);
        if (restricts)
            *ret_policy = name;
    }
    return rc;
}
