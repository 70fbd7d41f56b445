/* SPDX-License-Identifier: Apache-2.0 */
/*
 * map.h — LMDB's memory map, and which of its pages are in use.
 *
 * LMDB copies a page when it changes it, so free pages hold older versions that look intact. A damaged pointer could
 * lead to one. So the roots of the trees are kept in memory, and for each page which tree it belongs to and until which
 * transaction: 8 bytes a page.
 *
 * Threads: the one that commits updates it; any may read.
 */
#ifndef COFFER_STORAGE_LMDB_MAP_H
#define COFFER_STORAGE_LMDB_MAP_H

#include <lmdb.h>

#include "base/err.h"
#include "storage/lmdb/page.h"

#define LMDB_TREES     2
#define LMDB_DEPTH_MAX 12

struct lmdb_map;

/* A named database as of one transaction. Readable while a read transaction with this id or the next one is open. */
struct lmdb_tree {
    const struct lmdb_map *map;
    size_t page_size;
    uint64_t txnid, last_page;
    unsigned number;
    struct database database; /* a depth above LMDB_DEPTH_MAX: it is damaged */
};

/* The names must outlive the map. Returns LMDB's code. */
int lmdb_map_new(MDB_env *mdb, MDB_dbi unnamed, const char *const names[LMDB_TREES],
                 struct lmdb_map **ret_map) MUST_CHECK;
/* Before the environment is closed. NULL is fine. */
void lmdb_map_free(struct lmdb_map *map);

/*
 * Learns the last commit. The first call reads all branch pages; from then on it must follow each commit, and reads the
 * pages that this wrote. Returns LMDB's code; ret_trees is always set, after a failure to damaged trees.
 */
int lmdb_map_update(struct lmdb_map *map, struct lmdb_tree ret_trees[LMDB_TREES]) MUST_CHECK;
/* Whether the meta page, and the roots of the unnamed database and of the free list, are as at the last update. */
bool lmdb_map_roots_intact(const struct lmdb_map *map);

/* A branch or a leaf; NULL unless the page is in use by this tree. */
const unsigned char *lmdb_tree_page(const struct lmdb_tree *tree, uint64_t number);
/* The first page of a large record; NULL if it is free or beyond the file. */
const unsigned char *lmdb_tree_overflow(const struct lmdb_tree *tree, uint64_t number);

#endif
