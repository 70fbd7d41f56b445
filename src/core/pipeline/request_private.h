/* SPDX-License-Identifier: Apache-2.0 */
/*
 * request_private.h — between request.c and the files of its steps.
 */
#ifndef COFFER_CORE_REQUEST_PRIVATE_H
#define COFFER_CORE_REQUEST_PRIVATE_H

#include <sys/queue.h>

#include "core/pipeline/pipeline.h"
#include "core/records/audit/audit.h"
#include "core/records/request/request_run.h"

struct backlog_entry;
struct execution;
struct pool_pending;
struct pool;
struct wrapped;

/* A request that passes through the steps, with what only they know of it. */
struct pipeline {
    struct request request;

    /* Kept however often the request begins anew. */
    int step;                       /* index in the table of steps */
    int64_t started_wall_ns;        /* of one from outside; for the eye */
    LIST_ENTRY(pipeline) in_flight; /* in_flight.h's */
    bool is_in_flight;
    bool is_at_secondary;  /* req->epoch is that of a secondary site's leader */
    struct taken_use *use; /* not NULL once the token's use is committed: req->token is then kept between runs */
    int commit_rc;
    const char *rule_spelling; /* request_rule_spelling(), once the policies have been checked */
    bool is_committing;
    bool is_taken_on;              /* counted among those that end before leadership is handed over */
    bool is_handled;               /* the handler was run */
    bool is_large;                 /* and has left much in memory */
    bool is_audited;               /* the request entry was written */
    bool is_counted;               /* by a quota */
    bool is_unaudited;             /* refused in a way that does not go on record */
    size_t n_early_headers;        /* of the reply: those from before the handler ran, which stay when it runs anew */
    struct pool *long_pool;        /* where a long request runs, */
    const char *long_for;          /* as the work of this mount or client, */
    const char *client;            /* in turn with other clients' */
    struct backlog_entry *backlog; /* request_backlog.c; or NULL */
    struct pool_pending *pending;  /* see request_begin_pending(); or NULL */
    bool (*client_gave_up)(const struct request *req); /* or NULL */
    bool had_effect; /* before its handler: its inline login may have spent a secret ID, or it has spent an approval */
    struct execution *execution; /* of an unwrap that goes on as an approved request: request_hold.c; or NULL */
    bool awaits_audit;
    struct audit_pending audit;

    /* Cleared by request_forget(). */
    enum { ASKED_NOT, ASKED_LEADS, ASKED_LEADS_NOT } asked; /* what the other nodes said of its leading */
    int route_rc;                                           /* why there is no route */
    struct token *wrapping;                                 /* of ROUTE_WRAPPING: the token that the request is about */
    const struct wrapped *rewraps;                          /* the answer was wrapped before; see wrapping.h */
    const char *denial_header;                              /* see request_deny_by_acl() */
    const char *page_limit_header;                          /* tells the client that a policy may have cut its list */
    json_t *factors; /* of the control groups that the request is under; or NULL */
    /* req->resume from before it entered long_pool */
    void (*resume_at_front)(struct request *req);
};

/*
 * A step returns NEXT, or WAIT when something else will resume the request, or FAIL with req->rc set: then the
 * request goes on at `settle`, so that refusals are audited and answered like everything else. AGAIN starts over with
 * a new snapshot: what the request had read was changed before it could be committed. LONG does so on a thread where
 * the request holds up nobody: it takes longer than others may be made to wait. SKIP goes on at `settle` like FAIL, but
 * the request may have succeeded without its handler.
 */
enum step_result { NEXT, WAIT, FAIL, SKIP, AGAIN, LONG, DONE };

/* request_enter.c: may it come in? */
enum step_result step_local(struct request *req);
enum step_result step_standing(struct request *req);
enum step_result step_begin(struct request *req);
enum step_result step_enter(struct request *req); /* request_namespace.c */
enum step_result step_route(struct request *req);
enum step_result step_limit(struct request *req); /* request_limit.c */
enum step_result step_read(struct request *req);
enum step_result step_log_in(struct request *req); /* inline_login.c */
enum step_result step_authenticate(struct request *req);
enum step_result step_authorize(struct request *req);
/* request_audit.c */
enum step_result step_audit_request(struct request *req);
enum step_result step_audit_refusal(struct request *req);
enum step_result step_audit_response(struct request *req);
/* request_hold.c: approvals */
enum step_result step_hold(struct request *req);
enum step_result step_execute(struct request *req);
/* request_handle.c: what it wants done */
enum step_result step_handle(struct request *req);
enum step_result step_grant(struct request *req);
enum step_result step_leave(struct request *req);
/* request_queue.c: has its target room for it? */
enum step_result step_queue(struct request *req);
/* wrapping.c: who else may have the answer? */
enum step_result step_wrap(struct request *req);
/* request_finish.c: made durable, and told */
enum step_result step_settle(struct request *req);
enum step_result step_commit(struct request *req);
enum step_result step_confirm(struct request *req);
enum step_result step_respond(struct request *req);

