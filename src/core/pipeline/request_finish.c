/* SPDX-License-Identifier: Apache-2.0 */
/*
 * request_finish.c — the steps after the handler: what it wrote becomes an entry of the log, and the answer goes out.
 */
#include <string.h>
#include <unistd.h>

#include "base/failpoint.h"
#include "base/json.h"
#include "base/log.h"
#include "core/commit/commit.h"
#include "core/context/core_private.h"
#include "core/pipeline/metrics_routes.h"
#include "core/records/lease/lease.h"
#include "core/records/mfa/mfa.h"
#include "core/records/mount_admin/mount_admin.h"
#include "core/records/quota/quota.h"
#include "core/records/request/request_storage_quota.h"
#include "core/pipeline/request_private.h"
#include "core/records/token/lockout.h"
#include "core/records/token/token.h"
#include "raft/files.h"

/* What the handler had ready for the caller must not go out with an error, and its lease's secret reaches nobody. */
static void drop_result(struct request *req)
{
    json_decref(req->auth_reply);
    json_decref(req->wrapped_auth);
    json_decref(req->wrap_info);
    req->auth_reply = req->wrapped_auth = req->wrap_info = NULL;
    reply_drop(req);
    if (req->reply_file.fd >= 0)
        close(req->reply_file.fd);
    req->reply_file.fd = -1;
    req->reply_type = NULL;
    if (req->lease != NULL && req->lease->last_renewal_s == 0) /* one that was to be renewed lives on */
        core_abandon_lease(req->core, req->lease->id);
    req->lease = NULL;
}

/* If the handler has committed, the use went with that. */
static void count_use(struct request *req)
{
    struct err said = req->err;
    bool is_counted =
        req->has_committed || (token_lookup(req, req->client_token, &req->token) == OK && request_count_use(req) == OK);
    if (!is_counted || token_leave(req, req->token) != OK)
        log_debug("core", "a failed request's token was gone before its use could be counted");
    req->err = said;
}

/* A failure that cannot be counted is not told either: the answer is why it cannot. */
static void count_failure(struct request *req)
{
    int rc = req->login.is_refused ? lockout_count(req) : OK;
    if (rc == OK && req->login.wrong_factors != NULL)
        rc = mfa_count(req);
    if (rc != OK)
        req->rc = rc;
}

/*
 * A failed request leaves nothing behind but the use of its token, which counts however the request ended, and that a
 * login failed.
 */
enum step_result step_settle(struct request *req)
{
    if (req->rc == ERR_SEALED &&
        core_standing(req->core) == CORE_ACTIVE) /* what it came upon is of a namespace that is */
        req->rc = fail(req, ERR_UNAVAILABLE, "namespace is sealed");
    if (req->rc != OK && req->err.code != req->rc) /* it is about a failure that was got over */
        req->err = (struct err){.code = req->rc};
    if (req->rc == OK || req->txn == NULL)
        return NEXT;
    bool counts_use = req->token != NULL && req->token->num_uses != 0 && req->pipeline->use == NULL;
    bool has_guessed = req->login.is_refused || req->login.wrong_factors != NULL;
    drop_result(req);
    txn_free(req->txn);
    req->txn = NULL;
    if (!counts_use && !has_guessed)
        return NEXT;
    const struct err said = req->err;
    int rc = request_begin_txn(req);
    req->err = said;
    if (rc != OK)
        return NEXT;
    if (counts_use)
        count_use(req);
    if (has_guessed)
        count_failure(req);
    return NEXT;
}

static void committed(void *arg, int rc)
{
    struct request *req = arg;
    req->pipeline->commit_rc = rc;
    req->core->n_commits_ended++;
    req->resume(req);
}

/* A good login rests on how many before it have failed, even if it writes nothing. */
static bool is_to_commit(const struct request *req)
{
    if (req->only_caches && cluster_room(req->core->cluster) != CLUSTER_ROOM_ENOUGH)
        return false;
    bool is_counted_login = req->rc == OK && req->login.path != NULL;
    return req->txn != NULL && req->epoch != 0 && (txn_has_writes(req->txn) || is_counted_login);
}

enum step_result step_commit(struct request *req)
{
    if (!is_to_commit(req))
        return NEXT;
    struct batch *batch;
    struct err err = {0};
    int rc = request_check_room(req);
    if (rc != OK) {
        req->rc = rc;
        return NEXT;
    }
    rc = txn_seal(req->txn, &batch, &err);
    if (rc != OK) {
        storage_quota_end(req, false);
        req->err = err;
        req->rc = rc;
        return NEXT;
    }
    txn_release(req->txn); /* more requests may wait for the committer than the store has snapshots */
    (void)failpoint("request.before_commit");
    if (req->waits_at != NULL)
        request_leave_pool_if_small(req); /* or its response would queue behind other calls to the service */
    req->pipeline->is_committing = req->may_be_durable = true;
    req->pipeline->step++;
    req->core->n_commits_begun++;
    timing_pause(&req->timing, TIMING_COMMIT);
    commit_submit(req->core->commit, req->epoch, request_client(req), batch, committed, req);
    return WAIT;
}

