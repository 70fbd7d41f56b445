/* SPDX-License-Identifier: Apache-2.0 */
/* manifest.h — what the program should get, according to the options and the files of references. */
#ifndef COFFER_CLI_RUN_MANIFEST_H
#define COFFER_CLI_RUN_MANIFEST_H

#include "cli/cli_private.h"
#include "cli/run/reference.h"

struct variable {
    const char *name;
    const struct segment *value;
    bool is_file; /* the value goes into a file, and the variable names that file */
    struct variable *next;
};

/* Owned by the command. */
struct manifest {
    json_t *whole;              /* the sources of which every field becomes a variable, in the order given */
    struct variable *variables; /* each name once */
    json_t *sources;            /* all that must be read, each once */
};

/* Calls no server. Prints the error and returns its exit code. */
int manifest_load(struct cli *cli, struct manifest *ret) MUST_CHECK;
/* Whether any part of the source is passed in a variable, not in a file. */
bool manifest_puts_in_variable(const struct manifest *manifest, const char *source);

#endif
