/* SPDX-License-Identifier: Apache-2.0 */
/*
 * request.c — the pipeline: what happens to a request, in order. The table is the map; the steps themselves are in
 * request_enter.c, request_handle.c and request_finish.c.
 */
#include "core/engine/request.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/secret.h"
#include "core/context/core_private.h"
#include "core/records/namespace/namespace.h"
#include "core/pipeline/request_private.h"
#include "core/records/token/token.h"
#include "target/target.h"

#define REQUEST_STEPS(X)                                                                                               \
    X(local)          /* is it one that every node answers itself? */                                                  \
    X(standing)       /* sealed: 503; a standby: 307; the leader: does it lead now, for certain? */                    \
    X(begin)          /* a snapshot of the store */                                                                    \
    X(enter)          /* whose is it? From here on the snapshot has the records of that namespace alone */             \
    X(route)          /* which mount, which row of its engine's table */                                               \
    X(limit)          /* may its address ask once more? */                                                             \
    X(read)           /* its body becomes JSON, within bounds */                                                       \
    X(log_in)         /* does it bring a login instead of a token? */                                                  \
    X(authenticate)   /* the token; takes one of its uses */                                                           \
    X(authorize)      /* its policies; and does the route exist? */                                                    \
    X(audit_request)  /* before anything is done */                                                                    \
    X(handle)         /* the engine's own code */                                                                      \
    X(queue)          /* its target is busy: it waits without a thread, and begins anew */                             \
    X(grant)          /* a login becomes a token */                                                                    \
    X(leave)          /* a token whose last use this was takes its cubbyhole with it */                                \
    X(wrap)           /* the answer is kept, and a token for it is given instead */                                    \
    X(settle)         /* after a failure: nothing of it is kept but the token's use */                                 \
    X(commit)         /* one entry of the log, on a quorum of disks */                                                 \
    X(confirm)        /* is it in the log? If what was read has changed meanwhile: again */                            \
    X(audit_response) /* before the client has it */                                                                   \
    X(respond)

enum {
#define STEP_ENUM(name) STEP_##name,
    REQUEST_STEPS(STEP_ENUM)
#undef STEP_ENUM
};

static const struct {
    enum step_result (*run)(struct request *req);
} steps[] = {
#define STEP_ROW(name) {step_##name},
    REQUEST_STEPS(STEP_ROW)
#undef STEP_ROW
};

/* The references that are among what is forgotten. */
static void let_go(struct request *req)
{
    json_t *const values[] = {req->captures,      req->fields,        req->warnings,
                              req->auth_reply,    req->wrapped_auth,  req->wrap_info,
                              req->auth.policies, req->auth.metadata, req->auth.alias_metadata,
                              req->auth.groups,   req->auth.internal, req->auth.bound_cidrs};
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++)
        json_decref(values[i]);
    txn_free(req->txn);
    mount_table_unref(req->mounts);
    names_free(req->names);
    reply_drop(req);
    if (req->reply_file.fd >= 0)
        close(req->reply_file.fd);
    while (req->n_owned > 0)
        json_decref(req->owned[--req->n_owned]);
}

void request_forget(struct request *req)
{
    let_go(req);
    memset(&req->txn, 0, sizeof *req - offsetof(struct request, txn));
    req->reply_file.fd = -1;
    if (req->is_handled)
        req->n_headers = req->n_early_headers;
    if (req->use_is_taken)
        req->token->identity_policies = NULL;
    else
        req->token = NULL;
    if (req->operation == OP_CREATE)
        req->operation = OP_UPDATE;
}

static void begin_anew(struct request *req)
{
    request_forget(req);
    req->step = 0;
}

void request_run(struct request *req)
{
    for (;;) {
        enum step_result result = steps[req->step].run(req);
        if (result == WAIT || result == DONE)
            return;
        if (result == AGAIN) {
            req->reruns++;
            begin_anew(req);
        } else if (result == LONG) {
            begin_anew(req);
            request_go_on_apart(req);
            return;
        } else if (result == FAIL) {
            req->step = STEP_settle;
        } else {
            req->step++;
        }
    }
}

