/* SPDX-License-Identifier: Apache-2.0 */
/*
 * store.h — the applied state: an ordered map of 32-byte keys to ciphertext, in memory and in LMDB.
 *
 * The store knows nothing of what it holds: names and values were encrypted before they came
 * here (barrier.h), and arrive as entries of the replicated log. The state is the snapshot: the
 * index of the last applied entry and the members of the cluster as of then go with it.
 *
 * What is applied lies in memory first, and store_move() brings it to the file, many entries at a time. So the log must
 * be durable before it is applied, and must keep what lies behind store_durable_index(): after a crash it is applied
 * again. Then the file may hold a part of newer entries, and nothing can be read before store_needed_index() is
 * reached. Every record in the file is covered by a checksum, so that a flipped bit is found when the store is opened.
 *
 * Threads: one thread applies; another may move; any number read, each with a view of its own.
 */
#ifndef COFFER_STORAGE_STORE_H
#define COFFER_STORAGE_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"

#define STORE_KEY_SIZE  32
#define STORE_DIR_SIZE  16 /* the first half of a key: the directory */
#define STORE_VALUE_MAX (64u << 20)

struct store;

/*
 * Opens (or makes) the store in a directory and verifies it; of a large one what nobody needs yet is left to
 * store_check_rest() (compact.h), and until then any call may fail with ERR_CORRUPT.
 * Errors: ERR_CORRUPT, naming the file; ERR_NOSPACE; ERR_IO, also when another process has it open.
 */
int store_open(const char *dir, struct store **ret_store, struct err *err) MUST_CHECK;
/* Where it lies; as long as the store is open. */
const char *store_dir(const struct store *store);
/* From now on, transactions that scan many records fail with ERR_NOTLEADER, so that a shutdown need not wait. */
void store_set_closing(struct store *store);
bool store_is_closing(const struct store *store);
/* Moves what is in memory to the file, if it can. All views must have ended. NULL is fine. */
void store_close(struct store *store);

/*
 * Looks up where a store is, and its members (appended as bytes), without opening it: nothing is made or changed, and a
 * process that has it open is not disturbed. May fail with ERR_CORRUPT by chance while that process writes.
 * ERR_NOTFOUND when there is none.
 */
struct store_position;
int store_peek(const char *dir, struct store_position *ret_position, struct buf *ret_configuration,
               struct err *err) MUST_CHECK;
/* Appends a record in the same way. The file may lack the writes of the last minute. ERR_NOTFOUND also for no record.
 */
int store_peek_record(const char *dir, const unsigned char key[STORE_KEY_SIZE], struct buf *ret,
                      struct err *err) MUST_CHECK;

/* ---- Applying: one thread ---- */

enum store_entry_kind {
    STORE_ENTRY_BATCH = 1,           /* data: an encoded batch (batch.h) */
    STORE_ENTRY_NOTHING,             /* a barrier: only the index moves */
    STORE_ENTRY_CONFIGURATION,       /* data: the members, opaque here */
    STORE_ENTRY_KEYED_CONFIGURATION, /* the same, of the second form (base/format.h) */
};

struct store_entry {
    uint64_t index;
    uint64_t term;
    enum store_entry_kind kind;
    const void *data;
    size_t len;
};

/*
 * Applies entries in order; views see all of them or none, but for those of a restore (restore.h), each of which is
 * written to the file at once. Those at or below the applied index are skipped, so that a replay is harmless; a gap is
 * ERR_CORRUPT.
 * Errors: ERR_CORRUPT for a malformed entry; ERR_NOSPACE and ERR_IO from the file. What comes after the last entry of a
 * restore that was applied is not applied then. After ERR_NOSPACE the same call may be made again when there is room.
 * After ERR_IO nobody knows what the disk holds: every further call fails, and the process should end and verify its
 * store anew.
 */
int store_apply(struct store *store, const struct store_entry *entries, size_t n, struct err *err) MUST_CHECK;
/* The same for who cannot wait. False: nothing was done, as it might take long, or it failed; store_apply() says why.
 */
bool store_apply_at_once(struct store *store, const struct store_entry *entries, size_t n) MUST_CHECK;

/*
 * Writes at most so many records from memory to the file, in one transaction, while others go on applying; ret_is_done:
 * all that had been applied when this move began is in the file, and durable. The next call begins a new one.
 * Errors as above; after ERR_NOSPACE it may be called again.
 */
int store_move(struct store *store, size_t records, bool *ret_is_done, struct err *err) MUST_CHECK;

/* Does that for all that was applied, while nobody can apply. */
int store_sync(struct store *store, struct err *err) MUST_CHECK;

/* How much lies in memory, in bytes: what no move has begun with yet, and what is being moved. */
struct store_memory {
    size_t waiting, moving;
    size_t moving_records;
};
void store_memory(struct store *store, struct store_memory *ret);

