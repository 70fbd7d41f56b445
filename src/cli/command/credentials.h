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
/* " -namespace=a/b/"; "" for NULL and for the root namespace. */
const char *credential_namespace_flag(struct cli *cli, const char *namespace);

/* entity_revoke.c: returns the exit code. */
int entity_revoke_by_id(struct cli *cli, const char *id);

#endif
