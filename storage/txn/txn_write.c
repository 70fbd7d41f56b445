/* SPDX-License-Identifier: Apache-2.0 */
/* txn_write.c — what a transaction writes, and the directories' markers that go with it. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/failpoint.h"
#include "base/json_text.h"
#include "storage/txn/batch_private.h"
#include "storage/txn/txn_private.h"

/* ---- Own writes ---- */

struct write *txn_add_write(struct txn *txn, const unsigned char *key, bool existed, size_t old_len)
{
    if (txn->n_writes == txn->cap_writes) {
        txn->cap_writes = txn->cap_writes > 0 ? txn->cap_writes * 2 : 8;
        txn->writes = must_have(reallocarray(txn->writes, txn->cap_writes, sizeof txn->writes[0]));
    }
    struct write *write = arena_alloc(&txn->arena, sizeof *write);
    write->existed = existed;
    write->old_len = old_len;
    memcpy(write->key, key, STORE_KEY_SIZE);
    txn->writes[txn->n_writes++] = write;
    unsigned char id[ID_SIZE];
    id_of_record(key, id);
    idmap_set(&txn->by_id, id, txn->n_writes);
    return write;
}

int txn_is_in_snapshot(struct txn *txn, const unsigned char *key, bool *ret_found, size_t *ret_len)
{
    const void *value;
    size_t len = 0;
    txn_note_existence(txn, key);
    int rc = txn_view_get(txn, key, &value, &len);
    if (rc != OK && rc != ERR_NOTFOUND)
        return rc;
    *ret_found = rc == OK;
    *ret_len = rc == OK ? len : 0;
    return OK;
}

/* A record that is about to be written. */
struct place {
    unsigned char key[STORE_KEY_SIZE];
    struct barrier *barrier;
    struct write *write; /* this transaction's, or NULL */
    bool existed;        /* in the snapshot */
    size_t old_len;      /* there */
    bool is_there;       /* as this transaction sees it */
};

static int find_place(struct txn *txn, struct path path, struct place *ret)
{
    int rc = txn_barrier(txn, path.text, path.dir_len, &ret->barrier);
    if (rc == OK)
        rc = txn_key(txn, path, ret->key);
    if (rc != OK)
        return rc;
    ret->write = txn_find_write(txn, ret->key);
    if (ret->write == NULL) {
        rc = txn_is_in_snapshot(txn, ret->key, &ret->existed, &ret->old_len);
        ret->is_there = ret->existed;
    } else {
        ret->existed = ret->write->existed;
        ret->old_len = ret->write->old_len;
        ret->is_there = write_is_put(ret->write);
    }
    return rc;
}

static void write_place(struct txn *txn, struct path path, const struct place *place, enum write_kind kind,
                        const void *data, size_t len)
{
    struct write *write = place->write;
    if (write == NULL) {
        write = txn_add_write(txn, place->key, place->existed, place->old_len);
        write->name = arena_strndup(&txn->arena, path.text + path.dir_len, path.name_len);
        write->barrier = place->barrier;
    }
    json_decref(write->shared);
    write->shared = NULL;
    write->kind = kind;
    write->data = arena_dup(&txn->arena, data, len);
    txn->put_bytes = txn->put_bytes - write->len + len;
    write->len = len;
}

/* ---- Writing ---- */

/*
 * After txn_release(), a marker is validated against the snapshot that it was read from. Busy directories empty and
 * fill all the time, which would otherwise restart every request that has waited in a queue.
 */
static int find_marker(struct txn *txn, struct path path, struct place *ret)
{
    size_t before = txn->reads.len;
    int rc = find_place(txn, path, ret);
    if (rc != OK || !txn->was_released || txn->reads.len == before)
        return rc;
    if (txn->markers.len == 0)
        txn->markers_index = store_view_index(txn->view);
    assert(txn->reads.len == before + ID_SIZE);
    buf_put(&txn->markers, txn->reads.data + before, ID_SIZE);
    txn->reads.len = before;
    return OK;
}