struct request *request_new(struct core *core)
{
    struct request *req = must_have(calloc(1, sizeof *req));
    req->core = core;
    req->namespace = &namespace_top;
    req->asked_namespace = "";
    arena_init(&req->arena);
    req->body_file.fd = req->reply_file.fd = -1;
    random_public_uuid(req->id);
    req->started_ms = clock_steady_ms();
    req->arrived_us = clock_steady_us();
    atomic_fetch_add(&core->n_requests, 1);
    return req;
}

void request_free(struct request *req)
{
    if (req == NULL)
        return;
    in_flight_remove(req);
    if (req->caller != NULL)
        target_caller_close(req->caller);
    request_forget(req);
    if (req->use_is_taken)
        json_decref((json_t *)req->token->record);
    json_decref(req->data);
    json_decref(req->inline_login);
    json_decref(req->given_once);
    free(req->owned);
    arena_close(&req->arena);
    atomic_fetch_sub(&req->core->n_requests, 1);
    secret_wipe(req, sizeof *req);
    free(req);
}

void request_start(struct request *req)
{
    if (req->data == NULL)
        req->data = json_object();
    if (req->raw_path == NULL)
        req->raw_path = req->path;
    req->asked_path = req->path;
    req->step = 0;
    in_flight_add(req);
    request_run(req);
}

int64_t request_time_ns(const struct request *req)
{
    return core_time_ns(req->core);
}

uint8_t request_format(const struct request *req)
{
    return cluster_format(req->core->cluster);
}

int64_t request_clock_s(const struct request *req)
{
    return cluster_clocks_ns(req->core->cluster) / 1000000000;
}

/* How far a request goes of which only that is wanted: until it is known who asks, or whether he may. */
enum preview { WHO_ASKS = 6, WHETHER_HE_MAY };

static struct request *preview(struct core *core, enum operation operation, const char *namespace, const char *path,
                               const char *token, const char *remote_addr, enum preview n_steps,
                               enum step_result *ret_result)
{
    static enum step_result (*const entering[WHETHER_HE_MAY])(struct request *) = {
        step_local, step_standing, step_begin, step_enter, step_route, step_authenticate, step_authorize};
    struct request *req = request_new(core);
    enum step_result result = NEXT;
    req->operation = operation;
    req->path = req->raw_path = req->asked_path = arena_strdup(&req->arena, path);
    req->asked_namespace = namespace;
    req->client_token = token;
    req->remote_addr = remote_addr;
    req->data = json_object();
    req->epoch = core_epoch(core);
    req->is_long = true;      /* it is not sent elsewhere */
    req->asked = ASKED_LEADS; /* whether it still does is asked when the request runs: here nobody waits */
    for (int i = 0; i < (int)n_steps && result == NEXT; i++)
        result = entering[i](req);
    request_let_go(req);
    *ret_result = result;
    return req;
}

int request_preview(struct core *core, enum operation operation, const char *namespace, const char *path,
                    const char *token, const char *remote_addr, struct arena *arena, const char **ret_location)
{
    enum step_result result;
    struct request *req = preview(core, operation, namespace, path, token, remote_addr, WHETHER_HE_MAY, &result);
    int status = result == NEXT ? 0 : req->redirect != NULL ? 307 : err_http_status(req->rc);
    if (req->redirect != NULL)
        *ret_location = arena_strdup(arena, req->redirect);
    request_free(req);
    return status;
}

int request_preview_asker(struct core *core, enum operation operation, const char *namespace, const char *path,
                          const char *token, const char *remote_addr)
{
    enum step_result result;
    struct request *req = preview(core, operation, namespace, path, token, remote_addr, WHO_ASKS, &result);
    int status = req->rc == ERR_DENIED ? err_http_status(ERR_DENIED) : has_flag(req, ROUTE_UNAUTH) ? 413 : 0;
    request_free(req);
    return status;
}

void request_own(struct request *req, json_t *value)
{
    if (req->n_owned % 16 == 0) {
        req->owned = must_have(realloc(req->owned, (req->n_owned + 16) * sizeof(json_t *)));
    }
    req->owned[req->n_owned++] = value;
}
