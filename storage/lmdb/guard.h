/* SPDX-License-Identifier: Apache-2.0 */
/*
 * guard.h — LMDB is let at nothing of a state's file that was not checked (check.h).
 *
 * A small file is checked as a whole when it is opened. Of a large one only how its pages hang together is, which takes
 * a hundredth of the time; its leaves are checked before somebody reads or changes them, and the rest in the
 * background. What is found damaged fails this and all later calls, and leaves a mark: with it the next start checks
 * everything.
 */
#ifndef COFFER_STORAGE_GUARD_H
#define COFFER_STORAGE_GUARD_H

#include <lmdb.h>
#include <openssl/evp.h>

#include "storage/state/compact.h"
#include "storage/lmdb/check.h"

struct guard;
struct store_env;

/* Checks `dir`/data.mdb. ret_guard: NULL when nothing is left to be checked. ERR_CORRUPT, naming the file; ERR_IO. */
int guard_open(const char *dir, struct guard **ret_guard, struct err *err) MUST_CHECK;
/* Checks all of it at once, and changes nothing. ERR_NOTFOUND when there is no file; as above. */
int guard_check_whole(const char *dir, struct err *err) MUST_CHECK;
/* Has LMDB keep the pages as they are. To be called before anything is written; returns LMDB's code. NULL is fine. */
int guard_pin(struct guard *guard, MDB_env *mdb) MUST_CHECK;
/* Before the environment is closed. NULL is fine. */
void guard_free(struct guard *guard);

/* Leaves the mark that has the next start check everything; NULL removes it. */
void guard_mark(const char *dir, const char *why);
bool guard_record_fits(EVP_MAC_CTX *checksum, const struct lmdb_record *record);

/*
 * To be called before a key of one of the tables is read or written. Checks where the key is or would be, and beside
 * it. Any thread; cheap once all is checked. ERR_CORRUPT; ERR_IO.
 */
int guard_key(const struct store_env *env, MDB_dbi table, const void *key, size_t len) MUST_CHECK;
/*
 * The same for a cursor that goes on from the key. Before the first step until->len is 0; it is kept from step to step,
 * and as long as the cursor is below it nothing is asked.
 */
int guard_step(const struct store_env *env, MDB_dbi table, const void *key, size_t len,
               struct lmdb_bound *until) MUST_CHECK;
/* What was found damaged, if anything was. */
int guard_error(const struct store_env *env, struct err *err);
/* Checks all that is left. With patience: at half speed. ERR_UNAVAILABLE when it was not to go on; as above. */
int guard_rest(const struct store_env *env, const struct store_patience *patience, struct err *err) MUST_CHECK;

#endif
