/* SPDX-License-Identifier: Apache-2.0 */
/* join_ask.c — the HTTP requests that a joining node sends to the cluster's members. */
#include <string.h>

#include "base/json.h"
#include "base/json_text.h"
#include "core/node/cluster/join_ask.h"
#include "http/http.h"

#define REDIRECTS_MAX 3
#define JOIN_MS       30000
#define ADDRESS_MS    3000
#define STATUS_MS     3000

static struct http *open_http(const json_t *params, int64_t timeout_ms)
{
    const struct http_settings settings = {
        .ca_cert = json_str(params, "leader_ca_cert_file", NULL),
        .ca_pem = json_str(params, "leader_ca_cert", NULL),
        .client_cert = json_str(params, "leader_client_cert_file", NULL),
        .client_key = json_str(params, "leader_client_key_file", NULL),
        .client_cert_pem = json_str(params, "leader_client_cert", NULL),
        .client_key_pem = json_str(params, "leader_client_key", NULL),
        .server_name = json_str(params, "leader_tls_servername", NULL),
        .connect_ms = 5000,
        .timeout_ms = timeout_ms,
        .redirects_max = REDIRECTS_MAX, /* a standby redirects to the leader */
        .body_max = BUF_TAKE_MAX,
    };
    return http_new(&settings);
}

static int read_answer(long status, const struct buf *body, const char *url, json_t **ret_answer, struct err *err)
{
    json_t *answer = NULL;
    if (json_parse((const char *)body->data, body->len, &answer, NULL) != OK)
        return err_set(err, ERR_INVALID, "%s responded with status %ld and without valid JSON", url, status);
    if (status == 200) {
        *ret_answer = answer;
        return OK;
    }
    const char *reason = json_string_value(json_array_get(json_object_get(answer, "errors"), 0));
    int rc = err_set(err, status == 503 ? ERR_UNAVAILABLE : ERR_INVALID, "%s answered %ld: %.300s", url, status,
                     reason != NULL ? reason : "without a reason");
    json_decref(answer);
    return rc;
}

/* path: below /v1/sys/. A POST, or a GET if body is NULL. */
static int request_target(const json_t *params, const char *path, const json_t *body, int64_t timeout_ms,
                          json_t **ret_answer, struct err *err)
{
    static const char *const headers[] = {"Content-Type: application/json", NULL};
    struct buf url = BUF_INIT, text = BUF_INIT;
    struct http_reply reply = {0};
    struct http *http = open_http(params, timeout_ms);
    struct err why = {0};
    const char *node = json_str(params, "leader_api_addr", "");
    size_t len = strlen(node);
    buf_printf(&url, "%.400s%sv1/sys/%s", node, len > 0 && node[len - 1] == '/' ? "" : "/", path);
    if (body != NULL)
        json_put(&text, body);
    int rc = http_exchange(http, body != NULL ? "POST" : "GET", buf_str(&url), headers, body != NULL ? &text : NULL,
                           NULL, &reply, &why);
    if (rc != OK)
        rc = err_set(err, ERR_INVALID, "cannot ask %s: %.200s", buf_str(&reply.url), err_text(&why));
    else
        rc = read_answer(reply.status, &reply.body, buf_str(&reply.url), ret_answer, err);
    http_free(http);
    buf_close(&url);
    buf_close(&text);
    buf_close(&reply.url);
    buf_close(&reply.body);
    return rc;
}

static int fail_unexpected(const json_t *params, struct err *err)
{
    return err_set(err, ERR_INVALID, "%.400s does not respond like a Coffer node",
                   json_str(params, "leader_api_addr", ""));
}

int join_ask(const json_t *params, const char *path, const json_t *body, json_t **ret_data, struct err *err)
{
    json_t *answer = NULL;
    int rc = request_target(params, path, body, JOIN_MS, &answer, err);
    json_t *data = json_map_at(answer, "data");
    if (rc == OK && data == NULL)
        rc = fail_unexpected(params, err);
    if (rc == OK)
        *ret_data = json_incref(data);
    json_decref(answer);
    return rc;
}

int join_ask_initialized(const json_t *params, bool *ret_is_initialized, struct err *err)
{
    json_t *answer = NULL;
    int rc = request_target(params, "seal-status", NULL, STATUS_MS, &answer, err);
    const json_t *flag = json_object_get(answer, "initialized");
    if (rc == OK && !json_is_boolean(flag))
        rc = fail_unexpected(params, err);
    if (rc == OK)
        *ret_is_initialized = json_is_true(flag);
    json_decref(answer);
    return rc;
}

int join_ask_address(const json_t *params, json_t **ret_answer, struct err *err)
{
    return request_target(params, "storage/raft/bootstrap/address", NULL, ADDRESS_MS, ret_answer, err);
}
