/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/api.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/duration.h"
#include "base/env.h"
#include "base/json_text.h"
#include "cli/output/output.h"
#include "http/websocket.h"
#include "base/secret.h"
#include "cli/client/needed_policy.h"
#include "cli/client/pending.h"
#include "cli/options.h"
#include "cli/client/request.h"
#include "cli/output/secret_reply.h"
#include "cli/client/token_helper.h"

#define DEFAULT_ADDRESS "https://127.0.0.1:8200"
/* The certificate that the server of this machine made for itself: deploy/package/make-certificate. */
#define OWN_CERTIFICATE "/etc/coffer/tls/node.pem"
#define DEFAULT_TIMEOUT "60s"
/* A failover in the middle of a call can lead from one standby over another to the new active node. */
#define REDIRECTS_MAX 4
#define HANDSHAKE_MS  10000

const struct option_def api_dr_token_option[] = {API_DR_TOKEN_OPTION, {0}};

const char *api_address(struct cli *cli)
{
    const char *agent = option_text(cli, "agent-address");
    const char *address = agent != NULL && *agent ? agent : option_text(cli, "address");
    if (address == NULL || !*address)
        return DEFAULT_ADDRESS;
    return strncmp(address, "unix://", 7) != 0 ? address : "http://localhost";
}

/* The token stands in cli->options, where nothing but this file looks for it. */
const char *api_token(struct cli *cli)
{
    const char *token = json_str(cli->options, "token in use", NULL);
    struct err err = {0};
    if (token == NULL) {
        token = json_str(cli->options, "dr-token", env_get("TOKEN"));
        if (token == NULL && token_helper_load(cli, &token, &err))
            cli_mistake("Error getting the token: %s", err_text(&err));
        api_set_token(cli, token != NULL ? token : "");
        token = json_str(cli->options, "token in use", "");
    }
    return token;
}

void api_set_token(struct cli *cli, const char *token)
{
    json_object_set_new(cli->options, "token in use", json_string(token));
}

void api_set_header(struct cli *cli, const char *name, const char *value)
{
    json_t *headers = option_map(cli, "header");
    if (headers == NULL) {
        headers = json_object();
        json_object_set_new(cli->options, "header", headers);
    }
    json_object_set_new(headers, name, json_string(value));
}

void api_set_optional(struct cli *cli, bool is_optional)
{
    if (is_optional)
        api_set_header(cli, "X-Coffer-Optional", "true");
    else
        json_object_del(option_map(cli, "header"), "X-Coffer-Optional");
}

void api_set_timeout(struct cli *cli, int64_t timeout_ms)
{
    json_object_set_new(cli->options, "timeout in use", json_integer(timeout_ms));
}

void api_stop_wrapping(struct cli *cli)
{
    json_object_del(cli->options, "wrap-ttl");
}

/* "socks5://" as Go's programs mean it: the proxy looks up the host, which may have a name nowhere else. */
static const char *find_proxy(struct cli *cli)
{
    const char *proxy = env_get("PROXY_ADDR") != NULL ? env_get("PROXY_ADDR") : env_get("HTTP_PROXY");
    if (proxy != NULL && strncmp(proxy, "socks5://", 9) == 0)
        return cli_printf(cli, "socks5h://%s", proxy + 9);
    return proxy;
}

static struct http_settings http_settings(struct cli *cli)
{
    const char *agent = option_text(cli, "agent-address");
    const char *address = agent != NULL && *agent ? agent : option_text(cli, "address");
    bool is_local = address != NULL && strncmp(address, "unix://", 7) == 0;
    return (struct http_settings){
        .ca_cert = option_text(cli, "ca-cert"),
        .ca_pem = env_get("CACERT_BYTES"),
        .ca_path = option_text(cli, "ca-path"),
        .ca_more = strcmp(api_address(cli), DEFAULT_ADDRESS) == 0 ? OWN_CERTIFICATE : NULL,
        .client_cert = option_text(cli, "client-cert"),
        .client_key = option_text(cli, "client-key"),
        .client_cert_pem = env_get("CLIENT_CERT_BYTES"),
        .client_key_pem = env_get("CLIENT_KEY_BYTES"),
        .server_name = option_text(cli, "tls-server-name"),
        .unix_socket = is_local ? address + 7 : NULL,
        .proxy = is_local ? NULL : find_proxy(cli),
        .skip_verify = option_flag(cli, "tls-skip-verify"),
        .adds_go_errors = true,
        .redirects_max = option_flag(cli, "disable-redirects") ? 0 : REDIRECTS_MAX,
    };
}

