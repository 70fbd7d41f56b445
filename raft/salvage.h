/* SPDX-License-Identifier: Apache-2.0 */
/* salvage.h — the newest state that the data directories of stopped nodes add up to. They are only read. */
#ifndef COFFER_RAFT_SALVAGE_H
#define COFFER_RAFT_SALVAGE_H

#include "storage/salvage/merge.h"

#define SALVAGE_SOURCES_MAX 16

struct salvage_source {
    const char *dir;     /* a data directory, or one with only a data.mdb */
    struct err left_out; /* why its records were not used; OK: they were */
    struct err log_damage;
    struct salvage_file file;
    struct journal *journal; /* NULL: there is none that continues the state */
    bool borrows_state;      /* its own is unreadable, but its log continues that of another source */
    char raft_dir[PATH_MAX];
    uint64_t applied;         /* entries up to here are known to be committed */
    uint64_t last, last_term; /* of the last entry that its state and log lead to */
};

struct salvage {
    struct salvage_source sources[SALVAGE_SOURCES_MAX];
    size_t n;
    struct salvage_merge merge;
    struct store_position position;
    bool lacks_latest_writes;
};

/* The caller sets `n` and each `dir` of a zeroed one, and closes it in any case. */
int salvage_run(struct salvage *salvage, struct err *err) MUST_CHECK;
void salvage_close(struct salvage *salvage);

#endif
