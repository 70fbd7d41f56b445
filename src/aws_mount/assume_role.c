/* SPDX-License-Identifier: Apache-2.0 */
/*
 * assume_role.c — a mount without a key assumes its role_arn. It authenticates with its own identity token or, if
 * identity_token_audience is not set, with the server's credentials.
 * https://docs.aws.amazon.com/STS/latest/APIReference/API_AssumeRoleWithWebIdentity.html
 *
 * The session is cached only in memory (aws/session_cache.h), and sealing wipes that cache.
 */
#include <string.h>

#include "aws/identity.h"
#include "aws/session_cache.h"
#include "aws_mount/aws_mount.h"
#include "base/json.h"
#include "core/engine/request.h"
#include "core/engine/mount_token.h"

#define TOKEN_TTL_S 3600
#define USABLE_S    (REQUEST_MS_MAX / 1000) /* a session with this much time left outlasts any request */

struct session {
    struct request *req;
    const char *name; /* the cache key */
    const json_t *config;
    struct aws_account account; /* the account that assumes the role */
    struct aws_keys keys;
};

/* This call is made about once an hour, so it does not queue with the mount's other calls. token may be NULL. */
static int call_assume_role(struct request *req, struct session *session, const char *token, struct err *err)
{
    const struct aws_role role = {.arn = json_str(session->config, "role_arn", ""),
                                  .session_name = arena_printf(&req->arena, "coffer-%s", req->mount->accessor),
                                  .external_id = json_str(session->config, "role_external_id", ""),
                                  .web_identity_token = token};
    return aws_assume_role(&req->arena, &session->account, &role, request_may_go, req, &session->keys, err);
}

static int fetch_role_session(struct request *req, struct session *session)
{
    int64_t ttl_s = json_int(session->config, "identity_token_ttl", 0);
    struct err err = {0};
    const char *audience = json_str(session->config, "identity_token_audience", ""), *token = NULL;
    int rc = *audience != '\0' ? mount_token_sign(req, audience, ttl_s > 0 ? ttl_s : TOKEN_TTL_S, &token) : OK;
    if (rc != OK)
        return rc;
    if (call_assume_role(req, session, token, &err) != OK)
        return aws_fail(req,
                        token != NULL ? "assuming role_arn with the mount's identity token"
                                      : "assuming role_arn with the server's credentials",
                        &err);
    return request_still_leading(req);
}

static int fetch_for_all(void *arg, struct aws_keys *ret, struct err *err)
{
    struct session *session = arg;
    int rc = fetch_role_session(session->req, session);
    *ret = session->keys;
    *err = session->req->err;
    return rc;
}

static bool is_cached(struct request *req, struct session *session, int64_t left_s)
{
    return aws_session_cached(&req->arena, session->name, left_s, &session->keys);
}

static int refresh_session(struct request *req, struct session *session)
{
    struct err err = {0};
    int rc = request_still_leading(req);
    if (rc == OK &&
        aws_session_get(&req->arena, session->name, NULL, fetch_for_all, session, &session->keys, &err) != OK)
        return fail_with(req, &err);
    return rc;
}

static int replace_refused(struct aws_client *client, void *arg, const void *source)
{
    struct request *req = arg;
    struct session session = *(const struct session *)source;
    const char *refused = aws_client_access_key(client);
    int rc = aws_session_get(&req->arena, session.name, refused, fetch_for_all, &session, &session.keys, NULL);
    return rc == OK ? aws_client_switch_session(client, &session.keys) : ERR_NOTFOUND;
}

/* The cache key includes everything that determines which session STS issues. */
static const char *cache_name(struct request *req, const json_t *config, const struct aws_account *account)
{
    return arena_join(&req->arena, request_namespace_id(req), " ", req->mount->uuid, " ", account->region, " ",
                      account->sts_region, " ", account->sts_endpoint, " ", json_str(config, "role_arn", ""), "\n",
                      json_str(config, "identity_token_audience", ""), "\n", json_str(config, "role_external_id", ""),
                      NULL);
}

static bool is_transient(int rc)
{
    return rc == ERR_UPSTREAM || rc == ERR_UPSTREAM_BUSY || rc == ERR_UNAVAILABLE;
}

int aws_mount_assume_role(struct request *req, const json_t *config, struct aws_account *account)
{
    if (json_str(config, "role_arn", "")[0] == '\0')
        return OK;
    struct session session = {
        .req = req, .name = cache_name(req, config, account), .config = config, .account = *account};
    int rc = is_cached(req, &session, AWS_SESSION_RENEW_S) ? OK : refresh_session(req, &session);
    if (is_transient(rc) && is_cached(req, &session, USABLE_S)) {
        req->err = (struct err){0};
        rc = OK;
    }
    if (rc == OK) {
        account->access_key = session.keys.access_key;
        account->secret_key = session.keys.secret_key;
        account->session_token = session.keys.token;
        account->refresh = replace_refused;
        account->key_source = memcpy(arena_alloc(&req->arena, sizeof session), &session, sizeof session);
    }
    return rc;
}