/* What Vault's clients look at, and this one does not. */
static void warn_of_environment(struct cli *cli)
{
    static const char *const ignored[][2] = {
        {"SRV_LOOKUP", "the address is used as it is, without an SRV lookup"},
        {"RATE_LIMIT", "requests are not rate-limited"},
    };
    for (size_t i = 0; i < sizeof ignored / sizeof *ignored; i++) {
        const char *value = env_get(ignored[i][0]);
        if (value != NULL && strcmp(value, "false") != 0 && strcmp(value, "0") != 0)
            fprintf(stderr, "WARNING! %s has no effect: %s.\n", cli_env_name(cli, ignored[i][0]), ignored[i][1]);
    }
}

/* Of the same variable by two names only one counts: it may be the other server that was meant. */
static void warn_of_contradictions(struct cli *cli)
{
    static const char *const variables[][2] = {{"ADDR", "address"}, {"TOKEN", NULL}, {"NAMESPACE", "namespace"}};
    char other[64];
    for (size_t i = 0; i < sizeof variables / sizeof *variables; i++) {
        const char *name = variables[i][0], *option = variables[i][1];
        if (env_contradiction(name, other, sizeof other) == NULL)
            continue;
        if (option == NULL || strcmp(option_text(cli, option), env_get(name)) == 0)
            fprintf(stderr, "WARNING! %s is used; %s has a different value. Set COFFER_%s to override both.\n",
                    cli_env_name(cli, name), other, name);
    }
}

static int open_http(struct cli *cli, struct err *err)
{
    struct http_settings settings;
    if (cli->http != NULL)
        return OK;
    settings = http_settings(cli);
    if ((settings.client_cert == NULL) != (settings.client_key == NULL))
        return err_set(err, ERR_INVALID, "-client-cert and -client-key must be given together");
    if ((settings.client_cert_pem == NULL) != (settings.client_key_pem == NULL))
        return err_set(err, ERR_INVALID, "CLIENT_CERT_BYTES and CLIENT_KEY_BYTES must be set together");
    cli->http = http_new(&settings);
    warn_of_environment(cli);
    warn_of_contradictions(cli);
    return OK;
}

static int apply_timeout(struct cli *cli, struct err *err)
{
    const char *timeout = env_get("CLIENT_TIMEOUT");
    int64_t own_ms = json_int(cli->options, "timeout in use", 0), ns;
    if (duration_parse_ns(timeout != NULL ? timeout : DEFAULT_TIMEOUT, &ns) || ns < 0)
        return err_set(err, ERR_INVALID, "%s is not a valid duration", cli_env_name(cli, "CLIENT_TIMEOUT"));
    http_set_timeout(cli->http, own_ms > 0 ? own_ms : ns / 1000000);
    return OK;
}

void api_close(struct cli *cli)
{
    http_free(cli->http);
    cli->http = NULL;
}

static int upgrade(struct cli *cli, const struct request *request, struct http_reply *reply, struct err *err)
{
    struct http_settings settings = http_settings(cli);
    settings.timeout_ms = HANDSHAKE_MS;
    int rc = websocket_open(&settings, request->url, request->headers, reply, request->ret_socket, err);
    if (rc == OK && reply->status != 101 && reply->status < 300)
        return err_set(err, ERR_UPSTREAM, "the server, or a proxy before it, does not upgrade to WebSocket");
    return rc;
}

bool api_rejected_with(const struct cli *cli, const char *error)
{
    json_t *reply = cli->status == 400 ? json_read(cli->body.data, cli->body.len) : NULL;
    bool has_error = json_list_has(json_list_at(reply, "errors"), error);
    json_decref(reply);
    return has_error;
}

bool api_reached_secondary(const struct cli *cli)
{
    return api_rejected_with(cli, "path disabled in replication DR secondary mode");
}

/* An open connection or a cached DNS answer would keep leading to the demoted site. */
static int reconnect(struct cli *cli, struct err *err)
{
    const struct http_settings settings = http_settings(cli);
    http_free(cli->http);
    cli->http = http_new(&settings);
    return apply_timeout(cli, err);
}

/* Leaves the answer in cli->body and cli->status. */
static int exchange(struct cli *cli, struct request *request, struct err *err)
{
    struct http_reply reply = {0};
    int rc = request->ret_socket != NULL ? upgrade(cli, request, &reply, err)
                                         : http_exchange(cli->http, request->method, request->url, request->headers,
                                                         request->body, request->files, &reply, err);
    request->url = arena_strdup(&cli->arena, buf_str(&reply.url));
    buf_close(&reply.url);
    buf_close(&cli->body);
    cli->body = reply.body;
    cli->status = rc ? 0 : reply.status;
    return api_reached_secondary(cli) ? reconnect(cli, err) : rc;
}

static bool is_worth_retrying(int rc, long status)
{
    return rc == ERR_UPSTREAM || status == 412 || (status >= 500 && status != 501);
}

