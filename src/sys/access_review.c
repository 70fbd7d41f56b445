/* SPDX-License-Identifier: Apache-2.0 */
/* access_review.c — questions about all principals: who can do this, who has this policy, whom does a change affect. */
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "core/engine/internal.h"
#include "core/pipeline/probe.h"
#include "core/pipeline/request_hold.h"
#include "core/pipeline/verdict.h"
#include "core/records/identity/holder.h"
#include "core/records/policy_advice/policy_diff.h"
#include "core/records/policy_advice/policy_findings.h"
#include "sys/access.h"
#include "sys/access_review.h"
#include "sys/handlers.h"

#define LIMIT_DEFAULT 1000
#define LIMIT_MAX     20000
#define CHANGES_MAX   500
#define EXAMPLES_MAX  5 /* principals of each type that are named for one change */

#define LIMIT_FIELD {"limit", FIELD_INT, "How many of each type to name, up to 20000. Default: 1000. All are counted."}

const struct field sys_who_can_fields[] = {
    ACCESS_REQUEST_FIELDS,
    {"paths", FIELD_STRINGS, "Instead of path: up to 32 paths or folders, which end in a slash. kv 2 needs no data/."},
    {"operations", FIELD_LIST, "With paths: the operations. Default: all."},
    LIMIT_FIELD,
    {0},
};
const struct field sys_holders_fields[] = {{"name", FIELD_STRING, "The name of the policy."}, LIMIT_FIELD, {0}};
const struct field sys_diff_fields[] = {
    {"name", FIELD_STRING, "The name of the policy."},
    {"policy", FIELD_STRING, "The new rules in HCL or JSON; empty for a deletion.", .flags = FIELD_MULTILINE},
    {"allow_slashes_in_identity_templates", FIELD_BOOL, "As when the policy is written."},
    {"allow_wildcards_in_identity_templates", FIELD_BOOL, "As when the policy is written."},
    {0},
};

/* ---- Rosters: {"counts", "principals", "truncated"} ---- */

static json_t *roster_new(void)
{
    json_t *counts = json_object();
    for (enum principal_kind kind = 0; kind < PRINCIPAL_KINDS; kind++)
        json_object_set_new(counts, principal_kind_name(kind), json_integer(0));
    return json_pack("{s:o, s:[], s:b}", "counts", counts, "principals", "truncated", false);
}

void roster_add(struct request *page, json_t *roster, int64_t limit, const struct principal *principal, json_t *details)
{
    json_t *count = json_object_get(json_map_at(roster, "counts"), principal_kind_name(principal->kind));
    json_integer_set(count, json_integer_value(count) + 1);
    if (json_integer_value(count) > limit) {
        json_object_set_new(roster, "truncated", json_true());
        return;
    }
    json_t *row = principal_describe(page, principal);
    json_object_update(row, details);
    json_array_append_new(json_list_at(roster, "principals"), row);
}

static int compare_rows(const void *a, const void *b)
{
    static const char *const keys[] = {"path", "type", "name", "id"};
    int order = 0;
    for (size_t i = 0; order == 0 && i < sizeof keys / sizeof *keys; i++)
        order = strcmp(json_str(*(json_t *const *)a, keys[i], ""), json_str(*(json_t *const *)b, keys[i], ""));
    return order;
}

void sys_sort_rows(struct request *req, json_t *list, int (*compare)(const void *a, const void *b))
{
    size_t n = json_array_size(list);
    json_t **rows = arena_alloc(&req->arena, (n + 1) * sizeof(json_t *));
    for (size_t i = 0; i < n; i++)
        rows[i] = json_incref(json_array_get(list, i));
    qsort(rows, n, sizeof(json_t *), compare);
    for (size_t i = 0; i < n; i++)
        json_array_set_new(list, i, rows[i]);
}

/* ---- What all reviews share ---- */

void review_add_unknown(struct review *review, const char *sentence)
{
    if (!json_list_has(review->unknown, sentence))
        json_array_append_new(review->unknown, json_string(sentence));
}

