/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cursor.h — reads a tree of the state without trusting it.
 *
 * LMDB's own cursor follows whatever a page says. This one reads only within pages that are in use, and before it calls
 * two records adjacent, it checks the pages that this rests on: their leaf, and between two leaves every branch above
 * them. What remains for the caller is to compare keys and values with their checksums.
 *
 * All keys have STORE_KEY_SIZE bytes. After ERR_CORRUPT a cursor must be initialised again. It may be copied.
 */
#ifndef COFFER_STORAGE_LMDB_CURSOR_H
#define COFFER_STORAGE_LMDB_CURSOR_H

#include "storage/lmdb/map.h"

enum lmdb_purpose {
    LMDB_FOR_READING,
    LMDB_FOR_LISTING, /* also checks that the keys of each leaf are in order */
    /* LMDB is going to search and copy the pages that it finds: so it also checks all their keys and pointers. */
    LMDB_FOR_WRITING,
};

enum lmdb_direction { LMDB_BACK = -1, LMDB_FORTH = 1 };

struct lmdb_cursor {
    const struct lmdb_tree *tree;
    enum lmdb_purpose purpose;
    bool is_in_gap; /* before the record that the leaf's `at` names, which may be one past the last */
    int height;     /* levels of the path that are set */
    struct lmdb_level {
        const unsigned char *page;
        int count, at;
        bool is_checked, has_checked_siblings;
    } path[LMDB_DEPTH_MAX]; /* from the root */
};

/* Points into the map. */
struct lmdb_pair {
    const unsigned char *key;
    struct bytes data;
};

void lmdb_cursor_init(struct lmdb_cursor *cursor, const struct lmdb_tree *tree, enum lmdb_purpose purpose);
/* To the key's record, or (ERR_NOTFOUND) into the gap where it would be. Pages are not checked twice in a row. */
int lmdb_cursor_find(struct lmdb_cursor *cursor, const unsigned char *key, struct lmdb_pair *ret) MUST_CHECK;
/* From a record or a gap to the adjacent record. ERR_NOTFOUND at the end of the tree. */
int lmdb_cursor_step(struct lmdb_cursor *cursor, enum lmdb_direction direction, struct lmdb_pair *ret) MUST_CHECK;
/* Checks the pages beside those of the path, which LMDB may merge with them after a deletion. */
int lmdb_cursor_check_siblings(struct lmdb_cursor *cursor) MUST_CHECK;

#endif