static int exchange_until_done(struct cli *cli, struct request *request, struct err *err)
{
    const char *retries_text = env_get("MAX_RETRIES");
    int retries = retries_text != NULL ? atoi(retries_text) : 0;
    int rc = exchange(cli, request, err);
    while (retries-- > 0 && (is_worth_retrying(rc, cli->status) || api_reached_secondary(cli))) {
        uint16_t jitter;
        random_bytes(&jitter, sizeof jitter);
        usleep(1000000 + (useconds_t)jitter % 500000);
        rc = exchange(cli, request, err);
    }
    return rc;
}

static bool is_refusal(long status, const char *path)
{
    /* Health answers 429 for "standby", which is news, not an error. */
    return status >= 400 && !((status == 429 || status == 472) && strcmp(path, "sys/health") == 0);
}

/* A response without a body has its warning in a header. */
static void print_warning(struct cli *cli)
{
    const char *text = http_last_header(cli->http, "X-Coffer-Warning");
    if (text != NULL)
        output_warnings(cli_keep(cli, json_pack("{s:[o*]}", "warnings", json_string(text))));
}

static int send_request(struct cli *cli, struct request *request, const char *path, struct err *err)
{
    int rc = exchange_until_done(cli, request, err);
    if (rc) {
        buf_printf(&cli->failure, "%c", request->method[0]);
        for (const char *at = request->method + 1; *at; at++)
            buf_put_u8(&cli->failure, (uint8_t)(*at | 0x20));
        buf_printf(&cli->failure, " \"%s\": %s", request->url, err_text(err));
        return rc;
    }
    if (is_refusal(cli->status, path) || http_is_redirect(cli->status)) {
        request_explain_refusal(cli, request, &cli->failure);
        return ERR_UPSTREAM;
    }
    print_warning(cli);
    return pending_resolve(cli);
}

static int fetch(struct cli *cli, struct request *request, const char *path, const json_t *query)
{
    struct err err = {0};
    int rc;
    buf_clear(&cli->failure);
    cli->status = 0;
    rc = open_http(cli, &err);
    if (!rc)
        rc = apply_timeout(cli, &err);
    if (!rc)
        rc = request_prepare(cli, request, api_address(cli), path, query, api_token(cli), &err);
    if (rc) {
        buf_puts(&cli->failure, err_text(&err));
    } else if (option_flag(cli, "output-curl-string")) {
        request_print_curl(cli, request);
        cli->is_dry_run = true;
        rc = ERR_UNAVAILABLE;
    } else if (option_flag(cli, "output-policy")) {
        needed_policy_print(request->method, path, query, cli->is_in_kv);
        cli->is_dry_run = true;
        rc = ERR_UNAVAILABLE;
    } else {
        rc = send_request(cli, request, path, &err);
    }
    return rc;
}

int api_transfer(struct cli *cli, const char *method, const char *path, json_t *query, const struct http_files *files)
{
    struct request request = {.method = method, .files = files};
    int rc = fetch(cli, &request, path, query);
    json_decref(query);
    return rc;
}

int api_upgrade(struct cli *cli, const char *path, json_t *query, struct websocket **ret_socket)
{
    struct request request = {.method = "GET", .ret_socket = ret_socket};
    int rc = fetch(cli, &request, path, query);
    json_decref(query);
    return rc;
}

int api_fetch(struct cli *cli, const char *method, const char *path, json_t *query, json_t *body)
{
    struct request request = {.method = method};
    struct buf body_text = BUF_INIT;
    int rc;
    if (body != NULL) {
        json_put(&body_text, body);
        request.body = &body_text;
    }
    rc = fetch(cli, &request, path, query);
    buf_close(&body_text);
    json_decref(query);
    json_decref(body);
    return rc;
}

static int parse_body(struct cli *cli, json_t **ret_reply)
{
    json_t *reply;
    *ret_reply = NULL;
    if (!cli->body.len)
        return OK;
    reply = json_read_exactly(cli->body.data, cli->body.len);
    if (reply == NULL) {
        buf_puts(&cli->failure, "the response is not valid JSON");
        return ERR_UPSTREAM;
    }
    *ret_reply = cli_keep(cli, reply);
    return OK;
}

int api_call(struct cli *cli, const char *method, const char *path, json_t *query, json_t *body, json_t **ret_reply)
{
    int rc = api_fetch(cli, method, path, query, body);
    return rc ? rc : parse_body(cli, ret_reply);
}