static int review_begin(struct request *req, int64_t limit, struct review *review)
{
    *review = (struct review){.data = roster_new(), .unknown = json_array(), .limit = limit};
    request_own(req, review->data);
    json_object_set_new(review->data, "unknown", review->unknown);
    review_add_unknown(review, "Batch tokens, which are not stored.");
    review_add_unknown(review, "Who can log in with a role, and who joins an external group at their next login.");
    review_add_unknown(review, "Whoever can grant themselves access, by creating tokens, moving mounts, or changing "
                               "policies, roles or groups.");
    if (limit < 1 || limit > LIMIT_MAX)
        return fail(req, ERR_INVALID, "limit must be between 1 and %d", LIMIT_MAX);
    return request_takes_time(req);
}

static int review_reply(struct request *req, const struct review *review)
{
    sys_sort_rows(req, json_list_at(review->data, "principals"), compare_rows);
    reply_data(req, json_incref(review->data));
    return OK;
}

/* ---- who-can ---- */

json_t *review_describe_access(const struct acl_decision *decision,
                               json_t *(*describe_rule)(const struct acl_decision *decision), bool is_open_role)
{
    const struct acl_verdict *verdict = &decision->verdict;
    json_t *access = verdict->allowed || acl_reason_is_conditional(verdict->reason) ? describe_rule(decision) : NULL;
    json_object_del(access, "parameter");
    if (access != NULL && acl_verdict_is_restricted(verdict))
        json_object_set_new(access, "condition", json_string("restrictions"));
    if (access == NULL && is_open_role && (access = acl_granting_template(decision)) != NULL)
        json_object_set_new(access, "condition", json_string("identity"));
    return access;
}

static json_t *describe_access(const struct acl_decision *decision)
{
    return review_describe_access(decision, acl_deciding_rule, false);
}

static json_t *describe_possible_access(const struct acl_decision *decision)
{
    return review_describe_access(decision, acl_deciding_rule, true);
}

static int add_if_allowed(struct request *page, struct principal *principal, void *arg)
{
    const struct review *review = arg;
    bool is_open_role = principal->kind == PRINCIPAL_ROLE && principal_is_generic(principal);
    json_t *access = NULL;
    int rc = probe_decide(page, review->probe, principal, (struct policy_drafts){0},
                          is_open_role ? describe_possible_access : describe_access, &access);
    if (access != NULL && (rc = principal_check_alive(page, principal)) == OK) {
        json_object_set_new(access, "namespace", json_string(page->namespace->path));
        roster_add(page, review->data, review->limit, principal, access);
    }
    json_decref(access);
    return rc;
}

bool review_is_allowed(struct request *req, const struct acl *caller, const struct namespace *namespace)
{
    const char *path = arena_join(&req->arena, namespace->path, req->path, NULL);
    const struct acl_verdict verdict = request_verdict(req, caller, path, OP_UPDATE);
    return namespace_is_within(namespace, req->token->namespace) && hold_allows(req, OP_UPDATE, &verdict);
}

int review_namespace(struct request *req, struct review *review, const char *path, principal_visitor *visit, void *arg)
{
    const struct namespace *namespace;
    struct acl *caller = NULL;
    size_t len;
    int rc = namespace_resolve(req, path, &namespace, &len);
    if (rc != OK || len != strlen(path)) /* the namespace was deleted meanwhile */
        return rc;
    if ((rc = policy_acl(req, req->token, NULL, &caller)) != OK)
        return rc;
    bool is_allowed = review_is_allowed(req, caller, namespace);
    acl_unref(caller);
    if (is_allowed)
        return principals_visit(req, namespace, visit, arg, review->unknown);
    review_add_unknown(review,
                       "Other namespaces on the way to this path, in which you may not ask, and their root tokens.");
    return OK;
}

/* Tokens work in their own namespace and in all below it. */
static int review_namespaces(struct request *req, struct review *review)
{
    const char *path = review->probe->request->namespace->path;
    int rc = OK;
    for (size_t len = 0; rc == OK && len <= strlen(path); len++)
        if (len == 0 || path[len - 1] == '/')
            rc = review_namespace(req, review, arena_strndup(&req->arena, path, len), add_if_allowed, review);
    return rc;
}

