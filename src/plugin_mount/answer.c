/* SPDX-License-Identifier: Apache-2.0 */
/* answer.c — converts a plugin's response into the client's: errors, data, raw bodies and headers. */
#include <string.h>
#include <strings.h>

#include "base/encoding.h"
#include "base/json.h"
#include "base/json_text.h"
#include "core/engine/ttl.h"
#include "plugin_mount/call.h"
#include "plugin_mount/echo.h"
#include "plugin_mount/services.h"

#define WARNINGS_MAX     100
#define HEADER_VALUE_MAX 8192

/* ---- Errors ---- */

/* A response is an error if its data has the member "error" and no other member except "data". */
static const char *error_in_data(const json_t *reply)
{
    const json_t *data = json_map_at(json_map_at(reply, "response"), "data"), *text = json_object_get(data, "error");
    size_t n_others = json_object_get(data, "data") != NULL;
    if (text == NULL || json_is_null(text) || json_object_size(data) != 1 + n_others)
        return NULL;
    return json_is_string(text) && json_is_plain(text) ? json_string_value(text) : "invalid request";
}

const char *answer_error_text(const json_t *reply)
{
    const json_t *error = json_map_at(reply, "error");
    const char *text = error_in_data(reply);
    return text != NULL || error == NULL ? text : json_str(error, "text", "");
}

static int status_of(const json_t *reply)
{
    const json_t *error = json_map_at(reply, "error");
    int64_t code = json_int(error, "code", 0);
    if (strstr(answer_error_text(reply), STORAGE_UNAVAILABLE) != NULL)
        return 503;
    switch (json_int(error, "type", ERROR_UNKNOWN)) {
    case ERROR_CODED:
        return code >= 400 && code <= 599 ? (int)code : 500;
    case ERROR_BAD_REQUEST:
    case ERROR_INVALID_REQUEST:
        return 400;
    case ERROR_UNSUPPORTED_OPERATION:
        return 405;
    case ERROR_UNSUPPORTED_PATH:
        return 404;
    case ERROR_PERMISSION_DENIED:
        return 403;
    default:
        return error_in_data(reply) != NULL || strcmp(answer_error_text(reply), WRONG_SECRET) == 0 ? 400 : 500;
    }
}

/* Never returns a code that would make the pipeline rerun the request or forward it to another node. */
static int code_of(int status)
{
    static const int codes[] = {ERR_DENIED, ERR_NOTFOUND, ERR_UNSUPPORTED, ERR_MISSING, ERR_UNAVAILABLE};
    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++)
        if (err_http_status(codes[i]) == status)
            return codes[i];
    return status < 500 ? ERR_INVALID : ERR_UPSTREAM;
}

/* True if a client with a token calls the mount directly. Vault then formats an error as "1 error occurred: …". */
static bool is_listed_form(const struct request *req)
{
    return req->token != NULL && strncmp(req->path, req->mount->path, strlen(req->mount->path)) == 0;
}

int answer_check(struct request *req, const json_t *reply)
{
    const char *text = answer_error_text(reply);
    if (text == NULL)
        return OK;
    int status = status_of(reply), code = code_of(status);
    text = echo_mask(&req->arena, text, req->data);
    if (error_in_data(reply) != NULL || !is_listed_form(req) || status == 503)
        fail(req, code, "%s", text);
    else
        fail(req, code, "1 error occurred:\n\t* %s\n\n", text);
    req->error_status = status;
    return code;
}

/* ---- Headers ---- */

static bool is_header_value(const char *value)
{
    size_t len = 0;
    while (value[len] >= 0x20 && value[len] < 0x7f)
        len++;
    return len > 0 && len <= HEADER_VALUE_MAX && value[len] == '\0';
}

static void add_header(struct request *req, const char *name, const char *value)
{
    if (value != NULL && is_header_value(value) && req->n_headers < REPLY_HEADERS_MAX)
        reply_header(req, name, arena_strdup(&req->arena, value));
}