int api_preflight_query(struct cli *cli, const char *path, json_t *query, json_t **ret_reply)
{
    enum hold_mode mode = cli->approval.mode;
    json_t *options = cli->options;
    cli->options = json_copy(options);
    json_object_del(cli->options, "output-curl-string");
    json_object_del(cli->options, "output-policy");
    json_object_del(cli->options, "wrap-ttl");
    cli->approval.mode = HOLD_NEVER;
    int rc = api_call(cli, "GET", path, query, NULL, ret_reply);
    cli->approval.mode = mode;
    json_decref(cli->options);
    cli->options = options;
    return rc;
}

int api_preflight(struct cli *cli, const char *path, json_t **ret_reply)
{
    return api_preflight_query(cli, path, NULL, ret_reply);
}

int api_probe(struct cli *cli, const char *path, json_t **ret_reply)
{
    const struct cli last = *cli;
    const struct http_settings settings = http_settings(cli);
    cli->options = json_copy(last.options);
    cli->http = http_new(&settings); /* the other one holds the headers of the last response */
    cli->body = cli->failure = (struct buf)BUF_INIT;
    api_set_token(cli, "");
    int rc = api_call(cli, "GET", path, NULL, NULL, ret_reply);
    json_decref(cli->options);
    http_free(cli->http);
    buf_close(&cli->body);
    buf_close(&cli->failure);
    cli->options = last.options;
    cli->http = last.http;
    cli->body = last.body;
    cli->failure = last.failure;
    cli->status = last.status;
    return rc;
}

/* Versions and other fields overlap with those of Vault and OpenBao. An unhealthy node has this one, too. */
const char *api_coffer_version(struct cli *cli)
{
    json_t *health, *options = cli->options;
    cli->options = json_copy(options);
    json_object_set_new(cli->options, "namespace", json_string("")); /* only the root namespace has sys/health */
    if (api_preflight(cli, "sys/health", &health) != OK)
        health = cli_keep(cli, json_read(cli->body.data, cli->body.len));
    json_decref(cli->options);
    cli->options = options;
    return json_object_get(health, "disk_space") != NULL ? json_str(health, "version", "") : NULL;
}

bool api_is_coffer(struct cli *cli)
{
    return api_coffer_version(cli) != NULL;
}

/*
 * Turns "not found, but with data or warnings" into an answer, and plain "not found" into none. Where there is no such
 * namespace, nothing was looked for.
 */
static int forgive_not_found(struct cli *cli, int rc, json_t **ret_secret)
{
    json_t *reply = NULL;
    if (cli->status != 404 || rc != ERR_UPSTREAM || strstr(buf_str(&cli->failure), "* namespace not found") != NULL)
        return rc;
    if (parse_body(cli, &reply))
        reply = NULL;
    *ret_secret =
        json_map_at(reply, "data") != NULL || json_list_at(reply, "warnings") != NULL ? secret_reply(cli, reply) : NULL;
    return OK;
}

int api_read(struct cli *cli, const char *path, json_t *query, json_t **ret_secret)
{
    json_t *reply = NULL;
    int rc = api_call(cli, "GET", path, query, NULL, &reply);
    if (rc)
        return forgive_not_found(cli, rc, ret_secret);
    *ret_secret = secret_reply(cli, reply);
    return OK;
}

/* GET with list=true passes every proxy; the verb LIST, which means the same, does not. */
static int read_names(struct cli *cli, const char *how, const char *path, json_t *query, json_t **ret_secret)
{
    if (query == NULL)
        query = json_object();
    json_object_set_new(query, how, json_string("true"));
    return api_read(cli, path, query, ret_secret);
}

int api_list(struct cli *cli, const char *path, json_t *query, json_t **ret_secret)
{
    return read_names(cli, "list", path, query, ret_secret);
}

int api_scan(struct cli *cli, const char *path, json_t *query, json_t **ret_secret)
{
    return read_names(cli, "scan", path, query, ret_secret);
}

int api_send(struct cli *cli, const char *method, const char *path, json_t *body, json_t **ret_secret)
{
    json_t *reply = NULL;
    int rc = api_call(cli, method, path, NULL, body, &reply);
    if (!rc)
        *ret_secret = secret_reply(cli, reply);
    return rc;
}

int api_resume(struct cli *cli, const char *wrapping_token, json_t **ret_secret)
{
    json_t *reply = NULL;
    int rc = pending_resume(cli, wrapping_token);
    if (rc == OK)
        rc = parse_body(cli, &reply);
    if (rc == OK)
        *ret_secret = secret_reply(cli, reply);
    return rc;
}

int api_write(struct cli *cli, const char *path, json_t *body, json_t **ret_secret)
{
    return api_send(cli, "PUT", path, body, ret_secret);
}

int api_post(struct cli *cli, const char *path, json_t *body, json_t **ret_secret)
{
    return api_send(cli, "POST", path, body, ret_secret);
}
