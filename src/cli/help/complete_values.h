/* SPDX-License-Identifier: Apache-2.0 */
/* complete_values.h — what an argument or an option's value may be: fixed words, or names that the server lists. */
#ifndef COFFER_CLI_COMPLETE_VALUES_H
#define COFFER_CLI_COMPLETE_VALUES_H

#include "cli/cli_private.h"

#define BUILTIN_ENGINES "aws database kv kv-v2 pki ssh totp transit"
#define BUILTIN_METHODS "approle aws cert github jwt kubernetes ldap oidc userpass"

/*
 * cli has the options and arguments that were typed before. Both append candidates to the array `ret`; not all of them
 * begin with `typed`. If the server refuses or does not answer in time, there are none.
 */
void complete_argument(struct cli *cli, const char *typed, json_t *ret);
void complete_option_value(struct cli *cli, const char *option, const char *typed, json_t *ret);

#endif
