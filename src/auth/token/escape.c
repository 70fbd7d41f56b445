/* SPDX-License-Identifier: Apache-2.0 */
#include "auth/token/escape.h"

#include <string.h>

#include "auth/token/policies.h"
#include "auth/token/role.h"
#include "base/json.h"
#include "core/engine/record.h"
#include "core/engine/request.h"
#include "core/pipeline/request_hold.h"
#include "core/records/identity/login_alias.h"
#include "core/records/namespace/namespace.h"
#include "core/records/policy/policy_escape.h"
#include "core/records/policy_advice/policy_simulate.h"

static const char *entity_of(const struct token_order *order)
{
    return order->entity_id != NULL ? order->entity_id : "";
}

static int simulate(struct request *req, const struct token_order *order, json_t *policies, struct acl **ret_acl)
{
    static const char everything[] = "path \"*\" { capabilities = [\"create\", \"read\", \"update\", \"patch\", "
                                     "\"delete\", \"list\", \"scan\", \"subscribe\", \"sudo\"] }";
    json_t *record = json_object();
    request_own(req, record);
    login_alias_write(order->login, record);
    struct principal principal = {
        .kind = PRINCIPAL_TOKEN,
        .token = {.namespace = req->namespace,
                  .entity_id = entity_of(order),
                  .entity_scope = order->entity_scope,
                  .policies = policies,
                  .record = record},
    };
    struct policy *any = NULL;
    int rc = json_list_has(policies, ANY_POLICY) ? policy_parse_within(req->namespace->path, ANY_POLICY, everything,
                                                                       strlen(everything), &any, &req->err)
                                                 : OK;
    if (rc == OK)
        rc = policy_simulate(req, &principal, (struct policy_drafts){&any, any != NULL}, NULL, ret_acl);
    policy_unref(any);
    return rc;
}

/* ---- What the new token could pass on. If it has no control group, nothing will check its own children ---- */

static bool may_update(struct request *req, const struct acl *acl, const char *path)
{
    return acl_some_rule_grants(acl, request_whole_path(req, path), CAP_CREATE | CAP_UPDATE);
}

static bool may_update_below(struct request *req, const struct acl *acl, const char *prefix)
{
    return acl_some_rule_touches(acl, request_whole_path(req, prefix), CAP_CREATE | CAP_UPDATE | CAP_PATCH);
}

static bool has_items(const json_t *role, const char *name)
{
    return json_array_size(json_list_at(role, name)) > 0;
}

static bool gives_unlisted_policies(const json_t *role)
{
    bool only_excludes = !has_items(role, "allowed_policies") &&
                         (has_items(role, "disallowed_policies") || has_items(role, "disallowed_policies_glob"));
    return only_excludes || has_items(role, "allowed_policies_glob");
}

/* Only a root token can give "root". */
static void add_policy(json_t *policies, const char *name)
{
    if (strcmp(name, "root") != 0 && !json_list_has(policies, name))
        json_array_append_new(policies, json_string(name));
}

/* An alias brings the policies of its entity. Whoever may write policies can make one whose name fits the role. */
static bool gives_any_policy(struct request *req, const struct acl *acl, const json_t *role)
{
    return has_items(role, "allowed_entity_aliases") ||
           (gives_unlisted_policies(role) &&
            (may_update_below(req, acl, "sys/policies/acl/") || may_update_below(req, acl, "sys/policy/")));
}

static int add_policies_of_role(struct request *req, const struct acl *acl, const json_t *role, json_t *policies)
{
    json_t *existing = NULL;
    int rc = gives_unlisted_policies(role) ? policy_list(req, &existing) : OK;
    const json_t *names = existing != NULL ? existing : json_list_at(role, "allowed_policies");
    for (size_t i = 0; i < json_array_size(names); i++)
        if (token_role_gives_policy(role, json_string_value(json_array_get(names, i))))
            add_policy(policies, json_string_value(json_array_get(names, i)));
    add_policy(policies, gives_any_policy(req, acl, role) ? ANY_POLICY : "default");
    json_decref(existing);
    return rc == OK ? request_in_time(req) : rc;
}