static int review_probe(struct request *req, struct review *review)
{
    const struct request *request = review->probe->request;
    json_object_set_new(review->data, "unauthenticated", json_boolean(has_flag(request, ROUTE_UNAUTH)));
    if (has_flag(request, ROUTE_SUDO))
        review_add_unknown(review,
                           "Future logins that get sudo and the other capability from different roles or groups.");
    if (strpbrk(request->path, "*+") != NULL)
        reply_warn(req, "* and + are taken literally: the answer is about one path, not all that a pattern matches.");
    int rc = access_warn_of_path(req, review->probe);
    return rc == OK && !has_flag(request, ROUTE_UNAUTH) ? review_namespaces(req, review) : rc;
}

static int review_request(struct request *req, struct review *review)
{
    const struct probe_options options = {.operation = field_str(req, "operation", "read"),
                                          .path = field_str(req, "path", "")};
    struct probe probe;
    int rc = probe_open(req, &options, &probe);
    review->probe = &probe;
    if (rc == OK) {
        probe_try_second_paths(&probe);
        rc = review_probe(req, review);
    }
    review->probe = NULL;
    probe_close(&probe);
    return rc;
}

int sys_policies_who_can(struct request *req)
{
    bool is_for_many = field_given(req, "paths") || field_given(req, "operations");
    struct review review;
    if (is_for_many && (field_given(req, "path") || field_given(req, "operation")))
        return fail(req, ERR_INVALID, "give either path and operation, or paths and operations");
    int rc = review_begin(req, field_int(req, "limit", LIMIT_DEFAULT), &review);
    if (rc == OK)
        rc = is_for_many ? review_folders(req, &review) : review_request(req, &review);
    return rc == OK ? review_reply(req, &review) : rc;
}

/* ---- holders ---- */

/* Returns ERR_DENIED if the principal does not have the policy, or cannot use it. */
static int check_holder(struct request *page, const struct review *review, const struct principal *principal)
{
    json_t *inherited;
    int rc = holder_rights(page, principal->token.entity_id, &inherited);
    if (rc != OK)
        return rc;
    inherited = token_scoped_policies(page, principal->token.entity_scope, inherited);
    if (!json_list_has(principal->token.policies, review->policy) && !json_list_has(inherited, review->policy))
        return ERR_DENIED;
    return principal_check_alive(page, principal);
}

static int add_if_holder(struct request *page, struct principal *principal, void *arg)
{
    const struct review *review = arg;
    int rc = check_holder(page, review, principal);
    if (rc == OK)
        roster_add(page, review->data, review->limit, principal, NULL);
    return rc;
}

static int review_begin_policy(struct request *req, int64_t limit, struct review *review)
{
    int rc = review_begin(req, limit, review);
    review->policy = arena_lower(&req->arena, field_trimmed(req, "name"));
    return rc == OK && review->policy[0] == '\0' ? fail(req, ERR_INVALID, "missing name") : rc;
}

int sys_policies_holders(struct request *req)
{
    struct review review;
    int rc = review_begin_policy(req, field_int(req, "limit", LIMIT_DEFAULT), &review);
    if (rc == OK)
        rc = principals_visit(req, req->namespace, add_if_holder, &review, review.unknown);
    if (rc == OK && !policy_exists(req, review.policy))
        reply_warn(req, "There is no policy of this name.");
    return rc == OK ? review_reply(req, &review) : rc;
}

/* ---- diff ---- */

/* Finds or creates the roster of a change. Returns NULL if there are already CHANGES_MAX changes. */
static json_t *roster_of_change(struct review *review, const char *key, json_t *change)
{
    json_t *roster = json_object_get(review->changes, key);
    if (roster == NULL && json_object_size(review->changes) < CHANGES_MAX) {
        roster = roster_new();
        json_object_update(roster, change);
        json_object_set_new_nocheck(review->changes, key, roster);
    }
    return roster;
}

