/* SPDX-License-Identifier: Apache-2.0 */
#include "secrets/kv/kv_record.h"

#include <stdlib.h>
#include <string.h>

#include "base/json_text.h"
#include "base/json_walk.h"

#define CAPACITY_FIRST 11 /* the default max_versions, plus a new version */

/* The members that are numbers or flags. */
static const struct scalar {
    const char *name;
    size_t offset;
    bool is_flag;
} scalars[] = {
    {"created", offsetof(struct kv_key, created_ns), false},
    {"current", offsetof(struct kv_key, current), false},
    {"oldest", offsetof(struct kv_key, oldest), false},
    {"updated", offsetof(struct kv_key, updated_ns), false},
    {"metadata_version", offsetof(struct kv_key, metadata_version), false},
    {"max_versions", offsetof(struct kv_key, limits.max_versions), false},
    {"delete_after", offsetof(struct kv_key, limits.delete_after_s), false},
    {"cas_required", offsetof(struct kv_key, limits.cas_required), true},
    {"metadata_cas_required", offsetof(struct kv_key, limits.metadata_cas_required), true},
    {"strict_limit", offsetof(struct kv_key, is_limit_strict), true},
    {"scheduled", offsetof(struct kv_key, is_scheduled), true},
};

#define N_SCALARS (sizeof scalars / sizeof scalars[0])

/* ---- Versions ---- */

static int by_number(const void *a, const void *b)
{
    const struct kv_version *x = a, *y = b;
    return (x->number > y->number) - (x->number < y->number);
}

struct kv_version *kv_key_version(const struct kv_key *key, int64_t number)
{
    const struct kv_version wanted = {.number = number};
    return key->n_versions == 0 ? NULL : bsearch(&wanted, key->versions, key->n_versions, sizeof wanted, by_number);
}

static struct kv_version *append_version(struct kv_key *key)
{
    if (key->n_versions == key->capacity) {
        key->capacity = key->capacity > 0 ? 2 * key->capacity : CAPACITY_FIRST;
        struct kv_version *more = arena_alloc(key->arena, key->capacity * sizeof *more);
        key->versions = key->n_versions > 0 ? memcpy(more, key->versions, key->n_versions * sizeof *more) : more;
    }
    return &key->versions[key->n_versions++];
}

static void sort_versions(struct kv_key *key)
{
    for (size_t i = 1; i < key->n_versions; i++) {
        if (key->versions[i - 1].number > key->versions[i].number) {
            qsort(key->versions, key->n_versions, sizeof *key->versions, by_number);
            return;
        }
    }
}

void kv_key_set_version(struct kv_key *key, const struct kv_version *version)
{
    struct kv_version *known = kv_key_version(key, version->number);
    *(known != NULL ? known : append_version(key)) = *version;
    sort_versions(key);
}

void kv_key_remove_versions(struct kv_key *key, struct kv_version *first, size_t n)
{
    key->n_versions -= n;
    memmove(first, first + n, (size_t)(key->versions + key->n_versions - first) * sizeof *first);
}

/* ---- Reading ---- */

static const char *copy_of(struct kv_key *key, struct json_span span)
{
    return arena_strndup(key->arena, span.text, span.len);
}

static const char *read_attribution(struct json_walk *walk, struct kv_key *key, const char *previous)
{
    if (walk->at == walk->end || *walk->at != ',')
        return NULL;
    json_walk_take(walk, ',');
    struct json_span value = json_walk_value(walk);
    if (json_span_is(value, "0"))
        return previous;
    return json_span_is(value, "null") ? NULL : copy_of(key, value);
}

/*
 * `version` holds the one before, and is overwritten. Returns false if the name is not a number, as after an import of
 * damaged data. No request can name such a version.
 */
static bool read_version(struct json_walk *walk, struct json_span name, struct kv_key *key, struct kv_version *version)
{
    struct json_walk number = json_walk_of(name.text, name.len);
    version->number = json_walk_int(&number);
    json_walk_take(walk, '[');
    version->created_ns = json_walk_int(walk);
    json_walk_take(walk, ',');
    version->deleted_ns = json_walk_int(walk);
    json_walk_take(walk, ',');
    version->is_destroyed = json_walk_bool(walk);
    version->created_by = read_attribution(walk, key, version->created_by);
    version->deleted_by = read_attribution(walk, key, version->deleted_by);
    json_walk_take(walk, ']');
    return json_walk_is_done(&number);
}

