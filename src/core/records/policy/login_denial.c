/* SPDX-License-Identifier: Apache-2.0 */
#include "core/engine/login_denial.h"

#include <string.h>

#include "base/json.h"
#include "core/engine/request.h"
#include "core/records/identity/holder.h"
#include "core/records/identity/registry.h"
#include "core/records/mount/mount.h"
#include "core/records/policy/policy_sample.h"

/* A rule without capabilities denies too, because it wins over wider rules. */
static bool rule_denies(unsigned capabilities, const struct rule_limits *limits)
{
    return capabilities == 0 || (capabilities & CAP_DENY) != 0 || limits->factors != NULL;
}

static bool has_denial(const struct acl *acl)
{
    bool has = false;
    for (size_t i = 0; i < acl->n_rules; i++)
        has |= rule_denies(acl->rules[i].capabilities, &acl->rules[i].limits);
    for (size_t i = 0; i < acl->n_templates; i++)
        has |= rule_denies(acl->awaiting[i].rule->capabilities, &acl->awaiting[i].rule->limits);
    return has;
}

static bool limits_requests(const struct rule_limits *limits)
{
    size_t n_parameters =
        json_object_size(limits->allowed) + json_object_size(limits->denied) + json_array_size(limits->required);
    return n_parameters > 0 || limits->min_wrap_s != 0 || limits->max_wrap_s != 0;
}

/* Whether the rule takes something away from what another policy grants: only the most specific rule applies. */
static bool rule_narrows(struct request *req, const struct acl_rule *rule, const struct acl *other)
{
    const char *path = sample_of_rule(&req->arena, &rule->pattern);
    const struct acl_rule *grant = matcher_find(&other->matcher, path, false);
    if (grant == NULL || (grant->capabilities & CAP_DENY) != 0)
        return false;
    if (strcmp(sample_of_rule(&req->arena, &grant->pattern), path) == 0) /* the two are merged */
        return limits_requests(&rule->limits);
    return matcher_better(grant, rule) == rule &&
           ((grant->capabilities & ~rule->capabilities) != 0 || limits_requests(&rule->limits));
}

static int acl_narrows(struct request *req, const struct acl *acl, const char *other_name, bool *ret_narrows)
{
    struct acl *other;
    int rc = policy_acl_of(req, other_name, &other);
    if (rc != OK)
        return rc;
    for (size_t i = 0; !*ret_narrows && i < acl->n_rules; i++)
        *ret_narrows = rule_narrows(req, &acl->rules[i], other);
    acl_unref(other);
    return OK;
}

static int policy_restricts(struct request *req, const char *name, const json_t *others, bool *ret_restricts)
{
    struct acl *acl;
    int rc = policy_acl_of(req, name, &acl);
    if (rc != OK)
        return rc;
    *ret_restricts = has_denial(acl);
    for (size_t i = 0; rc == OK && !*ret_restricts && i < json_array_size(others); i++)
        rc = acl_narrows(req, acl, json_string_value(json_array_get(others, i)), ret_restricts);
    acl_unref(acl);
    return rc;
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

/* The policies that the user's tokens may have besides those of the groups. */
static int find_other_policies(struct request *req, const json_t *remaining, login_policy_lister *list_policies,
                               json_t **ret_policies)
{
    *ret_policies = json_array();
    request_own(req, *ret_policies);
    json_array_extend(*ret_policies, (json_t *)remaining);
    return list_policies(req, *ret_policies);
}

int login_find_group_denial(struct request *req, const char *alias, login_policy_lister *list_policies,
                            const char **ret_policy)
{
    const json_t *entity;
    json_t *current = NULL, *remaining = NULL, *others = NULL;
    bool restricts = false;
    *ret_policy = NULL;
    int rc = find_entity(req, alias, &entity);
    if (rc != OK || json_flag(entity, "disabled", false)) /* the core refuses the login of a disabled entity */
        return rc == ERR_NOTFOUND ? OK : rc;
    rc = holder_record_policies(req, entity, &current);
    if (rc == OK)
        rc = find_remaining_policies(req, entity, &remaining);
    if (rc == OK && json_array_size(remaining) < json_array_size(current))
        rc = find_other_policies(req, remaining, list_policies, &others);
    for (size_t i = 0; rc == OK && !restricts && i < json_array_size(current); i++) {
        const char *name = json_string_value(json_array_get(current, i));
        if (!json_list_has(remaining, name))
            rc = policy_restricts(req, name, others, &restricts);
        if (restricts)
            *ret_policy = name;
    }
    return rc;
}
