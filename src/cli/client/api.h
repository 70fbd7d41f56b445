/* SPDX-License-Identifier: Apache-2.0 */
/*
 * api.h — calls to the server's HTTP API: address, token and headers come from the options and the environment.
 *
 * Redirects are followed with body and token (never from https to http): a standby answers 307 with the address of the
 * active node. 5xx (but 501), 412 and lost connections are tried again as often as MAX_RETRIES says.
 * On an error the sentence is in cli->failure, for cli_fail(). Answers are borrowed; NULL stands for an empty one.
 */
#ifndef COFFER_CLI_API_H
#define COFFER_CLI_API_H

#include "cli/cli_private.h"

/* Any call. body (may be NULL) is consumed. Every status from 400 on is an error: ERR_UPSTREAM. */
int api_call(struct cli *cli, const char *method, const char *path, json_t *query, json_t *body,
             json_t **ret_reply) MUST_CHECK;

/*
 * Reads a secret: 404 is not an error but an answer of NULL, unless it carries data or warnings (a deleted version
 * does). query (may be NULL) is consumed; its values are texts, numbers, or lists of them.
 */
int api_read(struct cli *cli, const char *path, json_t *query, json_t **ret_secret) MUST_CHECK;
/* The same for the names in a directory (api_list), or in all below it, too (api_scan). */
typedef int api_names(struct cli *cli, const char *path, json_t *query, json_t **ret_secret);
api_names api_list MUST_CHECK, api_scan MUST_CHECK;
/* Sends a body, which is consumed; ret_secret is NULL for an empty answer. */
int api_send(struct cli *cli, const char *method, const char *path, json_t *body, json_t **ret_secret) MUST_CHECK;
/* The same with PUT, as Vault's clients write secrets, and with POST, as they call most of sys/. */
int api_write(struct cli *cli, const char *path, json_t *body, json_t **ret_secret) MUST_CHECK;
int api_post(struct cli *cli, const char *path, json_t *body, json_t **ret_secret) MUST_CHECK;
/* Waits until a pending request is approved, and executes it: see pending.h. */
int api_resume(struct cli *cli, const char *wrapping_token, json_t **ret_secret) MUST_CHECK;

/* A GET that prepares the command's own request. It is really sent, and never wrapped or held for approval. */
int api_preflight(struct cli *cli, const char *path, json_t **ret_reply) MUST_CHECK;
int api_preflight_query(struct cli *cli, const char *path, json_t *query, json_t **ret_reply) MUST_CHECK;
/* A GET without the token. The outcome of the last call is preserved, for cli_fail(). */
int api_probe(struct cli *cli, const char *path, json_t **ret_reply) MUST_CHECK;

/*
 * Marks the following calls as ones that the user did not ask for. For help and ROUTE_OPTIONAL, Coffer then spends no
 * use of the token and audits no refusal. Other servers do both.
 */
void api_set_optional(struct cli *cli, bool is_optional);
/* Asks the server, at no cost to the token. */
bool api_is_coffer(struct cli *cli);
/* The same; returns the version, or NULL for another server. */
const char *api_coffer_version(struct cli *cli);

/* As api_call(), but leaves the answer unread in cli->body. */
int api_fetch(struct cli *cli, const char *method, const char *path, json_t *query, json_t *body) MUST_CHECK;

struct http_files;
/* Sends a file, or takes one in, as http.h says; the answer, unless it went to a file, is in cli->body. */
int api_transfer(struct cli *cli, const char *method, const char *path, json_t *query,
                 const struct http_files *files) MUST_CHECK;

struct websocket;
/* Opens a WebSocket (http/websocket.h), which is the caller's. query is consumed. */
int api_upgrade(struct cli *cli, const char *path, json_t *query, struct websocket **ret_socket) MUST_CHECK;

#define API_NEEDS_FURTHER_APPROVAL "request needs further approval"
/* Whether the last call got status 400, with exactly this among its errors. */
bool api_rejected_with(const struct cli *cli, const char *error);
/* Whether a secondary site refused the last call. It has done nothing, and the address may soon lead to a primary. */
bool api_reached_secondary(const struct cli *cli);

#define API_DR_TOKEN_OPTION                                                                                            \
    {                                                                                                                  \
        "dr-token", OPTION_TEXT, "Operation token of a secondary site. It also works as COFFER_TOKEN.", NULL, NULL     \
    }
extern const struct option_def api_dr_token_option[];

/* The token in use: that of -dr-token, else the environment's, else the stored one; "" when there is none. */
const char *api_token(struct cli *cli);
/* Uses this token from now on instead. */
void api_set_token(struct cli *cli, const char *token);
/* Sends a header from now on. */
void api_set_header(struct cli *cli, const char *name, const char *value);
/* From now on, a call takes at most this long; 0: as long as CLIENT_TIMEOUT allows. */
void api_set_timeout(struct cli *cli, int64_t timeout_ms);
/* Asks for no response wrapping from now on. */
void api_stop_wrapping(struct cli *cli);
const char *api_address(struct cli *cli);

void api_close(struct cli *cli);

#endif
