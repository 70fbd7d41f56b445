/* SPDX-License-Identifier: Apache-2.0 */
/*
 * merge.h — one state out of the sound records of several state files. Needs no keys, and changes no file.
 *
 * The caller supplies the writes of the log since the oldest of the files. Any other record is then the same in all of
 * them, so one file can fill the gaps of another without reviving anything. All records are held in memory.
 */
#ifndef COFFER_STORAGE_SALVAGE_MERGE_H
#define COFFER_STORAGE_SALVAGE_MERGE_H

#include <limits.h>

#include "storage/state/memtable.h"

struct salvage_file {
    char path[PATH_MAX];
    struct store_position position;
    uint64_t until; /* it may hold parts of the entries up to here; at least position.index */
    unsigned live;
    size_t n_damaged;       /* records and pages */
    struct err lost_branch; /* why many records are missing at once, if they are */
    struct memtable keys;   /* of its sound records */
    struct buf gaps;        /* struct lost_range each */
};

/* Zeroed at first. */
struct salvage_merge {
    struct memtable logged;  /* the caller's part */
    struct memtable records; /* the result; has marks for deleted records */
    size_t n_lost;           /* ranges */
};

/* Reads the position of the file at file->path. ERR_CORRUPT; ERR_IO. */
int salvage_file_open(struct salvage_file *file, struct err *err) MUST_CHECK;
void salvage_file_close(struct salvage_file *file);

/*
 * If anything is lost, the result says so (losses.h). ERR_INVALID: the files contradict each other. ERR_CORRUPT: the
 * result could not be unsealed.
 */
int salvage_merge(struct salvage_merge *merge, struct salvage_file *const *files, size_t n, bool lacks_latest_writes,
                  struct err *err) MUST_CHECK;

#endif
