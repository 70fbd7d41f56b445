/* SPDX-License-Identifier: Apache-2.0 */
#include "base/cache.h"

#include <string.h>

#include "base/hash.h"

#define WAYS 8 /* the slots that a key may be in; with one, two busy keys could evict each other for ever */

static struct cache_slot *slot_at(struct cache *cache, size_t hash, size_t way)
{
    return &cache->slots[(hash + way) % cache->n_slots];
}

static struct cache_slot *find_slot(struct cache *cache, size_t hash, const struct buf *key)
{
    for (size_t way = 0; way < WAYS; way++) {
        struct cache_slot *slot = slot_at(cache, hash, way);
        if (slot->value != NULL && slot->key.len == key->len &&
            (key->len == 0 || memcmp(slot->key.data, key->data, key->len) == 0)) /* a key may be empty */
            return slot;
    }
    return NULL;
}

/* The key's own slot; or else a free one; or else the first that was not used since a new entry last passed it. */
static struct cache_slot *choose_slot(struct cache *cache, size_t hash, const struct buf *key)
{
    struct cache_slot *slot = find_slot(cache, hash, key);
    for (size_t way = 0; slot == NULL && way < WAYS; way++)
        if (slot_at(cache, hash, way)->value == NULL)
            slot = slot_at(cache, hash, way);
    for (size_t way = 0; slot == NULL; way = (way + 1) % WAYS) {
        if (!slot_at(cache, hash, way)->was_asked_for)
            slot = slot_at(cache, hash, way);
        slot_at(cache, hash, way)->was_asked_for = false;
    }
    return slot;
}

void *cache_get(struct cache *cache, const struct buf *key)
{
    size_t hash = hash_quickly(key->data, key->len);
    void *value = NULL;
    pthread_mutex_lock(&cache->mutex);
    struct cache_slot *slot = find_slot(cache, hash, key);
    if (slot != NULL) {
        value = cache->ref(slot->value);
        slot->was_asked_for = true;
    }
    pthread_mutex_unlock(&cache->mutex);
    return value;
}

/* Returns the old value, or NULL. The caller unrefs it after releasing the lock. */
static void *slot_empty(struct cache *cache, struct cache_slot *slot)
{
    void *before = slot->value;
    cache->size -= slot->size;
    slot->value = NULL;
    slot->size = 0;
    buf_close(&slot->key);
    return before;
}

/* Evicts one value by the clock algorithm and returns it. Returns NULL if the cache is within its limit. */
static void *take_old(struct cache *cache, const struct cache_slot *newest)
{
    void *old = NULL;
    pthread_mutex_lock(&cache->mutex);
    while (old == NULL && cache->size > cache->size_max) {
        struct cache_slot *slot = &cache->slots[cache->hand++ % cache->n_slots];
        if (slot == newest && cache->size == slot->size)
            break;
        if (slot != newest && !slot->was_asked_for)
            old = slot_empty(cache, slot);
        slot->was_asked_for = false;
    }
    pthread_mutex_unlock(&cache->mutex);
    return old;
}

void cache_put(struct cache *cache, const struct buf *key, void *value)
{
    void *old;
    size_t hash = hash_quickly(key->data, key->len), size = cache->size_of(value) + key->len;
    pthread_mutex_lock(&cache->mutex);
    struct cache_slot *slot = choose_slot(cache, hash, key);
    void *before = slot_empty(cache, slot);
    slot->value = cache->ref(value);
    slot->size = size;
    cache->size += slot->size;
    buf_put(&slot->key, key->data, key->len);
    pthread_mutex_unlock(&cache->mutex);
    if (before != NULL)
        cache->unref(before);
    while ((old = take_old(cache, slot)) != NULL)
        cache->unref(old);
}

void cache_clear(struct cache *cache)
{
    for (size_t i = 0; i < cache->n_slots; i++) {
        pthread_mutex_lock(&cache->mutex);
        void *before = slot_empty(cache, &cache->slots[i]);
        pthread_mutex_unlock(&cache->mutex);
        if (before != NULL)
            cache->unref(before);
    }
}
