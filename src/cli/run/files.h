/* SPDX-License-Identifier: Apache-2.0 */
/* files.h — the program's secret files: in a directory in memory that only its user can enter. */
#ifndef COFFER_CLI_RUN_FILES_H
#define COFFER_CLI_RUN_FILES_H

#include "cli/run/environment.h"

/* A zeroed one has no directory yet. */
struct files {
    char *dir;
};

/*
 * Replaces each of the environment's files atomically, and sets its variable to the path, which stays the same. Prints
 * the error and returns its exit code.
 */
int files_write(struct cli *cli, struct files *files, struct environment *environment) MUST_CHECK;
void files_remove(struct files *files);

#endif
