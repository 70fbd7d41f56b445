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

/* A token whose last use opened the stream is gone at once, so only its expiry time is left to check. */
static json_t *describe_client(const struct request *req)
{
    if (req->token->num_uses == 1 || req->token->num_uses < 0)
        return json_pack("{s:I}", "expires", (json_int_t)req->token->expires_s);
    return json_pack("{s:s, s:s}", "token", req->client_token, "path", req->path);
}

static int check_client(struct request *req, const json_t *client)
{
    const char *token = json_str(client, "token", NULL);
    int64_t expires_s = json_int(client, "expires", 0);
    if (token != NULL)
        return check_token(req, token, json_str(client, "path", ""));
    return expires_s == 0 || request_time_s(req) < expires_s ? OK : ERR_DENIED;
}

/* A sealed or overloaded node, whose log is of most interest, checks again at the next review. */
static const char *reason_to_end(void *core, const json_t *client)
{
    struct request req = {.is_internal = true, .is_long = true, .path = ""};
    request_init(&req, core);
    int rc = request_begin_txn(&req);
    if (rc == OK)
        rc = check_client(&req, client);
    request_close(&req);
    if (rc == OK || rc == ERR_UNAVAILABLE || rc == ERR_SEALED)
        return NULL;
    return rc == ERR_DENIED ? "the token has ended, or may no longer read the log" : "the token cannot be checked";
}

static int64_t review(void *core)
{
    return log_watch_review(reason_to_end, core) ? REVIEW_MS : JOB_IDLE;
}

int log_stream_open(struct request *req, enum log_level level, bool as_json, int *ret_fd)
{
    struct err err = {0};
    struct budget *budget = budget_pause(); /* the client's record outlives the request */
    int rc = log_watch(level, as_json, describe_client(req), ret_fd, &err);
    budget_resume(budget);
    if (rc != OK)
        return fail_with(req, &err);
    if (!atomic_exchange(&req->core->node->has_log_review, true))
        job_start(&req->core->node->log_review, "log-review", REVIEW_MS, review, req->core);
    job_wake(&req->core->node->log_review);
    return OK;
}
