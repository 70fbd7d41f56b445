/* SPDX-License-Identifier: Apache-2.0 */
/* access_explain.c — why one request is allowed or refused, and what a policy's text would do. */
#include <stdio.h>
#include <string.h>

#include "base/cidr.h"
#include "base/json.h"
#include "core/engine/internal.h"
#include "core/engine/token_params.h"
#include "core/pipeline/probe.h"
#include "core/pipeline/verdict.h"
#include "core/records/identity/holder.h"
#include "core/records/namespace/namespace_former.h"
#include "core/records/policy/entity_logins.h"
#include "core/records/policy_advice/policy_findings.h"
#include "sys/access.h"

#define DRAFTS_MAX 16

#define BODY_FIELDS                                                                                                    \
    {"data", FIELD_KEPT, "The parameters of the request."},                                                            \
        {"wrap_ttl", FIELD_DURATION, "The response wrapping that the request asks for."}

const struct field sys_explain_self_fields[] = {ACCESS_REQUEST_FIELDS, BODY_FIELDS, {0}};

const struct field sys_explain_fields[] = {
    ACCESS_REQUEST_FIELDS,
    BODY_FIELDS,
    {"accessor", FIELD_STRING, "The accessor of the token that sends the request."},
    {"entity_id", FIELD_STRING, "Instead of accessor: the entity of an assumed token."},
    {"policies", FIELD_LIST,
     "Instead of accessor: the policies of an assumed token. Default: those of the entity's logins."},
    {"remote_address", FIELD_STRING, "The client's IP address. Without it, a token's bound CIDRs are not checked."},
    {"drafts", FIELD_MAP, "Up to 16 policy texts by name, which are used instead of the stored ones."},
    {0},
};

const struct field sys_lint_fields[] = {
    {"policy", FIELD_STRING, "The rules in HCL or JSON.", .flags = FIELD_MULTILINE},
    {"path", FIELD_STRING, "A path for which to return the capabilities that this policy alone grants."},
    {0},
};

/* ---- The request ---- */

/* Without a warning, "nobody can read secret/app" would mislead if reads really go to secret/data/app. */
int access_warn_of_path(struct request *req, const struct probe *probe)
{
    struct request *request = probe->request;
    struct acl *acl = NULL;
    int rc = OK;
    if (has_flag(req, ROUTE_SUDO) && namespace_is_same(request->namespace, req->namespace))
        acl = acl_new(NULL, 0, true);
    else if ((rc = policy_acl(req, req->token, NULL, &acl)) != OK)
        return rc;
    const char *mount = request->mount != NULL ? request_whole_path(request, request->mount->path) : probe->path;
    const char *mistake = policy_path_mistake(request, acl);
    if (mistake != NULL)
        reply_warn(req, "Check the path: %s.", mistake);
    else if (probe_warning(probe) != NULL && acl_touches(acl, mount))
        reply_warn(req, "%s", probe_warning(probe));
    acl_unref(acl);
    return OK;
}

static int reply_without_rule(struct request *req, bool allowed, const char *reason, const char *message)
{
    reply_data(req, json_pack("{s:b, s:s, s:s}", "allowed", allowed, "reason", reason, "message", message));
    return OK;
}

/* Makes the checks in the same order as the pipeline's steps. */
static int reply_decision(struct request *req, const struct probe *probe, struct principal *principal,
                          struct policy_drafts drafts)
{
    struct request *request = probe->request;
    json_t *data = NULL;
    if (has_flag(request, ROUTE_UNAUTH))
        return reply_without_rule(req, true, "unauthenticated", "policies do not apply to this path");
    if (request->remote_addr != NULL && token_check_address(request, &principal->token) != OK)
        return reply_without_rule(req, false, "bound_cidr", "the token may not be used from this address");
    if (!namespace_is_within(request->namespace, principal->token.namespace))
        return reply_without_rule(req, false, "namespace", "the request is outside the token's namespace");
    int rc = probe_decide(req, probe, principal, drafts,
                          has_flag(req, ROUTE_SUDO) ? acl_explain : acl_explain_to_holder, &data);
    if (rc == ERR_DENIED)
        return reply_without_rule(req, false, "entity_disabled", "the entity is disabled, revoked or deleted");
    if (rc != OK)
        return rc;
    reply_data(req, data);
    return access_warn_of_path(req, probe);
}

