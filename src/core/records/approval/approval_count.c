/* SPDX-License-Identifier: Apache-2.0 */
/* approval_count.c — whose approval counts, by the current policies, groups and entities. */
#include <string.h>

#include "base/json.h"
#include "base/text.h"
#include "config/control_group.h"
#include "core/records/approval/approval.h"
#include "core/records/identity/holder.h"
#include "core/records/identity/origin.h"
#include "core/records/identity/person.h"
#include "core/records/identity/registry.h"
#include "core/records/namespace/namespace_former.h"
#include "core/records/policy/policy.h"

#define CANDIDATES_MAX ((size_t)2 * CONTROL_GROUP_APPROVALS_MAX) /* members of one group that are looked at */

/* ---- People. The request is in the namespace of the held request ---- */

/* An entity after all merges. */
struct person {
    const char *id, *name;
    json_t *groups; /* by ID, with the groups above them */
    bool is_initiator;
};

/* Sets *is if the entity `other` is the entity `id`, or has been merged into it. Otherwise leaves it as it is. */
static int match_entity(struct request *req, const char *other, const char *id, bool *is)
{
    const json_t *entity = NULL;
    int rc = other[0] != '\0' ? holder_find(req, other, &entity) : ERR_NOTFOUND;
    *is |= rc == OK && json_str_is(entity, "id", id);
    return rc == ERR_NOTFOUND ? OK : rc;
}

/* The same for the entities that created the secret ID of a token's login. */
static int match_secret_id_creators(struct request *req, const json_t *origin, const char *id, bool *is)
{
    const json_t *creators = json_list_at(origin, "secret_id_creators");
    int rc = OK;
    for (size_t i = 0; rc == OK && i < json_array_size(creators); i++)
        rc = match_entity(req, json_string_value(json_array_get(creators, i)), id, is);
    return rc;
}

/* With a token role's entity_alias, or with a secret ID, one person can ask in the name of another entity. */
static int find_if_initiator(struct request *req, const struct approval *approval, struct person *person)
{
    const json_t *origin = json_map_at(approval->record, "requester");
    int rc = OK;
    for (; rc == OK && origin != NULL && !person->is_initiator; origin = json_map_at(origin, "created_by")) {
        rc = match_entity(req, json_str(origin, "entity", ""), person->id, &person->is_initiator);
        if (rc == OK)
            rc = match_secret_id_creators(req, origin, person->id, &person->is_initiator);
    }
    return rc;
}

/* ERR_NOTFOUND for an entity that is gone or disabled. One of another namespace is in no group here. */
static int find_person(struct request *req, const struct approval *approval, const char *id, struct person *ret_person)
{
    const json_t *entity = NULL;
    int rc = holder_find(req, id, &entity);
    if (rc != OK || json_flag(entity, "disabled", false))
        return rc != OK ? rc : ERR_NOTFOUND;
    *ret_person = (struct person){.id = json_str(entity, "id", ""), .name = json_str(entity, "name", "")};
    rc = find_if_initiator(req, approval, ret_person);
    return rc == OK && namespace_owns_name(req, id) ? holder_all_groups(req, entity, &ret_person->groups) : rc;
}

static int is_in_groups(struct request *req, const struct person *person, const json_t *factor, bool *ret_is)
{
    const json_t *ids = json_list_at(factor, "group_ids"), *names = json_list_at(factor, "group_names");
    *ret_is = false;
    for (size_t i = 0; i < json_array_size(ids); i++)
        *ret_is |= json_object_get(person->groups, json_string_value(json_array_get(ids, i))) != NULL;
    for (size_t i = 0; !*ret_is && i < json_array_size(names); i++) {
        const char *id;
        int rc = registry_find(req, GROUP, NULL, json_string_value(json_array_get(names, i)), &id);
        if (rc != OK && rc != ERR_NOTFOUND)
            return rc;
        *ret_is = rc == OK && json_object_get(person->groups, id) != NULL;
    }
    return OK;
}

