/* SPDX-License-Identifier: Apache-2.0 */
#include "core/node/log_stream.h"

#include "base/budget.h"
#include "base/json.h"
#include "base/log_watch.h"
#include "core/node/node_private.h"
#include "core/records/policy/policy.h"
#include "core/records/request/request_run.h"
#include "core/records/site/operation_token.h"

#define REVIEW_MS 1000

static int check_token(struct request *req, const char *text, const char *path)
{
    struct token *token;
    struct acl *acl = NULL;
    int rc = token_lookup(req, text, &token);
    if (rc == ERR_DENIED)
        rc = operation_token_lookup(req, text, &token);
    if (rc == OK)
        rc = policy_acl(req, token, path, &acl);
    if (rc == OK && (acl_capabilities(acl, path, false) & (CAP_ROOT | CAP_READ)) == 0)
        rc = ERR_DENIED;
    acl_unref(acl);
    return rc;
}

/* An overloaded node, whose log is of most interest, checks again at the next review. */
static const char *reason_to_end(void *core, const json_t *client)
{
    struct request req = {.is_internal = true, .is_long = true, .path = ""};
    request_init(&req, core);
    int rc = request_begin_txn(&req);
    if (rc == OK)
        rc = check_token(&req, json_str(client, "token", ""), json_str(client, "path", ""));
    request_close(&req);
    if (rc == OK || rc == ERR_UNAVAILABLE)
        return NULL;
    if (rc == ERR_DENIED)
        return "the token has ended, or may no longer read the log";
    return rc == ERR_SEALED ? "the node is sealed" : "the token cannot be checked";
}

static int64_t review(void *core)
{
    return log_watch_review(reason_to_end, core) ? REVIEW_MS : JOB_IDLE;
}

int log_stream_open(struct request *req, enum log_level level, bool as_json, int *ret_fd)
{
    struct err err = {0};
    struct budget *budget = budget_pause(); /* the client's record outlives the request */
    json_t *client = json_pack("{s:s, s:s}", "token", req->client_token, "path", req->path);
    int rc = log_watch(level, as_json, client, ret_fd, &err);
    budget_resume(budget);
    if (rc != OK)
        return fail_with(req, &err);
    if (!atomic_exchange(&req->core->node->has_log_review, true))
        job_start(&req->core->node->log_review, "log-review", REVIEW_MS, review, req->core);
    job_wake(&req->core->node->log_review);
    return OK;
}