static int explain_request(struct request *req, const struct token *token, const char *address,
                           struct policy_drafts drafts)
{
    struct principal principal = {.kind = PRINCIPAL_TOKEN, .token = *token};
    const struct probe_options options = {.operation = field_str(req, "operation", "read"),
                                          .path = field_str(req, "path", ""),
                                          .data = field_json(req, "data"),
                                          .wrap_ttl_s = field_int(req, "wrap_ttl", 0),
                                          .token = &principal.token};
    struct probe probe;
    int rc = probe_open(req, &options, &probe);
    if (rc == OK) {
        probe.request->remote_addr = address;
        rc = reply_decision(req, &probe, &principal, drafts);
    }
    probe_close(&probe);
    return rc;
}

/* ---- For the caller ---- */

static bool has_rule_for_route(struct request *req, const struct acl *acl)
{
    return (acl_capabilities_if_approved(req, acl, request_whole_path(req, req->path), false) & CAP_UPDATE) != 0;
}

/*
 * Allows callers that may read their own policy rules, as well as those with a rule for this path. Existing `default`
 * policies grant the former, but were stored without a rule for this path.
 */
int sys_policies_explain_self(struct request *req)
{
    struct acl *acl = NULL;
    int rc = request_takes_time(req);
    if (rc == OK)
        rc = policy_acl(req, req->token, NULL, &acl);
    if (rc == OK && !request_may_see_rules(req, acl) && !has_rule_for_route(req, acl))
        rc = request_deny_by_policy(req, "no_rule");
    acl_unref(acl);
    return rc == OK ? explain_request(req, req->token, NULL, (struct policy_drafts){0}) : rc;
}

/* ---- For somebody else ---- */

static int parse_drafts(struct request *req, struct policy_drafts *drafts)
{
    const char *name;
    json_t *text;
    json_object_foreach(field_json(req, "drafts"), name, text) {
        if (drafts->n == DRAFTS_MAX || !json_is_string(text))
            return fail(req, ERR_INVALID, "drafts must map at most %d names to policy texts", DRAFTS_MAX);
        const struct policy_record record = {.name = name, .text = json_string_value(text)};
        int rc = policy_draft(req, &record, &drafts->policies[drafts->n]);
        if (rc != OK)
            return rc;
        drafts->n++;
    }
    return OK;
}

static int explain_accessor(struct request *req, struct policy_drafts drafts)
{
    const char *address = field_str(req, "remote_address", NULL);
    struct token *token;
    if (address != NULL && (!cidr_is_valid(address) || strchr(address, '/') != NULL))
        return fail(req, ERR_INVALID, "remote_address must be an IP address");
    int rc = token_lookup_accessor(req, field_str(req, "accessor", ""), &token);
    if (rc == ERR_INVALID)
        return reply_without_rule(req, false, "token_invalid", "no valid token of this namespace has this accessor");
    if (rc == OK && address == NULL && json_array_size(token->bound_cidrs) > 0)
        reply_warn(req, "The token is bound to CIDRs, which were not checked: no remote address was given.");
    return rc == OK ? explain_request(req, token, address, drafts) : rc;
}

static int check_entity(struct request *req, const char *id)
{
    const json_t *entity;
    int rc = namespace_owns_name(req, id) ? holder_find(req, id, &entity) : ERR_NOTFOUND;
    return rc == ERR_NOTFOUND ? fail(req, ERR_INVALID, "no entity of this namespace has this ID") : rc;
}

/* Ranks an answer: 2 if the request is allowed, 1 if it needs approval, and 0 if it is refused. */
static int rank_of(const json_t *answer)
{
    return json_flag(answer, "allowed", false) ? 2 : json_str_is(answer, "reason", "needs_approval");
}

