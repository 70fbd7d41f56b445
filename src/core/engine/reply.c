/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reply.c — what handlers say.
 */
#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/json.h"
#include "base/json_text.h"
#include "core/engine/internal.h"
#include "core/engine/request.h"
#include "core/engine/denial.h"

#define SHORT_BODY (256 << 10)

int fail(struct request *req, int code, const char *fmt, ...)
{
    va_list args;
    req->error_status = 0;
    va_start(args, fmt);
    err_vset(&req->err, code, fmt, args);
    va_end(args);
    return code;
}

int fail_with(struct request *req, const struct err *err)
{
    req->err = *err;
    req->error_status = 0;
    return err->code;
}

void reply_data(struct request *req, json_t *data)
{
    json_decref(req->reply);
    buf_close(&req->reply_json);
    req->reply = data;
    req->has_reply = true;
}

void reply_data_text(struct request *req, struct buf *text)
{
    reply_data(req, NULL);
    req->reply_json = *text;
    *text = BUF_INIT;
}

json_t *reply_tree(struct request *req)
{
    if (req->reply == NULL && req->reply_json.len > 0)
        req->reply = json_read_exactly(req->reply_json.data, req->reply_json.len);
    return req->reply;
}

void reply_drop(struct request *req)
{
    json_decref(req->reply);
    req->reply = NULL;
    buf_close(&req->reply_json);
    req->has_reply = false;
    json_text_free(req->text);
    req->text = NULL;
    req->content_type = NULL;
}

void reply_text(struct request *req, const char *content_type, char *text)
{
    json_text_free(req->text);
    req->text = text;
    req->content_type = content_type;
}

void reply_copy(struct request *req, int http_status, const char *content_type, const char *text)
{
    struct buf copy = BUF_INIT;
    buf_puts(&copy, text);
    reply_text(req, content_type, buf_detach(&copy));
    reply_status(req, http_status);
}

int reply_keys(struct request *req, json_t *keys)
{
    if (json_array_size(keys) == 0) {
        json_decref(keys);
        return ERR_NOTFOUND;
    }
    reply_data(req, json_pack("{s:o}", "keys", keys));
    return OK;
}

void reply_file(struct request *req, const struct file_range *file, const char *media_type)
{
    req->reply_file = *file;
    req->reply_type = media_type;
}

/* A long body goes into a file in memory, which the front sends piece by piece. */
int reply_bytes(struct request *req, const char *media_type, const struct buf *bytes)
{
    int fd, rc = OK;
    if (bytes->len == 0) {
        reply_copy(req, 204, media_type, "");
    } else if (bytes->len <= SHORT_BODY) {
        buf_clear(&req->reply_bytes);
        buf_put(&req->reply_bytes, bytes->data, bytes->len);
        req->reply_type = media_type;
    } else if ((rc = file_make_in_memory(bytes->data, bytes->len, &fd, &req->err)) == OK) {
        reply_file(req, &(struct file_range){.fd = fd, .size = bytes->len}, media_type);
    }
    return rc;
}

void reply_status(struct request *req, int http_status)
{
    req->http_status = http_status;
}

int request_deny(struct request *req, const char *reason)
{
    req->denial_reason = reason;
    return fail(req, ERR_DENIED, "permission denied");
}

void reply_header(struct request *req, const char *name, const char *value)
{
    assert(req->n_headers < REPLY_HEADERS_MAX);
    req->headers[req->n_headers++] = (struct request_header){name, value};
}

void reply_warn(struct request *req, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    if (req->warnings == NULL)
        req->warnings = json_array();
    json_array_append_new(req->warnings, json_string(arena_vprintf(&req->arena, fmt, args)));
    va_end(args);
}

void reply_lease_duration(struct request *req, int64_t seconds)
{
    req->lease_duration_s = seconds;
}

bool reply_has_body(const struct request *req)
{
    return req->has_reply || req->text != NULL || req->reply_type != NULL || req->auth_reply != NULL ||
           req->warnings != NULL || req->lease != NULL || req->wrap_info != NULL;
}
