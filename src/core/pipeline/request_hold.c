/* SPDX-License-Identifier: Apache-2.0 */
/*
 * request_hold.c — the two steps of approvals (docs/decisions/0052-approvals.md).
 *
 * `hold` runs before the handler. It stores a controlled request instead of running it, and lets an approved one pass
 * once its wrapping token is revoked on a quorum. `execute` turns an unwrap into the request that was approved, which
 * then passes through all steps like any other.
 */
#include "core/pipeline/request_hold.h"

#include <assert.h>
#include <string.h>

#include "base/failpoint.h"
#include "base/json.h"
#include "base/secret.h"
#include "base/url.h"
#include "config/control_group.h"
#include "core/engine/approved.h"
#include "core/engine/field.h"
#include "core/engine/internal.h"
#include "core/engine/router.h"
#include "core/engine/ttl.h"
#include "core/pipeline/in_flight.h"
#include "core/pipeline/request_private.h"
#include "core/pipeline/unsupported.h"
#include "core/pipeline/verdict.h"
#include "core/pipeline/wrapping.h"
#include "core/records/identity/person.h"

/* What an unwrap passes to the request that it restarts as. Owned by the arena, and kept when the request restarts. */
struct execution {
    const char *wrapping_hash, *namespace_id, *mount_uuid;
    enum operation operation;
    const char *request, *unwrapped_by; /* JSON */
    const char *client_token;
    bool has_begun;
    const char *approved_factors; /* JSON; set once the wrapping token's revocation is committed */
    const char *spent_record;     /* JSON: the approval with its votes; set at the same time */
};

static const char *to_text(struct request *req, const json_t *value)
{
    char *text = json_format(value != NULL ? value : json_null());
    const char *copy = arena_strdup(&req->arena, text);
    json_text_free(text);
    return copy;
}

static json_t *from_text(const char *text)
{
    return must_have(json_read_exactly(text, strlen(text)));
}

/* "" if the client did not send it. */
static const char *header_text(struct request *req, const char *name)
{
    json_t *values = req->header_values != NULL ? req->header_values(req, name) : NULL;
    const char *text = arena_strdup(&req->arena, values != NULL ? json_string_value(json_array_get(values, 0)) : "");
    json_decref(values);
    return text;
}

static bool is_executing(const struct request *req)
{
    return req->pipeline->execution != NULL && req->pipeline->execution->has_begun;
}

void hold_forget(struct request *req)
{
    req->pipeline->factors = NULL;
    if (is_executing(req))
        return;
    req->pipeline->execution = NULL;
    json_decref(req->approval);
    req->approval = NULL;
}

/* ---- Authorizing ---- */

/* Why the request cannot be held, as the end of an error message: "" if the client declines. NULL if it can be. */
static const char *obstacle_to_holding(struct request *req)
{
    if (req->inline_login != NULL)
        return ", and an inline login ends before that: log in first";
    if (req->token->num_uses == -1)
        return ", and the token has no use left for executing it";
    if (req->pipeline->is_at_secondary)
        return ", which a secondary site cannot record";
    bool is_unwanted = strcmp(header_text(req, "x-coffer-no-hold"), "true") == 0 ||
                       strcmp(header_text(req, "x-coffer-optional"), "true") == 0;
    return is_unwanted || req->is_head ? "" : NULL;
}

int hold_or_deny(struct request *req, const struct acl *acl, const char *path, struct acl_verdict verdict)
{
    if (verdict.reason == ACL_NEEDS_APPROVAL && req->token->entity_id[0] == '\0')
        verdict.reason = ACL_NEEDS_ENTITY;
    if (verdict.reason != ACL_NEEDS_APPROVAL)
        return request_deny_by_acl(req, acl, path, verdict);
    assert(verdict.factors != NULL);
    const char *obstacle = is_executing(req) ? NULL : obstacle_to_holding(req);
    if (obstacle == NULL) {
        req->pipeline->factors = json_incref(verdict.factors);
        request_own(req, req->pipeline->factors);
        return OK;
    }
    int rc = request_deny_by_acl(req, acl, path, verdict);
    return fail(req, rc, "permission denied: this request needs approval by %.300s%s",
                json_str(req->denial_rule, "approval", ""), obstacle);
}

/* ---- Holding ---- */

/* Browsers can send only ASCII in a header, so it may be percent-encoded. "100% sure" is taken as it is. */
static int read_reason(struct request *req, const char **ret_reason)
{
    const char *raw = header_text(req, "x-coffer-reason");
    size_t len = strlen(raw);
    char *decoded = arena_alloc(&req->arena, len + 1);
    *ret_reason = url_unescape(raw, len, false, decoded, len + 1, &len) == OK ? decoded : raw;
    return approval_check_reason(req, *ret_reason);
}

