/* SPDX-License-Identifier: Apache-2.0 */
/* client.h — selects audit entries by -entity and -display-name. All memory is owned by the command. */
#ifndef COFFER_CLI_AUDIT_CLIENT_H
#define COFFER_CLI_AUDIT_CLIENT_H

#include "cli/audit/coverage.h"
#include "cli/audit/skim.h"
#include "cli/cli_private.h"

struct log_client {
    struct cli *cli;
    struct coverage *coverage;
    json_t *entities, *display_names;
    json_t *logins;           /* the display names that the entities log in with */
    json_t *related;          /* ID → title of the entities that may be the same person */
    struct string_set tokens; /* tokens and accessors, as logged, that the clients created or unwrapped */
};

void log_client_init(struct log_client *client, struct cli *cli, struct coverage *coverage);
/* Selects an entity by ID, name or alias, looking it up on the server. Prints errors and returns an exit code. */
int log_client_add_entity(struct log_client *client, const char *text) MUST_CHECK;
/* Whether no client is selected, so that all match. */
bool log_client_is_any(const struct log_client *client);
/* Whether a skimmed entry has any name or token of a selected client. If not, it cannot match. */
bool log_client_is_mentioned(const struct log_client *client, const struct log_entry *entry);
/* Whether the entry belongs to a selected client. Must be called for every entry that mentions one, oldest first. */
bool log_client_matches(struct log_client *client, struct log_entry *entry);
/* Whether a token in the set made the request. If so, adds any token that the request created or unwrapped. */
bool log_tokens_follow(struct string_set *tokens, struct log_entry *entry);
/* Call after the last entry. Warns about related entities that were not selected. */
void log_client_warn(const struct log_client *client);

#endif
