/* SPDX-License-Identifier: Apache-2.0 */
/* scan.c — records in the order of their keys: those of the file, and on top of them what memory holds. */
#include <string.h>

#include "storage/lmdb/guard.h"
#include "storage/state/integrity.h"
#include "storage/state/store_private.h"

/* ---- The file ---- */

/* A cursor on its way through one of its tables. */
struct walk {
    struct store_view *view;
    MDB_dbi table;
    MDB_cursor *cursor;
    struct lmdb_bound checked; /* guard_step() */
    struct filed at;
    const unsigned char *page; /* of that record */
    bool is_partial;           /* it did not begin with the first record */
    int rc;                    /* OK: there is a record; ERR_NOTFOUND at the end; ERR_CORRUPT; ERR_IO */
    size_t n;                  /* records that it came by */
};

/* To be closed if all went well. */
static int walk_open(struct walk *walk, struct store_view *view, unsigned table)
{
    *walk = (struct walk){.view = view, .table = view->env->tables[table], .at.key.mv_data = (void *)""};
    return env_error(NULL, mdb_cursor_open(view->txn, walk->table, &walk->cursor), "a directory", NULL);
}

/* A damaged page could hide records. */
static int check_arrival(struct walk *walk)
{
    const unsigned char *page = filed_page(walk->view, walk->at.key.mv_data), *before = walk->page;
    walk->page = page;
    if (walk->at.key.mv_size != STORE_KEY_SIZE)
        return filed_error(walk->view, ERR_CORRUPT);
    return page != before ? filed_check_page(walk->view, &walk->at) : OK;
}

/* On from the key, or to the first one from there on. */
static void walk_move(struct walk *walk, MDB_cursor_op op)
{
    struct filed *at = &walk->at;
    int rc = guard_step(walk->view->env, walk->table, at->key.mv_data, at->key.mv_size, &walk->checked);
    if (rc == OK)
        rc = env_error(NULL, mdb_cursor_get(walk->cursor, &at->key, &at->stored, op), "a directory", NULL);
    walk->rc = rc == OK ? check_arrival(walk) : filed_error(walk->view, rc);
    walk->n += walk->rc == OK;
}

/* To the first record from this key on, with none hidden before it. */
static void walk_seek(struct walk *walk, const unsigned char key[STORE_KEY_SIZE])
{
    struct filed found;
    walk->rc = filed_find(walk->view, key, &found);
    walk->at.key = (MDB_val){.mv_size = STORE_KEY_SIZE, .mv_data = (void *)key};
    if (walk->rc == OK || walk->rc == ERR_NOTFOUND)
        walk_move(walk, MDB_SET_RANGE);
}

/* Before a walk is ended by the key that it has come to: a damaged one would end it early. */
static int walk_check_key(struct walk *walk)
{
    return walk->rc == OK ? filed_check_key(walk->view, &walk->at) : OK;
}

/* checksum NULL: not checked. */
static int walk_value(const struct walk *walk, EVP_MAC_CTX *checksum, const void **ret_value, size_t *ret_len)
{
    return filed_value(walk->view, &walk->at, checksum, ret_value, ret_len);
}

/* An older copy of a page fits in every other way: what was written to it since is missing. */
static int check_count(const struct walk *walk, struct err *err)
{
    MDB_stat stat;
    if (walk->is_partial || (mdb_stat(walk->view->txn, walk->table, &stat) == 0 && stat.ms_entries == walk->n))
        return OK;
    return damage_found(walk->view, "records are missing", err);
}

/* Says why the walk, or what was done with its records, came to its end. */
static int scan_ended(const struct walk *walk, int rc, struct err *err)
{
    if (rc == ERR_NOTFOUND)
        return check_count(walk, err);
    if (rc == ERR_CORRUPT && store_damage(walk->view->store, err) != OK)
        return rc;
    return guard_error(walk->view->env, err) != OK
               ? rc
               : err_set(err, rc, "the state cannot be read: %s", err_default_text(rc));
}

