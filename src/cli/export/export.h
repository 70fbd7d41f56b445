/* SPDX-License-Identifier: Apache-2.0 */
/*
 * export.h — the parts of `coffer config export` and `coffer config diff`.
 *
 * Functions that return an exit code have printed their error.
 */
#ifndef COFFER_CLI_EXPORT_H
#define COFFER_CLI_EXPORT_H

#include "cli/cli_private.h"

/* A configuration, from the server or from a directory. The command owns its members. */
struct export
{
    json_t *settings;    /* objects, by API path */
    json_t *policies;    /* texts, by API path. A policy has settings too only if it has options */
    json_t *not_covered; /* the paths of plugins' mounts */
};

/* ---- directory.c ---- */

struct export export_new(struct cli *cli);
/* A policy's text with only LF at each line's end, where git and editors change blanks. NULL if it is not UTF-8. */
json_t *export_policy_text(const char *text);
/* These read an export from a directory, and write one to it. Both return an exit code. */
int export_load(struct cli *cli, const char *dir, struct export *ret);
int export_save(struct cli *cli, const char *dir, const struct export *export);

/* ---- file_name.c ---- */

/*
 * The file for an API path, relative to the directory. Whatever the path is, the file is inside the directory, and no
 * other path has it or a folder of its name, even where case is ignored. `extension` is ".json" or ".hcl".
 */
const char *export_file_name(struct cli *cli, const char *path, const char *extension);

/* ---- diff.c ---- */

/* [{"path", "change", "fields": [{"field", "old", "new"}]}], sorted. The command owns it. */
json_t *export_compare(struct cli *cli, const struct export *old, const struct export *new);
void export_print_changes(struct cli *cli, const json_t *changes);

#endif
