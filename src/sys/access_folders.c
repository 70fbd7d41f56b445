/* SPDX-License-Identifier: Apache-2.0 */
/*
 * access_folders.c — who-can for folders, several paths and several operations. The paths become a scope. For each
 * principal, a survey picks the paths that stand for all others, and each of them is decided like a real request.
 */
#include <string.h>

#include "base/api_path.h"
#include "base/json.h"
#include "base/str.h"
#include "core/engine/internal.h"
#include "core/records/identity/holder.h"
#include "core/records/namespace/namespace.h"
#include "core/records/namespace/namespace_former.h"
#include "core/records/policy_advice/policy_origin.h"
#include "core/records/policy_advice/policy_survey.h"
#include "sys/access_review.h"

#define PATHS_MAX        32
#define ENTRIES_MAX      200000 /* in one response */
#define SCOPE_CACHE_MAX  (16 << 20)
#define FOLDER_CACHE_MAX (48 << 20)

struct folder_review {
    struct review *review;
    struct scope scope;
    struct survey_cache by_scope, by_folder;
    size_t n_entries;
};

/* ---- Deciding about one path ---- */

struct hearing {
    struct request *page;
    struct principal *principal;
    const struct acl *acl;
};

static json_t *describe_access(const struct acl_decision *decision)
{
    return review_describe_access(decision, acl_granting_rule, false);
}

static json_t *describe_possible_access(const struct acl_decision *decision)
{
    return review_describe_access(decision, acl_granting_rule, true);
}

/* Only a list is about a directory, and only some routes tell a create from an update. */
static bool has_endpoint(const struct area *area, const struct request *request)
{
    bool is_directory = request->path[0] != '\0' && request->path[strlen(request->path) - 1] == '/';
    if (has_flag(request, ROUTE_UNAUTH) ||
        (is_directory && !operation_lists(area->operation) && !has_flag(request, ROUTE_TRIMS)))
        return false;
    return area->is_unrouted ||
           (request->route != NULL && request->route->help != NULL && request->operation == area->operation);
}

static bool is_open_role(const struct principal *principal)
{
    return principal->kind == PRINCIPAL_ROLE && principal_is_generic(principal);
}

/*
 * Encodes what a decision depends on besides the principal's rules: whether it is an open role, and whether it is a
 * token without an entity, which cannot ask for approval.
 */
static uint32_t variant_of(const struct principal *principal)
{
    return is_open_role(principal) + 2u * (principal->kind == PRINCIPAL_TOKEN && principal->token.entity_id[0] == '\0');
}

static int decide_probe(const struct hearing *hearing, const struct area *area, const struct probe *probe,
                        struct finding *ret_finding)
{
    struct principal *principal = hearing->principal;
    struct request *request = probe->request;
    json_t *(*describe)(const struct acl_decision *) =
        is_open_role(principal) ? describe_possible_access : describe_access;
    ret_finding->has_endpoint = has_endpoint(area, request);
    request->operation = area->operation;
    if (area->is_second_path) { /* an empty body would say that the request is about a new thing */
        json_decref(request->data);
        request->data = NULL;
    }
    if (request->folds_behind > 0) /* templates are then filled in lower case */
        return probe_decide(hearing->page, probe, principal, (struct policy_drafts){0}, describe, &ret_finding->access);
    ret_finding->access = probe_decide_by(probe, principal, hearing->acl, describe);
    return OK;
}

/* A rule can spell a path that no request may have, or that a namespace lacks. */
static int decide(const struct area *area, const char *path, void *arg, struct finding *ret_finding)
{
    const struct hearing *hearing = arg;
    struct request *page = hearing->page;
    const struct probe_options options = {operation_name(area->operation), path + strlen(page->namespace->path)};
    struct probe probe;
    int rc = probe_open(page, &options, &probe);
    bool is_impossible = rc == ERR_INVALID || rc == ERR_NOTFOUND || rc == ERR_UNSUPPORTED;
    if (is_impossible)
        page->err = (struct err){0};
    else if (rc == OK)
        rc = decide_probe(hearing, area, &probe, ret_finding);
    probe_close(&probe);
    return is_impossible ? OK : rc;
}

/* ---- One principal ---- */

/* Whether the answer names this principal. Those beyond the limit for their kind are only counted. */
static bool is_named(const struct review *review, const struct principal *principal)
{
    return json_int(json_map_at(review->data, "counts"), principal_kind_name(principal->kind), 0) < review->limit;
}

