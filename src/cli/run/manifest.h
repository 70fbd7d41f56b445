/* SPDX-License-Identifier: Apache-2.0 */
/* manifest.h — what the program should get, according to the options and the files of references. */
#ifndef COFFER_CLI_RUN_MANIFEST_H
#define COFFER_CLI_RUN_MANIFEST_H

#include "cli/cli_private.h"
#include "cli/run/reference.h"

struct variable {
    const char *name;
    const struct segment *value;
    const char *file_name; /* if the value goes into a file, whose path the variable has; else NULL */
    bool is_template;      /* its placeholders see all other variables */
    bool has_placeholders; /* expand.h */
    struct variable *next;
};

/* Owned by the command. */
struct manifest {
    json_t *whole;              /* the sources of which every field becomes a variable, in the order given */
    struct variable *variables; /* each name once */
    json_t *sources;            /* all that must be read, each once */
    json_t *unexpanded;         /* env_file.h; each is removed once it has been warned of */
};

/* Calls no server. Prints the error and returns its exit code. */
int manifest_load(struct cli *cli, struct manifest *ret) MUST_CHECK;
/* Whether any part of the source is passed in a variable, not in a file. */
bool manifest_puts_in_variable(const struct manifest *manifest, const char *source);

#endif