/* Adds the policies of the roles that the ACL may use, and sets *may_create if there is such a role. */
static int follow_roles(struct request *req, const struct acl *acl, json_t *policies, bool *may_create)
{
    json_t *names = NULL, *role;
    if (may_update_below(req, acl, "auth/token/create/") && may_update_below(req, acl, "auth/token/roles/")) {
        add_policy(policies, ANY_POLICY); /* it can write a role with any policy, and then use it */
        *may_create = true;
        return OK;
    }
    int rc = mount_list(req, token_role_records.dir, &names);
    for (size_t i = 0; rc == OK && i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        if (!may_update(req, acl, arena_join(&req->arena, "auth/token/create/", name, NULL)))
            continue;
        *may_create = true;
        if ((rc = token_role_load(req, name, &role)) == OK)
            rc = add_policies_of_role(req, acl, role, policies);
    }
    json_decref(names);
    return rc;
}

/* A role's policies may allow further roles, so this repeats until no policy is added. */
static int find_descendants(struct request *req, const struct token_order *order, struct token_acls *acls)
{
    json_t *policies = json_copy(order->policies);
    request_own(req, policies);
    struct acl *acl = acl_ref(acls->created);
    bool may_create = may_update(req, acl, "auth/token/create") || may_update(req, acl, "auth/token/create-orphan") ||
                      acl_grants_sudo(acl);
    int rc = OK;
    for (size_t n = json_array_size(policies); rc == OK; n = json_array_size(policies)) {
        if ((rc = follow_roles(req, acl, policies, &may_create)) != OK || json_array_size(policies) == n)
            break;
        acl_unref(acl);
        acl = NULL;
        rc = simulate(req, order, policies, &acl);
    }
    acls->descendants = rc == OK && may_create ? acl_ref(acl) : NULL;
    acl_unref(acl);
    return rc;
}

/* ---- The check ---- */

static bool inherits_everything(struct request *req, const struct token *creator, const struct token_order *order)
{
    return namespace_is_same(req->namespace, creator->namespace) && strcmp(entity_of(order), creator->entity_id) == 0 &&
           json_equal(order->policies, creator->policies) && field_str(req, "entity_alias", "")[0] == '\0' &&
           (order->entity_scope == creator->entity_scope || json_equal(order->entity_scope, creator->entity_scope));
}

struct creator {
    struct token *token;
    bool is_ceiling; /* judge it by the ACL that has all policies of its entity */
};

static int creator_acl(struct request *req, struct creator creator, const char *path, struct acl **ret_acl)
{
    int rc = policy_acl(req, creator.token, path, ret_acl);
    if (rc == OK && creator.is_ceiling)
        *ret_acl = acl_with_entity(*ret_acl);
    return rc;
}

static int compare_with_creator(struct request *req, struct creator creator, const struct token_order *order)
{
    struct token_acls acls = {.approvers_satisfy = hold_approvers_satisfy};
    if (inherits_everything(req, creator.token, order))
        return OK;
    int rc = request_takes_time(req);
    if (rc == OK)
        rc = creator_acl(req, creator, NULL, &acls.creator);
    if (rc == OK)
        rc = simulate(req, order, order->policies, &acls.created);
    if (rc == OK && !order->is_batch && order->num_uses == 0) /* the others cannot create tokens */
        rc = find_descendants(req, order, &acls);
    if (rc == OK)
        rc = policy_check_escape(req, &acls);
    acl_unref(acls.creator);
    acl_unref(acls.created);
    acl_unref(acls.descendants);
    return rc;
}

/* A scoped token can do no more than it could without its scope, so it is enough that either keeps the approvals. */
static int check_creator(struct request *req, struct creator creator, const struct token_order *order)
{
    struct acl *acl = NULL;
    int rc = creator_acl(req, creator, request_whole_path(req, req->path), &acl);
    bool is_controlled = rc == OK && acl_has_control_group(acl);
    acl_unref(acl);
    if (!is_controlled || (rc = compare_with_creator(req, creator, order)) != ERR_DENIED || order->entity_scope == NULL)
        return rc;
    struct token_order unscoped = *order;
    unscoped.entity_scope = NULL;
    req->err = (struct err){0};
    req->denial_reason = NULL;
    return compare_with_creator(req, creator, &unscoped);
}

int token_check_escape(struct request *req, const struct token_order *order)
{
    if (req->token->is_root || inherits_everything(req, req->token, order))
        return OK;
    struct token unscoped = *req->token; /* has the control groups of the creator's ceiling */
    unscoped.entity_scope = NULL;
    int rc = check_creator(req, (struct creator){req->token, false}, order);
    return rc == OK && req->token->has_ceiling ? check_creator(req, (struct creator){&unscoped, true}, order) : rc;
}
