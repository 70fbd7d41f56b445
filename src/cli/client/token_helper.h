/* SPDX-License-Identifier: Apache-2.0 */
/*
 * token_helper.h — the token between commands: the file ~/.vault-token (or TOKEN_PATH), as Vault and OpenBao keep it,
 * so that all three can share a login. Or a program keeps it, a password manager say, which ~/.vault, ~/.bao or
 * CONFIG_PATH names: token_helper = "/path". It is run with "get", "store" or "erase".
 */
#ifndef COFFER_CLI_TOKEN_HELPER_H
#define COFFER_CLI_TOKEN_HELPER_H

#include "cli/cli_private.h"

/* The stored token without blanks around it; "" when there is none. Borrowed. An error is about the program. */
int token_helper_load(struct cli *cli, const char **ret_token, struct err *err) MUST_CHECK;
/* Replaces it; the file is readable by its owner alone. */
int token_helper_store(struct cli *cli, const char *token, struct err *err) MUST_CHECK;
int token_helper_erase(struct cli *cli, struct err *err) MUST_CHECK;

#endif
