/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kv_record.h — what kv version 2 knows about a key, and the record that it is stored in:
 *
 *     {"id", "current", "oldest", "created", "updated", "metadata_version", "custom": {…}, its limits,
 *      "versions": {"<number>": [created, deleted, destroyed]}}
 *
 * Times are in nanoseconds. An absent member is zero. Nearly every request reads this record, and every write changes
 * it, so it is converted directly: a tree of jansson's takes some eighty allocations for ten versions.
 */
#ifndef COFFER_SECRETS_KV_KV_RECORD_H
#define COFFER_SECRETS_KV_KV_RECORD_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

/* Of a key, or of the whole mount. */
struct kv_limits {
    int64_t max_versions; /* 0: not given */
    bool cas_required;
    bool metadata_cas_required;
    int64_t delete_after_s; /* 0: not given; below: never */
};

struct kv_version {
    int64_t number;
    int64_t created_ns;
    int64_t deleted_ns; /* 0: never; may lie in the future */
    bool is_destroyed;
};

struct kv_key {
    struct arena *arena; /* holds all that the key points to */
    const char *id;      /* letters and digits */
    const char *custom;  /* the custom metadata, as JSON; NULL: none */
    int64_t current, oldest;
    int64_t created_ns, updated_ns;
    int64_t metadata_version;
    struct kv_limits limits;
    bool is_limit_strict;   /* limits.max_versions was written by a version in which it always overrides the mount's */
    bool is_scheduled;      /* the deletion of its current version has had its event, or has one scheduled */
    bool had_deletion_time; /* its current version, when it was loaded; not stored */
    struct kv_version *versions; /* sorted by number */
    size_t n_versions, capacity;
};

/* ERR_CORRUPT. */
int kv_record_read(struct arena *arena, const struct buf *text, struct kv_key *ret_key) MUST_CHECK;
void kv_record_write(struct buf *out, const struct kv_key *key);

/* NULL: there is none. The pointer is valid until a version is added or removed. */
struct kv_version *kv_key_version(const struct kv_key *key, int64_t number);
/* Adds the version, or replaces the one with its number. */
void kv_key_set_version(struct kv_key *key, const struct kv_version *version);
/* Removes n versions, starting with `first`. */
void kv_key_remove_versions(struct kv_key *key, struct kv_version *first, size_t n);

#endif
