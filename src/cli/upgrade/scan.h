/* SPDX-License-Identifier: Apache-2.0 */
/* scan.h — applies the upgrade rules to a running server. Sends only GET requests, and reads no secret values. */
#ifndef COFFER_CLI_UPGRADE_SCAN_H
#define COFFER_CLI_UPGRADE_SCAN_H

#include "cli/cli_private.h"
#include "cli/upgrade/rules.h"

struct upgrade_scan {
    struct cli *cli;
    json_t *affected; /* rule ID → [{"namespace", "path", "names"}] */
    json_t *unread;   /* [{"namespace", "path", "error"}] */
    json_t *skipped;  /* like `unread`, for optional paths */
};

/* Scans the command's namespace and all below it, and adds to the lists. */
void upgrade_scan_run(struct upgrade_scan *scan);

#endif