/* A directory's marker is set with the first thing in it: upwards, until a directory has one. */
static int put_with_markers(struct txn *txn, struct path path, const void *data, size_t len)
{
    struct place place = {0};
    int rc = find_place(txn, path, &place);
    if (rc != OK)
        return rc;
    if (txn->put_bytes - (place.write != NULL ? place.write->len : 0) + len > BATCH_SIZE_MAX)
        return ERR_TOO_LARGE;
    write_place(txn, path, &place, WRITE_PUT, data, len);
    txn->last = txn_find_write(txn, place.key);
    while (!place.is_there && path.dir_len > 0) {
        path = path_marker(path);
        rc = find_marker(txn, path, &place);
        if (rc != OK)
            return rc;
        if (!place.is_there)
            write_place(txn, path, &place, WRITE_PUT, NULL, 0);
    }
    return OK;
}

int txn_put_text(struct txn *txn, const char *path_text, const struct buf *text)
{
    struct path path;
    int rc = failpoint("txn.write") ? ERR_IO : txn_path(txn, path_text, &path);
    return rc == OK ? put_with_markers(txn, path, text->data, text->len) : rc;
}

int txn_put(struct txn *txn, const char *path_text, const json_t *value)
{
    buf_clear(&txn->scratch);
    json_put(&txn->scratch, value);
    return txn_put_text(txn, path_text, &txn->scratch);
}

int txn_put_new(struct txn *txn, const char *path_text, json_t *value)
{
    int rc = txn_put(txn, path_text, value);
    json_decref(value);
    return rc;
}

int txn_put_shared(struct txn *txn, const char *path_text, json_t *value)
{
    unsigned char key[STORE_KEY_SIZE];
    struct path path;
    int rc = txn_put(txn, path_text, value);
    if (rc == OK)
        rc = txn_path(txn, path_text, &path);
    if (rc == OK)
        rc = txn_key(txn, path, key);
    if (rc == OK)
        txn_find_write(txn, key)->shared = json_incref(value);
    return rc;
}

int txn_remove(struct txn *txn, struct path path, bool *ret_removed)
{
    struct place place = {0};
    int rc = find_place(txn, path, &place);
    if (rc != OK)
        return rc;
    if (place.is_there)
        write_place(txn, path, &place, place.existed ? WRITE_DELETE : WRITE_NOTHING, NULL, 0);
    txn->last = txn_find_write(txn, place.key);
    *ret_removed = place.is_there;
    return OK;
}

/* ---- Whether a directory has something in it, or still has ---- */

int txn_has_dir(struct txn *txn, const char *dir, bool *ret_has)
{
    struct path path;
    struct place place = {0};
    int rc = txn_path_dir(txn, dir, &path);
    if (rc == OK)
        rc = path.dir_len > 0 ? find_place(txn, path_marker(path), &place) : ERR_INVALID;
    if (rc == OK)
        *ret_has = place.is_there;
    return rc;
}

static bool has_own_put(const struct txn *txn, const unsigned char *dir)
{
    for (size_t i = 0; i < txn->n_writes; i++)
        if (write_is_put(txn->writes[i]) && memcmp(txn->writes[i]->key, dir, STORE_DIR_SIZE) == 0)
            return true;
    return false;
}

/* Whether a record of the snapshot is deleted by this transaction. */
static bool is_deleted(const struct txn *txn, const unsigned char *key)
{
    const struct write *write = txn_find_write(txn, key);
    return write != NULL && write->kind == WRITE_DELETE;
}

/*
 * Past the records that may well be deleted together with this one: those that were made at the same time, or else its
 * neighbours, because a directory is worked off in the order of its keys. Halfway to the end is past those.
 */
static void skip_neighbours(struct path path, const unsigned char *key, unsigned char ret_key[STORE_KEY_SIZE])
{
    memset(ret_key, 0xff, STORE_KEY_SIZE);
    memcpy(ret_key, key, STORE_DIR_SIZE + PATH_TIME_SIZE);
    if (path_time(path.text, path.dir_len, path.text + path.dir_len, path.name_len) == NULL)
        ret_key[STORE_DIR_SIZE] = (unsigned char)((key[STORE_DIR_SIZE] + 0x100) / 2);
}

