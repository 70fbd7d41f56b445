/* SPDX-License-Identifier: Apache-2.0 */
/* login.h — logging in for other commands. */
#ifndef COFFER_CLI_LOGIN_H
#define COFFER_CLI_LOGIN_H

#include "cli/cli_private.h"

/*
 * Logs in with a method and K=V pairs of `coffer login`, and stores nothing. Changes config and the token in use.
 * Prints the error and returns its exit code.
 */
int login_with_method(struct cli *cli, const char *name, json_t *config, json_t **ret_secret) MUST_CHECK;

#endif
