/* SPDX-License-Identifier: Apache-2.0 */
/*
 * store_private.h — what the files of the store share: the LMDB environment, and the store itself.
 *
 * One directory:  data.mdb  the state's file (env.c)     lock      held while a process has the store open
 *                 import/, compact/   files that are being made; removed at start
 *
 * In data.mdb the unnamed database holds records of the store's own, "position", "configuration" and those of
 * restore.c. One of the databases "records" and "restored" holds the records, the other what is being restored, if
 * anything is; a finished restore swaps the two. Every value begins with a checksum of
 * key and value (u64), which is taken off before anybody else sees it.
 *
 * The state is that file and what lies in memory on top of it: the present version's records, and those of the version
 * that is being moved to the file (move.c).
 */
#ifndef COFFER_STORAGE_STORE_PRIVATE_H
#define COFFER_STORAGE_STORE_PRIVATE_H

#include <lmdb.h>
#include <openssl/evp.h>
#include <pthread.h>
#include <stdatomic.h>

#include "base/thread_slot.h"
#include "storage/lmdb/cursor.h"
#include "storage/state/changed.h"
#include "storage/state/dir_watch.h"
#include "storage/state/store.h"
#include "storage/state/version.h"

#define IMPORT_DIR          "import"
#define COMPACT_DIR         "compact"
#define STORE_PATH_MAX      4096
#define STORE_CHECKSUM_SIZE 8
#define INTACT_KEYS         32768

/* ---- env.c: one open environment; the store and every view of it hold a reference ---- */

struct store_env {
    MDB_env *mdb;
    MDB_dbi own, tables[2];
    unsigned live;        /* of the tables, the one that is the state; changed with store->lock and disk_lock held */
    struct guard *guard;  /* what is not checked yet; NULL: nothing (guard.h) */
    struct lmdb_map *map; /* NULL until env_open() or env_publish() has ended */
    struct lmdb_tree trees[LMDB_TREES]; /* the tables as of the last commit; changed as `live` is */
    int witness_fd;                     /* of the data file, for file_lost_writes() */
    atomic_uint refs;
    struct store_env *next; /* in store->former */
};

#define ENV_TABLE_0 "records"
#define ENV_TABLE_1 "restored"

/* Opens the environment in `dir`; its data.mdb must be sound, but for what `guard` looks after, which it takes over. */
int env_open(const char *dir, struct guard *guard, struct store_env **ret_env, struct err *err) MUST_CHECK;
/* Makes a fresh one in `dir`, which is emptied first. Nothing of it is synced until env_publish(). */
int env_create(const char *dir, struct store_env **ret_env, struct err *err) MUST_CHECK;
/*
 * Makes all of it durable, and moves its file from `from` to `to` in one step. After ERR_IO nobody knows which of the
 * two files has the name.
 */
int env_publish(struct store_env *env, const char *from, const char *to, struct err *err) MUST_CHECK;
/*
 * Of one that is being made: flushes a piece of it, and rests as long as that took. All of it at once would hold up
 * every other flush of the disk. Returns LMDB's code.
 */
int env_flush_piece(struct store_env *env) MUST_CHECK;
#define ENV_PIECE_SIZE (256u << 10)
struct store_env *env_ref(struct store_env *env);
void env_unref(struct store_env *env);

/* Translates LMDB's code. `dir` is where to look whether the disk is full; NULL when nothing was written. */
int env_error(const char *dir, int code, const char *what, struct err *err);

int env_put(MDB_txn *txn, MDB_dbi dbi, EVP_MAC_CTX *checksum, struct MDB_val key, const void *data, size_t len,
            unsigned flags) MUST_CHECK;
/* Takes the checksum off. False when the value is too short for one. */
bool env_value(const MDB_val *stored, const void **ret_value, size_t *ret_len);
uint64_t record_checksum(EVP_MAC_CTX *checksum, const void *key, size_t key_len, const void *value, size_t len);

/* ---- former.c: environments whose place another one has taken (compact.h: store_close_former()) ---- */

