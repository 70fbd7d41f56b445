/* SPDX-License-Identifier: Apache-2.0 */
/* env_file.h — what coffer.env has beyond a .env file: variables from outside the file, and lines that are settings. */
#ifndef COFFER_CLI_RUN_ENV_FILE_H
#define COFFER_CLI_RUN_ENV_FILE_H

#include "cli/cli_private.h"

#define ENV_FILE_SECRETS   "COFFER_SECRETS"   /* what -secret is on the command line */
#define ENV_FILE_TEMPLATES "COFFER_TEMPLATES" /* and -template */

/* The files of one command, which owns all of this. */
struct env_files {
    struct cli *cli;
    json_t *earlier;    /* the values of the files read so far */
    json_t *unexpanded; /* the name of a variable that a file mentions without expanding it → the text in its place */
    bool expands;       /* the last file has asked for it: its values may have placeholders (expand.h) */
    bool sets_namespace; /* the last COFFER_NAMESPACE is from a file with COFFER_EXPAND */
};

int env_file_read(struct env_files *files, const char *path, json_t **ret_values, struct err *err) MUST_CHECK;
/* Applies a line COFFER_NAMESPACE, and warns of lines that only look like settings. values: the literal ones. */
void env_file_apply_settings(const struct env_files *files, const json_t *values);

#endif
