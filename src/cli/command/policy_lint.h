/* SPDX-License-Identifier: Apache-2.0 */
/* policy_lint.h — finds rules of a valid policy that no request can match. */
#ifndef COFFER_CLI_POLICY_LINT_H
#define COFFER_CLI_POLICY_LINT_H

#include "cli/cli_private.h"

/* Prints a warning for each such rule. Asks the server for the mounts that the token may see; nothing here fails. */
void policy_lint(struct cli *cli, const char *text);

#endif