/*
 * With store->lock held: views see it from now on. The former one is not closed here: to unmap a large file and give
 * its blocks back takes longer than an application of the log, or a heartbeat, may wait.
 */
void env_take_place(struct store_env *env, struct store *store);
/* All of them, when the store is closed. */
void env_close_former(struct store *store);

/* ---- position.c: the store's own records ---- */

/* Where a file is. */
struct file_position {
    struct store_position at; /* all entries up to here are in it */
    uint64_t until;           /* and some of what those after it wrote, up to this one; 0: nothing */
};

/* Writes where the file is (with the transaction's id, which must be the file's last) and, unless NULL, the members. */
int position_write(MDB_txn *txn, const struct store_env *env, EVP_MAC_CTX *checksum,
                   const struct file_position *position, const struct buf *configuration) MUST_CHECK;
#define POSITION_KEY      "position"
#define CONFIGURATION_KEY "configuration"
#define MOVING_KEY        "moving" /* until u64 ‖ form u8 */
#define LIVE_KEY          "live"   /* u8: which table is the state */
/* ret_position->format may say that more is said elsewhere: position_read() */
bool position_parse(const void *value, size_t len, struct store_position *ret_position, uint64_t *ret_txnid) MUST_CHECK;
/* ret_txnid and ret_configuration may be NULL. ERR_CORRUPT; ERR_IO. */
int position_read(MDB_txn *txn, const struct store_env *env, struct file_position *ret_position, uint64_t *ret_txnid,
                  struct buf *ret_configuration) MUST_CHECK;

/* ---- The store ---- */

struct store_view {
    struct store *store;
    struct store_env *env; /* a reference */
    MDB_txn *txn;
    unsigned live;                      /* of the environment's tables, the one that is the state */
    struct version *version, *moving;   /* references, as long as it is in use; moving may be NULL */
    struct lmdb_tree trees[LMDB_TREES]; /* as of txn, or of the commit before, whose pages LMDB keeps for it too */
    EVP_MAC_CTX *checksum;              /* for lookup.c; NULL until it is needed */
};

/* A view that waits to be used again by a thread of this slot: making one anew costs ten times as much. */
struct spare {
    _Alignas(CACHE_LINE_SIZE) _Atomic(struct store_view *) view;
};

struct store {
    char dir[STORE_PATH_MAX];
    int lock_fd;
    /* Who needs several locks takes them in this order. */
    pthread_mutex_t apply_lock; /* held by whoever changes the state */
    pthread_mutex_t disk_lock;  /* held by whoever changes the file; guards what follows */
    EVP_MAC_CTX *checksum;
    struct file_position file;
    struct memtable_cursor next; /* the record of store->moving that is to be moved next */
    bool is_importing;
    struct compaction *compaction; /* NULL when none is under way */
    pthread_mutex_t lock;          /* held for moments; guards what a view begins with: */
    _Atomic(struct store_env *) env;
    struct version *version;
    struct version *moving;   /* NULL: nothing is on its way to the file */
    struct store_env *former; /* a list; with the store's reference each */
    struct err damage;
    atomic_bool is_damaged, is_unreadable; /* integrity.h */
    atomic_bool has_failed;
    atomic_bool is_closing;
    atomic_bool is_setting_aside; /* store_set_aside() writes although the store counts as damaged */
    atomic_ullong durable_index, restored_index;
    atomic_ullong needed_index; /* before that is applied the file holds no state of one index */
    atomic_ullong complete_at;  /* losses.c */
    struct changed changed;
    struct dir_watches watches;
    struct name_cache *name_cache;
    _Atomic uint64_t intact_keys[INTACT_KEYS]; /* fingerprints: filed_check_key() */
    struct spare spares[THREAD_SLOTS];
};

/* ---- version: what views see from now on. With apply_lock held, which store->version is only changed under. ---- */

/* Takes the version over. */
void store_publish(struct store *store, struct version *version);

/* ---- change.c: one transaction of the file ---- */

