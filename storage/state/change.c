/* SPDX-License-Identifier: Apache-2.0 */
/* change.c — a transaction of the state's file, and what its failure means. */
#include <errno.h>

#include "base/failpoint.h"
#include "base/file.h"
#include "storage/lmdb/guard.h"
#include "storage/state/integrity.h"
#include "storage/state/store_private.h"

/*
 * What the code of a commit or a sync means: after a failed sync, LMDB's pages may be lost and seem written.
 * ret_is_short: see change_file(); NULL where it was tried again.
 */
static int flush_ended(struct store *store, int code, bool *ret_is_short, struct err *err)
{
    if (code != 0 && file_lost_writes(atomic_load(&store->env)->witness_fd)) {
        atomic_store(&store->has_failed, true);
        return err_set(err, ERR_IO, "%s could not be flushed", store->dir);
    }
    if (code == EIO && ret_is_short != NULL) {
        *ret_is_short = true;
        return ERR_NOSPACE;
    }
    int rc = env_error(store->dir, code, store->dir, err);
    if (rc == ERR_IO)
        atomic_store(&store->has_failed, true);
    return rc;
}

/* Where another table becomes the state, nobody may begin a view between the commit and the version that goes with it.
 */
static int commit(struct change *change)
{
    struct store *store = change->store;
    struct version *former = NULL;
    if (change->version == NULL)
        return mdb_txn_commit(change->txn);
    pthread_mutex_lock(&store->lock);
    int code = mdb_txn_commit(change->txn);
    if (code == 0) {
        former = store->version;
        store->version = change->version;
        change->env->live = change->live;
    }
    pthread_mutex_unlock(&store->lock);
    version_unref(code == 0 ? former : change->version);
    return code;
}

/* Whether a write failed because of the file, and not because of what was to be written. */
static int note_if_damaged(const struct change *change, int rc, struct err *err)
{
    struct err found = {0};
    if (guard_error(change->env, &found) != OK ||
        (change->code != MDB_KEYEXIST && env_error(NULL, change->code, change->store->dir, &found) == ERR_CORRUPT))
        return damage_note(change->store, change->env, &found, err);
    return rc;
}

static int change_once(struct store *store, int (*write)(struct change *change, void *arg, struct err *err), void *arg,
                       bool *ret_is_short, struct err *err)
{
    struct change change = {.store = store, .env = atomic_load(&store->env)};
    if (atomic_load(&store->has_failed))
        return err_set(err, ERR_IO, "%s could not be written earlier", store->dir);
    if (store_damage(store, err) != OK)
        return ERR_CORRUPT;
    change.code = mdb_txn_begin(change.env->mdb, NULL, 0, &change.txn);
    if (change.code != 0)
        return env_error(NULL, change.code, store->dir, err);
    int rc = write(&change, arg, err);
    if (rc == OK && failpoint("store.before_commit"))
        rc = ERR_IO, change.code = ENOSPC;
    if (rc == OK)
        return flush_ended(store, commit(&change), ret_is_short, err);
    mdb_txn_abort(change.txn);
    version_unref(change.version);
    if (change.code == EIO && ret_is_short != NULL)
        *ret_is_short = true;
    return note_if_damaged(&change, change.code != 0 ? env_error(store->dir, change.code, store->dir, err) : rc, err);
}

/*
 * LMDB calls it an I/O error, too, when a write found room for a part only. A second attempt tells: there is room by
 * now, or the disk is full, or it is broken.
 */
int change_file(struct store *store, int (*write)(struct change *change, void *arg, struct err *err), void *arg,
                struct err *err)
{
    bool is_short = false;
    int rc = change_once(store, write, arg, &is_short, err);
    return is_short ? change_once(store, write, arg, NULL, err) : rc;
}

int sync_file(struct store *store, struct err *err)
{
    if (atomic_load(&store->has_failed))
        return err_set(err, ERR_IO, "%s could not be written earlier", store->dir);
    int rc = flush_ended(store, mdb_env_sync(atomic_load(&store->env)->mdb, 1), NULL, err);
    if (rc == OK)
        atomic_store(&store->durable_index, store->file.at.index);
    return rc;
}