/* A new request that has found its namespace and route, or has failed with its rc. path: a whole one. */
struct request *request_routed(struct core *core, enum operation operation, const char *path);

/* Whether anything may have come of it: what it wrote, a use of its token, or what was done elsewhere. */
bool request_may_have_effect(const struct request *req);

/* request_outcome.c */
/*
 * request_status() as the client sees it, who may have had a timeout or have left. 0 if this response is not the
 * client's: that of an inline login, of an unwrap that goes on as the approved request, or a refusal by a node that is
 * not active, after which the request may be forwarded.
 */
int request_client_status(const struct request *req, int64_t duration_us);

/* It does not hold up a hand-over of leadership any more. */
void request_let_go(struct request *req);

/*
 * request_enter.c: the whole path as policies and quotas see it. What its route takes for one thing in any spelling has
 * one path, and so one rule. Sets folds_behind.
 */
const char *request_guarded_path(struct request *req);

/* request_secondary.c: what a secondary site's leader serves. */
/* Sets req->epoch and is_at_secondary. */
void request_take_epoch(struct request *req);
/* Once the mount is known: refuses all but ROUTE_SECONDARY. */
int secondary_check_route(struct request *req) MUST_CHECK;
/* Once the body is read: dr_operation_token replaces the header's token. */
void secondary_take_token(struct request *req);

/* request_long.c: what holds others up too long runs elsewhere. */
/* LONG; or FAIL, when too many strangers wait there already. */
enum step_result request_begin_long(struct request *req);
/* Of a list that was given up because it is long; the next one like it need not be begun where others wait. */
void request_note_long(const struct request *req);
bool request_was_long(const struct request *req);
/* After LONG: the request runs there, from its first step on. */
void request_go_on_apart(struct request *req);
/* On a thread of its long_pool: the request goes on at once, and stays in that pool. */
void request_stay_in_pool(struct request *req);
/* After its handler: unless its body or result is large, the request ends on the front's thread after its next wait. */
void request_leave_pool_if_small(struct request *req);
bool request_has_left_pool(const struct request *req);
/* On a pool's thread, before the request returns to the front: it counts as a pending result (pool.h). */
void request_begin_pending(struct request *req);
/* Does nothing unless it is pending. */
void request_end_pending(struct request *req);
/* Runs fn(req) in its client's turn. A request that is still pending returns to the head of the queue that it left. */
void request_enqueue(struct request *req, struct pool *pool, const char *whose, void (*fn)(void *req));
/* Before a body is read: NEXT, and read_body is NULL when it is not worth reading; LONG; or FAIL. */
enum step_result request_weigh_body(struct request *req);
/* ERR_TOO_LARGE for more values than a stranger may send. */
int request_check_values(struct request *req, size_t n);
/* ERR_UNAVAILABLE when too much of a stranger's waits for those threads. */
int request_check_queue(struct request *req, struct pool *pool, const char *whose);

/* request_backlog.c: bounds the memory of unauthenticated requests that wait for another service. */
#define BACKLOG_RETRY_AFTER "5"
/* Counts the request until backlog_leave(). False if there is no room. mount: as request_of_tenant() names it. */
bool backlog_enter(struct request *req, const char *mount) MUST_CHECK;
void backlog_leave(struct request *req);
/* request_in_time(), and ERR_UNAVAILABLE for a counted request that is too old, or whose client gave up. */
int backlog_in_time(struct request *req) MUST_CHECK;

/* request_namespace.c: once its caller is known: into the namespace of the token or lease that it is about. */
int request_follow_subject(struct request *req) MUST_CHECK;

static inline enum step_result failed(struct request *req, int rc)
{
    req->rc = rc;
    return FAIL;
}

/* ---- request_use.c ---- */

/* token_use() for the request's own token. */
int request_count_use(struct request *req) MUST_CHECK;
/* Commits that use by itself and only once, before a handler that may call another service. */
int request_commit_use(struct request *req) MUST_CHECK;
/* When such a request runs again. ERR_DENIED: its token has ended, other than by being used up. */
int request_recheck_token(struct request *req) MUST_CHECK;
void request_forget_use(struct request *req);

/* The token of a login: req->auth with the mount's limits, display name and metadata. Sets req->auth_reply. */
int token_create_login(struct request *req) MUST_CHECK;

#endif
