/* SPDX-License-Identifier: Apache-2.0 */
/*
 * window.c — what changed of late, in two generations: when the younger is full, the older is
 * forgotten, and every snapshot from before its last change counts as outdated from then on.
 */
#include <stdlib.h>

#include "storage/txn/batch.h"
#include "storage/txn/batch_private.h"

#define GENERATION_MAX 65536 /* ids: at most 3 MB a generation; the tables start small */
#define BUCKETS        2048
#define BUCKETS_SMALL  64

struct generation {
    struct idmap changed; /* id → the index of its last change, plus one: 0 is no value */
    uint64_t last;        /* the highest of them */
};

struct window {
    uint64_t floor; /* all changes after this index are known */
    struct generation young, old;
    /* The last change of any id in each bucket: a filter that spares most lookups when a batch has read many records.
     */
    size_t n_buckets; /* a power of two */
    uint64_t latest[];
};

/* Ids are MACs, but for the first bytes of a realm's directories. */
static size_t bucket_of(const struct window *window, const unsigned char id[ID_SIZE])
{
    return ((size_t)id[8] << 8 | id[9]) & (window->n_buckets - 1);
}

static struct window *window_with(uint64_t index, size_t n_buckets)
{
    struct window *window = must_have(calloc(1, sizeof *window + n_buckets * sizeof *window->latest));
    window->floor = window->young.last = window->old.last = index;
    window->n_buckets = n_buckets;
    return window;
}

struct window *window_new(uint64_t index)
{
    return window_with(index, BUCKETS);
}

struct window *window_new_small(void)
{
    return window_with(0, BUCKETS_SMALL);
}

void window_free(struct window *window)
{
    if (window == NULL)
        return;
    idmap_close(&window->young.changed);
    idmap_close(&window->old.changed);
    free(window);
}

static bool has_changed_since(const struct window *window, const struct buf *ids, uint64_t index)
{
    for (size_t at = 0; at < ids->len; at += ID_SIZE) {
        const unsigned char *id = ids->data + at;
        if (window->latest[bucket_of(window, id)] <= index)
            continue;
        if (idmap_get(&window->young.changed, id) > index + 1 || idmap_get(&window->old.changed, id) > index + 1)
            return true;
    }
    return false;
}

bool window_conflicts(const struct window *window, const struct batch *batch)
{
    return batch->index < window->floor || has_changed_since(window, &batch->reads, batch->index) ||
           has_changed_since(window, &batch->markers, batch->markers_index);
}

static void forget_oldest(struct window *window)
{
    idmap_close(&window->old.changed);
    window->floor = window->old.last;
    window->old = window->young;
    window->young = (struct generation){.last = window->old.last};
}

void window_add(struct window *window, const struct batch *batch, uint64_t index)
{
    for (size_t at = 0; at < batch->changes.len; at += ID_SIZE) {
        if (window->young.changed.count >= GENERATION_MAX)
            forget_oldest(window);
        idmap_set(&window->young.changed, batch->changes.data + at, index + 1);
        uint64_t *latest = &window->latest[bucket_of(window, batch->changes.data + at)];
        *latest = index > *latest ? index : *latest;
        if (index > window->young.last)
            window->young.last = index;
    }
}
