/* SPDX-License-Identifier: Apache-2.0 */
/*
 * call.c — sending a request to a mount's plugin.
 */
#include "plugin_mount/call.h"

#include <ctype.h>
#include <string.h>

#include "base/clock.h"
#include "base/encoding.h"
#include "base/json.h"
#include "base/json_text.h"
#include "core/engine/internal.h"
#include "core/records/token/token.h"
#include "target/target.h"

/* ---- The caller's identity ---- */

/* Capitalizes a header name as in "X-Request-Id", the form in which Go looks headers up. */
static const char *canonical_name(struct request *req, const char *lower)
{
    char *name = arena_strdup(&req->arena, lower);
    for (char *c = name; *c != '\0'; c++)
        if (c == name || c[-1] == '-')
            *c = (char)toupper((unsigned char)*c);
    return name;
}

/* The client's token never reaches a plugin, whichever header it is in. */
static void put_header(struct buf *out, struct request *req, const char *name)
{
    json_t *values = strncmp(name, "x-vault-token", 13) != 0 ? req->header_values(req, name) : NULL;
    const char *token = req->client_token != NULL && req->client_token[0] != '\0' ? req->client_token : NULL;
    if (values == NULL)
        return;
    size_t entry = protobuf_begin(out, 8);
    protobuf_put_string(out, 1, canonical_name(req, name));
    size_t header = protobuf_begin(out, 2);
    for (size_t i = 0; i < json_array_size(values); i++) {
        const char *value = json_string_value(json_array_get(values, i));
        if (token == NULL || strstr(value, token) == NULL)
            protobuf_put_string(out, 1, value);
    }
    protobuf_end(out, header);
    protobuf_end(out, entry);
    json_decref(values);
}

static void put_headers(struct buf *out, struct request *req)
{
    const json_t *names = json_list_at(req->mount->config, "passthrough_request_headers");
    for (size_t i = 0; req->header_values != NULL && i < json_array_size(names); i++)
        put_header(out, req, arena_lower(&req->arena, json_string_value(json_array_get(names, i))));
}

static void put_certificate(struct buf *out, struct request *req, const char *base64)
{
    size_t len;
    const unsigned char *der = base64_bytes(&req->arena, base64, &len);
    if (der == NULL)
        return;
    size_t start = protobuf_begin(out, 1);
    protobuf_put_bytes(out, 1, der, len);
    protobuf_end(out, start);
}

/* Encodes the ConnectionState of a client that presented certificates. */
static void put_tls(struct buf *out, struct request *req)
{
    json_t *values = req->header_values != NULL ? req->header_values(req, CLIENT_CERTS) : NULL;
    if (values == NULL)
        return;
    char *rest, *all = arena_strdup(&req->arena, json_string_value(json_array_get(values, 0)));
    size_t state = protobuf_begin(out, 2);
    protobuf_put_varint(out, 2, true);
    size_t chain = protobuf_begin(out, 8);
    for (const char *one = strtok_r(all, " ", &rest); one != NULL; one = strtok_r(NULL, " ", &rest))
        put_certificate(out, req, one);
    protobuf_end(out, chain);
    protobuf_end(out, state);
    json_decref(values);
}

/*
 * Sends a MAC of the token. A plugin can tell tokens apart by it, but cannot use it or recognize it at another mount.
 */
static void put_token(struct buf *out, struct request *req)
{
    unsigned char mac[32];
    char hex[2 * sizeof mac + 1];
    if (request_mac(req, "plugin-token", arena_join(&req->arena, req->mount->uuid, req->client_token, NULL), mac) ==
        OK) {
        hex_encode(mac, sizeof mac, hex);
        protobuf_put_string(out, 9, hex);
    }
    protobuf_put_string(out, 10, req->token->accessor);
    protobuf_put_string(out, 11, request_display_name(req));
    protobuf_put_string(out, 17, request_entity_id(req));
}

static void put_client(struct buf *out, struct request *req)
{
    put_headers(out, req);
    if (req->token != NULL)
        put_token(out, req);
    if (req->wrap_ttl_s > 0) {
        size_t wrapping = protobuf_begin(out, 15);
        protobuf_put_varint(out, 1, (uint64_t)req->wrap_ttl_s * NS_PER_S);
        protobuf_end(out, wrapping);
    }
    protobuf_put_varint(out, 19, has_flag(req, ROUTE_UNAUTH));
}

static void put_connection(struct buf *out, struct request *req)
{
    size_t connection = protobuf_begin(out, 20);
    protobuf_put_string(out, 1, req->remote_addr);
    protobuf_put_varint(out, 3, (uint64_t)req->remote_port);
    put_tls(out, req);
    protobuf_end(out, connection);
}

/* ---- The request ---- */

static void put_data(struct buf *out, const struct backend_call *call)
{
    size_t start = protobuf_begin(out, 5);
    if (call->data != NULL)
        json_put(out, call->data);
    else
        buf_puts(out, call->data_text != NULL ? call->data_text : "{}");
    protobuf_end(out, start);
}

