/* SPDX-License-Identifier: Apache-2.0 */
/*
 * request_enter.c — the steps up to the handler's door: where the request is answered, what it is for, who asks, and
 * whether they may.
 */
#include <assert.h>
#include <string.h>

#include "base/json.h"
#include "core/context/core_private.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "core/records/policy/policy.h"
#include "core/records/policy/salvage_lock.h"
#include "core/engine/external.h"
#include "core/engine/field.h"
#include "core/pipeline/request_hold.h"
#include "core/pipeline/request_private.h"
#include "core/engine/router.h"
#include "core/pipeline/wrapping.h"
#include "core/records/site/operation_token.h"
#include "core/records/token/token.h"
#include "core/engine/denial.h"
#include "core/pipeline/verdict.h"

/* What has no envelope has no sentence either when it is asked otherwise. sys/health/ is a list of sys/health. */
static bool is_silent_path(struct request *req, const struct route *routes, const char *path)
{
    size_t len = strlen(path);
    if (len > 0 && path[len - 1] == '/' && operation_lists(req->operation))
        path = arena_printf(&req->arena, "%.*s", (int)len - 1, path);
    return route_has_path(routes, path, ROUTE_LOCAL) && route_has_path(routes, path, ROUTE_PLAIN | ROUTE_RESCUES) &&
           !route_has_path(routes, path, ROUTE_OPENABLE);
}

enum step_result step_local(struct request *req)
{
    const struct mount *sys = req->core->system_mount;
    if (sys == NULL || strncmp(req->path, "sys/", 4) != 0 || req->operation == OP_HELP)
        return NEXT;
    const struct route *route;
    json_t *captures;
    int rc = router_match(sys->engine->routes, req->path + 4, req->operation, &route, &captures);
    if (rc != OK && is_silent_path(req, sys->engine->routes, req->path + 4))
        return failed(req, fail(req, ERR_UNSUPPORTED, "%s", ""));
    if (rc != OK)
        return NEXT;
    if (route->flags & ROUTE_LOCAL) {
        req->route = route;
        req->mount = sys;
        req->mount_relative = req->path + 4;
        req->captures = captures;
        if ((route->flags & ROUTE_OPENABLE & req->opened) != 0)
            req->extra_flags = ROUTE_UNAUTH | ROUTE_NO_AUDIT;
    } else {
        json_decref(captures);
    }
    return NEXT;
}

static void redirect_to(struct request *req, const char *api_addr)
{
    /* Only the path that was asked for is given back, never a parameter's meaning. */
    req->redirect = arena_printf(&req->arena, "%s/v1/%s%s%s", api_addr, req->raw_path, req->query != NULL ? "?" : "",
                                 req->query != NULL ? req->query : "");
}

/* Not while leadership is handed over: what has begun ends first, and nothing new begins. */
static bool take_on(struct request *req)
{
    struct core *core = req->core;
    if (req->pipeline->is_taken_on || has_flag(req, ROUTE_LOCAL))
        return true;
    atomic_fetch_add(&core->n_taken_on, 1); /* before the look: who hands over looks in the other order */
    req->pipeline->is_taken_on = true;
    if (atomic_load(&core->hands_over))
        request_let_go(req);
    return req->pipeline->is_taken_on;
}

void request_let_go(struct request *req)
{
    if (req->pipeline->is_taken_on)
        atomic_fetch_sub(&req->core->n_taken_on, 1);
    req->pipeline->is_taken_on = false;
}

static void asked(void *arg, int rc, uint64_t index)
{
    struct request *req = arg;
    (void)index;
    req->pipeline->asked = rc == OK ? ASKED_LEADS : ASKED_LEADS_NOT;
    req->resume(req);
}

/*
 * Whoever answers must lead now. Mostly that is known; when it is not (the node was busy, or stood still), the others
 * are asked before anybody is turned away.
 */
