/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kv_record.h — the metadata of a key in kv version 2, and the record that stores it:
 *
 *     {"id", "current", "oldest", "created", "updated", "metadata_version", "custom": {…}, its limits,
 *      "versions": {"<number>": [created, deleted, destroyed, created_by, deleted_by]}}
 *
 * created_by and deleted_by are optional. Each is an attribution (kv_attribution.c), null, or 0 for the same as in the
 * version before.
 *
 * Times are in nanoseconds. An absent member is zero. Nearly every request reads this record, and every write changes
 * it. So it is parsed and written directly: a jansson tree would take about 80 allocations for ten versions.
 */
#ifndef COFFER_SECRETS_KV_KV_RECORD_H
#define COFFER_SECRETS_KV_KV_RECORD_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

/* The limits of one key, or of the whole mount. */
struct kv_limits {
    int64_t max_versions; /* 0 if not set */
    bool cas_required;
    bool metadata_cas_required;
    int64_t delete_after_s; /* 0 if not set; negative for never */
};

struct kv_version {
    int64_t number;
    int64_t created_ns;
    int64_t deleted_ns; /* 0 if not deleted; may be in the future */
    bool is_destroyed;
    const char *created_by, *deleted_by; /* attributions as JSON, or NULL */
};

struct kv_key {
    struct arena *arena; /* owns everything that the key points to */
    const char *id;      /* letters and digits */
    const char *custom;  /* the custom metadata as JSON, or NULL */
    int64_t current, oldest;
    int64_t created_ns, updated_ns;
    int64_t metadata_version;
    struct kv_limits limits;
    /* Limits.max_versions applies even if the mount's is larger; older Coffer never sets it. */
    bool is_limit_strict;
    bool is_scheduled;           /* the current version's deletion event has been sent or scheduled */
    bool had_deletion_time;      /* the current version had a deletion time when loaded; not stored */
    struct kv_version *versions; /* sorted by number */
    size_t n_versions, capacity;
};

/* Returns ERR_CORRUPT if the record is malformed. */
int kv_record_read(struct arena *arena, const struct buf *text, struct kv_key *ret_key) MUST_CHECK;
void kv_record_write(struct buf *out, const struct kv_key *key);

/* Returns NULL if there is no such version. The pointer is valid until a version is added or removed. */
struct kv_version *kv_key_version(const struct kv_key *key, int64_t number);
/* Adds the version, or replaces the one with its number. */
void kv_key_set_version(struct kv_key *key, const struct kv_version *version);
/* Removes n versions, starting with `first`. */
void kv_key_remove_versions(struct kv_key *key, struct kv_version *first, size_t n);

#endif
