/* SPDX-License-Identifier: Apache-2.0 */
/*
 * integrity.h — finding damage in an open store, and what a damaged store does.
 *
 * Whoever meets damage gets ERR_CORRUPT, and the store remembers it. From then on nothing is written to its file, and
 * the next start checks all of it. Only an imported state (store_import_finish()) ends that.
 *
 * Threads: any.
 */
#ifndef COFFER_STORAGE_INTEGRITY_H
#define COFFER_STORAGE_INTEGRITY_H

#include "storage/state/store.h"

/* Cheap. */
bool store_is_damaged(struct store *store);
/* OK, or ERR_CORRUPT with what was found first. */
int store_damage(struct store *store, struct err *err);
/* For what only the caller can know, such as that the state differs from that of the other nodes. */
void store_set_damaged(struct store *store, const char *why);
/*
 * Before an import replaces such a state: writes it all to its file, and links that into `dir`, which is created on the
 * same file system. ERR_NOSPACE; ERR_IO.
 */
int store_set_aside(struct store *store, const char *dir, struct err *err) MUST_CHECK;

/*
 * As store_open(). But if the file is damaged and its position and members are intact, the result is a damaged store at
 * that position, which can import a state. Until then no view of it can begin. The file is left as it is.
 */
int store_open_even_damaged(const char *dir, struct store **ret_store, struct err *err) MUST_CHECK;
bool store_is_readable(struct store *store);

/*
 * store_view_get() leaves it to decryption to notice a damaged value. This compares the record with its checksum: for
 * values that are not encrypted, or do not decrypt. OK also if there is no such record. ERR_CORRUPT; ERR_IO.
 */
int store_view_verify(struct store_view *view, const unsigned char key[STORE_KEY_SIZE]);

/* ---- Scrubbing ---- */

/* Where a pass over the file is. All zeros: at its start. */
struct store_scrub {
    unsigned part;
    unsigned bad_reads; /* of the pages at this place, in a row */
    unsigned char key[STORE_KEY_SIZE];
};

/*
 * Checks about so many more of the pages in use, read from the disk and not from the page cache where the file system
 * allows that. ret_is_done: the pass is over, and the next call begins another.
 * ERR_CORRUPT: several calls in a row found damage at the same place. ERR_IO: the disk cannot read a page; that does
 * not count as damage, and the next call tries again. Other errors say nothing about the file.
 */
int store_scrub(struct store *store, struct store_scrub *scrub, size_t pages, bool *ret_is_done,
                struct err *err) MUST_CHECK;

/* Whether the open file is no longer the one in the store's directory. May wait for the disk. */
bool store_was_replaced(struct store *store);

/* ---- Comparing ---- */

#define STORE_DIGEST_SIZE 32

struct store_slice {
    unsigned char digest[STORE_DIGEST_SIZE];
    unsigned char next[STORE_KEY_SIZE]; /* where the next slice begins; all zeros after the last one */
};

/*
 * The digest of the records from a key on, until they add up to `bytes`. It depends only on the records, not on how or
 * where they are stored. ERR_CORRUPT; ERR_IO.
 */
int store_digest_slice(struct store_view *view, const unsigned char from[STORE_KEY_SIZE], size_t bytes,
                       struct store_slice *ret, struct err *err) MUST_CHECK;

/*
 * Appends such a slice to a log entry, as puts, without the site's own records. It exceeds `bytes` only if it has a
 * single record. `key`: where it begins; on success, where the next one does.
 */
int store_copy_slice(struct store_view *view, unsigned char key[STORE_KEY_SIZE], size_t bytes, struct buf *entry,
                     struct err *err) MUST_CHECK;

#endif