/* A handler that committed something in its middle cannot be run again: what it had read must hold, or the request
 * fails. */
static enum step_result take_commit_result(struct request *req)
{
    req->pipeline->is_committing = false;
    int rc = req->pipeline->commit_rc;
    storage_quota_end(req, rc == OK);
    if (rc == ERR_CONFLICT || rc == ERR_NOTLEADER || rc == ERR_NOSPACE)
        req->may_be_durable = false;
    if (rc == ERR_CONFLICT && !req->has_committed)
        return AGAIN;
    if (rc == ERR_CONFLICT)
        rc = fail(req, ERR_UNAVAILABLE, "data that this request depends on has changed in the meantime; try again");
    else if (rc != OK)
        fail(req, rc, "%s", err_default_text(rc));
    if (rc != OK && req->rc == OK)
        req->rc = rc;
    return NEXT;
}

enum step_result step_confirm(struct request *req)
{
    if (req->pipeline->is_committing && take_commit_result(req) == AGAIN)
        return AGAIN;
    (void)failpoint("request.after_commit");
    quotas_take_over(req);
    if (req->expiry_changed)
        core_wake_expiry(req->core);
    if (req->begins_upgrade)
        mount_upgrade_soon(req->core);
    return NEXT;
}

bool request_may_have_effect(const struct request *req)
{
    bool has_called_out = req->pipeline->is_handled && has_flag(req, ROUTE_BLOCKS) && !req->called_nothing;
    return req->may_be_durable || req->has_committed || req->pipeline->use != NULL || has_called_out ||
           req->given_once != NULL || req->pipeline->had_effect;
}

bool request_was_untouched(const struct request *req)
{
    bool is_refused = req->rc == ERR_STANDBY || req->rc == ERR_NOTLEADER || req->rc == ERR_SEALED;
    bool stays_here = has_flag(req, ROUTE_LOCAL) && !has_flag(req, ROUTE_AT_LEADER);
    return is_refused && !stays_here && !request_may_have_effect(req);
}

/* By these sentences clients know that the node does not serve, and that nothing was done. */
static bool says_nothing_was_done(const struct request *req)
{
    return req->rc == ERR_STANDBY ||
           (req->rc == ERR_NOTLEADER && strcmp(err_text(&req->err), err_default_text(req->rc)) == 0);
}

/* Who is answered 503 asks another node, or again: so it must hear when that may do the thing twice. */
static void say_what_is_known(struct request *req)
{
    const struct err said = req->err;
    if (err_http_status(req->rc) != 503 || !request_may_have_effect(req))
        return;
    if (says_nothing_was_done(req))
        fail(req, req->rc, "another node has become active; " REQUEST_UNCERTAIN);
    else
        fail(req, req->rc, "%.400s; " REQUEST_UNCERTAIN, err_text(&said));
}

/* A failed commit has only a code, whose usual text blames the disk or the other members. */
static void explain_failed_commit(struct request *req)
{
    if ((req->rc == ERR_NOSPACE || req->rc == ERR_UNAVAILABLE) && cluster_files_replaced(req->core->cluster) &&
        strcmp(req->err.text, err_default_text(req->rc)) == 0)
        fail(req, req->rc, "nothing can be committed now: " CLUSTER_FILES_REPLACED);
}

enum step_result step_respond(struct request *req)
{
    if (req->rc != OK)
        drop_result(req);
    bool may_be_silent = req->rc == ERR_NOTFOUND || req->rc == ERR_UNSUPPORTED;
    if (req->rc != OK && req->err.text[0] == '\0' && !may_be_silent)
        fail(req, req->rc, "%s", err_default_text(req->rc));
    if (req->rc == ERR_DENIED && req->pipeline->denial_header != NULL)
        reply_header(req, "X-Coffer-Denial", req->pipeline->denial_header);
    if (req->rc == OK && req->pipeline->page_limit_header != NULL)
        reply_header(req, "X-Coffer-Page-Limit", req->pipeline->page_limit_header);
    explain_failed_commit(req);
    say_what_is_known(req);
    txn_free(req->txn);
    req->txn = NULL;
    metrics_count_handled(&req->core->metrics, req);
    (void)failpoint("request.before_answer");
    request_let_go(req);
    req->done(req);
    return DONE;
}