/* Plugins may not set headers that frame the response or control who may read it. */
static bool may_be_set(const char *name)
{
    static const char *const reserved[] = {"content-length", "content-type",    "transfer-encoding", "connection",
                                           "upgrade",        "access-control-", "x-vault-"};
    for (size_t i = 0; i < sizeof reserved / sizeof reserved[0]; i++)
        if (strncasecmp(name, reserved[i], strlen(reserved[i])) == 0)
            return false;
    return name[0] != '\0' &&
           name[strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-")] == '\0';
}

static bool is_allowed(const struct request *req, const char *name)
{
    const json_t *allowed = json_list_at(req->mount->config, "allowed_response_headers");
    for (size_t i = 0; i < json_array_size(allowed); i++)
        if (strcasecmp(json_string_value(json_array_get(allowed, i)), name) == 0)
            return may_be_set(name);
    return false;
}

void answer_add_headers(struct request *req, const json_t *response)
{
    const char *name;
    json_t *headers = json_map_at(response, "headers"), *header;
    json_object_foreach(headers, name, header) {
        const json_t *values = is_allowed(req, name) ? json_list_at(header, "values") : NULL;
        for (size_t i = 0; i < json_array_size(values) && i < REPLY_HEADERS_MAX; i++)
            add_header(req, arena_strdup(&req->arena, name), json_string_value(json_array_get(values, i)));
    }
}

/* ---- Raw answers ---- */

/*
 * Sets a raw response body. Go encodes a []byte body as base64 and a string body as plain text, so the body is decoded
 * if it is valid base64.
 */
static int set_raw_body(struct request *req, int status, const char *type, const json_t *body)
{
    struct buf text = BUF_INIT;
    if (json_is_string(body))
        json_put_characters(&text, body);
    const char *given = buf_str(&text);
    struct buf bytes = BUF_INIT;
    if (text.len % 4 == 0 && strlen(given) == text.len)
        bytes.data = base64_bytes(&req->arena, given, &bytes.len);
    if (bytes.data == NULL)
        bytes = (struct buf){.data = arena_dup(&req->arena, given, text.len + 1), .len = text.len};
    buf_close(&text);
    reply_status(req, status);
    if (strlen((const char *)bytes.data) < bytes.len)
        return reply_bytes(req, type, &bytes);
    reply_copy(req, status, type, (const char *)bytes.data); /* unlike bytes, text can be response-wrapped */
    return OK;
}

static int set_raw(struct request *req, const json_t *data)
{
    int64_t status = json_int(data, "http_status_code", 0);
    const char *type = json_str(data, "http_content_type", "");
    bool has_body = status != 204 && status != 304;
    if (status < 200 || status > 599 || (has_body && !is_header_value(type)))
        return fail(req, ERR_UPSTREAM, "the plugin sent a raw response without a valid status or content type");
    /* Sandbox the page. Otherwise it would share its origin with the web UI, and could read the UI's token. */
    if (has_body && strcmp(type, "application/json") != 0)
        add_header(req, "Content-Security-Policy", "sandbox allow-scripts allow-forms");
    add_header(req, "Pragma", json_str(data, "http_raw_pragma", NULL));
    add_header(req, "WWW-Authenticate", json_str(data, "http_www_authenticate", NULL));
    if (has_body)
        return set_raw_body(req, (int)status, arena_strdup(&req->arena, type), json_object_get(data, "http_raw_body"));
    reply_status(req, (int)status);
    return OK;
}

/* ---- Other responses ---- */

static bool is_empty_list(const json_t *response)
{
    const json_t *data = json_map_at(response, "data"), *keys = json_object_get(data, "keys");
    if (json_is_array(keys))
        return json_array_size(keys) == 0;
    return json_object_size(data) == 0 && json_list_at(response, "warnings") == NULL;
}

void answer_add_warnings(struct request *req, const json_t *response)
{
    const json_t *warnings = json_list_at(response, "warnings");
    for (size_t i = 0; i < json_array_size(warnings) && i < WARNINGS_MAX; i++)
        reply_warn(req, "%s", json_string_value(json_array_get(warnings, i)));
}

static void set_data(struct request *req, const json_t *response)
{
    const char *redirect = json_str(response, "redirect", "");
    if (redirect[0] != '\0') {
        add_header(req, "Location", redirect);
        reply_status(req, 307);
        return;
    }
    reply_data(req, json_incref(json_map_at(response, "data")));
    answer_add_warnings(req, response);
}

int answer_set(struct request *req, const json_t *response)
{
    const json_t *data = json_map_at(response, "data");
    bool is_raw = json_object_get(data, "http_status_code") != NULL;
    if (operation_lists(req->operation) ? !is_raw && is_empty_list(response)
                                        : response == NULL && req->operation == OP_READ)
        return fail(req, ERR_NOTFOUND, "%s", "");
    if (response == NULL)
        return OK;
    req->wrap_ttl_s = ttl_lesser(req->wrap_ttl_s, message_seconds(json_map_at(response, "wrapping"), "ttl"));
    if (is_raw)
        return set_raw(req, data);
    set_data(req, response);
    return OK;
}
