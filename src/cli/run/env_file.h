/* SPDX-License-Identifier: Apache-2.0 */
/* env_file.h — the extensions of coffer.env over plain .env files: expansion of outside variables, and settings. */
#ifndef COFFER_CLI_RUN_ENV_FILE_H
#define COFFER_CLI_RUN_ENV_FILE_H

#include "cli/cli_private.h"

#define ENV_FILE_SECRETS   "COFFER_SECRETS"   /* equivalent of -secret */
#define ENV_FILE_TEMPLATES "COFFER_TEMPLATES" /* equivalent of -template */

/* State shared by all env files of one command. Everything is owned by the command. */
struct env_files {
    struct cli *cli;
    json_t *earlier;     /* the values of the files read so far */
    json_t *unexpanded;  /* variable that a file mentions but does not expand → the text used instead */
    bool expands;        /* the last file uses expansion, so its values may have placeholders (expand.h) */
    bool sets_namespace; /* the last COFFER_NAMESPACE is from a file with COFFER_EXPAND */
    bool drops_secrets;  /* in a file without COFFER_EXPAND, a COFFER_SECRETS line replaces another */
};

int env_file_read(struct env_files *files, const char *path, json_t **ret_values, struct err *err) MUST_CHECK;
/*
 * Applies a COFFER_NAMESPACE line, or refuses it in a file without COFFER_EXPAND. Warns about lines that look like
 * settings but are ignored. `values` holds the variables that contain no references.
 */
int env_file_apply_settings(const struct env_files *files, const json_t *values, struct err *err) MUST_CHECK;

#endif
