/* SPDX-License-Identifier: Apache-2.0 */
/* entity_report.h — what `coffer entity revoke` prints in the end. */
#ifndef COFFER_CLI_ENTITY_REPORT_H
#define COFFER_CLI_ENTITY_REPORT_H

#include "cli/cli_private.h"

/*
 * report: a listing of the entity in which each credential has an "outcome": would_revoke, revoked, outlives_lease,
 * unconfirmed, or kept; and "entity_id" and "dry_run". Returns the exit code.
 */
int entity_report_print(struct cli *cli, const json_t *report);

#endif
