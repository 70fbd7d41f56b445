/* SPDX-License-Identifier: Apache-2.0 */
/* approvals.c — sys/control-group/ as Vault and OpenBao have it, its configuration, and the inbox at sys/approvals/. */
#include "sys/approvals.h"

#include <string.h>

#include "base/json.h"
#include "core/engine/field.h"
#include "core/pipeline/probe.h"
#include "core/pipeline/verdict.h"
#include "core/records/approval/approval.h"
#include "core/records/audit/audit.h"
#include "core/records/identity/holder.h"
#include "core/records/identity/person.h"
#include "core/records/identity/registry.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace_former.h"
#include "core/records/policy/principal.h"

#define ACCESSOR_FIELD {"accessor", FIELD_STRING, "The accessor of the held request's wrapping token."}
#define HIDDEN_VALUE   "(hidden: you may not read this path)"

const struct field sys_approval_fields[] = {ACCESSOR_FIELD, {0}};
const struct field sys_approval_deny_fields[] = {
    ACCESSOR_FIELD,
    {"reason", FIELD_LINE, "Why, for the requester and the audit log."},
    {0},
};
const struct field sys_control_group_config_fields[] = {
    {"max_ttl", FIELD_DURATION, "The longest that a request is held, whatever its policy says; 0 for no limit."},
    {0},
};

/* ---- Finding a request ---- */

/* A token of a parent namespace may be used here, and its requests are held there. */
static int find_token(struct request *req, const char *accessor, struct token **ret_token)
{
    const struct namespace *was = namespace_visit_of(req, namespace_current_name(req, accessor));
    int rc = namespace_is_within(was, req->namespace) ? token_lookup_accessor(req, accessor, ret_token) : ERR_INVALID;
    namespace_visit(req, was);
    return rc == ERR_INVALID ? fail(req, ERR_INVALID, "invalid accessor") : rc;
}

static int find_approval(struct request *req, struct approval *ret_approval, struct approval_role *ret_role)
{
    const char *accessor = field_str(req, "accessor", "");
    struct token *token = NULL;
    int rc = accessor[0] != '\0' ? find_token(req, accessor, &token) : fail(req, ERR_INVALID, "missing accessor");
    if (rc == OK && (rc = approval_load(req, token, ret_approval)) == ERR_NOTFOUND)
        return fail(req, ERR_INVALID, "invalid wrapping token");
    if (rc == OK)
        rc = approval_evaluate(req, ret_approval);
    return rc == OK ? approval_role_of_caller(req, ret_approval, ret_role) : rc;
}

/* A root token could join any group, but only in its own namespace and those below. */
static bool may_see(const struct request *req, const struct approval *approval, const struct approval_role *role)
{
    return role->is_requester || role->may_approve ||
           (req->token->is_root && namespace_is_within(approval->token->namespace, req->token->namespace));
}

static int refuse_outsider(struct request *req)
{
    req->denial_reason = "not_an_approver";
    return fail(req, ERR_DENIED, "permission denied: you have not made this request, and may not approve it");
}

/* ---- The caller's policies. The inbox needs no rule, so it asks for those of sys/control-group/ itself ---- */

static int has_rule_in(struct request *req, const struct namespace *namespace, const char *path, const json_t *body,
                       bool *ret_has)
{
    const struct namespace *was = namespace_visit(req, namespace);
    int rc = request_would_be_allowed(req, OP_UPDATE, path, body, ret_has);
    namespace_visit(req, was);
    return rc;
}

/* Those routes find a request both from the namespace that the caller has addressed, and from that of its token. */
static int has_rule(struct request *req, const struct approval *approval, const char *path, bool *ret_has)
{
    json_t *body = json_pack("{s:s}", "accessor", approval->token->accessor);
    int rc = has_rule_in(req, req->namespace, path, body, ret_has);
    if (rc == OK && !*ret_has)
        rc = has_rule_in(req, req->token->namespace, path, body, ret_has);
    json_decref(body);
    return rc;
}

/* Other tokens of the same entity may have been made for a job that is to see no secret. */
static int may_see_body(struct request *req, const struct approval *approval, bool *ret_may)
{
    *ret_may = approval_is_by_caller(req, approval);
    return *ret_may ? OK : has_rule(req, approval, "control-group/request", ret_may);
}