/* Surveys what one principal may do in the scope. The entries are borrowed until the next call. */
static int find_entries(struct folder_review *folders, struct hearing hearing, json_t **ret_entries)
{
    const struct principal *principal = hearing.principal;
    const struct survey survey = {.scope = &folders->scope,
                                  .by_scope = &folders->by_scope,
                                  .by_folder = &folders->by_folder,
                                  .acl = hearing.acl,
                                  .namespace_path = hearing.page->namespace->path,
                                  .decide = decide,
                                  .arg = &hearing,
                                  .variant = variant_of(principal),
                                  .wants_any = !is_named(folders->review, principal)};
    return survey_run(&survey, ret_entries);
}

/* Returns a new object with an empty list for each policy that the entries name. */
static json_t *policies_in(const json_t *entries)
{
    json_t *origins = json_object();
    for (size_t i = 0; i < json_array_size(entries); i++) {
        const json_t *policies = json_list_at(json_array_get(entries, i), "policies");
        for (size_t k = 0; k < json_array_size(policies); k++)
            json_object_set_new(origins, json_string_value(json_array_get(policies, k)), json_array());
    }
    return origins;
}

/* The person behind a user or a token, or NULL. */
static const char *entity_name(struct request *page, const struct principal *principal)
{
    const char *id = principal->token.entity_id;
    const json_t *entity;
    bool is_shown = principal->kind != PRINCIPAL_ENTITY && id[0] != '\0' && namespace_owns_name(page, id);
    return is_shown && holder_find(page, id, &entity) == OK ? json_str(entity, "name", NULL) : NULL;
}

static int add_row(struct request *page, struct folder_review *folders, struct principal *principal, json_t *entries)
{
    struct review *review = folders->review;
    json_t *details = NULL;
    int rc = OK;
    if (is_named(review, principal)) {
        details = json_pack("{s:s, s:s*, s:O, s:o}", "namespace", page->namespace->path, "entity_name",
                            entity_name(page, principal), "access", entries, "through", policies_in(entries));
        rc = principal_add_origins(page, principal, json_map_at(details, "through"));
        folders->n_entries += json_array_size(entries);
    }
    if (rc == OK)
        roster_add(page, review->data, review->limit, principal, details);
    if (folders->n_entries >= ENTRIES_MAX)
        review->limit = 0;
    json_decref(details);
    return rc;
}

static int add_principal(struct request *page, struct folder_review *folders, struct principal *principal,
                         json_t *entries)
{
    if (json_is_array(entries))
        return add_row(page, folders, principal, entries);
    review_add_unknown(
        folders->review,
        arena_printf(&page->arena,
                     "The %s %s%s, whose rules divide these paths too finely. Ask about a smaller folder.",
                     principal_kind_name(principal->kind), page->namespace->path, principal->name));
    return OK;
}

static int add_if_allowed(struct request *page, struct principal *principal, void *arg)
{
    struct folder_review *folders = arg;
    struct acl *acl = NULL;
    json_t *entries = NULL;
    int rc = policy_simulate(page, principal, (struct policy_drafts){0}, NULL, &acl);
    if (rc == OK)
        rc = find_entries(folders, (struct hearing){page, principal, acl}, &entries);
    acl_unref(acl);
    if (rc != OK || (json_is_array(entries) && json_array_size(entries) == 0))
        return rc;
    rc = principal_check_alive(page, principal);
    return rc == OK ? add_principal(page, folders, principal, entries) : rc;
}

/* ---- The question ---- */

static int read_operations(struct request *req, struct scope *scope)
{
    const json_t *names = field_json(req, "operations");
    enum operation operation;
    for (operation = OP_READ; json_array_size(names) == 0 && operation <= OP_DELETE; operation++)
        scope->operations |= 1u << operation;
    for (size_t i = 0; i < json_array_size(names); i++) {
        int rc = probe_parse_operation(req, json_string_value(json_array_get(names, i)), &operation);
        if (rc != OK)
            return rc;
        scope->operations |= 1u << operation;
    }
    return OK;
}

/* A folder may also be written as in a policy, with a star behind its slash. */
static int read_path(struct request *req, const char *given, const char **ret_path)
{
    if (given[0] == '\0' || strlen(given) >= REQUEST_PATH_MAX / 2)
        return fail(req, ERR_INVALID, "a path must have 1 to %d bytes", REQUEST_PATH_MAX / 2 - 1);
    char *path = arena_join(&req->arena, "/", given + (given[0] == '/'), NULL), *star = strchr(path, '*');
    if (star != NULL && star[-1] == '/' && star[1] == '\0')
        *star = '\0';
    if (strchr(path, '*') != NULL || strstr(arena_join(&req->arena, path, "/", NULL), "/+/") != NULL)
        return fail(req, ERR_INVALID, "a path cannot have wildcards: ask about the folder around them");
    int rc = api_path_check_characters(path + 1, strlen(path + 1), &req->err);
    if (rc == OK && path[1] != '\0')
        rc = api_path_check_segments(path + 1, &req->err);
    if (rc == OK)
        *ret_path = request_whole_path(req, path + 1);
    return rc;
}

