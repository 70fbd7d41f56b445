/* SPDX-License-Identifier: Apache-2.0 */
/*
 * crl_filter.c — a Bloom filter of the member names in a CRL's record, so that most logins need not decrypt it.
 *
 * Filters are cached by the record's version, which a login has from its own transaction. So none is ever out of date.
 */
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "auth/cert/cert_private.h"
#include "base/cache.h"
#include "base/hash.h"

#define SLOTS           1024
#define CACHE_BYTES_MAX ((size_t)16 << 20)
#define TEXT_PER_BYTE   4 /* gives a serial number of 20 bytes about 100 bits */
#define PROBES          3

struct filter {
    atomic_size_t refs;
    size_t size;
    unsigned char bits[];
};

/* ---- A filter ---- */

static size_t bit_of(const struct filter *filter, uint32_t hash, uint32_t probe)
{
    return hash_quickly((uint32_t[]){hash, probe}, 2 * sizeof hash) % (8 * filter->size);
}

static void filter_add(struct filter *filter, const char *name, size_t len)
{
    uint32_t hash = hash_quickly(name, len);
    for (uint32_t probe = 0; probe < PROBES; probe++) {
        size_t bit = bit_of(filter, hash, probe);
        filter->bits[bit / 8] |= (unsigned char)(1u << bit % 8);
    }
}

static bool filter_may_have(const struct filter *filter, const char *name)
{
    uint32_t hash = hash_quickly(name, strlen(name));
    for (uint32_t probe = 0; probe < PROBES; probe++) {
        size_t bit = bit_of(filter, hash, probe);
        if (!(filter->bits[bit / 8] & 1u << bit % 8))
            return false;
    }
    return true;
}

/* The filter gets each quoted text that a colon follows, because a search of the record can find nothing else. */
static struct filter *filter_new(const char *text, size_t len)
{
    size_t size = len / TEXT_PER_BYTE + 1;
    struct filter *filter = must_have(calloc(1, sizeof *filter + size));
    atomic_init(&filter->refs, 1);
    filter->size = size;
    for (const char *quote = strchr(text, '"'), *next; quote != NULL; quote = next)
        if ((next = strchr(quote + 1, '"')) != NULL && next[1] == ':')
            filter_add(filter, quote + 1, (size_t)(next - quote - 1));
    return filter;
}

/* ---- The cache ---- */

static void *filter_ref(void *filter)
{
    atomic_fetch_add(&((struct filter *)filter)->refs, 1);
    return filter;
}

static void filter_unref(void *filter)
{
    if (atomic_fetch_sub(&((struct filter *)filter)->refs, 1) == 1)
        free(filter);
}

static size_t filter_size(const void *filter)
{
    return sizeof(struct filter) + ((const struct filter *)filter)->size;
}

static struct cache_slot slots[SLOTS];
static struct cache cache = {.mutex = PTHREAD_MUTEX_INITIALIZER,
                             .slots = slots,
                             .n_slots = SLOTS,
                             .size_max = CACHE_BYTES_MAX,
                             .ref = filter_ref,
                             .unref = filter_unref,
                             .size_of = filter_size};

void cert_crl_forget_filters(void)
{
    cache_clear(&cache);
}

static int build_filter(struct request *req, const char *path, const struct buf *version, struct filter **ret_filter)
{
    struct buf record = BUF_INIT;
    int rc = cert_crl_load_text(req, path, &record);
    if (rc == OK) {
        *ret_filter = filter_new(buf_str(&record), record.len);
        cache_put(&cache, version, *ret_filter);
    }
    buf_close(&record);
    return rc;
}

/* Returns a new reference to the record's filter, which is built unless it is cached. */
static int get_filter(struct request *req, const char *path, struct filter **ret_filter)
{
    struct buf version = BUF_INIT;
    int rc = mount_get_version(req, path, &version);
    if (rc == OK && (*ret_filter = cache_get(&cache, &version)) == NULL)
        rc = build_filter(req, path, &version, ret_filter);
    buf_close(&version);
    return rc;
}

int cert_crl_may_have(struct request *req, const char *path, const char *const names[], size_t n, bool *ret_may)
{
    struct filter *filter = NULL;
    int rc = get_filter(req, path, &filter);
    *ret_may = rc != OK;
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    for (size_t i = 0; i < n; i++)
        *ret_may |= filter_may_have(filter, names[i]);
    filter_unref(filter);
    return OK;
}
