/* SPDX-License-Identifier: Apache-2.0 */
/* manifest.h — the variables and files to give to the program, as specified by the options and env files. */
#ifndef COFFER_CLI_RUN_MANIFEST_H
#define COFFER_CLI_RUN_MANIFEST_H

#include "cli/cli_private.h"
#include "cli/run/reference.h"

struct variable {
    const char *name;
    const struct segment *value;
    const char *file_name; /* if set, the value goes into this file and the variable holds its path */
    bool is_template;      /* a template's placeholders can use all other variables */
    bool has_placeholders; /* see expand.h */
    struct variable *next;
};

/* Owned by the command. */
struct manifest {
    json_t *whole;              /* secrets (API paths) whose fields all become variables, in order */
    struct variable *variables; /* no duplicate names */
    json_t *sources;            /* every source that must be read, without duplicates */
    json_t *unexpanded;         /* see env_file.h */
};

/* Does not contact the server. Prints any error and returns an exit code. */
int manifest_load(struct cli *cli, struct manifest *ret) MUST_CHECK;
/* Whether any part of the source is passed in a variable, not in a file. */
bool manifest_puts_in_variable(const struct manifest *manifest, const char *source);

#endif