static void leave_out(struct request *req, struct folder_review *folders, const char *path, const char *reason)
{
    const char *shown = path + strlen(req->namespace->path);
    review_add_unknown(folders->review, arena_printf(&req->arena, "%s: %s.", shown[0] != '\0' ? shown : "/", reason));
}

/* A probe finds the namespace's mounts, and fails if it is sealed or locked. */
static int add_in_namespace(struct request *req, struct folder_review *folders, const char *namespace, const char *path)
{
    const char *any = arena_join(&req->arena, namespace + strlen(req->namespace->path), "sys/mounts", NULL);
    struct probe probe;
    int rc = probe_open(req, &(struct probe_options){"read", any}, &probe);
    if (rc == OK) {
        rc = scope_add(&folders->scope, probe.request, path);
    } else if (strcmp(namespace, req->namespace->path) != 0) {
        leave_out(req, folders, path, err_text(&req->err));
        req->err = (struct err){0};
        rc = OK;
    }
    probe_close(&probe);
    return rc;
}

/* The answer names mounts, so the caller must be allowed to ask in the path's own namespace. */
static int add_path(struct request *req, struct folder_review *folders, const struct acl *caller, const char *path)
{
    const struct namespace *namespace;
    size_t len;
    int rc = namespace_resolve(req, arena_join(&req->arena, path, "/", NULL), &namespace, &len);
    if (rc != OK)
        return rc;
    if (!review_is_allowed(req, caller, namespace)) {
        leave_out(req, folders, path, "it is in a namespace in which you may not ask");
        return OK;
    }
    if (strlen(path) <= strlen(namespace->path))
        leave_out(req, folders, path = namespace->path, "any namespaces below it. Ask about each by its own path");
    return add_in_namespace(req, folders, namespace->path, path);
}

static int read_paths(struct request *req, struct folder_review *folders)
{
    const json_t *paths = field_json(req, "paths");
    const char *path = "";
    struct acl *caller = NULL;
    if (json_array_size(paths) == 0 || json_array_size(paths) > PATHS_MAX)
        return fail(req, ERR_INVALID, "paths must have 1 to %d members", PATHS_MAX);
    int rc = policy_acl(req, req->token, NULL, &caller);
    for (size_t i = 0; rc == OK && i < json_array_size(paths); i++)
        if ((rc = read_path(req, json_string_value(json_array_get(paths, i)), &path)) == OK)
            rc = add_path(req, folders, caller, path);
    acl_unref(caller);
    return rc == OK ? scope_finish(&folders->scope) : rc;
}

/* Tokens work in their own namespace and in all below it. */
static int visit_namespaces(struct request *req, struct folder_review *folders)
{
    json_t *paths = json_object(), *value;
    const char *path;
    int rc = OK;
    request_own(req, paths);
    for (const struct area *area = folders->scope.areas; area != NULL; area = area->next)
        for (size_t len = 0; len <= strlen(area->namespace_path); len++)
            if (len == 0 || area->namespace_path[len - 1] == '/')
                json_object_setn_new(paths, area->namespace_path, len, json_true());
    json_object_foreach(paths, path, value)
        if (rc == OK)
            rc = review_namespace(req, folders->review, path, add_if_allowed, folders);
    return rc;
}

int review_folders(struct request *req, struct review *review)
{
    struct folder_review folders = {
        review, {req, 0, review->unknown}, {json_object(), SCOPE_CACHE_MAX}, {json_object(), FOLDER_CACHE_MAX}};
    request_own(req, folders.by_scope.results);
    request_own(req, folders.by_folder.results);
    review_add_unknown(review,
                       "Future logins that combine a role's policies with an entity's, except with userpass and "
                       "AppRole, and identity templates whose values come from such a login.");
    review_add_unknown(review, "Whoever may scan a folder further up, and so sees the names and metadata in this one. "
                               "Ask about that folder too.");
    review_add_unknown(review, "Whoever may subscribe to events, and so sees which of these paths change.");
    int rc = read_operations(req, &folders.scope);
    if (rc == OK)
        rc = read_paths(req, &folders);
    if (rc == OK)
        rc = visit_namespaces(req, &folders);
    if (json_flag(review->data, "truncated", false))
        review_add_unknown(review, "Some groups, entities, roles or tokens have access but are only counted, because "
                                   "the list is too long. Raise the limit, or ask about less.");
    json_object_set_new(review->data, "paths", scope_paths(&folders.scope));
    return rc;
}
