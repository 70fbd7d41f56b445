/* SPDX-License-Identifier: Apache-2.0 */
/* search.h — the command `audit search`. */
#ifndef COFFER_CLI_AUDIT_SEARCH_H
#define COFFER_CLI_AUDIT_SEARCH_H

#include "cli/command.h"

int audit_search(struct cli *cli);
extern const struct option_def audit_search_options[];

#endif