/* The first record of the snapshot after `from` in its directory that this transaction has not deleted. */
static int next_kept(struct txn *txn, const unsigned char *dir, const unsigned char *from,
                     unsigned char ret_key[STORE_KEY_SIZE])
{
    unsigned char key[STORE_KEY_SIZE];
    struct store_view *view;
    int rc = txn_view(txn, &view);
    if (rc == OK)
        rc = store_view_next(view, dir, from, key);
    while (rc == OK && is_deleted(txn, key))
        rc = store_view_next(view, dir, key, key);
    if (rc == OK)
        memcpy(ret_key, key, STORE_KEY_SIZE);
    return rc;
}

/*
 * Whether something else than `key` is in its directory. It suffices to rely on one other record, a witness, and not on
 * the whole directory: then transactions that delete from the same directory seldom disturb each other. To take
 * one that comes after `key` keeps them from all taking the same one.
 */
static int has_sibling(struct txn *txn, struct path path, const unsigned char *key, bool *ret_found)
{
    bool is_seen = txn->has_witness && memcmp(txn->witness, key, STORE_DIR_SIZE) == 0 && !is_deleted(txn, txn->witness);
    *ret_found = is_seen || has_own_put(txn, key); /* the latter looks through all writes */
    if (*ret_found)
        return OK;
    unsigned char from[STORE_KEY_SIZE];
    skip_neighbours(path, key, from);
    int rc = next_kept(txn, key, from, txn->witness);
    if (rc == ERR_NOTFOUND)
        rc = next_kept(txn, key, NULL, txn->witness);
    txn->has_witness = rc == OK;
    if (rc == OK) {
        txn_note_existence(txn, txn->witness);
        *ret_found = true;
    } else if (rc == ERR_NOTFOUND) {
        txn_note_read(txn, key); /* that nothing else is there: on the whole directory */
        rc = OK;
    }
    return rc;
}

int txn_prune(struct txn *txn, struct path path)
{
    while (path.dir_len > 0) {
        unsigned char key[STORE_KEY_SIZE];
        bool found = false, removed = false;
        int rc = txn_key(txn, path, key);
        if (rc == OK)
            rc = has_sibling(txn, path, key, &found);
        if (rc != OK || found)
            return rc;
        path = path_marker(path);
        rc = txn_remove(txn, path, &removed);
        if (rc != OK)
            return rc;
    }
    return OK;
}

int txn_delete(struct txn *txn, const char *path_text)
{
    struct path path;
    bool removed = false;
    int rc = failpoint("txn.write") ? ERR_IO : txn_path(txn, path_text, &path);
    if (rc == OK)
        rc = txn_remove(txn, path, &removed);
    struct write *last = removed ? txn->last : NULL;
    if (removed)
        rc = txn_prune(txn, path);
    txn->last = last;
    return rc;
}

void txn_count_last(struct txn *txn, uint64_t what)
{
    if (txn->last != NULL)
        txn->last->counted_as = what;
}

static int64_t stored_growth(const struct write *write)
{
    size_t before = write->existed && write->kind != WRITE_NOTHING ? STORE_KEY_SIZE + write->old_len : 0;
    size_t after = write->kind == WRITE_PUT         ? STORE_KEY_SIZE + barrier_stored_size(write->name, write->len)
                   : write->kind == WRITE_PUT_CLEAR ? STORE_KEY_SIZE + write->len
                                                    : 0;
    return (int64_t)after - (int64_t)before;
}

struct txn_growth txn_growth(const struct txn *txn)
{
    struct txn_growth growth = {0};
    for (size_t i = 0; i < txn->n_writes; i++) {
        const struct write *write = txn->writes[i];
        bool is_put = write->kind == WRITE_PUT || write->kind == WRITE_PUT_CLEAR;
        growth.stored += stored_growth(write);
        if (is_put && write->data == NULL) /* a directory's marker */
            continue;
        growth.records += is_put - (write->existed && write->kind != WRITE_NOTHING);
        growth.bytes +=
            (is_put ? (int64_t)write->len : 0) - (write->kind != WRITE_NOTHING ? (int64_t)write->old_len : 0);
    }
    return growth;
}

size_t txn_memory(const struct txn *txn)
{
    return arena_size(&txn->arena);
}
