/* SPDX-License-Identifier: Apache-2.0 */
#include "script.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/gateway/outcome.h"
#include "base/json.h"
#include "core/node/events/events.h"
#include "core/pipeline/pipeline.h"
#include "node.h"
#include "stand_ins.h"

#define HEADERS_MAX  16
#define REQUESTS_MAX 64
#define REPEATS_MAX  4 /* of a name in a response */

struct run {
    const struct script *script;
    struct arena arena; /* gives each text a block of its own, which AddressSanitizer guards */
    struct http_header headers[HEADERS_MAX];
    size_t n_headers, n_requests;
};

/* Takes the text up to the next blank off the front of a line. */
static char *take_word(struct run *run, struct reader *line)
{
    const unsigned char *blank = memchr(line->at, ' ', (size_t)(line->end - line->at));
    const unsigned char *start = line->at, *end = blank != NULL ? blank : line->end;
    line->at = end + (blank != NULL);
    return arena_strndup(&run->arena, (const char *)start, (size_t)(end - start));
}

static struct buf expand_rest(const struct run *run, const struct reader *line)
{
    struct buf text = BUF_INIT;
    template_expand(&run->script->scope, (const char *)line->at, (size_t)(line->end - line->at), &text);
    return text;
}

/* Ends the text where an HTTP parser would. */
static char *expand_until(struct run *run, const char *template, size_t len, const char *delimiters)
{
    struct reader line = reader_of(template, len);
    struct buf text = expand_rest(run, &line);
    const char *all = buf_str(&text);
    char *copy = arena_strndup(&run->arena, all, strcspn(all, delimiters));
    buf_close(&text);
    return copy;
}

/* ---- Variables from responses ---- */

static void note(json_t *found, const char *name, const char *text, size_t len)
{
    char key[64];
    size_t n = 0;
    for (; name[n] != '\0' && n < sizeof key - 2; n++)
        key[n] = (char)(name[n] == '-' ? '_' : tolower((unsigned char)name[n]));
    key[n] = key[n + 1] = '\0';
    for (int i = 2; json_object_get(found, key) != NULL && i <= REPEATS_MAX; i++)
        key[n] = (char)('0' + i);
    json_object_set_new_nocheck(found, key, json_stringn_nocheck(text, len));
}

static void note_strings(json_t *found, const char *name, json_t *value)
{
    const char *key;
    json_t *item;
    size_t i;
    if (json_string_length(value) > 0)
        note(found, name, json_string_value(value), json_string_length(value));
    json_array_foreach(value, i, item)
        note_strings(found, name, item);
    json_object_foreach(value, key, item)
        note_strings(found, key, item);
}

static void note_response(const struct script *script, const struct http_reply *reply)
{
    json_t *found = json_object(), *body = NULL;
    note(found, "body", reply->body, reply->body_len);
    for (size_t i = 0; i < reply->n_headers; i++)
        note(found, reply->headers[i].name, reply->headers[i].value, strlen(reply->headers[i].value));
    if (json_parse(reply->body, reply->body_len, &body, NULL) == OK)
        note_strings(found, "", body);
    json_object_update(script->scope.variables, found);
    json_decref(body);
    json_decref(found);
}

/* ---- Requests ---- */

static const char *find_fault(const struct script *script, const struct http_reply *reply, int rc, long expected)
{
    if (!node_is_explained(rc, reply->body))
        return "an internal error without a message";
    if (reply->status < 100 || reply->status > 599) /* sys/health lets the client choose among these */
        return "not a status of HTTP";
    if (reply->status == EVENTS_GRANTED)
        return "a subscription, which no token here may have";
    if (script->forbidden != NULL &&
        memmem(reply->body, reply->body_len, script->forbidden, strlen(script->forbidden)) != NULL)
        return "a secret in the response";
    return script->checks_statuses && reply->status != expected ? "not the expected status" : NULL;
}

static void send_call(const struct script *script, const struct http_call *call, long expected)
{
    struct http_reply reply = {0};
    struct request *req = node_run(call, &reply.status);
    if (req != NULL)
        reply = outcome_of(req);
    if (reply.body == NULL)
        reply.body = "";
    const char *fault = find_fault(script, &reply, req != NULL ? req->rc : OK, expected);
    if (script->shows || fault != NULL)
        fprintf(stderr, "%s %s?%s %.*s\n  %d %.*s\n", call->method, call->path, call->query ? call->query : "",
                (int)call->body_len, call->body, reply.status, (int)reply.body_len, reply.body);
    if (fault != NULL) {
        fprintf(stderr, "script: %s\n", fault);
        abort();
    }
    note_response(script, &reply);
    if (req != NULL)
        request_free(req);
}