/* Nobody should be asked to approve a request that is malformed. */
static int check_body(struct request *req)
{
    char *text = json_format(req->data);
    size_t size = strlen(text);
    json_text_free(text);
    if (size > APPROVAL_BODY_MAX)
        return fail(req, ERR_TOO_LARGE, "a request that needs approval has at most %d bytes of parameters",
                    APPROVAL_BODY_MAX);
    int rc = field_convert(req);
    return rc == OK ? unsupported_refuse(req) : rc;
}

/* The shortest of the rule's, within the max_ttl of the policy's namespace and of the root namespace. */
static int choose_ttl(struct request *req, int64_t *ret_ttl_s)
{
    const struct namespace *const limiting[] = {req->token->namespace, &namespace_top};
    const json_t *factors = req->pipeline->factors;
    int rc = OK;
    *ret_ttl_s = WRAPPING_TTL_MAX_S;
    for (size_t i = 0; i < json_array_size(factors); i++)
        *ret_ttl_s = ttl_lesser(*ret_ttl_s, json_int(json_array_get(factors, i), "ttl", 0));
    for (size_t i = 0; rc == OK && i < sizeof limiting / sizeof limiting[0]; i++) {
        int64_t max_ttl_s;
        const struct namespace *was = namespace_visit(req, limiting[i]);
        rc = approval_get_max_ttl(req, &max_ttl_s);
        namespace_visit(req, was);
        *ret_ttl_s = ttl_lesser(*ret_ttl_s, max_ttl_s);
    }
    return rc;
}

static int store_request(struct request *req, const char *reason, struct approval *ret_approval)
{
    const char *token_path = NULL;
    int64_t ttl_s;
    int rc = choose_ttl(req, &ttl_s);
    if (rc == OK)
        rc = approval_reserve(req, &token_path);
    if (rc == OK)
        rc = wrapping_issue_empty(req, req->token->namespace, token_path, ttl_s);
    if (rc == OK)
        rc = approval_create(req, json_str(req->wrap_info, "token", ""), request_guarded_path(req), reason,
                             ret_approval);
    return rc == OK ? approval_count(req, ret_approval, req->pipeline->factors) : rc;
}

/* Clients that know nothing of approvals at least print the warning. The others recognise it by held_warning. */
static int hold_request(struct request *req)
{
    struct approval approval;
    const char *reason;
    int rc = read_reason(req, &reason);
    if (rc == OK)
        rc = check_body(req);
    if (rc == OK)
        rc = store_request(req, reason, &approval);
    if (rc != OK)
        return rc;
    const char *needs = control_group_describe(&req->arena, approval.factors);
    const char *warning =
        arena_printf(&req->arena, "This request has not been executed. Unwrap the token after approval by %s.", needs);
    json_object_update_new(req->wrap_info, json_pack("{s:s, s:s}", "needs_approval", needs, "held_warning", warning));
    reply_warn(req, "%s", warning);
    approval_add_event(req, &approval, "approval/request", false);
    approval_note_for_audit(req, &approval);
    return approval_warn_if_unreachable(req, &approval);
}

/* ---- Unwrapping ---- */

bool hold_is_subject(const struct request *req)
{
    return req->pipeline->wrapping != NULL && approval_is_token(req->pipeline->wrapping);
}

bool hold_is_own_unwrap(const struct request *req)
{
    return hold_is_subject(req) && secret_equal_str(req->pipeline->wrapping->hash, req->token->hash);
}

static const char *denier_name(struct request *req, const json_t *denial)
{
    const char *name = person_name(req, json_str(denial, "entity", ""));
    return name != NULL ? name : json_str_is(denial, "entity", "") ? "a root token" : "a deleted entity";
}

static int refuse_unless_approved(struct request *req, const struct approval *approval)
{
    const json_t *denial = json_map_at(approval->record, "denial");
    switch (approval->state) {
    case APPROVAL_APPROVED:
        return OK;
    case APPROVAL_PENDING:
        return fail(req, ERR_INVALID, "request needs further approval");
    case APPROVAL_DENIED:
        req->denial_reason = "approval_denied";
        return fail(req, ERR_DENIED, "permission denied: %.100s has denied the request%s%s", denier_name(req, denial),
                    json_str_is(denial, "reason", "") ? "" : ": ", json_str(denial, "reason", ""));
    case APPROVAL_LAPSED:
        break;
    }
    req->denial_reason = "approval_lapsed";
    return fail(req, ERR_DENIED, "permission denied: the requester's token has ended, or has lost access to the path");
}

int hold_evaluate(struct request *req, struct approval *ret_approval)
{
    int rc = approval_load(req, req->pipeline->wrapping, ret_approval);
    return rc == OK ? approval_evaluate(req, ret_approval) : rc == ERR_NOTFOUND ? wrapping_refuse(req) : rc;
}