static enum step_result stand_as_leader(struct request *req)
{
    struct cluster *cluster = req->core->cluster;
    if (req->pipeline->asked == ASKED_NOT) {
        request_take_epoch(req);
        if (cluster_leads(cluster, req->epoch))
            return NEXT;
        timing_pause(&req->timing, TIMING_WAITING);
        cluster_read(cluster, req->epoch, asked, req);
        return WAIT;
    }
    bool leads = req->pipeline->asked == ASKED_LEADS;
    req->pipeline->asked = ASKED_NOT;
    return leads ? NEXT : FAIL;
}

enum step_result step_standing(struct request *req)
{
    struct core *core = req->core;
    if (is_bare(req))
        return NEXT;
    switch (core_standing(core)) {
    case CORE_UNINITIALIZED:
    case CORE_SEALED:
        return failed(req, fail(req, ERR_SEALED, "Vault is sealed"));
    case CORE_STANDBY:
        if (has_flag(req, ROUTE_LOCAL) && !has_flag(req, ROUTE_AT_LEADER))
            return NEXT;
        break;
    case CORE_SECONDARY:
    case CORE_ACTIVE: {
        enum step_result result = stand_as_leader(req);
        if (result == WAIT || (result == NEXT && take_on(req)))
            return result;
        break;
    }
    }
    struct cluster_status status;
    cluster_status(core->cluster, &status);
    if (status.leader_api_addr[0] != '\0' && strcmp(status.leader_id, core->options.node_id) != 0 &&
        !req->pipeline->had_effect)
        redirect_to(req, status.leader_api_addr);
    return failed(req, fail(req, ERR_STANDBY, "no active Vault instance found"));
}

enum step_result step_begin(struct request *req)
{
    if (is_bare(req))
        return NEXT;
    int rc = request_begin_txn(req);
    return rc == OK ? NEXT : failed(req, rc);
}

/* Specific rows stand before wide ones: "namespaces/a/seal" fits that for reading any namespace too. */
static bool is_more_specific(const struct route *route, const struct route *other)
{
    return route < other && route->operation != OP_LIST && strcmp(route->path, other->path) != 0;
}

/* Help is about a path, whatever can be done there. */
static void match_help(struct request *req)
{
    static const enum operation any[] = {OP_HELP, OP_READ, OP_UPDATE, OP_LIST, OP_DELETE};
    const struct route *best = NULL;
    for (size_t i = 0; i < sizeof any / sizeof any[0]; i++) {
        const struct route *route = router_find(request_routes(req), req->mount_relative, any[i]);
        if (route != NULL && (best == NULL || is_more_specific(route, best)))
            best = route;
    }
    req->pipeline->route_rc = router_route(req, best != NULL ? best->operation : OP_HELP);
}

/* Only looks: what it found wrong is said after the caller has proved that it may know (authorize). */
enum step_result step_route(struct request *req)
{
    if (has_flag(req, ROUTE_LOCAL))
        return NEXT;
    req->pipeline->rule_spelling = NULL;
    int rc = mount_table_get(req, &req->mounts);
    if (rc != OK)
        return failed(req, rc);
    req->mount = mount_table_find(req->mounts, req->path);
    if (req->pipeline->is_at_secondary && (rc = secondary_check_route(req)) != OK)
        return failed(req, rc);
    if (req->mount == NULL || req->mount->engine == NULL || req->mount->is_tainted) {
        req->pipeline->route_rc = ERR_NOTFOUND;
        return NEXT;
    }
    bool may_wait = req->resume != NULL; /* a preview does not */
    if (req->mount->plugin != NULL && may_wait && req->mount->engine->external->prepare(req) != OK)
        return request_begin_long(req);
    size_t below = strlen(req->mount->path);
    req->mount_relative = strlen(req->path) >= below ? req->path + below : "";
    if (req->operation == OP_HELP)
        match_help(req);
    else
        req->pipeline->route_rc = router_route(req, req->operation);
    if (req->pipeline->route_rc == OK && (req->route->flags & req->opened) != 0)
        req->extra_flags |= ROUTE_UNAUTH;
    return NEXT;
}