/*
 * Puts another list of members in the place of the one in the state, durably; nothing while there is none. Only for
 * taking up what is left of a cluster, before anything else is applied.
 */
int store_replace_configuration(struct store *store, const void *data, size_t len, struct err *err) MUST_CHECK;

struct store_position {
    uint64_t index; /* of the last applied entry; 0 when nothing was */
    uint64_t term;
    uint64_t configuration_index;
    int64_t time_ms; /* the latest cluster time in an applied entry */
    uint8_t format;  /* the newest form of an applied entry (base/format.h) */
};

/* Any thread. ret_configuration may be NULL; else the members' bytes are appended to it. */
void store_position(struct store *store, struct store_position *ret, struct buf *ret_configuration);
/* What was applied up to here is in the file for good. */
uint64_t store_durable_index(struct store *store);
/* After a crash: the log must be applied up to here before anything can be read. 0, or less than is applied: it is. */
uint64_t store_needed_index(struct store *store);

/* ---- Reading: any thread ---- */

struct store_view;

/*
 * A snapshot of the state. Cheap. Ended by store_view_end(), soon: old ones keep memory and disk pages alive.
 * ERR_UNAVAILABLE: too many are open, or the log must be applied first.
 */
int store_view_begin(struct store *store, struct store_view **ret_view, struct err *err) MUST_CHECK;
void store_view_end(struct store_view *view);
uint64_t store_view_index(const struct store_view *view);
struct store_position store_view_position(const struct store_view *view);

/* The value is valid until the view ends. ERR_NOTFOUND; ERR_CORRUPT; ERR_IO. */
int store_view_get(struct store_view *view, const unsigned char key[STORE_KEY_SIZE], const void **ret_value,
                   size_t *ret_len) MUST_CHECK;

/*
 * Calls visit for each record of a directory that comes after `after` (a key in it; NULL: for all), in key order, until
 * it returns other than OK, and returns that.
 */
int store_view_scan(struct store_view *view, const unsigned char dir[STORE_DIR_SIZE], const unsigned char *after,
                    int (*visit)(void *arg, const unsigned char *key, const void *value, size_t len),
                    void *arg) MUST_CHECK;

/* The same for all records whose keys begin with these bytes, at most STORE_DIR_SIZE. */
int store_view_scan_all(struct store_view *view, const void *prefix, size_t size,
                        int (*visit)(void *arg, const unsigned char *key, const void *value, size_t len),
                        void *arg) MUST_CHECK;

/*
 * No record of the directory has changed in an entry after this one, of those that any view sees that has begun. Cheap;
 * may be too high.
 */
uint64_t store_changed_index(struct store *store, const unsigned char dir[STORE_DIR_SIZE]);

/*
 * The key of the first record of a directory that comes after `after` (a key in it; NULL: the first of all).
 * ERR_NOTFOUND when there is none; ERR_CORRUPT; ERR_IO.
 */
int store_view_next(struct store_view *view, const unsigned char dir[STORE_DIR_SIZE], const unsigned char *after,
                    unsigned char ret_key[STORE_KEY_SIZE]) MUST_CHECK;

/* Of the file, without what is in memory. */
struct store_stats {
    uint64_t records;
    uint64_t bytes_used; /* by the records' pages; the rest of the file is free for new ones */
    uint64_t bytes_file;
};
int store_stats(struct store *store, struct store_stats *ret) MUST_CHECK;

/* A digest of all records and the applied index, the same on every node at the same index. */
int store_digest(struct store_view *view, unsigned char ret[32], struct err *err) MUST_CHECK;

/* ---- Snapshots, for a peer that lags too far ---- */

/*
 * Streams a view as self-describing chunks of about 256 KiB, each with a checksum.
 * emit may block; other than OK from it ends the export with that code.
 */
int store_export(struct store_view *view, int (*emit)(void *arg, const void *chunk, size_t len), void *arg,
                 struct err *err) MUST_CHECK;
/* The same without the site's own records (txn_is_site_key()), for a snapshot that leaves the cluster. */
int store_export_shared(struct store_view *view, int (*emit)(void *arg, const void *chunk, size_t len), void *arg,
                        struct err *err) MUST_CHECK;

/* Takes such chunks into a fresh file beside the store; nothing is visible until it is finished. */
struct store_import;
int store_import_begin(struct store *store, struct store_import **ret_import, struct err *err) MUST_CHECK;
/* ERR_CORRUPT for a chunk that is damaged, out of order or of another store's format. */
int store_import_chunk(struct store_import *import, const void *chunk, size_t len, struct err *err) MUST_CHECK;
/*
 * Swaps the store for what was imported, durably and atomically; frees import either way. Views that are
 * open keep the old state. ERR_CORRUPT when the last chunk has not come.
 */
int store_import_finish(struct store_import *import, struct err *err) MUST_CHECK;
void store_import_abort(struct store_import *import);

#endif