static int counts_for_factor(struct request *req, const struct person *person, const json_t *factor, bool *ret_counts)
{
    *ret_counts = false;
    if (person->is_initiator && !json_flag(factor, "self_auth_allowed", false))
        return OK;
    return is_in_groups(req, person, factor, ret_counts);
}

/* ---- Counting ---- */

static bool has_approver(const struct approval *approval, const char *entity_id)
{
    for (size_t i = 0; i < json_array_size(approval->approvers); i++)
        if (json_str_is(json_array_get(approval->approvers, i), "entity_id", entity_id))
            return true;
    return false;
}

static int add_approver(struct request *req, struct approval *approval, const struct person *person, int64_t time_s)
{
    const char *name = person_name(req, person->id);
    bool counts, counts_at_all = false;
    json_t *factor;
    size_t i;
    json_array_foreach(approval->factors, i, factor) {
        int rc = counts_for_factor(req, person, factor, &counts);
        if (rc != OK)
            return rc;
        if (counts)
            json_array_append_new(json_list_at(factor, "approved_by"), json_string(name != NULL ? name : person->name));
        counts_at_all |= counts;
    }
    if (counts_at_all)
        json_array_append_new(approval->approvers,
                              json_pack("{s:s, s:s, s:s*, s:o}", "entity_id", person->id, "entity_name", person->name,
                                        "person_name", name, "time", text_time(time_s * 1000000000)));
    return OK;
}

static int count_vote(struct request *req, struct approval *approval, const json_t *vote)
{
    struct person person;
    int rc = origin_check(req, vote);
    if (rc == OK)
        rc = find_person(req, approval, json_str(vote, "entity", ""), &person);
    if (rc != OK)
        return rc == ERR_DENIED || rc == ERR_NOTFOUND ? OK : rc;
    return has_approver(approval, person.id) ? OK : add_approver(req, approval, &person, json_int(vote, "time", 0));
}

static void begin_count(struct request *req, struct approval *approval, const json_t *factors)
{
    json_t *selected = control_group_select(factors, json_str(approval->record, "operation", "")), *factor;
    size_t i;
    approval->factors = json_deep_copy(selected); /* the ACL's are shared by all threads */
    approval->approvers = json_array();
    request_own(req, approval->factors);
    request_own(req, approval->approvers);
    json_decref(selected);
    json_array_foreach(approval->factors, i, factor)
        json_object_set_new(factor, "approved_by", json_array());
}

static enum approval_state counted_state(const struct approval *approval)
{
    const json_t *factor;
    size_t i;
    if (json_object_get(approval->record, "denial") != NULL)
        return APPROVAL_DENIED;
    json_array_foreach(approval->factors, i, factor) {
        if ((int64_t)json_array_size(json_list_at(factor, "approved_by")) < json_int(factor, "approvals", INT64_MAX))
            return APPROVAL_PENDING;
    }
    return APPROVAL_APPROVED;
}

int approval_count(struct request *req, struct approval *approval, const json_t *factors)
{
    const json_t *votes = json_list_at(approval->record, "approvals");
    const struct namespace *was = namespace_visit(req, approval->token->namespace);
    int rc = OK;
    begin_count(req, approval, factors);
    for (size_t i = 0; rc == OK && i < json_array_size(votes); i++)
        rc = count_vote(req, approval, json_array_get(votes, i));
    namespace_visit(req, was);
    approval->state = rc == OK ? counted_state(approval) : APPROVAL_PENDING;
    return rc;
}

/* ---- Possible approvers ---- */

struct candidates {
    const struct approval *approval;
    const json_t *factor;
    json_t *groups, *seen; /* the IDs of the groups to search, as a queue; the IDs of visited groups and entities */
    int64_t n, needed;
};

static bool is_first_visit(struct candidates *candidates, const char *id)
{
    return json_object_get(candidates->seen, id) == NULL && json_object_set_new(candidates->seen, id, json_true()) == 0;
}

