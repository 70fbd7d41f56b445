/* SPDX-License-Identifier: Apache-2.0 */
/* coverage.h — the period that audit files cover, and what is missing in it. */
#ifndef COFFER_CLI_AUDIT_COVERAGE_H
#define COFFER_CLI_AUDIT_COVERAGE_H

#include "cli/audit/entry.h"

struct coverage;

struct coverage *coverage_new(void);
void coverage_free(struct coverage *coverage);

/* False if the entry was seen before, as in a copy of a file. */
bool coverage_add(struct coverage *coverage, const struct log_entry *entry, const char *file);
void coverage_skip_line(struct coverage *coverage, const char *file, int64_t line);
void coverage_warn(struct coverage *coverage, const char *fmt, ...) PRINTF_LIKE(2, 3);

/*
 * A new reference to {"from", "to", "entries", "unnumbered_entries", "skipped_lines", "nodes", "warnings", "gaps"}.
 * A gap has "from" and "to"; if sequence numbers prove it, also "node" and "missing_entries".
 */
json_t *coverage_report(struct coverage *coverage);

#endif
