/* SPDX-License-Identifier: Apache-2.0 */
/* client.h — whose entries -entity and -display-name select. All memory is the command's. */
#ifndef COFFER_CLI_AUDIT_CLIENT_H
#define COFFER_CLI_AUDIT_CLIENT_H

#include "cli/audit/coverage.h"
#include "cli/cli_private.h"

struct log_client {
    struct cli *cli;
    struct coverage *coverage;
    json_t *entities, *display_names;
    json_t *logins;  /* the display names that the entities log in with */
    json_t *related; /* ID → title of the entities that may be the same person */
    json_t *tokens;  /* a set: tokens and accessors, as logged, that these have obtained outside their entities */
};

void log_client_init(struct log_client *client, struct cli *cli, struct coverage *coverage);
/* Takes an ID, a name or an alias, and asks the server. Prints its errors, and returns an exit code. */
int log_client_add_entity(struct log_client *client, const char *text) MUST_CHECK;
/* Takes all entries, oldest first. */
bool log_client_matches(struct log_client *client, struct log_entry *entry);
/* Whether a token of the set made the request. If so, the set gains the token that it created or unwrapped. */
bool log_tokens_follow(json_t *tokens, struct log_entry *entry);
/* After the last entry: warns of the related entities that were not selected. */
void log_client_warn(const struct log_client *client);

#endif