/*
 * ---- A secret's values. Clients write a whole secret to change one key, to roll it back or to copy it, so a held
 * write may contain stored values. All values are hidden: hiding only those that are stored would confirm guesses ----
 */

/* Returns a new reference. A null stays, because it tells that a patch removes the key. */
static json_t *hidden(json_t *value)
{
    return json_is_null(value) ? json_null() : json_string(HIDDEN_VALUE);
}

static json_t *with_hidden_members(json_t *object)
{
    json_t *shown = json_object(), *value;
    const char *key;
    json_object_foreach(object, key, value)
        json_object_set_new_nocheck(shown, key, hidden(value));
    return shown;
}

static json_t *without_secret(const struct route *route, const char *secret_field, json_t *body)
{
    json_t *shown = with_hidden_members(body), *value;
    const char *name;
    json_object_foreach(body, name, value) {
        if (field_find(route->fields, name) == NULL)
            continue;
        if (strcmp(name, secret_field) != 0)
            json_object_set(shown, name, value);
        else if (json_is_object(value))
            json_object_set_new(shown, name, with_hidden_members(value));
    }
    return shown;
}

/* Returns a new reference. If the path no longer leads to the request's mount, any parameter may be a secret. */
static json_t *body_for_non_reader(struct request *req, const struct approval *approval, json_t *body)
{
    const struct probe_options options = {.operation = json_str(approval->record, "operation", ""),
                                          .path = json_str(approval->record, "path", "")};
    struct probe probe;
    const struct namespace *was = namespace_visit(req, approval->token->namespace);
    bool is_routed = probe_open(req, &options, &probe) == OK && probe.request->route != NULL &&
                     json_str_is(approval->record, "mount", probe.request->mount->uuid);
    namespace_visit(req, was);
    req->err = (struct err){0};
    const char *secret_field = is_routed ? probe.request->mount->engine->secret_field : NULL;
    json_t *shown = !is_routed             ? with_hidden_members(body)
                    : secret_field != NULL ? without_secret(probe.request->route, secret_field, body)
                                           : json_incref(body);
    probe_close(&probe);
    return shown;
}

/* Replaces *body by what the caller may see of it, which the request owns. */
static int hide_unreadable_values(struct request *req, const struct approval *approval, json_t **body)
{
    bool may_see_values = approval_is_by_caller(req, approval) || !operation_writes(approval_operation(approval));
    int rc = may_see_values ? OK : approval_caller_may_read(req, approval, &may_see_values);
    if (rc == OK && !may_see_values) {
        *body = body_for_non_reader(req, approval, *body);
        request_own(req, *body);
    }
    return rc;
}

/* ---- Showing ---- */

/* Adds to the object `data`. */
static int describe_for_caller(struct request *req, const struct approval *approval, const struct approval_role *role,
                               json_t *data)
{
    bool can_approve = approval->state == APPROVAL_PENDING && role->may_approve && !role->has_approved;
    int rc = can_approve ? has_rule(req, approval, "control-group/authorize", &can_approve) : OK;
    json_object_update_new(data, approval_describe(req, approval));
    json_object_update_new(data, json_pack("{s:b, s:b}", "own", role->is_requester, "can_approve", can_approve));
    return rc;
}

/* OpenBao spells it "ID", and Vault "id". */
static json_t *describe_identity(const struct request *req, const json_t *record)
{
    const char *id = json_str(record, "id", "");
    return json_pack("{s:s, s:s, s:s, s:s}", "ID", id, "id", id, "name", json_str(record, "name", ""), "namespace_id",
                     req->namespace->id);
}

/* The name of an AppRole's alias is its role ID, which is a credential. */
static int add_alias(struct request *req, const struct mount_table *mounts, const char *id, json_t *aliases)
{
    const json_t *alias;
    int rc = registry_get_shared(req, ENTITY_ALIAS, id, &alias);
    const struct mount *mount = rc == OK ? mount_table_by_accessor(mounts, json_str(alias, "accessor", "")) : NULL;
    if (mount == NULL)
        return rc;
    json_t *shown = describe_identity(req, alias);
    json_object_update_new(shown,
                           json_pack("{s:s, s:s}", "mount_type", mount->type, "mount_accessor", mount->accessor));
    if (!alias_is_public(mount))
        json_object_set_new(shown, "name", json_string(""));
    json_array_append_new(aliases, shown);
    return OK;
}

