/* SPDX-License-Identifier: Apache-2.0 */
/*
 * request_private.h — between request.c and the files of its steps.
 */
#ifndef COFFER_CORE_REQUEST_PRIVATE_H
#define COFFER_CORE_REQUEST_PRIVATE_H

#include "core/engine/request.h"

/*
 * A step returns NEXT, or WAIT when something else will resume the request, or FAIL with req->rc set: then the
 * request goes on at `settle`, so that refusals are audited and answered like everything else. AGAIN starts over with
 * a new snapshot: what the request had read was changed before it could be committed. LONG does so on a thread where
 * the request holds up nobody: it takes longer than others may be made to wait.
 */
enum step_result { NEXT, WAIT, FAIL, AGAIN, LONG, DONE };

/* request_enter.c: may it come in? */
enum step_result step_local(struct request *req);
enum step_result step_standing(struct request *req);
enum step_result step_begin(struct request *req);
enum step_result step_enter(struct request *req); /* request_namespace.c */
enum step_result step_route(struct request *req);
enum step_result step_limit(struct request *req); /* quota.c */
enum step_result step_read(struct request *req);
enum step_result step_log_in(struct request *req); /* inline_login.c */
enum step_result step_authenticate(struct request *req);
enum step_result step_authorize(struct request *req);
/* request_handle.c: what it wants done */
enum step_result step_audit_request(struct request *req);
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
enum step_result step_audit_response(struct request *req);
enum step_result step_respond(struct request *req);

/* It does not hold up a hand-over of leadership any more. */
void request_let_go(struct request *req);

/*
 * request_enter.c: the whole path as policies and quotas see it. What its route takes for one thing in any spelling has
 * one path, and so one rule. Sets folds_behind.
 */
const char *request_guarded_path(struct request *req);

/* request_long.c: what holds others up too long runs elsewhere. */
/* LONG; or FAIL, when too many strangers wait there already. */
enum step_result request_begin_long(struct request *req);
/* Of a list that was given up because it is long; the next one like it need not be begun where others wait. */
void request_note_long(const struct request *req);
bool request_was_long(const struct request *req);
/* After LONG: the request runs there, from its first step on. */
void request_go_on_apart(struct request *req);
/* Before a body is read: NEXT, and read_body is NULL when it is not worth reading; LONG; or FAIL. */
enum step_result request_weigh_body(struct request *req);
/* ERR_TOO_LARGE for more values than a stranger may send. */
int request_check_values(struct request *req, size_t n);
/* ERR_UNAVAILABLE when too much of a stranger's waits for those threads. */
int request_check_queue(struct request *req, struct pool *pool, const char *whose);
/* Who takes turns with others for this request: an entity, a token, or an address. Of the arena. */
const char *request_client(struct request *req);

/* request_namespace.c: once its caller is known: into the namespace of the token or lease that it is about. */
int request_follow_subject(struct request *req) MUST_CHECK;

/* request_run.c: a new snapshot, to read and write what is of the request's namespace. */
int request_begin_txn(struct request *req) MUST_CHECK;
/*
 * Before a commit that would make the store grow: ERR_NOSPACE when there is little room on the disk, ERR_BUSY beyond a
 * quota. Else it is counted: storage_quota_end() must follow.
 */
int request_check_room(struct request *req);
/* list_filter.c: leaves out what the asker may not see, where his policies want that. Else they cost nothing. */
int list_filter_names(struct request *req, struct names *names) MUST_CHECK;
/* After the handler. */
int list_filter_reply(struct request *req) MUST_CHECK;
/* Whether something with a flag answers at a path, by whatever operation. */
bool route_has_path(const struct route *routes, const char *path, unsigned flag);
/* The routes of the request's mount. */
const struct route *request_routes(const struct request *req);
/* Forgets what the handler did and what the steps found; the client's words stay. */
void request_forget(struct request *req);

static inline enum step_result failed(struct request *req, int rc)
{
    req->rc = rc;
    return FAIL;
}

static inline bool has_flag(const struct request *req, unsigned flag)
{
    return req->route != NULL && ((req->route->flags | req->extra_flags) & flag) != 0;
}

/* What answers while sealed, without a token: no step before `handle` has anything to say about it. */
static inline bool is_bare(const struct request *req)
{
    return has_flag(req, ROUTE_LOCAL) && has_flag(req, ROUTE_UNAUTH);
}

#endif
