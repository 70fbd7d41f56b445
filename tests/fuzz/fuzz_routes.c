/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Requests to every route, one after the other, on a whole node. The input decides the route, what its path captures,
 * who asks, and each parameter: of the type that the route wants, or of another.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "maker.h"
#include "node.h"
#include "node_aws.h"

int LLVMFuzzerInitialize(int *argc, char ***argv);
int LLVMFuzzerTestOneInput(const unsigned char *data, size_t size);

#define REQUESTS_MAX 12

static bool shows; /* FUZZ_SHOW=1 prints what an input asks, and what it is answered */

/* ---- Paths ---- */

static void put_escaped(struct buf *path, const char *text)
{
    for (; *text != '\0'; text++) {
        if ((unsigned char)*text <= ' ' || strchr("%?#", *text) != NULL || (unsigned char)*text >= 0x7f)
            buf_printf(path, "%%%02x", (unsigned char)*text);
        else
            buf_put_u8(path, (uint8_t)*text);
    }
}

static void put_path(struct maker *maker, struct buf *path, const struct node_route *of)
{
    buf_printf(path, "/v1/%s", of->mount);
    for (const char *at = of->route->path; *at != '\0'; at++) {
        if (strchr(":@*", *at) == NULL) {
            buf_put_u8(path, (uint8_t)*at);
            continue;
        }
        put_escaped(path, make_text(maker));
        at += strcspn(at, "/") - 1;
    }
}

/* Of a request that has no body: the same parameters, as texts. */
static void put_query(struct maker *maker, struct buf *query, const struct field *fields)
{
    for (const struct field *field = fields; field != NULL && field->name != NULL; field++) {
        if (reader_u8(&maker->input) < 0x60)
            continue;
        buf_printf(query, "&%s=", field->name);
        put_escaped(query, make_text(maker));
    }
    if (reader_u8(&maker->input) >= 0xf8)
        buf_puts(query, "&help=1");
}

/* ---- Requests ---- */

/* Those that take the node away from us: sealing, and a state or a root token that is another one. */
static bool is_left_out(const struct node_route *route)
{
    static const char *const paths[] = {"seal", "step-down", "storage/raft/snapshot-force", "storage/raft/remove-peer",
                                        "replication/dr/primary/demote"};
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++)
        if (strcmp(route->mount, "sys/") == 0 && strcmp(route->route->path, paths[i]) == 0)
            return true;
    return false;
}

static bool names_files(const struct node_route *route)
{
    return strcmp(route->mount, "sys/") == 0 && (strncmp(route->route->path, "audit/", 6) == 0 ||
                                                 strncmp(route->route->path, "storage/raft/snapshot-auto/", 27) == 0);
}

static const char *method_of(struct maker *maker, enum operation operation)
{
    static const char *const methods[] = {
        [OP_READ] = "GET",      [OP_LIST] = "LIST", [OP_CREATE] = "PUT", [OP_UPDATE] = "POST", [OP_PATCH] = "PATCH",
        [OP_DELETE] = "DELETE", [OP_SCAN] = "SCAN", [OP_HELP] = "HELP",  [OP_REVOKE] = "HEAD", [OP_RENEW] = "OPTIONS"};
    uint8_t other = reader_u8(&maker->input);
    return methods[other >= 0xf7 ? other - 0xf6 : operation];
}

/* Mostly root, or few would get far. */
static const char *make_token(struct maker *maker)
{
    uint8_t who = reader_u8(&maker->input);
    return who < 0xb0 ? NODE_ROOT : who < 0xc8 ? NODE_LIMITED : who < 0xd8 ? "" : make_text(maker);
}

static void tell(const struct http_call *call, const struct node_answer *answer)
{
    fprintf(stderr, "%s %s?%s %.*s\n  %d %s\n", call->method, call->path, call->query, (int)call->body_len, call->body,
            answer->status, answer->body != NULL ? answer->body : "");
}

static void check(const struct http_call *call, const struct node_answer *answer)
{
    if (node_is_explained(answer->rc, answer->body) && answer->status >= 200 && answer->status < 600)
        return;
    tell(call, answer);
    abort();
}

static int ask(const struct http_call *call)
{
    struct node_answer answer;
    json_t *said = NULL;
    node_ask(call, &answer);
    if (shows)
        tell(call, &answer);
    check(call, &answer);
    if (answer.body != NULL && json_parse(answer.body, strlen(answer.body), &said, NULL) == OK)
        make_keep(said);
    json_decref(said);
    json_text_free(answer.body);
    return answer.status;
}

/* Whether it may have taken away what other inputs need. */
static bool is_harmful(const struct node_route *route, const char *method, int status)
{
    bool changes = strcmp(method, "GET") != 0 && strcmp(method, "LIST") != 0 && status < 300;
    return changes && strncmp(route->mount, "kv", 2) != 0;
}

static void set_aws(struct maker *maker)
{
    static const int statuses[] = {200, 200, 200, 400, 404, 500, 429, 302};
    int status = PICK(statuses, reader_u8(&maker->input));
    node_aws_say(status, make_text(maker));
}

static bool make_request(struct maker *maker, const struct node_route *route)
{
    struct buf path = BUF_INIT, body = BUF_INIT, query = BUF_INIT;
    if (strcmp(route->mount, "aws/") == 0)
        set_aws(maker);
    maker->dir = names_files(route) ? node_dir() : NULL;
    const char *method = method_of(maker, route->route->operation);
    put_path(maker, &path, route);
    if (strcmp(method, "POST") == 0 || strcmp(method, "PUT") == 0 || strcmp(method, "PATCH") == 0)
        make_fields(maker, &body, route->route->fields);
    else
        put_query(maker, &query, route->route->fields);
    maker->dir = NULL;
    char *token = strdup(make_token(maker));
    struct http_header headers[] = {
        {"x-vault-token", token},
        {"content-type", strcmp(method, "PATCH") == 0 ? "application/merge-patch+json" : ""},
        {"x-vault-wrap-ttl", reader_u8(&maker->input) >= 0xf0 ? "60" : ""}};
    struct http_call call = {.method = method,
                             .path = buf_str(&path),
                             .query = buf_str(&query),
                             .headers = headers,
                             .n_headers = 3,
                             .body = buf_str(&body),
                             .body_len = body.len,
                             .remote_addr = "127.0.0.1"};
    call.body_file.fd = -1;
    int status = ask(&call);
    free(token);
    buf_close(&path);
    buf_close(&body);
    buf_close(&query);
    return is_harmful(route, method, status);
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
    shows = getenv("FUZZ_SHOW") != NULL;
    node_leave_leaks_to_the_end(argc, argv);
    node_start();
    return 0;
}

int LLVMFuzzerTestOneInput(const unsigned char *data, size_t size)
{
    static const struct node_route *routes;
    static size_t n_routes;
    struct maker maker = {.input = reader_of(data, size)};
    if (n_routes == 0)
        n_routes = node_routes(&routes);
    bool is_harmed = false;
    for (int i = 0; i < REQUESTS_MAX && maker.input.at < maker.input.end; i++) {
        const struct node_route *route = &routes[reader_u16(&maker.input) % n_routes];
        if (!is_left_out(route))
            is_harmed |= make_request(&maker, route);
    }
    buf_close(&maker.text);
    make_forget();
    if (is_harmed)
        node_mend();
    return 0;
}
