/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mount_cache.h — parsed tables of mounts, by the tags of their records: what is found is what the record says.
 *
 * Each namespace has one place at most, and may lose it to another; the top keeps its own. Threads: any.
 */
#ifndef COFFER_CORE_MOUNT_CACHE_H
#define COFFER_CORE_MOUNT_CACHE_H

#include "core/records/mount/mount.h"
#include "storage/barrier/barrier.h"

struct mount_cache;
struct namespace;
struct mount_cache *mount_cache_new(void);
void mount_cache_free(struct mount_cache *cache);
/* On sealing. */
void mount_cache_clear(struct mount_cache *cache);
/* A new reference; or NULL. */
struct mount_table *mount_cache_get(struct mount_cache *cache, const struct namespace *namespace,
                                    const unsigned char tag[BARRIER_TAG_SIZE]);
/* The same whatever its tag: it may be of another namespace, or of another time. */
struct mount_table *mount_cache_latest(struct mount_cache *cache, const struct namespace *namespace);
void mount_cache_put(struct mount_cache *cache, const struct namespace *namespace,
                     const unsigned char tag[BARRIER_TAG_SIZE], struct mount_table *table);

#endif