struct change {
    struct store *store;
    struct store_env *env;
    MDB_txn *txn;
    int code;                /* LMDB's, when it failed */
    struct version *version; /* `write` may set it, and which table is the state: views see both from the commit on */
    unsigned live;
    struct store_view before; /* the file as it was when the transaction began; nothing of memory */
    struct lmdb_cursor cursors[LMDB_TREES];
};
/*
 * With disk_lock held. `write` says what is done, and may be asked again when it failed. Returns as store_apply() does.
 */
int change_file(struct store *store, int (*write)(struct change *change, void *arg, struct err *err), void *arg,
                struct err *err) MUST_CHECK;

/*
 * To be called before a key of a table is written: checks the pages that LMDB will search and copy, and the records
 * beside a new key. Cheapest in the order of the keys. ERR_CORRUPT, and the damage is noted; ERR_IO.
 */
int change_check_key(struct change *change, unsigned table, const unsigned char key[STORE_KEY_SIZE],
                     bool is_deletion) MUST_CHECK;
/* The same for the store's own records, before they are written or copied. With disk_lock held. */
int change_check_own(struct store *store, struct err *err) MUST_CHECK;

/* Makes what is in the file durable. With disk_lock held. */
int sync_file(struct store *store, struct err *err) MUST_CHECK;

/* ---- move.c ---- */

/* Moves all that is in memory, and with `always` at least the position and the members. With apply_lock held. */
int move_all(struct store *store, bool always, struct err *err) MUST_CHECK;

/* ---- scan.c ---- */

/*
 * Shows every record of one of the file's tables in the order of the keys, until visit returns other than OK. One that
 * does not fit its checksum goes nowhere: ERR_CORRUPT; checksum NULL: not checked.
 */
int scan_file(struct store_view *view, unsigned table, EVP_MAC_CTX *checksum,
              int (*visit)(void *arg, const MDB_val *key, const void *value, size_t len), void *arg,
              struct err *err) MUST_CHECK;
/* The same for the state's records, with what is in memory, from a key on (NULL: all). */
int scan_state(struct store_view *view, const unsigned char *from, EVP_MAC_CTX *checksum,
               int (*visit)(void *arg, const MDB_val *key, const void *value, size_t len), void *arg,
               struct err *err) MUST_CHECK;

/* ---- damage.c. Both return ERR_CORRUPT. Damage in a file that has been replaced is not remembered. ---- */

int damage_note(struct store *store, const struct store_env *env, const struct err *found, struct err *err);
int damage_found(const struct store_view *view, const char *what, struct err *err);

/* ---- lookup.c. Where these return ERR_CORRUPT, the damage is noted. ---- */

/*
 * Moves the cursor, which is on one of the view's trees, to the key. ERR_NOTFOUND only if the records beside the key's
 * place are intact.
 */
int filed_find(struct store_view *view, struct lmdb_cursor *cursor, const unsigned char key[STORE_KEY_SIZE],
               struct lmdb_pair *ret) MUST_CHECK;
/* checksum NULL: not checked. */
int filed_value(struct store_view *view, const struct lmdb_pair *record, EVP_MAC_CTX *checksum, const void **ret_value,
                size_t *ret_len) MUST_CHECK;
int filed_check_key(struct store_view *view, const struct lmdb_pair *record) MUST_CHECK;
/* Passes on what a cursor or the guard said. */
int filed_error(struct store_view *view, int rc);
/* What the file has, whatever is in memory. As store_view_get(); checksum NULL: not checked. */
int view_get_filed(struct store_view *view, const unsigned char key[STORE_KEY_SIZE], EVP_MAC_CTX *checksum,
                   const void **ret_value, size_t *ret_len) MUST_CHECK;

/* ---- view.c ---- */

/* NULL if memory knows nothing of the key. */
const struct memtable_record *view_in_memory(const struct store_view *view, const unsigned char key[STORE_KEY_SIZE]);
/* Ends the views that wait to be used again, which would keep a former environment. */
void view_drop_spares(struct store *store);

#endif
