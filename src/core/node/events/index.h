/* SPDX-License-Identifier: Apache-2.0 */
/*
 * index.h — finds subscriptions by keys, which are hashes: of the path prefixes whose events may reach one, and of the
 * records that its rights depend on. So an entry of the log costs nothing for the subscriptions that it does not
 * concern. Keys may collide: whoever is found must still be checked.
 *
 * Threads: one at a time.
 */
#ifndef COFFER_CORE_NODE_EVENTS_INDEX_H
#define COFFER_CORE_NODE_EVENTS_INDEX_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

struct subscription;

enum prefix_kind { PREFIX_OF_PATH = 1, PREFIX_OF_DATA_PATH };

/* A subscription's places in the index. Zeroed: none. */
struct index_links {
    struct index_link *all;
    size_t n;
};

struct event_index *event_index_new(void);
/* When no subscription is in it. */
void event_index_free(struct event_index *index);

/* Each tenant has its own keys, so that finding its subscriptions costs nothing for those of others. */
uint64_t event_index_key(uint64_t tenant, enum prefix_kind kind, const char *prefix, size_t len);
/* Replaces a subscription's keys; with none it leaves the index. */
void event_index_set(struct event_index *index, struct subscription *subscription, struct index_links *links,
                     const uint64_t *keys, size_t n);
size_t event_index_bytes(const struct index_links *links);
/* Both append pointers to subscriptions, some perhaps twice: those with this key; those with any prefix of the text. */
void event_index_find(const struct event_index *index, uint64_t key, struct buf *ret);
void event_index_find_prefixes(const struct event_index *index, uint64_t tenant, enum prefix_kind kind,
                               const char *text, struct buf *ret);

#endif