static void add_header(struct run *run, const char *name, const char *value)
{
    if (run->n_headers < HEADERS_MAX)
        run->headers[run->n_headers++] = (struct http_header){name, value};
}

static void run_request(struct run *run, long expected, struct reader *line)
{
    struct http_call call = {.method = take_word(run, line), .body_file.fd = -1, .remote_addr = "127.0.0.1"};
    const char *template = take_word(run, line);
    char *query = expand_until(run, template, strlen(template), " \r\n");
    struct buf body = expand_rest(run, line);
    if (run->script->is_setup)
        add_header(run, "x-vault-token", NODE_ROOT);
    call.path = arena_join(&run->arena, "/v1/", strsep(&query, "?"), NULL);
    call.query = query;
    call.is_head = strcmp(call.method, "HEAD") == 0;
    call.headers = run->headers;
    call.n_headers = run->n_headers;
    call.body = arena_dup(&run->arena, buf_str(&body), body.len + 1);
    call.body_len = body.len;
    send_call(run->script, &call, expected);
    run->n_headers = 0;
    buf_close(&body);
}

/* ---- Other lines ---- */

static void run_header(struct run *run, struct reader *line)
{
    char *name = take_word(run, line);
    if (name[0] != '\0')
        name[strlen(name) - 1] = '\0'; /* the colon */
    add_header(run, arena_lower(&run->arena, name),
               expand_until(run, (const char *)line->at, (size_t)(line->end - line->at), "\r\n"));
}

static void run_reply(struct run *run, struct reader *line)
{
    const char *key = take_word(run, line), *headers = "";
    struct buf reply = expand_rest(run, line);
    for (size_t i = 0; i < run->n_headers; i++)
        headers = arena_join(&run->arena, headers, run->headers[i].name, ": ", run->headers[i].value, "\r\n", NULL);
    stand_ins_add(key, headers, &reply);
    run->n_headers = 0;
    buf_close(&reply);
}

static void run_assignment(struct run *run, struct reader *line)
{
    const char *name = take_word(run, line);
    struct buf value = expand_rest(run, line);
    json_object_set_new_nocheck(run->script->scope.variables, name, json_stringn_nocheck(buf_str(&value), value.len));
    buf_close(&value);
}

static void run_definition(struct run *run, struct reader *line)
{
    const char *name = take_word(run, line);
    json_object_set_new(run->script->scope.macros, name,
                        json_stringn((const char *)line->at, (size_t)(line->end - line->at)));
}

static void run_line(struct run *run, struct reader line)
{
    const char *kind = take_word(run, &line);
    bool is_setup = run->script->is_setup;
    if (kind[0] == '>')
        run_header(run, &line);
    else if (kind[0] == '<')
        run_reply(run, &line);
    else if (kind[0] == '=')
        run_assignment(run, &line);
    else if (kind[0] == ':' && is_setup)
        run_definition(run, &line);
    else if (isdigit((unsigned char)kind[0]) && (is_setup || run->n_requests++ < REQUESTS_MAX))
        run_request(run, strtol(kind, NULL, 10), &line);
}

/* Joins the lines that continue it, without their indentation. */
static void read_line(struct reader *text, struct buf *ret)
{
    while (text->at < text->end) {
        uint8_t c = reader_u8(text);
        if (c != '\n')
            buf_put_u8(ret, c);
        else if (text->at == text->end || *text->at != ' ')
            return;
        while (c == '\n' && text->at < text->end && *text->at == ' ')
            text->at++;
    }
}

void script_run(const struct script *script, const char *text, size_t len)
{
    struct run run = {.script = script};
    struct reader rest = reader_of(text, len);
    struct buf line = BUF_INIT;
    arena_init(&run.arena);
    for (; rest.at < rest.end; buf_clear(&line)) {
        read_line(&rest, &line);
        run_line(&run, reader_of(buf_str(&line), line.len));
    }
    buf_close(&line);
    arena_close(&run.arena);
}
