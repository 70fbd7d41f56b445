/* SPDX-License-Identifier: Apache-2.0 */
#include "core/pipeline/probe.h"

#include <assert.h>
#include <string.h>

#include "base/api_path.h"
#include "core/pipeline/request_private.h"
#include "core/pipeline/verdict.h"
#include "storage/txn/txn.h"

static int parse_operation(struct request *req, const char *name, enum operation *ret_operation)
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
    int rc = parse_operation(req, options->operation, &operation);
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

const char *probe_warning(const struct probe *probe)
{
    const struct request *request = probe->request;
    if (request->route == NULL)
        return "No endpoint supports this operation at this path. Only the policies were evaluated.";
    if (request->mount->plugin != NULL)
        return "A plugin serves this path. Whether it needs sudo or no token is known only while the plugin runs.";
    return NULL;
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
    int rc =
        policy_simulate(req, principal, drafts, has_flag(request, ROUTE_RULE_SPELLINGS) ? NULL : probe->path, &acl);
    req->folds_behind = own_folding;
    if (rc != OK)
        return rc;
    const char *path = request_rule_spelling(request, acl, probe->path);
    struct acl_decision decision = {acl, principal->token.namespace->path, path, request->operation,
                                    request_verdict(request, acl, path, request->operation)};
    bool lacks_entity = principal->kind == PRINCIPAL_TOKEN && principal->token.entity_id[0] == '\0';
    if (decision.verdict.reason == ACL_NEEDS_APPROVAL && lacks_entity && principal->token.record != NULL)
        decision.verdict.reason =
            ACL_NEEDS_ENTITY; /* not of an assumed token, which stands for any with its policies */
    *ret_description = describe(&decision);
    acl_unref(acl);
    return OK;
}
