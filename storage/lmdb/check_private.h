/* SPDX-License-Identifier: Apache-2.0 */
/*
 * check_private.h — what the check of a whole file (check.c) and that of its rest (later.c) share.
 */
#ifndef COFFER_STORAGE_LMDB_CHECK_PRIVATE_H
#define COFFER_STORAGE_LMDB_CHECK_PRIVATE_H

#include "base/buf.h"
#include "storage/lmdb/check.h"
#include "storage/lmdb/page.h"

#define NO_PAGE       UINT64_MAX
#define DEPTH_MAX     32
#define DATABASES_MAX 16
#define NAME_MAX_LEN  64

struct named {
    char name[NAME_MAX_LEN + 1];
    struct database database;
};

struct check {
    const char *path;
    int fd;
    uint64_t file_size;
    size_t page_size;
    uint64_t pages; /* those that the meta page counts */
    uint64_t txnid;
    bool is_direct; /* fd may have O_DIRECT, so reads must be aligned */
    bool is_previous;
    bool is_partial;     /* leaves of named databases are only counted as used */
    unsigned char *used; /* a bit a page */
    struct buf overflow;
    struct named named[DATABASES_MAX];
    int n_named;
    int (*visit)(void *arg, const struct lmdb_record *record);
    void *arg;
    struct err *err;
};

/* A tree while it is walked: what it claims, and what was found. */
struct tree {
    struct check *check;
    const char *name; /* NULL: the free list */
    const struct database *claim;
    struct database found;
    bool is_for_later;                /* its leaves were not looked into yet */
    unsigned char *levels[DEPTH_MAX]; /* a page each */
};

/* Opens the file and checks it. To be closed in any case. Errors: as lmdb_check(). */
int check_open(struct check *check, uint64_t *ret_txnid) MUST_CHECK;
void check_close(struct check *check);
/* Once the page size and the number of pages are known. */
void check_make_room(struct check *check);
/* The free list and the unnamed database, which names the others. */
int check_own_trees(struct check *check, const struct meta *meta) MUST_CHECK;
/* One tree; name NULL: the free list. */
int check_tree(struct check *check, const char *name, const struct database *claim) MUST_CHECK;
/* ERR_CORRUPT if one of these pages is already known to be in use, or free. */
int check_claim_pages(struct check *check, uint64_t first, uint64_t n) MUST_CHECK;
int check_read(const struct check *check, uint64_t offset, void *ret, size_t size) MUST_CHECK;
/* meta.c: the meta pages of the newest state and of the one before it; finds out the page size. */
int check_metas(struct check *check, struct meta *ret_newest, struct meta *ret_previous) MUST_CHECK;
int check_damaged(const struct check *check, uint64_t page, const char *what);

/* Makes room for a page of each level. To be closed in any case. */
int tree_open(struct tree *tree) MUST_CHECK;
void tree_close(struct tree *tree);
/* Reads a branch or a leaf into levels[level], and checks it but for its records. */
int tree_load_page(struct tree *tree, uint64_t number, int level, struct bytes low, struct bytes high) MUST_CHECK;
/* The page, too, and its records. */
int tree_check_leaf(struct tree *tree, uint64_t number, struct bytes low, struct bytes high) MUST_CHECK;
/* One node of a leaf; shows its record to the visitor. */
int tree_check_record(struct tree *tree, uint64_t page, const unsigned char *node) MUST_CHECK;
/* The number of a branch's i-th child, and the bounds of its keys, where they are narrower than they were. */
void tree_child(const unsigned char *page, int i, struct bytes *low, struct bytes *high, uint64_t *ret_number);
int tree_compare(const struct tree *tree, struct bytes a, struct bytes b);
/* Whether it holds as much as it claims. */
int tree_compare_totals(const struct tree *tree) MUST_CHECK;

#endif
