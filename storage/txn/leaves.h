/* SPDX-License-Identifier: Apache-2.0 */
/*
 * leaves.h — going through all records of a tree, page by page: what a page costs does not grow with the tree.
 */
#ifndef COFFER_STORAGE_LEAVES_H
#define COFFER_STORAGE_LEAVES_H

#include "storage/txn/txn.h"

/*
 * The records below a directory ("a/b/") as paths relative to it, in an order that looks random and stays the same:
 * those after `after` ("": all). ret_paths is a new reference to at most max + 1 of them: one too many says that there
 * are more. What this transaction has written itself is left out.
 */
int txn_leaves(struct txn *txn, const char *dir, const char *after, size_t max, json_t **ret_paths) MUST_CHECK;

/*
 * Goes through a directory in that order, with one page of names in memory:
 *
 *     while (txn_next(&it))
 *         it.rc = visit(it.name);
 *     return txn_iterator_close(&it);
 */
struct txn_iterator {
    struct txn *txn;
    const char *dir;
    const char *name; /* set it to begin after a name; then the current one, valid until the next call */
    size_t page;      /* how many names are read at once */
    bool is_deep;     /* the records of the whole tree, instead of the directory's own records and directories */
    int rc;           /* anything but OK ends the iteration */
    size_t n;         /* names so far */
    json_t *names;    /* private */
};

bool txn_next(struct txn_iterator *it);
/* Returns it->rc. */
int txn_iterator_close(struct txn_iterator *it) MUST_CHECK;

#endif