static int add_entity(struct request *req, const json_t *entity, json_t *data)
{
    const json_t *ids = json_list_at(entity, "aliases");
    json_t *shown = describe_identity(req, entity), *aliases = json_array();
    struct mount_table *mounts = NULL;
    json_object_set_new(shown, "aliases", aliases);
    json_object_set_new(data, "request_entity", shown);
    int rc = mount_table_get(req, &mounts);
    for (size_t i = 0; rc == OK && i < json_array_size(ids); i++)
        rc = add_alias(req, mounts, json_string_value(json_array_get(ids, i)), aliases);
    mount_table_unref(mounts);
    return rc;
}

static int add_requester(struct request *req, const struct approval *approval, json_t *data)
{
    const char *id = json_str(json_map_at(approval->record, "requester"), "entity", "");
    const struct namespace *was = namespace_visit(req, approval->token->namespace);
    const json_t *entity;
    int rc = namespace_owns_name(req, id) ? holder_find(req, id, &entity) : ERR_NOTFOUND;
    if (rc == OK)
        rc = add_entity(req, entity, data);
    namespace_visit(req, was);
    return rc == ERR_NOTFOUND ? OK : rc;
}

static int add_body(struct request *req, const struct approval *approval, bool is_shown, json_t *data)
{
    json_t *request;
    int rc = approval_load_request(req, approval, &request);
    if (rc != OK)
        return rc;
    json_t *body = json_object_get(request, "data");
    json_t *redacted = audit_redact_request(req->core, json_str(approval->record, "path", ""), body);
    if (redacted != NULL) {
        request_own(req, redacted);
        body = redacted;
    }
    if (is_shown && (rc = hide_unreadable_values(req, approval, &body)) != OK)
        return rc;
    json_object_set(data, "request_data", json_object_size(body) > 0 && is_shown ? body : json_null());
    if (json_object_size(body) > 0 && !is_shown)
        json_object_set_new(data, "request_data_hidden", json_true());
    return OK;
}

static int show_request(struct request *req, bool has_rule_for_body)
{
    struct approval approval;
    struct approval_role role;
    bool shows_body = has_rule_for_body;
    int rc = find_approval(req, &approval, &role);
    if (rc != OK || !may_see(req, &approval, &role))
        return rc != OK ? rc : refuse_outsider(req);
    if (!shows_body && (rc = may_see_body(req, &approval, &shows_body)) != OK)
        return rc;
    json_t *data = json_object();
    reply_data(req, data);
    rc = describe_for_caller(req, &approval, &role, data);
    if (rc == OK)
        rc = add_requester(req, &approval, data);
    return rc == OK ? add_body(req, &approval, shows_body, data) : rc;
}

int sys_control_group_request(struct request *req)
{
    return show_request(req, true);
}

int sys_approval_lookup(struct request *req)
{
    return show_request(req, false);
}

struct inbox {
    const struct namespace *addressed;
    json_t *key_info;
};

static int add_if_visible(struct request *req, struct approval *approval, void *arg)
{
    const struct inbox *inbox = arg;
    struct approval_role role;
    int rc = request_in_time(req);
    if (rc == OK)
        rc = approval_evaluate(req, approval);
    if (rc == OK)
        rc = approval_role_of_caller(req, approval, &role);
    if (rc != OK || !may_see(req, approval, &role))
        return rc;
    json_t *data = json_object();
    json_object_set_new(inbox->key_info, approval->token->accessor, data);
    const struct namespace *was = namespace_visit(req, inbox->addressed);
    rc = describe_for_caller(req, approval, &role, data);
    namespace_visit(req, was);
    return rc;
}

/* Unlike other lists, an empty inbox is no 404: that is what a server without approvals answers. */
int sys_approvals_list(struct request *req)
{
    json_t *key_info = json_object(), *keys = json_array(), *unused;
    const char *accessor;
    bool may_see_any = req->token->is_root || req->token->entity_id[0] != '\0';
    const struct namespace *was = namespace_visit(req, req->token->is_root ? req->namespace : req->token->namespace);
    int rc = may_see_any ? approval_each(req, add_if_visible, &(struct inbox){was, key_info}) : OK;
    namespace_visit(req, was);
    json_object_foreach(key_info, accessor, unused)
        json_array_append_new(keys, json_string(accessor));
    reply_data(req, json_pack("{s:o, s:o}", "keys", json_list_sorted(keys), "key_info", key_info));
    json_decref(keys);
    return rc;
}

