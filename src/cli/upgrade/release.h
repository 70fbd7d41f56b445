/* SPDX-License-Identifier: Apache-2.0 */
/* release.h — the previous release, from which the check covers the upgrade, and whether a cluster runs it. */
#ifndef COFFER_CLI_UPGRADE_RELEASE_H
#define COFFER_CLI_UPGRADE_RELEASE_H

#include "cli/cli_private.h"

#define PREVIOUS_VERSION "2.6.0"
#define PREVIOUS_COMMIT  "87dbc122"

/*
 * Asks the server, or the option -from, whether all nodes run this version already. Refuses a server that the check
 * does not cover, and says what to do. Returns an exit code.
 */
int upgrade_release_check(struct cli *cli, bool *ret_is_upgraded) MUST_CHECK;

#endif