/* An unwrapper whose only credential is the wrapping token is known only by its address. */
static json_t *describe_unwrapper(const struct request *req)
{
    const json_t *record = req->recipient != NULL ? req->recipient : req->token->record;
    bool is_known = req->recipient != NULL || !approval_is_token(req->token);
    return json_pack("{s:s, s:s, s:s, s:s*}", "request_id", req->id, "display_name",
                     is_known ? json_str(record, "display_name", "") : "wrapping token", "entity_id",
                     json_str(record, "entity", ""), "remote_address", req->remote_addr);
}

static int prepare_execution(struct request *req, const struct approval *approval)
{
    const char *client_token = NULL;
    json_t *request, *unwrapper = describe_unwrapper(req);
    request_own(req, unwrapper);
    int rc = approval_load_request(req, approval, &request);
    if (rc == OK)
        rc = approval_open_token(req, request, wrapping_token_text(req), &client_token);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? wrapping_refuse(req) : rc;
    const struct execution execution = {
        .wrapping_hash = approval->token->hash,
        .namespace_id = arena_strdup(&req->arena, json_str(approval->record, "namespace_id", "")),
        .mount_uuid = arena_strdup(&req->arena, json_str(approval->record, "mount", "")),
        .operation = approval_operation(approval),
        .request = to_text(req, request),
        .unwrapped_by = to_text(req, unwrapper),
        .client_token = arena_strdup(&req->arena, client_token),
    };
    req->pipeline->execution = arena_dup(&req->arena, &execution, sizeof execution);
    return OK;
}

int hold_unwrap(struct request *req)
{
    struct approval approval;
    int rc = hold_evaluate(req, &approval);
    if (rc != OK)
        return rc;
    approval_note_for_audit(req, &approval);
    rc = refuse_unless_approved(req, &approval);
    return rc == OK ? prepare_execution(req, &approval) : rc;
}

/* ---- Executing ---- */

/* header_values must not be NULL: that marks the server's own requests, which need no client certificate. */
static json_t *no_headers(const struct request *req, const char *name)
{
    (void)req, (void)name;
    return NULL;
}

/*
 * The address stays the unwrapper's, so a token's bound CIDRs apply to whoever gets the response. The unwrapper's
 * headers are dropped, because nobody has approved them.
 */
static void take_stored_input(struct request *req, const struct execution *execution)
{
    json_t *stored = from_text(execution->request);
    json_decref(req->data);
    json_decref(req->inline_login);
    req->data = json_incref(json_object_get(stored, "data"));
    req->inline_login = NULL;
    req->header_values = no_headers;
    req->opened = 0;
    req->operation = execution->operation;
    req->client_token = execution->client_token;
    req->asked_namespace = arena_strdup(&req->arena, json_str(stored, "namespace", ""));
    req->path = req->asked_path = arena_strdup(&req->arena, json_str(stored, "path", ""));
    if (json_int(stored, "wrap_ttl", 0) > 0)
        req->wrap_ttl_s = json_int(stored, "wrap_ttl", 0);
    json_decref(stored);
}

bool hold_will_execute(const struct request *req)
{
    return req->pipeline->execution != NULL && !req->pipeline->execution->has_begun && req->rc == OK;
}

enum step_result step_execute(struct request *req)
{
    struct pipeline *pipeline = req->pipeline;
    if (!hold_will_execute(req))
        return NEXT;
    pipeline->execution->has_begun = true;
    pipeline->had_effect = request_may_have_effect(req);
    pipeline->is_handled = pipeline->is_audited = pipeline->is_counted = false;
    req->n_headers = 0;
    in_flight_remove(req); /* other threads read the ID */
    random_public_uuid(req->id);
    in_flight_add(req);
    take_stored_input(req, pipeline->execution);
    json_object_set_new(req->approval, "unwrapped_by", from_text(pipeline->execution->unwrapped_by));
    return AGAIN;
}

/* An approval is for one mount of one namespace, and either for creating or for updating. */
static int check_target(struct request *req, const struct execution *execution)
{
    if (strcmp(req->mount->uuid, execution->mount_uuid) != 0 ||
        strcmp(req->namespace->id, execution->namespace_id) != 0)
        return fail(req, ERR_INVALID, "the mount has been replaced since the request was made: ask again");
    if (req->operation == execution->operation)
        return OK;
    if (token_lookup_hash(req, execution->wrapping_hash, &(struct token *){NULL}) == ERR_DENIED)
        return wrapping_refuse(req); /* a concurrent unwrap has executed the request */
    return fail(req, ERR_INVALID, "a request to %s was approved, but now it would %s: ask again",
                operation_name(execution->operation), operation_name(req->operation));
}