/* Each login gives a token of its own, so a denial by one does not bind another. Answers for the one that gets most. */
static int explain_logins(struct request *req, struct token *token, struct policy_drafts drafts)
{
    struct entity_logins logins;
    json_t *best = NULL;
    const size_t n_warnings = json_array_size(req->warnings);
    int rc = entity_logins_load(req, token->entity_id, &logins);
    for (size_t i = 0; rc == OK && i < json_array_size(logins.known); i++) {
        const json_t *login = json_array_get(logins.known, i);
        token->policies = json_list_at(login, "policies");
        while (json_array_size(req->warnings) > n_warnings) /* each answer warns of the same path */
            json_array_remove(req->warnings, n_warnings);
        if ((rc = explain_request(req, token, NULL, drafts)) != OK)
            return rc;
        json_object_set(reply_tree(req), "login", json_object_get(login, "path"));
        if (best == NULL || rank_of(reply_tree(req)) > rank_of(best))
            request_own(req, best = json_incref(reply_tree(req)));
    }
    if (rc == OK && best == NULL)
        rc = explain_request(req, token, NULL, drafts);
    else if (rc == OK)
        reply_data(req, json_incref(best));
    for (size_t i = 0; rc == OK && i < json_array_size(logins.uncertain); i++)
        reply_warn(req, "A login at %s can have policies that are not included. Ask about a token for those.",
                   json_string_value(json_array_get(logins.uncertain, i)));
    return rc;
}

static int explain_assumed_token(struct request *req, struct policy_drafts drafts)
{
    const json_t *given = field_json(req, "policies");
    struct token token = {.namespace = req->namespace, .entity_id = field_str(req, "entity_id", "")};
    int rc = field_given(req, "entity_id") ? check_entity(req, token.entity_id) : OK;
    if (rc != OK)
        return rc;
    snprintf(token.hash, sizeof token.hash, "assumed%s", namespace_suffix(req));
    token.policies = given != NULL ? token_policies_clean(given) : json_pack("[s]", "default");
    request_own(req, token.policies);
    return given == NULL ? explain_logins(req, &token, drafts) : explain_request(req, &token, NULL, drafts);
}

int sys_policies_explain(struct request *req)
{
    struct policy *parsed[DRAFTS_MAX] = {0};
    struct policy_drafts drafts = {.policies = parsed};
    bool is_assumed = field_given(req, "entity_id") || field_given(req, "policies");
    if (is_assumed == field_given(req, "accessor"))
        return fail(req, ERR_INVALID, "give either accessor, or one or both of entity_id and policies");
    int rc = request_takes_time(req);
    if (rc == OK)
        rc = parse_drafts(req, &drafts);
    if (rc == OK)
        rc = is_assumed ? explain_assumed_token(req, drafts) : explain_accessor(req, drafts);
    while (drafts.n > 0)
        policy_unref(parsed[--drafts.n]);
    return rc;
}

/* ---- Linting a policy text ---- */

static int lint_policy(struct request *req)
{
    const struct policy_record record = {.name = "draft", .text = field_str(req, "policy", "")};
    const char *path = field_str(req, "path", NULL);
    struct policy_findings findings;
    struct policy *policy;
    int rc = policy_findings(req, &record, &findings);
    if (rc == OK)
        rc = policy_draft(req, &record, &policy);
    if (rc != OK)
        return rc;
    json_t *data = json_pack("{s:O}", "findings", findings.warnings);
    if (path != NULL)
        json_object_update_new(data, policy_draft_access(req, policy, path + (path[0] == '/')));
    policy_unref(policy);
    reply_data(req, data);
    return OK;
}

/* Linting reveals nothing that the caller cannot read elsewhere, so access to any policy is enough. */
int sys_policies_lint(struct request *req)
{
    struct acl *acl = NULL;
    int rc = request_takes_time(req);
    if (rc == OK)
        rc = policy_acl(req, req->token, NULL, &acl);
    if (rc == OK && !acl_touches(acl, request_whole_path(req, "sys/policies/acl/")) && !has_rule_for_route(req, acl))
        rc = request_deny_by_policy(req, "no_rule");
    if (rc == OK)
        rc = lint_policy(req);
    acl_unref(acl);
    return rc;
}
