/* SPDX-License-Identifier: Apache-2.0 */
/* ocsp_cache.c — a set-associative cache, which evicts the oldest entry of a set. */
#include "secrets/pki/ocsp_cache.h"

#include <openssl/sha.h>
#include <pthread.h>
#include <string.h>

#define WAYS 8

struct entry {
    unsigned char hash[SHA256_DIGEST_LENGTH];
    unsigned char *der; /* NULL: the entry is free */
    int len;
    int64_t signed_s;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct entry *entries; /* allocated on first use */

/* Returns the entry with this hash, or else the one that it would replace. */
static struct entry *find(const unsigned char hash[SHA256_DIGEST_LENGTH])
{
    if (entries == NULL)
        entries = must_have(calloc(OCSP_CACHE_ENTRIES, sizeof *entries));
    size_t set_number = ((size_t)hash[0] << 8 | hash[1]) % (OCSP_CACHE_ENTRIES / WAYS);
    struct entry *set = &entries[set_number * WAYS], *oldest = set;
    for (struct entry *entry = set; entry < set + WAYS; entry++) {
        if (memcmp(entry->hash, hash, sizeof entry->hash) == 0)
            return entry;
        if (entry->signed_s < oldest->signed_s)
            oldest = entry;
    }
    return oldest;
}

OCSP_BASICRESP *ocsp_cache_get(const struct buf *content, int64_t since_s)
{
    unsigned char hash[SHA256_DIGEST_LENGTH];
    SHA256(content->data, content->len, hash);
    pthread_mutex_lock(&mutex);
    const struct entry *entry = find(hash);
    const unsigned char *at = entry->der;
    bool is_hit = memcmp(entry->hash, hash, sizeof hash) == 0 && entry->signed_s >= since_s;
    OCSP_BASICRESP *basic = is_hit ? d2i_OCSP_BASICRESP(NULL, &at, entry->len) : NULL;
    pthread_mutex_unlock(&mutex);
    return basic;
}

void ocsp_cache_put(const struct buf *content, const OCSP_BASICRESP *basic, int64_t signed_s)
{
    struct entry fresh = {.signed_s = signed_s};
    SHA256(content->data, content->len, fresh.hash);
    fresh.len = i2d_OCSP_BASICRESP(basic, &fresh.der);
    if (fresh.len <= 0)
        return;
    pthread_mutex_lock(&mutex);
    struct entry *entry = find(fresh.hash);
    OPENSSL_free(entry->der);
    *entry = fresh;
    pthread_mutex_unlock(&mutex);
}

void ocsp_cache_clear(void)
{
    pthread_mutex_lock(&mutex);
    for (size_t i = 0; entries != NULL && i < OCSP_CACHE_ENTRIES; i++)
        OPENSSL_free(entries[i].der);
    free(entries);
    entries = NULL;
    pthread_mutex_unlock(&mutex);
}