/*
 * Not before `limit`: whoever asks too often does not get its bodies parsed. (Where the logins with one role are
 * limited, `limit` has it read itself.) A rerun finds data there already.
 */
enum step_result step_read(struct request *req)
{
    json_t *data;
    if (req->read_body == NULL)
        return NEXT;
    enum step_result result = request_weigh_body(req);
    if (result != NEXT || req->read_body == NULL)
        return result;
    int rc = req->read_body(req->body_type, req->body, req->body_len, &data, &req->err);
    req->read_body = NULL;
    if (rc != OK) {
        req->pipeline->is_unaudited = true; /* nobody knows what it would have asked for */
        return failed(req, rc);
    }
    json_decref(req->data);
    req->data = data;
    return NEXT;
}

/* The client sent it without being asked to, and can do without the answer. */
static bool is_optional(struct request *req)
{
    if (!(has_flag(req, ROUTE_OPTIONAL) || req->operation == OP_HELP) || req->header_values == NULL)
        return false;
    json_t *values = req->header_values(req, "x-coffer-optional");
    bool is_set = json_list_has(values, "true");
    json_decref(values);
    return is_set;
}

/*
 * The refusal of an optional request would be a false alarm, and is not audited. So it must not tell anything, either:
 * it is the same for every token.
 */
static enum step_result refused(struct request *req, int rc)
{
    if (rc != ERR_DENIED || req->pipeline->is_audited || !is_optional(req))
        return failed(req, rc);
    req->pipeline->is_unaudited = true;
    req->pipeline->denial_header = NULL;
    return failed(req, fail(req, ERR_DENIED, "permission denied"));
}

static int take_token(struct request *req)
{
    int rc = token_lookup(req, req->client_token, &req->token);
    if (rc == ERR_DENIED && (req->pipeline->is_at_secondary || has_flag(req, ROUTE_LOCAL)))
        rc = operation_token_lookup(req, req->client_token, &req->token);
    if (rc == ERR_DENIED)
        return request_deny(req, "token_invalid");
    if (rc == OK && req->token->num_uses != 0 && hold_is_own_unwrap(req))
        req->token->num_uses = 0; /* it ends when its request is executed, so it outlasts an unwrap that is too early */
    if (rc == OK && req->token->num_uses != 0 && is_optional(req)) {
        req->token = NULL; /* it keeps its use */
        return ERR_DENIED;
    }
    if (rc == OK && req->token->num_uses != 0 && req->epoch == 0)
        return fail(req, ERR_STANDBY,
                    "this node is a standby, and does not accept tokens with a limited number of uses");
    if (rc == OK && req->token->num_uses != 0 && req->pipeline->is_at_secondary) {
        req->token = NULL; /* its use cannot be counted */
        return fail(req, ERR_INVALID, "a secondary site does not accept tokens with a limited number of uses");
    }
    if (rc == OK)
        rc = request_count_use(req);
    return rc == ERR_DENIED ? request_deny(req, "bound_cidr") : rc;
}

static enum step_result authenticate(struct request *req)
{
    int rc = has_flag(req, ROUTE_WRAPPING) && req->operation != OP_HELP ? wrapping_find(req) : OK;
    if (rc != OK)
        return failed(req, rc);
    if (has_flag(req, ROUTE_UNAUTH))
        return NEXT;
    /* What needs no token is refused without one, too. */
    if (req->route == NULL && req->pipeline->route_rc == ERR_UNSUPPORTED &&
        route_has_path(request_routes(req), req->mount_relative, ROUTE_UNAUTH))
        return failed(req, fail(req, ERR_UNSUPPORTED, "unsupported operation"));
    if (req->client_token == NULL || req->client_token[0] == '\0')
        return failed(req, request_deny(req, "token_missing"));
    rc = req->pipeline->use == NULL ? take_token(req) : request_recheck_token(req);
    if (rc == OK)
        rc = request_follow_subject(req);
    return rc == OK ? NEXT : refused(req, rc);
}

