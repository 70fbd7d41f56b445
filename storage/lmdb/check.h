/* SPDX-License-Identifier: Apache-2.0 */
/*
 * check.h — reads an LMDB data file page by page, and says whether LMDB may be let at it.
 *
 * LMDB trusts its file: a flipped bit in a page can make it crash, loop, return the wrong record or
 * overwrite a page in use. So before a file is opened everything in it that LMDB will rely on is
 * checked here, with plain reads and bounds: both meta pages; each tree's depth, page kinds, counts,
 * key order and bounds; that nodes fill their page without gap or overlap; that no page is used twice
 * or is both used and free. What then is still undetected is the contents of keys and values, which the
 * caller checks as it is shown each record, and bytes that nobody reads (free pages, gaps).
 *
 * The format is that of LMDB 0.9 (MDB_DATA_VERSION 1) in the byte order and word size of this machine.
 */
#ifndef COFFER_STORAGE_LMDB_CHECK_H
#define COFFER_STORAGE_LMDB_CHECK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

struct lmdb_record {
    const char *database; /* "" for the unnamed one */
    const void *key;
    size_t key_len;
    const void *data;
    size_t data_len;
    uint64_t txnid;   /* of the state that it is in */
    bool is_previous; /* not in the newest state, but in the one before; of its unnamed database only */
};

/*
 * Shows each record, but for those that LMDB itself keeps, to visit, which returns OK or an error to stop with. At the
 * end comes what can be read of the state before the newest one. Nothing there is an error: a crash may have hit it.
 * But if a record there is of the transaction that is record->txnid + 2, then a flipped bit has made the newest state
 * pass for an old one. The memory is valid during the call. ret_txnid: the last committed transaction's id. Errors:
 * ERR_CORRUPT, naming the file, the page and what is wrong; ERR_IO; ERR_NOTFOUND when there is no file.
 */
int lmdb_check(const char *path, int (*visit)(void *arg, const struct lmdb_record *record), void *arg,
               uint64_t *ret_txnid, struct err *err) MUST_CHECK;

/* ---- A large file: the leaves, which are nearly all of it, later ---- */

struct lmdb_later;

/* The same, but of the named databases only how the pages hang together: no leaf is read. */
int lmdb_check_partly(const char *path, int (*visit)(void *arg, const struct lmdb_record *record), void *arg,
                      uint64_t *ret_txnid, struct lmdb_later **ret_later, struct err *err) MUST_CHECK;
/* NULL is fine. */
void lmdb_later_free(struct lmdb_later *later);

#define LMDB_BOUND_MAX 64
struct lmdb_bound {
    unsigned char key[LMDB_BOUND_MAX];
    size_t len; /* 0: there is none */
};

/*
 * Checks the leaves that hang from the same page as the one that a key belongs to (before: as the one that comes before
 * that key), unless it did; shows their records to visit. ret_low, ret_high: what keys these leaves may have, from low
 * up to below high. The pages must be as they were: a transaction that reads must be open all the time.
 * Errors: as above. One thread at a time.
 */
int lmdb_later_check(struct lmdb_later *later, const char *database, const struct lmdb_bound *key, bool before,
                     struct lmdb_bound *ret_low, struct lmdb_bound *ret_high, struct err *err) MUST_CHECK;
/* After all: whether the databases hold as much as they claim. */
int lmdb_later_end(struct lmdb_later *later, struct err *err) MUST_CHECK;

/* ---- A file that is in use (online.c). A read transaction must keep the pages as they are. Errors: as above. ---- */

struct database;
struct meta;

struct lmdb_online {
    const char *path; /* for messages */
    int fd;           /* may have O_DIRECT */
    size_t page_size;
    uint64_t pages; /* no page in use has this number, or a higher one */
    int (*visit)(void *arg, const struct lmdb_record *record);
    void *arg;
};

/* Nothing may be committed meanwhile. */
int lmdb_online_metas(const struct lmdb_online *file, struct meta *ret_newest, struct err *err) MUST_CHECK;
/* The free list and the unnamed database. */
int lmdb_online_own(const struct lmdb_online *file, const struct meta *meta, struct err *err) MUST_CHECK;
/*
 * The leaves of a named database from that of `key` on, and the branches above them, until about so many pages (at
 * least one) are read. Sets `key` to where the next call should begin; to zeros at the end.
 */
int lmdb_online_range(const struct lmdb_online *file, const char *name, const struct database *database, size_t pages,
                      struct lmdb_bound *key, struct err *err) MUST_CHECK;

#endif
