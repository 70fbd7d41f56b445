/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pending.h — requests that the server holds for approval. api.c passes every successful response through here, so no
 * command can mistake a pending request for one that was executed.
 *
 * At a terminal or with -wait, the call waits for the approvers, executes the request, and returns its response.
 * Otherwise the call fails, and cli->approval.instructions says how to collect the response later.
 */
#ifndef COFFER_CLI_CLIENT_PENDING_H
#define COFFER_CLI_CLIENT_PENDING_H

#include "cli/cli_private.h"

/* cli->status after a request that is pending, denied or expired. No command retries or falls back after it. */
#define STATUS_HELD 202

/* Whether the command waits for approvers. */
bool pending_waits(struct cli *cli);
/* Whether the server may hold the next request. If not, it refuses one that needs approval. */
bool pending_is_allowed(struct cli *cli);

/* Call it after a successful request. Does nothing unless the request was held; else replaces cli->body, or fails. */
int pending_resolve(struct cli *cli) MUST_CHECK;
/* Waits for a request that was held earlier, and executes it. Leaves its response in cli->body. */
int pending_resume(struct cli *cli, const char *wrapping_token) MUST_CHECK;

/* Call it after a failed unwrap. If that has used up the wrapping token, it says so in cli->failure. */
void pending_explain_failure(struct cli *cli, const char *wrapping_token);

/* "1 of 2 for security (bob)", for each factor of a request as the server describes it. Safe to print. */
const char *pending_progress(struct cli *cli, const json_t *approval);

#endif
