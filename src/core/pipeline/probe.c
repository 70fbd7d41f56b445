/* SPDX-License-Identifier: Apache-2.0 */
#include "core/pipeline/probe.h"

#include <assert.h>
#include <string.h>

#include "base/api_path.h"
#include "core/engine/second_paths.h"
#include "core/pipeline/request_private.h"
#include "core/pipeline/verdict.h"
#include "core/records/policy/policy_sample.h"
#include "storage/txn/txn.h"

int probe_parse_operation(struct request *req, const char *name, enum operation *ret_operation)
{
    for (enum operation operation = OP_READ; operation <= OP_DELETE; operation++) {
        if (strcmp(name, operation_name(operation)) == 0) {
            *ret_operation = operation;
            return OK;
        }
    }
    return fail(req, ERR_INVALID, "operation must be read, list, scan, create, update, patch or delete");
}

static int parse_path(struct request *req, const char *path, enum operation operation, const char **ret_path)
{
    path += path[0] == '/';
    size_t len = strlen(path);
    if (len == 0 || len >= REQUEST_PATH_MAX)
        return fail(req, ERR_INVALID, "path must have 1 to %d bytes", REQUEST_PATH_MAX - 1);
    int rc = api_path_check_characters(path, len, &req->err);
    if (rc == OK)
        rc = api_path_check_segments(path, &req->err);
    bool needs_slash = operation_lists(operation) && path[len - 1] != '/';
    if (rc == OK)
        *ret_path = arena_join(&req->arena, req->namespace->path, path, needs_slash ? "/" : "", NULL);
    return rc;
}

static int apply_options(struct request *request, const struct probe_options *options, enum operation operation)
{
    if (operation == OP_CREATE && request->route != NULL && request->route->exists != NULL)
        request->operation = OP_CREATE;
    if (options->data != NULL) {
        json_decref(request->data);
        request->data = json_incref(options->data);
    }
    request->wrap_ttl_s = options->wrap_ttl_s;
    request->token = options->token;
    return options->token != NULL && !has_flag(request, ROUTE_UNAUTH) ? request_follow_subject(request) : OK;
}

int probe_open(struct request *req, const struct probe_options *options, struct probe *probe)
{
    enum operation operation = OP_READ;
    const char *path = "";
    *probe = (struct probe){0};
    int rc = probe_parse_operation(req, options->operation, &operation);
    if (rc == OK)
        rc = parse_path(req, options->path, operation, &path);
    if (rc != OK)
        return rc;
    struct request *request = request_routed(req->core, operation == OP_CREATE ? OP_UPDATE : operation, path);
    probe->request = request;
    rc = request->rc == OK ? apply_options(request, options, operation) : request->rc;
    if (rc != OK)
        return fail(req, rc, "%s", request->err.text[0] != '\0' ? request->err.text : err_default_text(rc));
    probe->path = request_guarded_path(request);
    txn_release(request->txn);
    return OK;
}

void probe_close(struct probe *probe)
{
    request_free(probe->request);
    *probe = (struct probe){0};
}

void probe_try_second_paths(struct probe *probe)
{
    struct request *request = probe->request;
    const struct route *routes = request->route != NULL ? acl_place_of_request(request, probe->path).routes : NULL;
    struct buf seconds = BUF_INIT;
    for (const struct route *second = routes; second != NULL && second->path != NULL; second++)
        if (route_is_second_path(routes, second, request->route))
            buf_put(&seconds, &second, sizeof(struct route *));
    buf_put(&seconds, &(const struct route *){NULL}, sizeof(struct route *));
    probe->second_routes = arena_dup(&request->arena, seconds.data, seconds.len);
    buf_close(&seconds);
}

const char *probe_warning(const struct probe *probe)
{
    const struct request *request = probe->request;
    if (request->route == NULL)
        return "No endpoint supports this operation at this path. Only the policies were evaluated.";
    if (request->mount->plugin != NULL)
        return "A plugin serves this path. Whether it needs sudo or no token is known only while the plugin runs.";
    return NULL;
}

/* ---- Deciding ---- */

struct hearing {
    struct request *request;
    const struct acl *acl;
    const struct principal *principal;
    json_t *(*describe)(const struct acl_decision *decision);
};

