/* SPDX-License-Identifier: Apache-2.0 */
/* watch_policy.h — the policy rules that -on-change needs. */
#ifndef COFFER_CLI_RUN_WATCH_POLICY_H
#define COFFER_CLI_RUN_WATCH_POLICY_H

#include "cli/run/secrets.h"

/* Prints all of them. */
void watch_policy_print(struct cli *cli, const struct secrets *secrets);
/* Prints those that the token lacks, and returns an exit code. The server accepts a subscription that sees nothing. */
int watch_policy_check(struct cli *cli, const struct secrets *secrets) MUST_CHECK;

#endif
