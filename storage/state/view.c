/* SPDX-License-Identifier: Apache-2.0 */
/*
 * view.c — reading. A view is what memory holds and an LMDB read transaction, taken together: a record that is not in
 * the one is as old in the other. One that ended waits in its thread's slot with its transaction reset, not freed: to
 * renew that costs a tenth.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/asan.h"
#include "storage/state/integrity.h"
#include "storage/state/store_private.h"

static void view_free(struct store_view *view)
{
    if (view == NULL)
        return;
    EVP_MAC_CTX_free(view->checksum);
    mdb_txn_abort(view->txn);
    env_unref(view->env);
    free(view);
}

void view_drop_spares(struct store *store)
{
    for (int i = 0; i < THREAD_SLOTS; i++)
        view_free(atomic_exchange(&store->spares[i].view, NULL));
}

/* One that waits, of the present file. */
static int view_new(struct store *store, struct store_view **ret_view, struct err *err)
{
    struct store_view *view = must_have(calloc(1, sizeof *view));
    view->store = store;
    pthread_mutex_lock(&store->lock);
    view->env = env_ref(atomic_load(&store->env));
    pthread_mutex_unlock(&store->lock);
    int code = mdb_txn_begin(view->env->mdb, NULL, MDB_RDONLY, &view->txn);
    if (code != 0) {
        env_unref(view->env);
        free(view);
        return env_error(NULL, code, "a snapshot of the state", err);
    }
    mdb_txn_reset(view->txn);
    *ret_view = view;
    return OK;
}

/* From here on it sees the state as it is now. False: another file has taken its place, or it cannot be renewed. */
static bool renew(struct store_view *view)
{
    struct store *store = view->store;
    pthread_mutex_lock(&store->lock);
    bool is_good = view->env == atomic_load(&store->env) && mdb_txn_renew(view->txn) == 0;
    if (is_good) {
        view->live = view->env->live;
        memcpy(view->trees, view->env->trees, sizeof view->trees);
        view->version = version_ref(store->version);
        view->moving = store->moving != NULL ? version_ref(store->moving) : NULL;
    }
    pthread_mutex_unlock(&store->lock);
    return is_good;
}

int store_view_begin(struct store *store, struct store_view **ret_view, struct err *err)
{
    if (!store_is_readable(store))
        return err_set(err, ERR_CORRUPT, "%s is damaged", store->dir);
    struct store_view *view = atomic_exchange(&store->spares[thread_slot()].view, NULL);
    while (view == NULL || !renew(view)) {
        view_free(view);
        int rc = view_new(store, &view, err);
        if (rc != OK)
            return rc;
    }
    if (view->version->position.index < atomic_load(&store->needed_index)) {
        store_view_end(view);
        return err_set(err, ERR_UNAVAILABLE, "%s is of no use before the log is applied to it up to entry %llu",
                       store->dir, (unsigned long long)atomic_load(&store->needed_index));
    }
    *ret_view = view;
    return OK;
}

void store_view_end(struct store_view *view)
{
    if (view == NULL)
        return;
    struct store *store = view->store;
    const struct store_env *env = view->env;
    version_unref(view->version);
    version_unref(view->moving);
    view->version = view->moving = NULL;
    if (!HAS_ASAN && env == atomic_load(&store->env)) { /* AddressSanitizer cannot see the use of a spare */
        mdb_txn_reset(view->txn);
        view = atomic_exchange(&store->spares[thread_slot()].view, view);
    }
    view_free(view); /* of a former state, or one too many */
    /* Replaced just now: a view that waits would keep the former file. */
    if (env != atomic_load(&store->env))
        view_free(atomic_exchange(&store->spares[thread_slot()].view, NULL));
}

uint64_t store_view_index(const struct store_view *view)
{
    return view->version->position.index;
}

struct store_position store_view_position(const struct store_view *view)
{
    return view->version->position;
}

uint64_t store_changed_index(struct store *store, const unsigned char dir[STORE_DIR_SIZE])
{
    return atomic_load_explicit(changed_place(&store->changed, dir), memory_order_relaxed);
}

const struct memtable_record *view_in_memory(const struct store_view *view, const unsigned char key[STORE_KEY_SIZE])
{
    const struct memtable_record *record = memtable_get(&view->version->records, key);
    return record == NULL && view->moving != NULL ? memtable_get(&view->moving->records, key) : record;
}

int store_view_get(struct store_view *view, const unsigned char key[STORE_KEY_SIZE], const void **ret_value,
                   size_t *ret_len)
{
    const struct memtable_record *record = view_in_memory(view, key);
    if (record == NULL)
        return view_get_filed(view, key, NULL, ret_value, ret_len);
    if (record->is_deleted)
        return ERR_NOTFOUND;
    *ret_value = record->value;
    *ret_len = record->len;
    return OK;
}

int store_stats(struct store *store, struct store_stats *ret)
{
    struct store_view *view = NULL;
    struct stat info;
    int rc = store_view_begin(store, &view, NULL);
    if (rc != OK)
        return rc;
    const struct lmdb_tree tree = view->trees[view->live];
    int code = fstat(view->env->witness_fd, &info) == 0 ? 0 : errno;
    store_view_end(view);
    if (code != 0)
        return env_error(NULL, code, "the state's size", NULL);
    ret->records = tree.database.entries;
    ret->bytes_used = (tree.database.branches + tree.database.leaves + tree.database.overflows) * tree.page_size;
    ret->bytes_file = (uint64_t)info.st_size;
    return OK;
}