static void put_request(struct buf *out, struct request *req, const struct backend_call *call)
{
    size_t start = protobuf_begin(out, 2);
    protobuf_put_string(out, 1, req->id);
    protobuf_put_string(out, 3, call->operation);
    protobuf_put_string(out, 4, call->path);
    put_data(out, call);
    if (call->secret != NULL)
        message_put_secret(out, 6, call->secret, call->renewal);
    if (call->auth != NULL)
        message_put_auth(out, 7, call->auth, call->renewal);
    protobuf_put_string(out, 12, request_whole_path(req, req->mount->path));
    protobuf_put_string(out, 13, req->mount->type);
    protobuf_put_string(out, 14, req->mount->accessor);
    if (call->is_from_client)
        put_client(out, req);
    if (call->is_from_client || call->auth != NULL) /* auth methods check the address again at a renewal */
        put_connection(out, req);
    protobuf_end(out, start);
}

struct backend_call backend_client_call(const struct request *req, const char *operation)
{
    return (struct backend_call){
        .operation = operation, .path = req->mount_relative, .data = req->data, .is_from_client = true};
}

const char *backend_path_of(const struct request *req, const json_t *stored)
{
    const char *path = json_str(stored, "path", "");
    size_t len = strlen(req->mount->path);
    return strncmp(path, req->mount->path, len) == 0 ? path + len : path;
}

/* ---- Sending it ---- */

static int exchange_request(struct request *req, struct plugin_instance *instance, const char *method,
                            struct backend_call *call, struct buf *reply)
{
    struct buf args = BUF_INIT;
    int64_t left_ms = req->started_ms + req->time_limit_ms - clock_steady_ms();
    struct plugin_call sent = {.method = method, .request = &args, .reply = reply};
    sent.timeout_ms = call->timeout_ms > 0 ? call->timeout_ms : left_ms > 0 ? left_ms : 1;
    put_request(&args, req, call);
    int rc = plugin_call(instance, &sent, &req->err);
    buf_close(&args);
    call->was_sent = sent.was_sent;
    return rc;
}

/* Takes ownership of `read`, which is NULL for a malformed reply. */
static int accept_reply(struct request *req, struct plugin_instance *instance, json_t *read)
{
    request_own(req, read);
    return read != NULL ? OK : plugin_reject(instance, "sent a response that is malformed or too large", &req->err);
}

int backend_send(struct request *req, struct plugin_instance *instance, struct backend_call *call, json_t **ret_reply)
{
    struct buf reply = BUF_INIT;
    int rc = exchange_request(req, instance, "/pb.Backend/HandleRequest", call, &reply);
    if (rc == OK)
        rc = accept_reply(req, instance, *ret_reply = message_read_reply(&reply));
    buf_close(&reply);
    return rc;
}

int backend_check_existence(struct request *req, struct plugin_instance *instance, bool *ret_exists)
{
    struct backend_call call = backend_client_call(req, "update");
    struct buf message = BUF_INIT;
    json_t *reply = NULL;
    call.timeout_ms = BACKEND_SHORT_MS;
    int rc = exchange_request(req, instance, "/pb.Backend/HandleExistenceCheck", &call, &message);
    if (rc == OK)
        rc = accept_reply(req, instance, reply = message_read(&message, message_existence));
    buf_close(&message);
    *ret_exists = !json_flag(reply, "has_check", false) || json_flag(reply, "exists", false);
    if (rc != OK || json_int(json_map_at(reply, "error"), "type", 0) == ERROR_UNSUPPORTED_PATH)
        return rc;
    return answer_check(req, reply);
}

static int run_in_slot(struct request *req, struct target_slot *slot,
                       int (*fn)(struct request *req, struct plugin_instance *instance, void *arg), void *arg)
{
    struct plugin_instance *instance;
    int rc = backend_acquire(req, &instance);
    if (rc != OK)
        return rc;
    rc = request_still_leading(req);
    if (rc == OK)
        rc = target_call_begin(slot, &req->err);
    if (rc == OK) {
        rc = fn(req, instance, arg);
        target_call_end(slot, rc == ERR_TIMEOUT || rc == ERR_UNAVAILABLE ? TARGET_FAILED : TARGET_ANSWERED);
    }
    backend_release(instance);
    return rc;
}

int backend_in_turn(struct request *req, int (*fn)(struct request *req, struct plugin_instance *instance, void *arg),
                    void *arg)
{
    const struct target_spec spec = {.key = req->mount->uuid,
                                     .label = request_whole_path(req, req->mount->path),
                                     .slots_max = backend_requests_max(req)};
    struct target_slot *slot = NULL;
    int rc = target_enter(request_caller(req), &spec, &slot, &req->err);
    if (rc == OK)
        rc = run_in_slot(req, slot, fn, arg);
    target_leave(slot);
    return rc;
}

static int send_once(struct request *req, struct plugin_instance *instance, void *call)
{
    json_t *reply;
    int rc = backend_send(req, instance, call, &reply);
    if (rc == OK)
        req->given_once = json_incref(reply);
    return rc;
}

int backend_renew(struct request *req, struct backend_call *call, const json_t **ret_response)
{
    int rc = request_waits_outside(req);
    if (rc == OK && req->given_once == NULL)
        rc = backend_in_turn(req, send_once, call);
    if (rc == OK)
        rc = answer_check(req, req->given_once);
    *ret_response = json_map_at(req->given_once, "response");
    return rc;
}
