/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lookup.c — finding a key in the file, such that damage never passes for "not found".
 *
 * A damaged key is not where it is looked for, and misleads the search for others. But a search ends between two
 * records. If both are intact and the key sorts between them, it is not there, provided that their pages have lost no
 * records.
 */
#include <endian.h>
#include <string.h>

#include "base/failpoint.h"
#include "storage/barrier/crypto.h"
#include "storage/lmdb/guard.h"
#include "storage/lmdb/page.h"
#include "storage/state/integrity.h"
#include "storage/state/store_private.h"

#define BAD_PAGE  "a page is malformed"
#define BAD_ORDER "its keys are out of order"

/* ---- One record ---- */

/* NULL if pages are larger than the system's, so that an address does not tell where its page begins. */
const unsigned char *filed_page(const struct store_view *view, const void *at)
{
    size_t size = view->env->aligned_page_size;
    return size == 0 ? NULL : (const unsigned char *)((uintptr_t)at & ~(size - 1));
}

int filed_check_page(struct store_view *view, const struct filed *record)
{
    uint16_t sizes[PAGE_SIZE_MAX / 2];
    const unsigned char *page = filed_page(view, record->key.mv_data);
    bool is_sound = page == NULL || (page_head(page)->flags == PAGE_LEAF &&
                                     page_check(page, view->env->aligned_page_size, true, sizes) == NULL);
    return is_sound ? OK : damage_found(view, BAD_PAGE, NULL);
}

/* A damaged length must not lead beyond the end of the file. */
static bool is_in_bounds(const struct store_view *view, const struct filed *record)
{
    const unsigned char *value = record->stored.mv_data, *page = filed_page(view, value);
    uint32_t pages = 1;
    if (page == NULL)
        return true;
    if (page != filed_page(view, record->key.mv_data)) {
        if (page_head(page)->flags != PAGE_OVERFLOW)
            return false;
        memcpy(&pages, &page_head(page)->lower, sizeof pages);
    }
    return (size_t)(value - page) + record->stored.mv_size <= pages * view->env->aligned_page_size;
}

int filed_value(struct store_view *view, const struct filed *record, EVP_MAC_CTX *checksum, const void **ret_value,
                size_t *ret_len)
{
    uint64_t sum;
    if (record->key.mv_size != STORE_KEY_SIZE || !env_value(&record->stored, ret_value, ret_len))
        return damage_found(view, BAD_PAGE, NULL);
    if (checksum == NULL)
        return OK;
    if (!is_in_bounds(view, record))
        return damage_found(view, BAD_PAGE, NULL);
    memcpy(&sum, record->stored.mv_data, sizeof sum);
    if (be64toh(sum) != record_checksum(checksum, record->key.mv_data, STORE_KEY_SIZE, *ret_value, *ret_len))
        return damage_found(view, "a record does not fit its checksum", NULL);
    return OK;
}

static int verify(struct store_view *view, const struct filed *record)
{
    const void *value;
    size_t len;
    if (view->checksum == NULL)
        view->checksum = checksum_new();
    return filed_value(view, record, view->checksum, &value, &len);
}

/* Of a key and its record's checksum. Each step is invertible, so a change within one word always shows. Never 0. */
static uint64_t fingerprint(const struct filed *record)
{
    uint64_t words[STORE_KEY_SIZE / sizeof(uint64_t)], print;
    memcpy(words, record->key.mv_data, sizeof words);
    memcpy(&print, record->stored.mv_data, sizeof print);
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        print = (print ^ words[i]) * UINT64_C(0x9e3779b97f4a7c15);
        print ^= print >> 32;
    }
    return print != 0 ? print : 1;
}

/* The value may be large, and the same records are asked about again and again: so those that passed are remembered. */
int filed_check_key(struct store_view *view, const struct filed *record)
{
    if (record->key.mv_size != STORE_KEY_SIZE || record->stored.mv_size < STORE_CHECKSUM_SIZE)
        return damage_found(view, BAD_PAGE, NULL);
    uint64_t print = fingerprint(record);
    _Atomic uint64_t *place = &view->store->intact_keys[print % INTACT_KEYS];
    if (atomic_load_explicit(place, memory_order_relaxed) == print)
        return OK;
    int rc = verify(view, record);
    if (rc == OK)
        atomic_store_explicit(place, print, memory_order_relaxed);
    return rc;
}