static int add_candidate(struct request *req, struct candidates *candidates, const char *id)
{
    struct person person;
    bool counts = false;
    int rc = is_first_visit(candidates, id) ? find_person(req, candidates->approval, id, &person) : ERR_NOTFOUND;
    if (rc == OK)
        rc = counts_for_factor(req, &person, candidates->factor, &counts);
    candidates->n += counts;
    return rc == ERR_NOTFOUND ? OK : rc;
}

/* An external group gains members as they log in, so it counts as large enough. So does one with very many members. */
static int search_group(struct request *req, struct candidates *candidates, const char *id)
{
    const json_t *group = NULL;
    json_t *members = NULL, *children = NULL;
    int rc = is_first_visit(candidates, id) ? registry_get_shared(req, GROUP, id, &group) : ERR_NOTFOUND;
    if (rc == OK)
        rc = registry_set_list(req, MEMBERS, id, CANDIDATES_MAX, &members);
    if (rc == OK && (json_str_is(group, "type", "external") || json_array_size(members) == CANDIDATES_MAX))
        candidates->n = candidates->needed;
    for (size_t i = 0; rc == OK && i < json_array_size(members) && candidates->n < candidates->needed; i++)
        rc = add_candidate(req, candidates, json_string_value(json_array_get(members, i)));
    if (rc == OK && candidates->n < candidates->needed &&
        (rc = registry_set_list(req, CHILDREN, id, 0, &children)) == OK)
        json_array_extend(candidates->groups, children);
    json_decref(members);
    json_decref(children);
    return rc == ERR_NOTFOUND ? OK : rc;
}

static int queue_groups(struct request *req, struct candidates *candidates)
{
    const json_t *names = json_list_at(candidates->factor, "group_names");
    int rc = OK;
    json_array_extend(candidates->groups, json_list_at(candidates->factor, "group_ids"));
    for (size_t i = 0; (rc == OK || rc == ERR_NOTFOUND) && i < json_array_size(names); i++) {
        const char *id;
        if ((rc = registry_find(req, GROUP, NULL, json_string_value(json_array_get(names, i)), &id)) == OK)
            json_array_append_new(candidates->groups, json_string(id));
    }
    return rc == ERR_NOTFOUND ? OK : rc;
}

int approval_count_candidates(struct request *req, const struct approval *approval, const json_t *factor,
                              int64_t *ret_n)
{
    struct candidates candidates = {approval, factor, json_array(), json_object(), 0, json_int(factor, "approvals", 0)};
    const struct namespace *was = namespace_visit(req, approval->token->namespace);
    int rc = queue_groups(req, &candidates);
    for (size_t i = 0; rc == OK && i < json_array_size(candidates.groups) && candidates.n < candidates.needed; i++)
        rc = search_group(req, &candidates, json_string_value(json_array_get(candidates.groups, i)));
    namespace_visit(req, was);
    json_decref(candidates.groups);
    json_decref(candidates.seen);
    *ret_n = candidates.n;
    return rc;
}

/* ---- The rule ---- */

enum operation approval_operation(const struct approval *approval)
{
    enum operation operation = OP_READ;
    while (operation < OP_DELETE && !json_str_is(approval->record, "operation", operation_name(operation)))
        operation++;
    return operation;
}

/* The token's ACL, with its templates filled as for the held request's path. */
static int find_acl_at_path(struct request *req, const struct approval *approval, struct token *token,
                            struct acl **ret_acl)
{
    size_t own_folding = req->folds_behind;
    req->folds_behind = (size_t)json_int(approval->record, "folds_behind", 0);
    int rc = policy_acl(req, token, NULL, ret_acl);
    req->folds_behind = own_folding;
    return rc;
}