/* Other code may have written the versions in text order (10 before 9), so they are sorted. */
static void read_versions(struct json_walk *walk, struct kv_key *key)
{
    struct json_span name;
    struct kv_version version = {0};
    json_walk_take(walk, '{');
    while (json_walk_member(walk, &name))
        if (read_version(walk, name, key, &version))
            *append_version(key) = version;
    sort_versions(key);
}

static void read_scalar(struct json_walk *walk, struct json_span name, struct kv_key *key)
{
    const struct scalar *scalar = scalars;
    while (scalar < scalars + N_SCALARS && !json_span_is(name, scalar->name))
        scalar++;
    if (scalar == scalars + N_SCALARS)
        json_walk_value(walk);
    else if (scalar->is_flag)
        *(bool *)((char *)key + scalar->offset) = json_walk_bool(walk);
    else
        *(int64_t *)((char *)key + scalar->offset) = json_walk_int(walk);
}

int kv_record_read(struct arena *arena, const struct buf *text, struct kv_key *ret_key)
{
    struct json_walk walk = json_walk_of(text->data, text->len);
    struct json_span name;
    *ret_key = (struct kv_key){.arena = arena, .id = ""};
    json_walk_take(&walk, '{');
    while (json_walk_member(&walk, &name)) {
        if (json_span_is(name, "id"))
            ret_key->id = copy_of(ret_key, json_walk_string(&walk));
        else if (json_span_is(name, "custom"))
            ret_key->custom = copy_of(ret_key, json_walk_value(&walk));
        else if (json_span_is(name, "versions"))
            read_versions(&walk, ret_key);
        else
            read_scalar(&walk, name, ret_key);
    }
    return json_walk_is_done(&walk) ? OK : ERR_CORRUPT;
}

/* ---- Writing ---- */

static void write_attribution(struct buf *out, const char *attribution, const char *previous)
{
    buf_put_u8(out, ',');
    if (attribution == NULL)
        buf_puts(out, "null");
    else
        buf_puts(out, previous != NULL && strcmp(attribution, previous) == 0 ? "0" : attribution);
}

static void write_version(struct buf *out, const struct kv_version *version, const struct kv_version *previous)
{
    json_put_comma(out);
    buf_put_u8(out, '"');
    json_put_int(out, version->number);
    buf_puts(out, "\":[");
    json_put_int(out, version->created_ns);
    buf_put_u8(out, ',');
    json_put_int(out, version->deleted_ns);
    buf_puts(out, version->is_destroyed ? ",true" : ",false");
    if (version->created_by != NULL || version->deleted_by != NULL)
        write_attribution(out, version->created_by, previous->created_by);
    if (version->deleted_by != NULL)
        write_attribution(out, version->deleted_by, previous->deleted_by);
    buf_put_u8(out, ']');
}

static void write_scalar(struct buf *out, const struct scalar *scalar, const struct kv_key *key)
{
    const void *field = (const char *)key + scalar->offset;
    if (scalar->is_flag && *(const bool *)field)
        json_add_bool(out, scalar->name, true);
    else if (!scalar->is_flag && *(const int64_t *)field != 0)
        json_add_int(out, scalar->name, *(const int64_t *)field);
}

void kv_record_write(struct buf *out, const struct kv_key *key)
{
    static const struct kv_version none;
    buf_puts(out, "{");
    json_add_text(out, "id", key->id);
    for (size_t i = 0; i < N_SCALARS; i++)
        write_scalar(out, &scalars[i], key);
    if (key->custom != NULL) {
        json_put_name(out, "custom");
        buf_puts(out, key->custom);
    }
    json_put_name(out, "versions");
    buf_puts(out, "{");
    for (size_t i = 0; i < key->n_versions; i++)
        write_version(out, &key->versions[i], i > 0 ? &key->versions[i - 1] : &none);
    buf_puts(out, "}}");
}