/*
 * The audit log has two hashes for each value that a request brings, at more than ten times its length. So strangers
 * bring few; what is refused for that is not on record but for who it was.
 */
static int check_stranger(struct request *req)
{
    int rc = req->token == NULL ? request_check_values(req, json_count(req->data)) : OK;
    if (rc != OK) {
        json_decref(req->data);
        req->data = json_object();
    }
    return rc;
}

enum step_result step_authenticate(struct request *req)
{
    if (req->pipeline->is_at_secondary)
        secondary_take_token(req);
    enum step_result result = authenticate(req);
    int rc = check_stranger(req);
    return rc == OK ? result : failed(req, rc);
}

static int find_acl(struct request *req, const char *path, struct acl **ret_acl)
{
    if (!namespace_is_within(req->namespace, req->token->namespace))
        return request_deny_by_policy(req, "namespace");
    int rc = policy_acl(req, req->token, path, ret_acl);
    if (rc == ERR_DENIED && req->denial_reason == NULL)
        req->denial_reason = "entity_disabled";
    return rc;
}

/* A plugin is not asked whether something exists for a caller who may neither create nor update it. */
static int check_may_write(struct request *req)
{
    struct acl *acl = NULL;
    const char *path = request_guarded_path(req);
    int rc = find_acl(req, path, &acl);
    if (rc == OK && (acl_capabilities_if_approved(req, acl, path, false) & (CAP_CREATE | CAP_UPDATE | CAP_ROOT)) == 0)
        rc = request_deny_by_acl(req, acl, path, request_verdict(req, acl, path, req->operation));
    acl_unref(acl);
    return rc;
}

static int find_create_or_update(struct request *req)
{
    bool exists = true;
    if (req->operation != OP_UPDATE || req->route == NULL || req->route->exists == NULL)
        return OK;
    int rc = req->mount->plugin != NULL && !has_flag(req, ROUTE_UNAUTH) ? check_may_write(req) : OK;
    if (rc == OK)
        rc = req->route->exists(req, &exists);
    if (rc == OK && !exists)
        req->operation = OP_CREATE;
    return rc;
}

static int say_no_route(struct request *req)
{
    if (req->mount == NULL || req->mount->engine == NULL || req->mount->is_tainted)
        return fail(req, ERR_NOTFOUND, "no handler for route \"%s\". route entry not found.", req->path);
    if (req->pipeline->route_rc == ERR_UNSUPPORTED)
        return fail(req, ERR_UNSUPPORTED, "1 error occurred:\n\t* unsupported operation\n\n");
    const char *rule = router_name_rule(request_routes(req), req->mount_relative);
    return fail(req, ERR_NOTFOUND, "1 error occurred:\n\t* unsupported path%s%s\n\n", rule != NULL ? ": " : "",
                rule != NULL ? rule : "");
}

/* A directory takes a name for the same whatever blanks are in and around it. Changes the path. */
static const char *squeeze_blanks(char *path)
{
    char *to = path;
    for (const char *at = path; *at != '\0'; at++) {
        bool is_needless = to == path || to[-1] == ' ' || to[-1] == '/' || at[strspn(at, " \t\r\n")] == '\0';
        if (strchr(" \t\r\n", *at) == NULL)
            *to++ = *at;
        else if (!is_needless)
            *to++ = ' ';
    }
    *to = '\0';
    return path;
}

const char *request_guarded_path(struct request *req)
{
    req->folds_behind = 0;
    if (!has_flag(req, ROUTE_FOLDS | ROUTE_TRIMS))
        return request_whole_path(req, req->path);
    const char *mount = request_whole_path(req, req->mount->path), *below = router_normalise(req, req->mount_relative);
    if (router_folds(req))
        req->folds_behind = policy_count_segments(mount);
    if (has_flag(req, ROUTE_LOGIN))
        below = squeeze_blanks(arena_strdup(&req->arena, below));
    return req->pipeline->rule_spelling != NULL ? req->pipeline->rule_spelling
                                                : arena_join(&req->arena, mount, below, NULL);
}

