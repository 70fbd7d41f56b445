/* SPDX-License-Identifier: Apache-2.0 */
/*
 * request.c — the pipeline: what happens to a request, in order. The table is the map; the steps themselves are in
 * request_enter.c, request_handle.c and request_finish.c.
 */
#include "base/stall.h"
#include "core/pipeline/in_flight.h"
#include "core/pipeline/pipeline.h"

#include <stdlib.h>

#include "base/json.h"
#include "core/context/core_private.h"
#include "core/pipeline/request_hold.h"
#include "core/pipeline/request_private.h"
#include "core/records/token/token.h"

/* Reruns that skip a pool's queue. Without a limit, requests that keep conflicting would starve the others. */
#define PRIORITY_RERUNS_MAX 2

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
    X(hold)           /* a control group holds it for approval; an approved one uses up its approval */ \
    X(handle)         /* the engine's own code */                                                                      \
    X(queue)          /* its target is busy: it waits without a thread, and begins anew */                             \
    X(grant)          /* a login becomes a token */                                                                    \
    X(leave)          /* a token whose last use this was takes its cubbyhole with it */                                \
    X(wrap)           /* the answer is kept, and a token for it is given instead */                                    \
    X(settle)         /* after a failure: nothing of it is kept but the token's use */                                 \
    X(commit)         /* one entry of the log, on a quorum of disks */                                                 \
    X(confirm)        /* is it in the log? If what was read has changed meanwhile: again */                            \
    X(audit_refusal)  /* the request entry of one that was refused before audit_request */                             \
    X(audit_response) /* before the client has it */                                                                   \
    X(execute)        /* the unwrap of an approved request restarts as that request */ \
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

/* request_reset(), and the same for what the steps have found. */
static void request_forget(struct request *req)
{
    struct pipeline *pipeline = req->pipeline;
    request_reset(req);
    pipeline->asked = ASKED_NOT;
    pipeline->route_rc = OK;
    pipeline->wrapping = NULL;
    pipeline->rewraps = NULL;
    pipeline->denial_header = NULL;
    pipeline->page_limit_header = NULL;
    hold_forget(req);
    if (pipeline->is_handled)
        req->n_headers = pipeline->n_early_headers;
    if (pipeline->use != NULL)
        req->token->identity_policies = NULL;
    else
        req->token = NULL;
}

static void begin_anew(struct request *req, enum step_result cause)
{
    request_forget(req);
    if (cause == LONG || req->reruns > PRIORITY_RERUNS_MAX)
        request_end_pending(req);
    req->pipeline->step = 0;
}

static void run_steps(struct request *req)
{
    for (;;) {
        enum step_result result = steps[req->pipeline->step].run(req);
        if (result == WAIT || result == DONE)
            return;
        if (result == AGAIN)
            req->reruns++;
        if (result == LONG || (result == AGAIN && request_has_left_pool(req))) {
            begin_anew(req, result);
            request_go_on_apart(req);
            return;
        } else if (result == AGAIN) {
            begin_anew(req, result);
        } else if (result == FAIL || result == SKIP) {
            req->pipeline->step = STEP_settle;
        } else {
            req->pipeline->step++;
        }
    }
}

/* A long request may wait for other services. Any other holds up the clients that share its thread. */
void request_run(struct request *req)
{
    bool is_watched = !req->is_long;
    timing_resume(&req->timing);
    if (is_watched)
        stall_watch_begin();
    run_steps(req);
    if (is_watched)
        stall_watch_end();
}

struct request *request_new(struct core *core)
{
    struct pipeline *pipeline = must_have(calloc(1, sizeof *pipeline));
    request_init(&pipeline->request, core);
    pipeline->request.pipeline = pipeline;
    return &pipeline->request;
}

void request_free(struct request *req)
{
    if (req == NULL)
        return;
    struct pipeline *pipeline = req->pipeline;
    json_t *used_token = pipeline->use != NULL ? (json_t *)req->token->record : NULL;
    in_flight_remove(req);
    request_forget_use(req);
    backlog_leave(req);
    request_end_pending(req);
    request_close(req);
    json_decref(used_token);
    free(pipeline);
}

void request_start(struct request *req)
{
    if (req->data == NULL)
        req->data = json_object();
    if (req->raw_path == NULL)
        req->raw_path = req->path;
    req->asked_path = req->path;
    req->pipeline->step = 0;
    in_flight_add(req);
    request_run(req);
}

/* A preview has no body, and is not counted. */
static bool is_previewed(int step)
{
    return step != STEP_limit && step != STEP_read && step != STEP_log_in;
}

static struct request *preview(struct core *core, enum operation operation, const char *namespace, const char *path,
                               const char *token, const char *remote_addr, int last_step, enum step_result *ret_result)
{
    struct request *req = request_new(core);
    enum step_result result = NEXT;
    req->operation = operation;
    req->path = req->raw_path = req->asked_path = arena_strdup(&req->arena, path);
    req->asked_namespace = namespace;
    req->client_token = token;
    req->remote_addr = remote_addr;
    req->data = json_object();
    request_take_epoch(req);
    req->is_long = true;                /* it is not sent elsewhere */
    req->pipeline->asked = ASKED_LEADS; /* whether it still does is asked when the request runs: here nobody waits */
    for (int i = 0; i <= last_step && result == NEXT; i++)
        if (is_previewed(i))
            result = steps[i].run(req);
    request_let_go(req);
    *ret_result = result;
    return req;
}

struct request *request_routed(struct core *core, enum operation operation, const char *path)
{
    enum step_result result;
    return preview(core, operation, "", path, NULL, NULL, STEP_route, &result);
}

int request_preview(struct core *core, enum operation operation, const char *namespace, const char *path,
                    const char *token, const char *remote_addr, struct arena *arena, const char **ret_location)
{
    enum step_result result;
    struct request *req = preview(core, operation, namespace, path, token, remote_addr, STEP_authorize, &result);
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
    struct request *req = preview(core, operation, namespace, path, token, remote_addr, STEP_authenticate, &result);
    int status = req->rc == ERR_DENIED ? err_http_status(ERR_DENIED) : has_flag(req, ROUTE_UNAUTH) ? 413 : 0;
    request_free(req);
    return status;
}
