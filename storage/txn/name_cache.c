/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/txn/name_cache.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "storage/state/store_private.h"
#include "storage/txn/name_index.h"

#define INDEXES_MAX     32
#define BUILDS_MAX      2 /* concurrent builds; their memory is counted only when they end */
#define INDEX_BYTES_MAX ((size_t)32 << 20)
#define CACHE_BYTES_MAX ((size_t)64 << 20)
#define DIR_NAMES_MIN   2000  /* a smaller directory is scanned instead of indexed */
#define PAGE_NAMES_MAX  20000 /* a larger page is always served by a scan */

struct slot {
    struct slot *next;
    unsigned char dir[STORE_DIR_SIZE];
    struct name_index *index; /* while is_busy is set, only the reader that acquired it may use it */
    size_t bytes;
    int64_t used_ms;
    bool is_busy, is_building, is_dropped;
    char after[]; /* the index covers the names after this one */
};

struct name_cache {
    pthread_mutex_t lock;
    pthread_cond_t released;
    struct slot *slots; /* the most recently used first */
    size_t n_builds;
};

/* ---- Evicting ---- */

/* Unlinks the slots that are dropped or over the limits, and returns them as a list. */
static struct slot *evict_slots(struct name_cache *cache)
{
    struct slot *evicted = NULL;
    size_t n = 0, bytes = 0;
    for (struct slot **link = &cache->slots, *slot; (slot = *link) != NULL;) {
        if (slot->is_busy || (!slot->is_dropped && n < INDEXES_MAX && bytes + slot->bytes <= CACHE_BYTES_MAX)) {
            n++;
            bytes += slot->bytes;
            link = &slot->next;
        } else {
            *link = slot->next;
            slot->next = evicted;
            evicted = slot;
        }
    }
    return evicted;
}

static void free_slots(struct slot *slot)
{
    for (struct slot *next; slot != NULL; slot = next) {
        next = slot->next;
        name_index_free(slot->index);
        free(slot);
    }
}

/* Frees after unlocking, because wiping takes time and other readers need not wait for it. */
static void evict_and_unlock(struct name_cache *cache)
{
    struct slot *evicted = evict_slots(cache);
    pthread_mutex_unlock(&cache->lock);
    free_slots(evicted);
}

void name_cache_drop_unused(struct store *store, int64_t before_ms)
{
    struct name_cache *cache = store->name_cache;
    pthread_mutex_lock(&cache->lock);
    for (struct slot *slot = cache->slots; slot != NULL; slot = slot->next)
        slot->is_dropped = slot->is_dropped || slot->used_ms < before_ms;
    evict_and_unlock(cache);
}

void name_cache_drop_all(struct store *store)
{
    name_cache_drop_unused(store, INT64_MAX);
}

struct name_cache *name_cache_new(void)
{
    struct name_cache *cache = must_have(calloc(1, sizeof *cache));
    pthread_mutex_init(&cache->lock, NULL);
    pthread_cond_init(&cache->released, NULL);
    return cache;
}

void name_cache_free(struct name_cache *cache)
{
    free_slots(cache->slots);
    pthread_cond_destroy(&cache->released);
    pthread_mutex_destroy(&cache->lock);
    free(cache);
}

/* ---- One reader for each index ---- */

static bool may_cover(const struct slot *slot, const struct txn_dir *dir, const char *after)
{
    return memcmp(slot->dir, dir->key, STORE_DIR_SIZE) == 0 && strcmp(slot->after, after) <= 0 &&
           (slot->is_busy || !name_index_ends_before(slot->index, after));
}

static void push_busy(struct name_cache *cache, struct slot *slot)
{
    slot->is_busy = true;
    slot->used_ms = clock_steady_ms();
    slot->next = cache->slots;
    cache->slots = slot;
}

static int try_acquire(struct name_cache *cache, const struct txn_dir *dir, const char *after, struct slot **ret_slot)
{
    struct slot **link = &cache->slots;
    while (*link != NULL && !may_cover(*link, dir, after))
        link = &(*link)->next;
    if (*link == NULL)
        return ERR_NOTFOUND;
    if ((*link)->is_busy)
        return ERR_BUSY;
    *ret_slot = *link;
    *link = (*link)->next;
    push_busy(cache, *ret_slot);
    return OK;
}