static void add_changes(struct request *page, struct review *review, const struct principal *principal, json_t *changes)
{
    const char *key;
    json_t *change;
    json_object_foreach(changes, key, change) {
        json_t *roster = roster_of_change(review, key, change);
        if (roster != NULL)
            roster_add(page, roster, review->limit, principal, NULL);
        else
            json_object_set_new(review->data, "changes_truncated", json_true());
    }
}

/* Adds to `changes`, keyed by JSON text, so that each change counts once per principal. */
static int find_changes(struct request *page, const struct review *review, struct principal principal, json_t *changes)
{
    json_t *by_path = NULL, *change;
    const char *path;
    int rc = policy_changes(page, &principal, review->draft, &by_path);
    json_object_foreach(by_path, path, change) {
        json_object_set_new(change, "path", json_string(path + strnlen(path, strlen(page->namespace->path))));
        char *key = json_format(change);
        json_object_set_nocheck(changes, key, change);
        json_text_free(key);
    }
    json_decref(by_path);
    return rc;
}

/* Tests the entity together with its login roles, because a rule of a role's policy can override a group's rule. */
static int find_login_changes(struct request *page, const struct review *review, struct principal entity,
                              json_t *changes)
{
    json_t *lists;
    int rc = principal_login_policies(page, &entity, &lists);
    for (size_t i = 0; (rc == OK || rc == ERR_DENIED) && i < json_array_size(lists); i++) {
        entity.token.policies = json_array_get(lists, i);
        if ((rc = check_holder(page, review, &entity)) == OK)
            rc = find_changes(page, review, entity, changes);
    }
    return rc;
}

static int compare_holder(struct request *page, struct principal *principal, void *arg)
{
    struct review *review = arg;
    json_t *changes = json_object();
    int rc = add_if_holder(page, principal, review);
    if (rc == OK)
        rc = find_changes(page, review, *principal, changes);
    if ((rc == OK || rc == ERR_DENIED) && principal->kind == PRINCIPAL_ENTITY)
        rc = find_login_changes(page, review, *principal, changes);
    add_changes(page, review, principal, changes);
    json_decref(changes);
    return rc;
}

static int compare_holders(struct request *req, struct review *review)
{
    json_t *list = json_array(), *roster;
    const char *key;
    review->changes = json_object();
    request_own(req, review->changes);
    json_object_set_new(review->data, "changes_truncated", json_false());
    review_add_unknown(review,
                       "Other paths than the samples that were tried for each rule, and changes of expiry times.");
    review_add_unknown(review, "Future logins that combine an entity's policies with those of a role, except with "
                               "userpass, AppRole, and its last JWT or OIDC role.");
    review_add_unknown(review, "What identity templates become for each entity.");
    int rc = principals_visit(req, req->namespace, compare_holder, review, review->unknown);
    json_object_foreach(review->changes, key, roster) {
        sys_sort_rows(req, json_list_at(roster, "principals"), compare_rows);
        json_array_append(list, roster);
    }
    sys_sort_rows(req, list, compare_rows);
    json_object_set_new(review->data, "changes", list);
    return rc;
}

int sys_policies_diff(struct request *req)
{
    struct review review;
    int rc = review_begin_policy(req, EXAMPLES_MAX, &review);
    const struct policy_record record = {
        .name = review.policy,
        .text = field_str(req, "policy", ""),
        .allows_slashes = field_bool(req, "allow_slashes_in_identity_templates", false),
        .allows_wildcards = field_bool(req, "allow_wildcards_in_identity_templates", false),
    };
    struct policy_findings findings;
    if (rc == OK)
        rc = policy_findings(req, &record, &findings);
    if (rc == OK)
        rc = policy_draft(req, &record, &review.draft);
    if (rc != OK)
        return rc;
    json_object_set(review.data, "findings", findings.warnings);
    rc = compare_holders(req, &review);
    policy_unref(review.draft);
    return rc == OK ? review_reply(req, &review) : rc;
}
