/* SPDX-License-Identifier: Apache-2.0 */
/* supervisor.h — one run from start to end: read the secrets, start the program, renew, replace, revoke. */
#ifndef COFFER_CLI_RUN_SUPERVISOR_H
#define COFFER_CLI_RUN_SUPERVISOR_H

#include "cli/run/manifest.h"

/* What happens when a credential can be renewed no further. */
enum on_expiry { ON_EXPIRY_STOP, ON_EXPIRY_RESTART, ON_EXPIRY_SIGNAL, ON_EXPIRY_IGNORE };

struct run_settings {
    struct manifest manifest;
    enum on_expiry on_expiry;
    int signal_number; /* for ON_EXPIRY_SIGNAL */
    int64_t kill_timeout_ms;
};

/* Runs cli->argv. Returns the program's wait status, or one for the exit code of an error that was printed. */
int supervisor_run(struct cli *cli, const struct run_settings *settings);

#endif
