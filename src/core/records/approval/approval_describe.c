/* SPDX-License-Identifier: Apache-2.0 */
/* approval_describe.c — a held request for responses, events and the audit log. */
#include "base/clock.h"
#include "base/json.h"
#include "base/text.h"
#include "config/control_group.h"
#include "core/context/core_private.h"
#include "core/engine/event.h"
#include "core/records/approval/approval.h"
#include "core/records/identity/holder.h"
#include "core/records/identity/person.h"

#define NS_PER_S INT64_C(1000000000)

const char *approval_state_name(enum approval_state state)
{
    static const char *const names[] = {[APPROVAL_PENDING] = "pending",
                                        [APPROVAL_APPROVED] = "approved",
                                        [APPROVAL_DENIED] = "denied",
                                        [APPROVAL_LAPSED] = "lapsed"};
    return names[state];
}

const char *approval_entity_name(struct request *req, const json_t *origin)
{
    const char *id = json_str(origin, "entity", "");
    const json_t *entity;
    return id[0] != '\0' && holder_find(req, id, &entity) == OK ? json_str(entity, "name", "") : "";
}

/* NULL if there is none. */
static json_t *describe_denial(struct request *req, const json_t *denial)
{
    if (denial == NULL)
        return NULL;
    const char *id = json_str(denial, "entity", "");
    return json_pack("{s:s, s:s, s:s*, s:s, s:o}", "entity_id", id, "entity_name", approval_entity_name(req, denial),
                     "person_name", person_name(req, id), "reason", json_str(denial, "reason", ""), "time",
                     text_time(json_int(denial, "time", 0) * NS_PER_S));
}

static json_t *describe_requester(struct request *req, const json_t *record)
{
    const json_t *requester = json_map_at(record, "requester");
    const char *id = json_str(requester, "entity", "");
    return json_pack("{s:s, s:s, s:s*, s:s, s:s}", "entity_id", id, "entity_name", approval_entity_name(req, requester),
                     "person_name", person_name(req, id), "display_name", json_str(requester, "display_name", ""),
                     "remote_address", json_str(record, "remote_address", ""));
}

json_t *approval_describe(struct request *req, const struct approval *approval)
{
    const json_t *record = approval->record;
    const struct token *token = approval->token;
    return json_pack(
        "{s:s, s:s, s:b, s:s, s:s, s:s, s:o, s:o, s:o, s:s, s:O, s:O, s:o?}", "accessor", token->accessor, "state",
        approval_state_name(approval->state), "approved", approval->state == APPROVAL_APPROVED, "request_operation",
        json_str(record, "operation", ""), "request_path", json_str(record, "path", ""), "reason",
        json_str(record, "reason", ""), "requester", describe_requester(req, record), "creation_time",
        text_time(token->created_s * NS_PER_S), "expire_time", text_time(clock_ns_of_s(token->expires_s)), "needs",
        control_group_describe(&req->arena, approval->factors), "factors", approval->factors, "authorizations",
        approval->approvers, "denial", describe_denial(req, json_map_at(record, "denial")));
}

/* The event's path contains that of the request, so that a policy can let a bot see only some. */
void approval_add_event(struct request *req, const struct approval *approval, const char *type, bool by_caller)
{
    const json_t *record = approval->record, *denial = json_map_at(record, "denial");
    const char *path = json_str(record, "path", "");
    const struct event_field fields[] = {
        {"accessor", approval->token->accessor},
        {"request_operation", json_str(record, "operation", "")},
        {"request_path", path},
        {"requester", approval_entity_name(req, json_map_at(record, "requester"))},
        {"reason", json_str(denial != NULL ? denial : record, "reason", "")},
        {"needs", control_group_describe(&req->arena, approval->factors)},
        {"state", approval_state_name(approval->state)},
        {"by", by_caller ? approval_entity_name(req, req->token->record) : NULL},
        {0},
    };
    const struct namespace *was = namespace_visit(req, approval->token->namespace);
    event_add(req, &(struct event_draft){.type = type,
                                         .path = arena_join(&req->arena, "sys/approvals/", path, NULL),
                                         .has_full_paths = true,
                                         .modified = true,
                                         .mount = req->core->system_mount,
                                         .fields = fields});
    namespace_visit(req, was);
}

int approval_warn_if_unreachable(struct request *req, const struct approval *approval)
{
    json_t *factor;
    size_t i;
    json_array_foreach(approval->factors, i, factor) {
        int64_t n;
        int rc = approval_count_candidates(req, approval, factor, &n);
        if (rc != OK)
            return rc;
        if (n < json_int(factor, "approvals", 0))
            reply_warn(
                req,
                "This request cannot be approved yet: the factor \"%s\" needs %lld, and its groups have %lld who "
                "may approve. Check their names and members.",
                json_str(factor, "name", ""), (long long)json_int(factor, "approvals", 0), (long long)n);
    }
    return OK;
}

void approval_note_for_audit(struct request *req, const struct approval *approval)
{
    const json_t *record = approval->record;
    json_decref(req->approval);
    req->approval = json_pack("{s:s, s:s, s:s, s:o, s:O, s:o*}", "state", approval_state_name(approval->state),
                              "request_id", json_str(record, "request_id", ""), "reason",
                              json_str(record, "reason", ""), "requester", describe_requester(req, record), "approvers",
                              approval->approvers, "denial", describe_denial(req, json_map_at(record, "denial")));
}