/* ---- Approving and denying ---- */

static int check_open(struct request *req, const struct approval *approval)
{
    if (approval->state == APPROVAL_DENIED)
        return fail(req, ERR_INVALID, "the request has been denied");
    if (approval->state == APPROVAL_LAPSED)
        return fail(req, ERR_INVALID, "the requester's token has ended, or has lost access to the path");
    return OK;
}

/* These are 400, although OpenBao answers 500: Go's clients would repeat the request. */
static int check_approver(struct request *req, const struct approval_role *role)
{
    if (req->token->entity_id[0] == '\0')
        return fail(req, ERR_INVALID, "empty entity ID");
    if (role->is_initiator && !role->may_approve)
        return fail(req, ERR_INVALID, "token owner cannot be approver");
    if (role->is_delegated)
        return fail(req, ERR_INVALID, "a token that somebody else has created cannot approve: log in yourself");
    return role->has_approved ? fail(req, ERR_INVALID, "approver has already authorized") : OK;
}

static int add_approval(struct request *req, struct approval *approval)
{
    int rc = check_open(req, approval);
    if (rc == OK)
        rc = approval_add_vote(req, approval);
    if (rc == OK)
        rc = approval_count(req, approval, approval->factors);
    if (rc != OK)
        return rc;
    approval_add_event(req, approval, "approval/approve", true);
    approval_note_for_audit(req, approval);
    return OK;
}

int sys_approval_authorize(struct request *req)
{
    struct approval approval;
    struct approval_role role;
    int rc = find_approval(req, &approval, &role);
    if (rc != OK || (rc = check_approver(req, &role)) != OK)
        return rc;
    if (role.may_approve)
        rc = add_approval(req, &approval);
    else
        reply_warn(req, "Nothing was recorded: you are in none of the groups that may approve this request.");
    reply_data(req, json_pack("{s:b}", "approved", approval.state == APPROVAL_APPROVED));
    return rc;
}

/* Another login of the requester may withdraw a request, but a token that has nothing to do with it may not. */
static int may_withdraw(struct request *req, const struct approval *approval, bool *ret_may)
{
    int rc = may_see_body(req, approval, ret_may);
    return rc == OK && !*ret_may ? approval_caller_could_ask(req, approval, ret_may) : rc;
}

/* Whoever may approve may deny, so that imported policies need no new rule. */
static int check_may_deny(struct request *req, const struct approval *approval, const struct approval_role *role)
{
    bool is_allowed = false;
    if (!may_see(req, approval, role))
        return refuse_outsider(req);
    int rc = role->is_requester ? may_withdraw(req, approval, &is_allowed) : OK;
    if (rc == OK && !is_allowed)
        rc = has_rule(req, approval, "control-group/authorize", &is_allowed);
    if (rc == OK && !is_allowed)
        return fail(req, ERR_DENIED, "permission denied: denying needs \"update\" on sys/control-group/authorize");
    return rc;
}

int sys_approval_deny(struct request *req)
{
    const char *reason = field_str(req, "reason", "");
    struct approval approval;
    struct approval_role role;
    int rc = find_approval(req, &approval, &role);
    if (rc != OK || (rc = check_may_deny(req, &approval, &role)) != OK)
        return rc;
    rc = approval.state == APPROVAL_LAPSED ? OK : check_open(req, &approval);
    if (rc == OK)
        rc = approval_check_reason(req, reason);
    if (rc != OK || (rc = approval_set_denial(req, &approval, reason)) != OK)
        return rc;
    approval_add_event(req, &approval, "approval/deny", true);
    approval_note_for_audit(req, &approval);
    return OK;
}

/* ---- sys/config/control-group ---- */

int sys_control_group_config_read(struct request *req)
{
    int64_t max_ttl_s;
    int rc = approval_get_max_ttl(req, &max_ttl_s);
    if (rc == OK)
        reply_data(req, json_pack("{s:I}", "max_ttl", (json_int_t)max_ttl_s));
    return rc;
}

int sys_control_group_config_write(struct request *req)
{
    return field_given(req, "max_ttl") ? approval_set_max_ttl(req, field_int(req, "max_ttl", 0)) : OK;
}

int sys_control_group_config_delete(struct request *req)
{
    return approval_set_max_ttl(req, 0);
}