/* ERR_DENIED if the token may not ask. Limits on parameters and wrapping are left to the execution. */
static int find_factors(struct request *req, const struct approval *approval, struct token *token, json_t **ret_factors)
{
    const char *path = json_str(approval->record, "guarded_path", "");
    struct acl *acl;
    int rc = find_acl_at_path(req, approval, token, &acl);
    if (rc != OK)
        return rc;
    struct acl_verdict verdict = acl_check(req, acl, approval_operation(approval), path, NULL);
    *ret_factors = json_incref(verdict.factors);
    request_own(req, *ret_factors);
    acl_unref(acl);
    return verdict.allowed || acl_reason_is_conditional(verdict.reason) ? OK : ERR_DENIED;
}

int approval_evaluate(struct request *req, struct approval *approval)
{
    const json_t *requester = json_map_at(approval->record, "requester");
    struct token token = {.namespace = approval->token->namespace,
                          .entity_id = json_str(requester, "entity", ""),
                          .entity_scope = json_list_at(requester, "entity_scope"),
                          .dropped_policies = json_list_at(requester, "dropped_policies"),
                          .policies = json_list_at(requester, "policies"),
                          .record = requester};
    json_t *factors = NULL;
    int access = find_factors(req, approval, &token, &factors);
    if (access == OK)
        access = approval_check_requester(req, approval);
    if (access != OK && access != ERR_DENIED)
        return access;
    req->err = (struct err){0};
    int rc = approval_count(req, approval, factors);
    if (access != OK && approval->state != APPROVAL_DENIED)
        approval->state = APPROVAL_LAPSED;
    return rc;
}

/* ---- The caller ---- */

int approval_caller_could_ask(struct request *req, const struct approval *approval, bool *ret_could)
{
    json_t *unused;
    int rc = find_factors(req, approval, req->token, &unused);
    *ret_could = rc == OK;
    return rc == ERR_DENIED ? OK : rc;
}

int approval_caller_may_read(struct request *req, const struct approval *approval, bool *ret_may)
{
    struct acl *acl;
    int rc = find_acl_at_path(req, approval, req->token, &acl);
    if (rc != OK)
        return rc;
    *ret_may = acl_check(req, acl, OP_READ, json_str(approval->record, "guarded_path", ""), NULL).allowed;
    acl_unref(acl);
    return OK;
}

/* Whoever has made a secret ID for an approver's role could otherwise approve their own request with it. */
static int find_if_second_login(struct request *req, const char *requester_id, struct person *caller)
{
    const json_t *requester = NULL;
    int rc = holder_find(req, requester_id, &requester);
    if (rc == OK)
        rc = match_secret_id_creators(req, req->token->record, json_str(requester, "id", ""), &caller->is_initiator);
    return rc == ERR_NOTFOUND ? OK : rc;
}

static int find_role(struct request *req, const struct approval *approval, struct approval_role *role)
{
    const char *requester_id = json_str(json_map_at(approval->record, "requester"), "entity", "");
    struct person person;
    int rc = find_person(req, approval, req->token->entity_id, &person);
    if (rc == OK)
        rc = find_if_second_login(req, requester_id, &person);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    role->is_initiator = person.is_initiator;
    role->has_approved = has_approver(approval, person.id);
    rc = match_entity(req, requester_id, person.id, &role->is_requester);
    for (size_t i = 0; rc == OK && !role->is_delegated && !role->may_approve && i < json_array_size(approval->factors);
         i++)
        rc = counts_for_factor(req, &person, json_array_get(approval->factors, i), &role->may_approve);
    return rc;
}

int approval_role_of_caller(struct request *req, const struct approval *approval, struct approval_role *ret_role)
{
    *ret_role = (struct approval_role){.is_delegated = json_map_at(req->token->record, "created_by") != NULL};
    if (req->token->entity_id[0] == '\0' || !namespace_is_same(req->token->namespace, approval->token->namespace))
        return OK;
    const struct namespace *was = namespace_visit(req, approval->token->namespace);
    int rc = find_role(req, approval, ret_role);
    namespace_visit(req, was);
    return rc;
}
