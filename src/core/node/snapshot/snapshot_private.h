/* SPDX-License-Identifier: Apache-2.0 */
/*
 * snapshot_private.h — between snapshot.c, which saves and checks, and restore.c.
 */
#ifndef COFFER_CORE_SNAPSHOT_PRIVATE_H
#define COFFER_CORE_SNAPSHOT_PRIVATE_H

#include "archive/snapshot_file.h"
#include "core/node/snapshot/snapshot.h"
#include "storage/snapshot/snapshot.h"

/* Reads a file and hands its records to the visitor; see snapshot_file_read() for what that means. */
int snapshot_read(const struct file_range *source, const struct snapshot_visitor *visitor, void *arg,
                  struct snapshot_contents *ret_contents, uint64_t *ret_records, struct err *err) MUST_CHECK;
/* For a visitor that needs only the records. */
int snapshot_skip_head(void *arg, const struct store_position *position, const void *members, size_t len,
                       struct err *err);

/*
 * Has the state of a store take the place of the cluster's. core->node->is_restoring is the caller's. Errors as
 * snapshot_restore().
 */
int snapshot_adopt(struct core *core, uint64_t epoch, struct store *store, struct err *err) MUST_CHECK;

/* The state of the primary site, as it arrives. */
struct snapshot_copy {
    /* Gives all records to visitor->record, by ascending key. */
    int (*read)(void *arg, const struct snapshot_visitor *visitor, void *visitor_arg, struct err *err);
    void *arg;
    const struct site_position *position; /* is stored with it, instead of a quarantine */
};
/* Errors as snapshot_restore(), and those of `read`. */
int snapshot_adopt_copy(struct core *core, uint64_t epoch, const struct snapshot_copy *copy,
                        struct err *err) MUST_CHECK;

#define AUTO_CONFIG_DIR "core/snapshot-auto/config/"
#define AUTO_STATUS_DIR "core/snapshot-auto/status/"

/* NULL when there is none of that type. */
const struct auto_place *auto_place_find(const char *type);

#endif