/* A list that asks for all names, or for "max", gets as many as its rule allows. page_limit 0: all. */
static void set_page_size(struct request *req, int64_t page_limit)
{
    if (req->route == NULL || field_find(req->route->fields, "limit") == NULL)
        return;
    const json_t *given = json_object_get(req->data, "limit");
    json_t *number = given != NULL ? field_interpret(FIELD_INT, given) : NULL;
    if (strcmp(json_str(req->data, "limit", ""), "max") == 0 || (page_limit > 0 && json_integer_value(number) == 0))
        json_object_set_new(req->data, "limit", json_integer(page_limit));
    if (page_limit > 0 && field_find(req->route->fields, "after") != NULL)
        req->pipeline->page_limit_header = arena_printf(&req->arena, "%lld", (long long)page_limit);
    json_decref(number);
}

static bool allows(struct acl_verdict verdict, bool needs_sudo)
{
    return verdict.allowed && (verdict.sudo || !needs_sudo);
}

int request_would_be_allowed(struct request *req, enum operation operation, const char *path, const json_t *body,
                             bool *ret_allowed)
{
    const char *whole = arena_join(&req->arena, req->namespace->path, req->mount->path, path, NULL);
    const struct route *route = NULL;
    json_t *captures = NULL;
    struct acl *acl;
    int rc = router_match(request_routes(req), path, operation, &route, &captures);
    assert(rc == OK && !(route->flags & (ROUTE_FOLDS | ROUTE_TRIMS)));
    json_decref(captures);
    if ((rc = policy_acl(req, req->token, NULL, &acl)) != OK)
        return rc;
    const struct acl_request question = {.operation = operation, .path = whole, .body = body, .fields = route->fields};
    *ret_allowed = allows(acl_decide(req, acl, &question), (route->flags & ROUTE_SUDO) != 0);
    acl_unref(acl);
    return OK;
}

static int check_policies(struct request *req)
{
    struct acl *acl = NULL;
    const char *path = request_guarded_path(req);
    int rc = find_acl(req, request_is_decided_elsewhere(req) ? NULL : path, &acl);
    if (rc != OK)
        return rc;
    path = req->pipeline->rule_spelling = request_rule_spelling(req, acl, path);
    struct acl_verdict verdict = request_verdict(req, acl, path, req->operation);
    if (!verdict.allowed)
        rc = hold_or_deny(req, acl, path, verdict);
    if (rc == OK && verdict.granted_by != NULL && !has_flag(req, ROUTE_CHECKS_RIGHTS)) /* its handler may refuse */
        req->granted_by = arena_strdup(&req->arena, verdict.granted_by);
    if (verdict.names_filter != NULL)
        req->names_filter = arena_strdup(&req->arena, verdict.names_filter);
    if (rc == OK && operation_lists(req->operation))
        set_page_size(req, verdict.page_limit);
    req->has_sudo = verdict.sudo;
    acl_unref(acl);
    return rc;
}

enum step_result step_authorize(struct request *req)
{
    int rc = is_bare(req) ? OK : find_create_or_update(req);
    if (rc == OK && !has_flag(req, ROUTE_UNAUTH) && req->operation != OP_HELP)
        rc = check_policies(req);
    else if (rc == OK && req->mount != NULL && req->mount->engine != req->core->system_mount->engine)
        rc = salvage_lock_check(req); /* not of sys/, where a root token can be generated */
    if (rc == ERR_BUSY && req->takes_time)
        return request_begin_long(req);
    bool is_about_mount = req->operation == OP_HELP && req->mount_relative != NULL && req->mount_relative[0] == '\0';
    if (rc == OK && req->route == NULL && !is_about_mount)
        rc = say_no_route(req);
    if (rc == OK)
        rc = wrapping_check(req);
    return rc == OK ? NEXT : refused(req, rc);
}
