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
static bool rule_denies(const struct acl_rule *rule)
{
    return rule->capabilities == 0 || (rule->capabilities & CAP_DENY) != 0 || rule->limits.factors != NULL;
}

/* The length of a rule's text before its first wildcard or template. */
static size_t fixed_length(const char *path)
{
    return strcspn(path, "+*{");
}

/* Whether two rules may match the same path. May be true for rules that differ only after a wildcard. */
static bool may_overlap(const char *a, const char *b)
{
    if (fixed_length(a) > fixed_length(b))
        return may_overlap(b, a);
    size_t n = fixed_length(a);
    return strncmp(a, b, n) == 0 && (a[n] != '\0' || fixed_length(b) == n || strcmp(b + n, "/") == 0);
}

/* A token role can give a child token any policy, so a grant of one counts as a grant of every path. */
static bool may_grant(struct request *req, const struct acl *other, const char *path)
{
    const char *token_roles = request_whole_path(req, "auth/token/create/*");
    for (size_t i = 0; i < other->n_rules; i++) {
        const char *granted = sample_of_rule(&req->arena, &other->rules[i].pattern);
        if ((other->rules[i].capabilities & CAP_DENY) == 0 &&
            (may_overlap(granted, path) || may_overlap(granted, token_roles)))
            return true;
    }
    return false;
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

/* Templates stay as literal text. */
static int literal_acl_of(struct request *req, const char *name, struct acl **ret_acl)
{
    struct acl *acl;
    int rc = policy_acl_of(req, name, &acl);
    if (rc != OK)
        return rc;
    *ret_acl = acl_filled_literally(&req->arena, acl);
    acl_unref(acl);
    return OK;
}

static int acl_restricts(struct request *req, const struct acl *acl, const char *other_name, bool *ret_restricts)
{
    struct acl *other;
    int rc = literal_acl_of(req, other_name, &other);
    if (rc != OK)
        return rc;
    for (size_t i = 0; !*ret_restricts && i < acl->n_rules; i++) {
        const struct acl_rule *rule = &acl->rules[i];
        *ret_restricts = rule_denies(rule) ? may_grant(req, other, sample_of_rule(&req->arena, &rule->pattern))
                                           : rule_narrows(req, rule, other);
    }
    acl_unref(other);
    return OK;
}

/* With an alias at another mount, the user's tokens may have policies that are not known here. Any denial counts then.
 */
static int policy_restricts(struct request *req, const json_t *entity, const char *name, const json_t *others,
                            bool *ret_restricts)
{
    struct acl *acl;
    int rc = literal_acl_of(req, name, &acl);
    if (rc != OK)
        return rc;
    for (size_t i = 0; json_array_size(json_list_at(entity, "aliases")) > 1 && i < acl->n_rules; i++)
        *ret_restricts |= rule_denies(&acl->rules[i]);
    for (size_t i = 0; rc == OK && !*ret_restricts && i < json_array_size(others); i++)
        rc = acl_restricts(req, acl, json_string_value(json_array_get(others, i)), ret_restricts);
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
    *ret_policies = json_pack("[s]", "default");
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
            rc = policy_restricts(req, entity, name, others, &restricts);
        if (restricts)
            *ret_policy = name;
    }
    return rc;
}