int scan_file(struct store_view *view, unsigned table, EVP_MAC_CTX *checksum,
              int (*visit)(void *arg, const MDB_val *key, const void *value, size_t len), void *arg, struct err *err)
{
    struct walk walk;
    int rc = walk_open(&walk, view, table), visited = OK;
    if (rc != OK)
        return err_set(err, rc, "the state cannot be read: %s", err_default_text(rc));
    for (walk_move(&walk, MDB_FIRST); visited == OK && (rc = walk.rc) == OK; walk_move(&walk, MDB_NEXT)) {
        const void *value;
        size_t len;
        rc = walk_value(&walk, checksum, &value, &len);
        if (rc != OK)
            break;
        visited = visit(arg, &walk.at.key, value, len);
        if (visited != OK)
            break;
    }
    mdb_cursor_close(walk.cursor);
    return visited != OK ? visited : scan_ended(&walk, rc, err);
}

/* ---- With memory ---- */

enum { PRESENT, MOVING, MEMORIES };

/* Where several know of a record, the first is right. */
struct merge {
    struct walk walk;
    EVP_MAC_CTX *checksum;
    struct memtable_cursor memory[MEMORIES];
    const unsigned char *key;
    const void *value;
    size_t len;
};

static int merge_open(struct merge *merge, struct store_view *view, EVP_MAC_CTX *checksum)
{
    *merge = (struct merge){.checksum = checksum};
    return walk_open(&merge->walk, view, view->live);
}

static void merge_close(struct merge *merge)
{
    mdb_cursor_close(merge->walk.cursor);
}

static const unsigned char *lower(const unsigned char *a, const unsigned char *b)
{
    return a == NULL || (b != NULL && memcmp(b, a, STORE_KEY_SIZE) < 0) ? b : a;
}

static bool is_same(const unsigned char *a, const unsigned char *b)
{
    return memcmp(a, b, STORE_KEY_SIZE) == 0;
}

/* The record with the lowest key that anybody knows of. False: it was deleted. */
static bool take_lowest(struct merge *merge, int *ret_rc)
{
    const struct walk *walk = &merge->walk;
    merge->key = walk->rc == OK ? walk->at.key.mv_data : NULL;
    for (int i = 0; i < MEMORIES; i++)
        merge->key = lower(merge->key, merge->memory[i].record != NULL ? merge->memory[i].key : NULL);
    *ret_rc = merge->key == NULL ? ERR_NOTFOUND : OK;
    for (int i = 0; i < MEMORIES && merge->key != NULL; i++) {
        const struct memtable_record *record = merge->memory[i].record;
        if (record == NULL || !is_same(merge->memory[i].key, merge->key))
            continue;
        merge->value = record->value;
        merge->len = record->len;
        return !record->is_deleted;
    }
    if (merge->key != NULL)
        *ret_rc = walk_value(walk, merge->checksum, &merge->value, &merge->len);
    return true;
}

static void step(struct merge *merge)
{
    const unsigned char *key = merge->key;
    for (int i = 0; i < MEMORIES; i++)
        if (merge->memory[i].record != NULL && is_same(merge->memory[i].key, key))
            memtable_next(&merge->memory[i]);
    if (merge->walk.rc == OK && is_same(merge->walk.at.key.mv_data, key))
        walk_move(&merge->walk, MDB_NEXT);
}

/* On to a record that is there. ERR_NOTFOUND at the end of all; ERR_CORRUPT; ERR_IO. */
static int settle(struct merge *merge)
{
    int rc;
    while (merge->walk.rc == OK || merge->walk.rc == ERR_NOTFOUND) {
        if (take_lowest(merge, &rc))
            return rc;
        step(merge);
    }
    return merge->walk.rc;
}

static int merge_next(struct merge *merge)
{
    step(merge);
    return settle(merge);
}

/* To the first record from this key on. */
static int merge_seek(struct merge *merge, const unsigned char key[STORE_KEY_SIZE])
{
    const struct store_view *view = merge->walk.view;
    walk_seek(&merge->walk, key);
    memtable_seek(&view->version->records, key, &merge->memory[PRESENT]);
    if (view->moving != NULL)
        memtable_seek(&view->moving->records, key, &merge->memory[MOVING]);
    return settle(merge);
}

