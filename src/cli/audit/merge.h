/* SPDX-License-Identifier: Apache-2.0 */
/* merge.h — merges the entries of many audit files in time order, without duplicates. */
#ifndef COFFER_CLI_AUDIT_MERGE_H
#define COFFER_CLI_AUDIT_MERGE_H

#include "cli/audit/coverage.h"

struct merge_visitor {
    /* Whether a skimmed entry must be parsed and visited. If not, it only counts for the coverage. */
    bool (*needs)(const struct log_entry *entry, void *arg);
    /* Returns false to stop the merge. */
    bool (*visit)(struct log_entry *entry, void *arg);
    void *arg;
};

/*
 * Damaged input is recorded in `coverage`. Fails if a file cannot be opened, or if needs_order is set and a file is
 * ordered newest first.
 */
int merge_logs(char *const *paths, size_t n, bool needs_order, struct coverage *coverage,
               const struct merge_visitor *visitor, struct err *err) MUST_CHECK;

#endif