static int count_and_revoke(struct request *req, const struct execution *execution, const json_t **ret_record)
{
    struct approval approval;
    struct token *token;
    int rc = token_lookup_hash(req, execution->wrapping_hash, &token);
    if (rc == OK)
        rc = approval_load(req, token, &approval);
    if (rc != OK)
        return rc == ERR_DENIED || rc == ERR_NOTFOUND ? wrapping_refuse(req) : rc;
    if ((rc = approval_count(req, &approval, req->pipeline->factors)) != OK)
        return rc;
    approval_note_for_audit(req, &approval);
    json_object_set_new(req->approval, "unwrapped_by", from_text(execution->unwrapped_by));
    *ret_record = approval.record;
    rc = refuse_unless_approved(req, &approval);
    return rc == OK ? token_revoke(req, token) : rc;
}

/*
 * One transaction has authorized the request, counts the approvals and revokes the wrapping token. So of concurrent
 * unwraps only one commits, and none does if a policy, a group or a denial got there first.
 */
static enum step_result spend_approval(struct request *req, struct execution *execution)
{
    if (request_waits_early(req) != OK) /* the commit blocks */
        return request_begin_long(req);
    const json_t *record = NULL;
    int rc = count_and_revoke(req, execution, &record);
    if (rc != OK)
        return failed(req, rc);
    const char *spent_record = to_text(req, record);
    (void)failpoint("approval.before_spend");
    rc = req->token != NULL && req->token->num_uses != 0 ? request_commit_use(req) : request_commit(req);
    if (rc != OK)
        return rc == ERR_CONFLICT ? AGAIN : failed(req, rc);
    (void)failpoint("approval.after_spend");
    req->has_committed = false;
    req->pipeline->had_effect = true;
    execution->approved_factors = to_text(req, req->pipeline->factors);
    execution->spent_record = spent_record;
    return AGAIN; /* the handler's transaction must have read the policies and the target too */
}

static bool are_approved(const struct request *req, const json_t *factors)
{
    if (!is_executing(req) || req->pipeline->execution->approved_factors == NULL)
        return false;
    json_t *approved = from_text(req->pipeline->execution->approved_factors);
    bool are_same = json_equal(approved, factors);
    json_decref(approved);
    return are_same;
}

/* The same factors may demand other approvers for another operation. */
bool hold_allows(const struct request *req, enum operation operation, const struct acl_verdict *verdict)
{
    return verdict->allowed || (verdict->reason == ACL_NEEDS_APPROVAL && operation == req->operation &&
                                are_approved(req, verdict->factors));
}

int hold_approvers_satisfy(struct request *req, const json_t *factors, const char *capability, bool *ret_satisfy)
{
    *ret_satisfy = false;
    if (!is_executing(req) || req->pipeline->execution->spent_record == NULL)
        return OK;
    /* The wrapping token is revoked. Counting needs only its namespace, which is that of the requester's token. */
    struct approval approval = {.token = req->token, .record = from_text(req->pipeline->execution->spent_record)};
    json_object_set_new(approval.record, "operation", json_string(capability));
    int rc = approval_count(req, &approval, factors);
    *ret_satisfy = rc == OK && approval.state == APPROVAL_APPROVED;
    json_decref(approval.record);
    return rc;
}

int request_approval_covers(struct request *req, enum operation operation, const char *path, const json_t *body,
                            bool *ret_covers)
{
    const char *whole = request_whole_path(req, arena_join(&req->arena, req->mount->path, path, NULL));
    const struct route *route = NULL;
    json_t *captures = NULL;
    struct acl *acl;
    *ret_covers = false;
    if (!is_executing(req) || router_match(request_routes(req), path, operation, &route, &captures) != OK)
        return OK;
    json_decref(captures);
    int rc = policy_acl(req, req->token, NULL, &acl);
    if (rc != OK)
        return rc;
    struct acl_verdict verdict = acl_decide(req, acl, &(struct acl_request){operation, whole, body, route->fields, 0});
    if (verdict.reason == ACL_NEEDS_APPROVAL && !(route->flags & ROUTE_SUDO))
        rc = hold_approvers_satisfy(req, verdict.factors, operation_name(operation), ret_covers);
    acl_unref(acl);
    return rc;
}

static enum step_result pass_approved(struct request *req, struct execution *execution)
{
    int rc = check_target(req, execution);
    if (rc != OK)
        return failed(req, rc);
    if (execution->approved_factors == NULL)
        return spend_approval(req, execution);
    if (req->pipeline->factors == NULL || are_approved(req, req->pipeline->factors))
        return NEXT;
    return failed(req, fail(req, ERR_DENIED, "permission denied: the control group has just changed: ask again"));
}

enum step_result step_hold(struct request *req)
{
    if (is_executing(req))
        return pass_approved(req, req->pipeline->execution);
    if (req->pipeline->factors == NULL)
        return NEXT;
    req->rc = hold_request(req);
    return SKIP;
}
