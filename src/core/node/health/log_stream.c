/* SPDX-License-Identifier: Apache-2.0 */
#include "core/node/health/log_stream.h"

#include "base/budget.h"
#include "base/json.h"
#include "base/log_watch.h"
#include "core/node/state/node_private.h"
#include "core/records/policy/policy.h"
#include "core/records/request/request_run.h"
#include "core/records/site/operation_token.h"
#include "core/records/token/token.h"

#define REVIEW_MS 1000

struct log_stream {
    struct background_job job; /* starts with the first stream */
    atomic_bool has_job;
};

/*
 * Returns what later checks need to know about the token. A stored token is identified by its hash. If this request
 * took the token's last use, only its expiry time can be checked.
 */
static json_t *describe_client(const struct request *req)
{
    const struct token *token = req->token;
    if (token->num_uses < 0)
        return json_pack("{s:I}", "expires", (json_int_t)token->expires_s);
    if (token->is_batch || token->hash[0] == '\0')
        return json_pack("{s:s, s:s}", "token", req->client_token, "path", req->path);
    return json_pack("{s:s, s:s}", "hash", token->hash, "path", req->path);
}

static int find_token(struct request *req, const json_t *client, struct token **ret_token)
{
    const char *text = json_str(client, "token", NULL);
    if (text == NULL)
        return token_lookup_hash(req, json_str(client, "hash", ""), ret_token);
    int rc = token_lookup(req, text, ret_token);
    return rc == ERR_DENIED ? operation_token_lookup(req, text, ret_token) : rc;
}

static int check_token(struct request *req, const json_t *client)
{
    const char *path = json_str(client, "path", "");
    struct token *token;
    struct acl *acl = NULL;
    int rc = find_token(req, client, &token);
    if (rc == OK)
        rc = policy_acl(req, token, path, &acl);
    if (rc == OK && (acl_capabilities(req, acl, path, false) & (CAP_ROOT | CAP_READ)) == 0)
        rc = ERR_DENIED;
    acl_unref(acl);
    return rc;
}

static int check_client(struct request *req, const json_t *client)
{
    int64_t expires_s = json_int(client, "expires", -1);
    if (expires_s < 0)
        return check_token(req, client);
    return expires_s == 0 || request_time_s(req) < expires_s ? OK : ERR_DENIED;
}

/* A sealed or overloaded node keeps the stream open, since its log matters most then, and retries at the next check. */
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

static int64_t review_streams(void *core)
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
    if (!atomic_exchange(&req->core->node->log_stream->has_job, true))
        job_start(&req->core->node->log_stream->job, "log-review", REVIEW_MS, review_streams, req->core);
    job_wake(&req->core->node->log_stream->job);
    return OK;
}

static void log_stream_stop(struct core *core)
{
    job_stop(&core->node->log_stream->job);
}

const struct service log_stream_service = {SERVICE_STATE(log_stream), .stop = log_stream_stop,
                                           .outlasts_requests = true};