/* ---- Searching ---- */

int filed_error(struct store_view *view, int rc)
{
    return rc == ERR_CORRUPT ? damage_found(view, BAD_PAGE, NULL) : rc;
}

/* Leaves ret->key.mv_data NULL if there is no such record. */
static int move(struct store_view *view, MDB_cursor_op op, struct filed *ret)
{
    int code = mdb_cursor_get(view->cursors[view->live], &ret->key, &ret->stored, op);
    if (code == MDB_NOTFOUND)
        ret->key.mv_data = NULL;
    else if (code != 0)
        return filed_error(view, env_error(NULL, code, "a record", NULL));
    else if (ret->key.mv_size != STORE_KEY_SIZE)
        return damage_found(view, BAD_PAGE, NULL);
    return OK;
}

/* To the first record from the key on. The view keeps its cursor, to save an allocation for each search. */
static int seek(struct store_view *view, const unsigned char *key, struct filed *ret)
{
    MDB_dbi table = view->env->tables[view->live];
    MDB_cursor **cursor = &view->cursors[view->live];
    int rc = guard_key(view->env, table, key, STORE_KEY_SIZE, GUARD_AROUND);
    if (rc == OK) {
        int code = *cursor != NULL ? mdb_cursor_renew(view->txn, *cursor) : mdb_cursor_open(view->txn, table, cursor);
        rc = env_error(NULL, code, "a record", NULL);
    }
    ret->key = (MDB_val){.mv_size = STORE_KEY_SIZE, .mv_data = (void *)key};
    return rc == OK ? move(view, MDB_SET_RANGE, ret) : filed_error(view, rc);
}

/* side: -1 for the record before the key, 1 for the one after it. */
static int check_neighbour(struct store_view *view, const struct filed *record, const unsigned char *key, int side,
                           bool is_at_edge)
{
    if (record->key.mv_data == NULL)
        return OK;
    int rc = is_at_edge ? filed_check_page(view, record) : OK;
    if (rc == OK)
        rc = filed_check_key(view, record);
    int order = memcmp(record->key.mv_data, key, STORE_KEY_SIZE);
    return rc == OK && (side < 0 ? order >= 0 : order <= 0) ? damage_found(view, BAD_ORDER, NULL) : rc;
}

/* A page whose count of records is damaged loses its last ones: that matters only for a gap at the edge of a page. */
static int check_gap(struct store_view *view, const unsigned char *key, const struct filed *after)
{
    struct filed before = {0};
    int rc = move(view, after->key.mv_data != NULL ? MDB_PREV : MDB_LAST, &before);
    bool is_at_edge = filed_page(view, before.key.mv_data) != filed_page(view, after->key.mv_data);
    if (rc == OK)
        rc = check_neighbour(view, &before, key, -1, is_at_edge);
    return rc == OK ? check_neighbour(view, after, key, 1, false) : rc;
}

int filed_find(struct store_view *view, const unsigned char key[STORE_KEY_SIZE], struct filed *ret)
{
    int rc = seek(view, key, ret);
    if (rc != OK)
        return rc;
    if (ret->key.mv_data != NULL && memcmp(ret->key.mv_data, key, STORE_KEY_SIZE) == 0)
        return is_in_bounds(view, ret) ? OK : damage_found(view, BAD_PAGE, NULL);
    rc = failpoint("bug.miss_unchecked") ? OK : check_gap(view, key, ret);
    return rc == OK ? ERR_NOTFOUND : rc;
}

int view_get_filed(struct store_view *view, const unsigned char key[STORE_KEY_SIZE], EVP_MAC_CTX *checksum,
                   const void **ret_value, size_t *ret_len)
{
    struct filed record;
    int rc = filed_find(view, key, &record);
    return rc == OK ? filed_value(view, &record, checksum, ret_value, ret_len) : rc;
}

int store_view_verify(struct store_view *view, const unsigned char key[STORE_KEY_SIZE])
{
    struct filed record;
    int rc = view_in_memory(view, key) != NULL ? ERR_NOTFOUND : filed_find(view, key, &record);
    return rc == OK ? verify(view, &record) : rc == ERR_NOTFOUND ? OK : rc;
}
