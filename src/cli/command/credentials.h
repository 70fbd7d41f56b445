/* SPDX-License-Identifier: Apache-2.0 */
/* credentials.h — what `coffer lease find` and `coffer entity revoke` share. Returned texts belong to the command. */
#ifndef COFFER_CLI_CREDENTIALS_H
#define COFFER_CLI_CREDENTIALS_H

#include "cli/cli_private.h"

/*
 * Reads all pages of a search: by POST if there is a value, else by GET. ret_all, a new reference, is like one page
 * that has everything. Errors as api_call().
 */
int credentials_fetch(struct cli *cli, const char *path, const char *value, json_t **ret_all) MUST_CHECK;
void credentials_warn_of_sealed(const json_t *all);

/* With '?' for what would steer a terminal. */
const char *credential_printable(struct cli *cli, const char *text);
/* One word for a shell: others have chosen the names in the commands that are suggested. */
const char *credential_shell_word(struct cli *cli, const char *text);
/* The command's namespace as the server writes it: "" or "a/b/". */
const char *credential_own_namespace(struct cli *cli);
/* " -namespace=a/b/"; "" if both this and the command's are the root namespace. NULL: the command's. */
const char *credential_namespace_flag(struct cli *cli, const char *namespace);
const char *credential_revoke_command(struct cli *cli, const json_t *credential);

/* entity_revoke.c: namespace is the entity's, or NULL for the command's. Returns the exit code. */
int entity_revoke_by_id(struct cli *cli, const char *id, const char *namespace);

#endif
