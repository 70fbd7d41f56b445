/* SPDX-License-Identifier: Apache-2.0 */
/*
 * open.h — LMDB's environments, on whatever file system and in whatever address space there is.
 *
 * LMDB keeps who reads in a file that it maps writable. Where blocks are copied on write (btrfs, ZFS) no room can be
 * kept for that, and on a full disk writing there would be a fatal signal. So the file is made in memory, and is gone
 * when the environment is closed: only one process has it open, which the caller sees to.
 */
#ifndef COFFER_STORAGE_LMDB_OPEN_H
#define COFFER_STORAGE_LMDB_OPEN_H

#include <lmdb.h>
#include <stdint.h>

#include "base/err.h"

struct lmdb_wish {
    uint64_t map_size; /* a power of two; where so much address space is not to be had, it is halved */
    unsigned readers;  /* 0: 126 */
    unsigned tables;   /* with names */
    unsigned flags;
};

/* ERR_IO unless the loaded library is LMDB 0.9. Others have another file format, and report sound files as damaged. */
int lmdb_require_version(struct err *err) MUST_CHECK;
/* Opens dir/data.mdb. Returns LMDB's code. */
int lmdb_open(const char *dir, const struct lmdb_wish *wish, MDB_env **ret_mdb);
/*
 * Makes what was read at the start durable. A flush alone would not: after one that failed, the kernel keeps a meta
 * page in its cache and never tries to write it again. Other pages are flushed before a meta page names them. Returns
 * LMDB's code.
 */
int lmdb_rewrite_metas(MDB_env *mdb);

#endif