static json_t *describe_at(const struct hearing *hearing, const char *path, enum operation operation)
{
    const struct principal *principal = hearing->principal;
    struct acl_decision decision = {hearing->acl, principal->token.namespace->path, path, operation,
                                    request_verdict(hearing->request, hearing->acl, path, operation)};
    bool lacks_entity = principal->kind == PRINCIPAL_TOKEN && principal->token.entity_id[0] == '\0';
    /* An assumed token has no record, and stands for any token with its policies. */
    if (decision.verdict.reason == ACL_NEEDS_APPROVAL && lacks_entity && principal->token.record != NULL)
        decision.verdict.reason = ACL_NEEDS_ENTITY;
    return hearing->describe(&decision);
}

/* The request is on the second path's route. A name that the probe's path lacks is taken from each rule in turn. */
static json_t *describe_second_path(const struct hearing *hearing, struct arena *arena, struct acl_place second,
                                    enum operation operation)
{
    const struct request *request = hearing->request;
    size_t n = strpbrk(second.path, "+*") != NULL ? hearing->acl->n_rules : 0;
    for (size_t i = 0; i <= n; i++) {
        const char *path =
            i == 0 ? second.path
                   : sample_overlap(arena, second.path, sample_of_rule(arena, &hearing->acl->rules[i - 1].pattern));
        if (path == NULL || !sample_has_route(arena, path + second.mount_len, second.routes, request->route))
            continue;
        json_t *description = describe_at(hearing, path, operation);
        if (description == NULL)
            continue;
        json_object_set_new(description, "second_path",
                            json_pack("{s:s, s:s}", "path", path + strlen(request->namespace->path), "operation",
                                      operation_name(operation)));
        return description;
    }
    return NULL;
}

static json_t *describe_second_paths(const struct hearing *hearing, const struct probe *probe)
{
    struct request *request = hearing->request;
    const char *path = probe->path;
    const struct acl_place place = acl_place_of_request(request, path);
    const struct route *first = request->route;
    json_t *description = NULL;
    struct arena arena;
    if (probe->second_routes[0] == NULL)
        return NULL;
    const struct route_names names = route_names_of(first, path + place.mount_len);
    json_t *body = request->data;
    request->data = NULL; /* an empty body would say that a second path is about a new thing, not about this one */
    arena_init(&arena);
    for (size_t i = 0; description == NULL && probe->second_routes[i] != NULL; i++) {
        const struct route *second = probe->second_routes[i];
        request->route = second;
        bool creates = request->operation == OP_CREATE && second->exists != NULL;
        description =
            describe_second_path(hearing, &arena, acl_place_at(&arena, &place, route_path_with(&arena, second, &names)),
                                 creates ? OP_CREATE : second->operation);
    }
    request->route = first;
    request->data = body;
    arena_close(&arena);
    return description;
}

json_t *probe_decide_by(const struct probe *probe, const struct principal *principal, const struct acl *acl,
                        json_t *(*describe)(const struct acl_decision *decision))
{
    struct request *request = probe->request;
    const struct hearing hearing = {request, acl, principal, describe};
    json_t *description = describe_at(&hearing, request_rule_spelling(request, acl, probe->path), request->operation);
    return description == NULL && probe->second_routes != NULL ? describe_second_paths(&hearing, probe) : description;
}

int probe_decide(struct request *req, const struct probe *probe, struct principal *principal,
                 struct policy_drafts drafts, json_t *(*describe)(const struct acl_decision *decision),
                 json_t **ret_description)
{
    struct request *request = probe->request;
    struct acl *acl;
    size_t own_folding = req->folds_behind;
    assert(namespace_is_within(request->namespace, principal->token.namespace));
    req->folds_behind = request->folds_behind;
    bool is_anywhere = probe->second_routes != NULL || request_is_decided_elsewhere(request);
    int rc = policy_simulate(req, principal, drafts, is_anywhere ? NULL : probe->path, &acl);
    req->folds_behind = own_folding;
    if (rc != OK)
        return rc;
    *ret_description = probe_decide_by(probe, principal, acl, describe);
    acl_unref(acl);
    return OK;
}