/*
 * A transaction with a work limit (`bound`) runs on an event loop, so it must neither wait for an index nor build one.
 */
static bool may_block(const struct txn_dir *dir)
{
    return dir->txn->bound == 0;
}

static int acquire_slot(struct name_cache *cache, const struct txn_dir *dir, const char *after, struct slot **ret_slot)
{
    int rc;
    pthread_mutex_lock(&cache->lock);
    while ((rc = try_acquire(cache, dir, after, ret_slot)) == ERR_BUSY && may_block(dir))
        pthread_cond_wait(&cache->released, &cache->lock);
    pthread_mutex_unlock(&cache->lock);
    return rc;
}

/* Adds a busy slot in which to build an index. Returns NULL if too many indexes are being built. */
static struct slot *acquire_new(struct name_cache *cache, const struct txn_dir *dir, const char *after)
{
    struct slot *slot = NULL;
    pthread_mutex_lock(&cache->lock);
    if (cache->n_builds < BUILDS_MAX) {
        slot = must_have(calloc(1, sizeof *slot + strlen(after) + 1));
        memcpy(slot->dir, dir->key, STORE_DIR_SIZE);
        memcpy(slot->after, after, strlen(after) + 1);
        slot->is_building = true;
        cache->n_builds++;
        push_busy(cache, slot);
    }
    pthread_mutex_unlock(&cache->lock);
    return slot;
}

static void release_slot(struct name_cache *cache, struct slot *slot, bool keeps)
{
    pthread_mutex_lock(&cache->lock);
    cache->n_builds -= slot->is_building;
    slot->is_busy = slot->is_building = false;
    slot->is_dropped = slot->is_dropped || !keeps;
    slot->bytes = keeps ? name_index_bytes(slot->index) : 0;
    pthread_cond_broadcast(&cache->released);
    evict_and_unlock(cache);
}

/* ---- Reading ---- */

static int count_down(void *arg, const unsigned char *key, const void *value, size_t len)
{
    size_t *left = arg;
    (void)key, (void)value, (void)len;
    return --*left > 0 ? OK : ERR_TOO_LARGE;
}

static bool is_large(const struct txn_dir *dir, size_t limit)
{
    size_t left = limit < DIR_NAMES_MIN ? DIR_NAMES_MIN : limit + 1;
    return store_view_scan(dir->view, dir->key, NULL, count_down, &left) == ERR_TOO_LARGE;
}

static int build_and_read(struct name_cache *cache, const struct txn_dir *dir, struct names *page)
{
    if (!may_block(dir) || !is_large(dir, names_limit(page)))
        return ERR_NOTFOUND;
    struct slot *slot = acquire_new(cache, dir, names_after(page));
    if (slot == NULL)
        return ERR_NOTFOUND;
    int rc = name_index_build(dir, slot->after, INDEX_BYTES_MAX, &slot->index);
    if (rc == OK)
        rc = name_index_read(slot->index, dir, page);
    release_slot(cache, slot, rc == OK || (rc == ERR_NOTFOUND && slot->index != NULL));
    return rc == ERR_CONFLICT || rc == ERR_UNAVAILABLE ? ERR_NOTFOUND : rc;
}

static int read_page(struct name_cache *cache, const struct txn_dir *dir, struct names *page)
{
    struct slot *slot = NULL;
    int rc = acquire_slot(cache, dir, names_after(page), &slot);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? build_and_read(cache, dir, page) : rc;
    rc = name_index_read(slot->index, dir, page);
    if (rc == ERR_CONFLICT && !may_block(dir))
        rc = ERR_BUSY;
    release_slot(cache, slot, rc != ERR_CONFLICT);
    return rc == ERR_CONFLICT ? build_and_read(cache, dir, page) : rc;
}

int name_cache_read(const struct txn_dir *dir, struct names *page)
{
    if (names_limit(page) == 0 || names_limit(page) > PAGE_NAMES_MAX)
        return ERR_NOTFOUND;
    int rc = read_page(dir->txn->store->name_cache, dir, page);
    if (rc == ERR_BUSY)
        dir->txn->n_looked = dir->txn->bound + 1; /* restarts the request on a thread that may block */
    return rc;
}