/* To the first record of a directory that comes after a key in it; NULL: to the directory's first. */
static int merge_enter(struct merge *merge, const unsigned char *dir, const unsigned char *after)
{
    unsigned char from[STORE_KEY_SIZE] = {0};
    memcpy(from, after != NULL ? after : dir, after != NULL ? STORE_KEY_SIZE : STORE_DIR_SIZE);
    int rc = merge_seek(merge, from);
    return rc == OK && after != NULL && is_same(merge->key, from) ? merge_next(merge) : rc;
}

static bool is_in(const struct merge *merge, const unsigned char *dir)
{
    return memcmp(merge->key, dir, STORE_DIR_SIZE) == 0;
}

/* Those whose keys begin with the first `size` bytes of dir. */
static int scan(struct store_view *view, const unsigned char dir[STORE_DIR_SIZE], size_t size,
                const unsigned char *after,
                int (*visit)(void *arg, const unsigned char *key, const void *value, size_t len), void *arg)
{
    struct merge merge;
    int rc = merge_open(&merge, view, NULL), visited = OK;
    if (rc != OK)
        return rc;
    rc = merge_enter(&merge, dir, after);
    while (rc == OK && visited == OK && memcmp(merge.key, dir, size) == 0) {
        visited = visit(arg, merge.key, merge.value, merge.len);
        if (visited == OK)
            rc = merge_next(&merge);
    }
    if (rc == OK && visited == OK)
        rc = walk_check_key(&merge.walk);
    merge_close(&merge);
    return visited != OK ? visited : rc == ERR_NOTFOUND ? OK : rc;
}

int store_view_scan(struct store_view *view, const unsigned char dir[STORE_DIR_SIZE], const unsigned char *after,
                    int (*visit)(void *arg, const unsigned char *key, const void *value, size_t len), void *arg)
{
    return scan(view, dir, STORE_DIR_SIZE, after, visit, arg);
}

int store_view_scan_all(struct store_view *view, const void *prefix, size_t size,
                        int (*visit)(void *arg, const unsigned char *key, const void *value, size_t len), void *arg)
{
    unsigned char dir[STORE_DIR_SIZE] = {0};
    memcpy(dir, prefix, size);
    return scan(view, dir, size, NULL, visit, arg);
}

int store_view_next(struct store_view *view, const unsigned char dir[STORE_DIR_SIZE], const unsigned char *after,
                    unsigned char ret_key[STORE_KEY_SIZE])
{
    struct merge merge;
    int rc = merge_open(&merge, view, NULL);
    if (rc != OK)
        return rc;
    rc = merge_enter(&merge, dir, after);
    if (rc == OK)
        rc = walk_check_key(&merge.walk);
    bool found = rc == OK && is_in(&merge, dir);
    if (found)
        memcpy(ret_key, merge.key, STORE_KEY_SIZE);
    merge_close(&merge);
    return found || rc != OK ? rc : ERR_NOTFOUND;
}

int scan_state(struct store_view *view, const unsigned char *from, EVP_MAC_CTX *checksum,
               int (*visit)(void *arg, const MDB_val *key, const void *value, size_t len), void *arg, struct err *err)
{
    static const unsigned char lowest[STORE_KEY_SIZE];
    struct merge merge;
    int rc = merge_open(&merge, view, checksum), visited = OK;
    if (rc != OK)
        return err_set(err, rc, "the state cannot be read: %s", err_default_text(rc));
    merge.walk.is_partial = from != NULL && !is_same(from, lowest);
    rc = merge_seek(&merge, from != NULL ? from : lowest);
    while (rc == OK && visited == OK) {
        const MDB_val key = {.mv_size = STORE_KEY_SIZE, .mv_data = (void *)merge.key};
        visited = visit(arg, &key, merge.value, merge.len);
        if (visited == OK)
            rc = merge_next(&merge);
    }
    merge_close(&merge);
    return visited != OK ? visited : scan_ended(&merge.walk, rc, err);
}
