/* SPDX-License-Identifier: Apache-2.0 */
/* lines.h — the lines of a log file: plain, gzip, or zstd, xz and bzip2 through the programs of those names. */
#ifndef COFFER_CLI_AUDIT_LINES_H
#define COFFER_CLI_AUDIT_LINES_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"

#define LINES_BYTES_MAX (128u << 20) /* of one line; the entry for a list of a million names has 80 MB */

struct lines;

/* "-" is standard input. */
int lines_open(const char *path, struct lines **ret_lines, struct err *err) MUST_CHECK;
/* False at the end. The line is valid until the next call. Of one that is too long, only the end is returned. */
bool lines_next(struct lines *lines, const char **ret_line, size_t *ret_len);
/* Whether opening the path again gives the same lines. */
bool lines_can_reopen(const struct lines *lines);
/* Returns whether the file was read to its end without an error. */
bool lines_close(struct lines *lines);

#endif
