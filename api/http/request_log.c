/* SPDX-License-Identifier: Apache-2.0 */
/*
 * request_log.c — the message and the names of the fields are Vault's. Queries are left out, since they carry tokens
 * and one-time codes. A client's text is masked and then percent-encoded, so it cannot forge a field or a line.
 */
#include "api/http/request_log.h"

#include <ctype.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/api_path.h"
#include "base/clock.h"
#include "base/log_fields.h"
#include "base/str.h"
#include "base/url.h"

#define MODULE "core"
#define OFF    (-1)

#define LOGGED_PATH_MAX   1024
#define LOGGED_METHOD_MAX 32
#define LOGGED_ID_MAX     64

#define MASK            "***"
#define TOKEN_CHARS     "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_-"
#define TOKEN_CHARS_MIN 24 /* after the prefix */
#define OWN_TOKEN_MIN   8  /* a shorter one, such as "root", is also a word of ordinary paths */

static atomic_int level = OFF;

int request_log_set_level(const char *text)
{
    enum log_level parsed = LOG_INFO;
    bool is_off = text == NULL || text[0] == '\0' || strcasecmp(text, "off") == 0;
    int rc = is_off ? OK : log_parse_level(text, &parsed);
    atomic_store(&level, is_off || rc != OK ? OFF : (int)parsed);
    return rc;
}

bool request_log_is_on(void)
{
    return atomic_load_explicit(&level, memory_order_relaxed) != OFF;
}

/* ---- A client's text ---- */

/* Unlike url_unescape(), it takes any text: a token in a malformed path must be found too. */
static void put_decoded(struct buf *out, const char *text)
{
    for (; *text != '\0' && *text != '#'; text++) {
        unsigned char byte = (unsigned char)*text, decoded = 0;
        if (byte == '%' && isxdigit((unsigned char)text[1]) && isxdigit((unsigned char)text[2]))
            decoded = (unsigned char)strtoul((const char[]){text[1], text[2], '\0'}, NULL, 16);
        buf_put(out, decoded != 0 ? &decoded : &byte, 1);
        text += decoded != 0 ? 2 : 0;
    }
}

/* The length of the token that begins here, or 0. The short prefixes are those of imported tokens. */
static size_t token_len(const char *text, bool begins_word)
{
    size_t n = str_starts_with(text, "hv") ? 2 : 0;
    if ((n == 0 && !begins_word) || text[n] == '\0' || strchr("sbr", text[n]) == NULL || text[n + 1] != '.')
        return 0;
    size_t len = strspn(text + n + 2, TOKEN_CHARS);
    return len >= TOKEN_CHARS_MIN ? n + 2 + len : 0;
}

/* Stops once more than `max` bytes are out. own_token may be NULL. Some clients encode a query as part of the path. */
static void put_masked(struct buf *out, const char *text, const char *own_token, size_t max)
{
    size_t own_len = own_token != NULL ? strlen(own_token) : 0;
    const char *appended = api_path_find_token(text);
    for (const char *at = text; *at != '\0' && out->len <= max;) {
        if (*at == '?' || (appended != NULL && at >= appended)) {
            buf_puts(out, *at == '?' ? "?" MASK : MASK);
            return;
        }
        size_t len = token_len(at, at == text || !isalnum((unsigned char)at[-1]));
        if (len == 0 && own_len >= OWN_TOKEN_MIN && strncmp(at, own_token, own_len) == 0)
            len = own_len;
        if (len > 0)
            buf_puts(out, MASK);
        else
            url_put_escaped(out, (const char[]){*at, '\0'}, "/:@+,");
        at += len > 0 ? len : 1;
    }
}

static const char *own_token_of(const struct http_call *call)
{
    const char *token = http_call_header(call, "x-vault-token");
    const char *bearer = http_call_header(call, "authorization");
    if (token != NULL && token[0] != '\0')
        return token;
    return bearer != NULL && str_starts_with(bearer, "Bearer ") ? bearer + strlen("Bearer ") : NULL;
}

static json_t *safe_text(const struct http_call *call, const char *text, size_t max)
{
    struct buf decoded = BUF_INIT, safe = BUF_INIT;
    put_decoded(&decoded, text);
    put_masked(&safe, buf_str(&decoded), own_token_of(call), max);
    json_t *value = json_sprintf("%.*s%s", (int)max, buf_str(&safe), safe.len > max ? "..." : "");
    buf_close(&decoded);
    buf_close(&safe);
    return value;
}

/* ---- The line ---- */

/* Returns "address:port", or "" for a client of a Unix socket. */
static json_t *client_address(const struct http_call *call)
{
    if (call->remote_addr[0] == '\0')
        return json_string("");
    return strchr(call->remote_addr, ':') != NULL ? json_sprintf("[%s]:%d", call->remote_addr, call->remote_port)
                                                  : json_sprintf("%s:%d", call->remote_addr, call->remote_port);
}

static json_t *fields_of(const struct http_call *call, const struct http_reply *reply)
{
    char started[40];
    int64_t ms = clock_steady_ms() - call->arrived_ms;
    clock_format_rfc3339((clock_wall_ms() - ms) / 1000 * 1000000000, started, sizeof started);
    return json_pack("{s:s, s:o, s:o, s:o, s:i, s:o, s:o, s:s*}", "start_time", started, "duration",
                     json_sprintf("%lldms", (long long)ms), "client_id",
                     safe_text(call, reply->client_id != NULL ? reply->client_id : "", LOGGED_ID_MAX), "client_address",
                     client_address(call), "status_code", reply->status, "request_path",
                     safe_text(call, call->path, LOGGED_PATH_MAX), "request_method",
                     safe_text(call, call->method, LOGGED_METHOD_MAX), "request_id", reply->request_id);
}

void request_log(const struct http_call *call, const struct http_reply *reply)
{
    int at = atomic_load_explicit(&level, memory_order_relaxed);
    if (at == OFF || !log_is_wanted((enum log_level)at, MODULE))
        return;
    json_t *fields = fields_of(call, reply);
    log_write_fields((enum log_level)at, MODULE, "completed_request", fields);
    json_decref(fields);
}
