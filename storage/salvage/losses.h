/* SPDX-License-Identifier: Apache-2.0 */
/*
 * losses.h — what a salvaged state lacks. It says so itself, in a record in clear, so that no restore can miss it:
 *
 *     flags u8 ‖ struct lost_range …
 */
#ifndef COFFER_STORAGE_SALVAGE_LOSSES_H
#define COFFER_STORAGE_SALVAGE_LOSSES_H

#include "storage/txn/txn.h"

#define TXN_CLEAR_LOSSES   ((enum txn_clear)64)
#define LOST_LATEST_WRITES 1 /* a flag: any record may be outdated, or have been deleted */
#define LOST_HEAD_SIZE     256

/* Records are missing between two keys, both exclusive. Only bytes, so it is stored as it is. */
struct lost_range {
    unsigned char low[STORE_KEY_SIZE], high[STORE_KEY_SIZE];
    unsigned char is_one_record; /* if so, what follows was read in its place, and may be wrong */
    unsigned char key[STORE_KEY_SIZE];
    unsigned char head[LOST_HEAD_SIZE]; /* of the value, which begins with the encrypted name */
};

/* OK if the state has that record, else ERR_NOTFOUND. Cheap enough for every request, and does not count as a read. */
int txn_has_losses(struct txn *txn) MUST_CHECK;

/*
 * Finds out where the ranges lie, by a walk through all directories. Adds to `paths` those of the lost records, and to
 * `dirs` the directories that may lack records of unknown name. Sealed namespaces are left out.
 */
int txn_locate_losses(struct txn *txn, const struct lost_range *ranges, size_t n, json_t *paths,
                      json_t *dirs) MUST_CHECK;

#endif
