/* SPDX-License-Identifier: Apache-2.0 */
#include "http/keep_alive.h"

#include <malloc.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/failpoint.h"
#include "base/job.h"
#include "http/trust.h"

#define CONNECTIONS_PER_CACHE 2L /* an AWS client calls IAM and STS */
#define REAP_MS               1000
#define TRIM_CLOSED_MIN       128
#define LIFETIME_S            300L /* so that a busy connection follows changes of DNS and of SSL_CERT_DIR */

struct cache {
    TAILQ_ENTRY(cache) link;
    CURLSH *share;
    struct buf key;
    uint64_t generation;
    int64_t idle_since_ms;
    int n_sent; /* requests sent since the last keep_alive_has_resent() */
};

static struct {
    pthread_mutex_t mutex;
    TAILQ_HEAD(cache_list, cache) idle; /* the most recently used first */
    size_t n_idle;
    uint64_t generation; /* incremented by keep_alive_close_all() */
    bool has_reaper;
} pool = {.mutex = PTHREAD_MUTEX_INITIALIZER, .idle = TAILQ_HEAD_INITIALIZER(pool.idle)};

/* ---- Keys ---- */

/* Prefixes the text with its length, so that the boundaries between parts are unambiguous. */
static void put_part(struct buf *key, const char *text, size_t len)
{
    buf_printf(key, "%zu:", len);
    buf_put(key, text, len);
}

size_t keep_alive_origin_length(const char *url)
{
    const char *slashes = strstr(url, "://");
    size_t scheme = slashes != NULL ? (size_t)(slashes - url) + 3 : 0;
    return scheme + strcspn(url + scheme, "/?#");
}

/*
 * The key ends with the inode and change time of the machine's CA file. So once a CA is removed, connections that were
 * verified with it are not reused.
 */
static void put_key(struct buf *key, const char *url, const char *const *settings)
{
    struct stat file = {0};
    put_part(key, url, keep_alive_origin_length(url));
    for (; *settings != NULL; settings++)
        put_part(key, *settings, strlen(*settings));
    (void)stat(trust_file(), &file);
    buf_printf(key, "%llu.%lld.%ld", (unsigned long long)file.st_ino, (long long)file.st_ctim.tv_sec,
               file.st_ctim.tv_nsec);
}

/* ---- The pool; all of these run under its mutex ---- */

static struct cache *cache_new(const struct buf *key)
{
    struct cache *cache = must_have(calloc(1, sizeof *cache));
    cache->share = must_have(curl_share_init());
    curl_share_setopt(cache->share, CURLSHOPT_SHARE, CURL_LOCK_DATA_CONNECT);
    buf_put(&cache->key, key->data, key->len);
    cache->generation = pool.generation;
    return cache;
}

static void cache_free(struct cache *cache)
{
    curl_share_cleanup(cache->share);
    buf_close(&cache->key);
    free(cache);
}

static struct cache *unlink_idle(struct cache *cache)
{
    TAILQ_REMOVE(&pool.idle, cache, link);
    pool.n_idle--;
    return cache;
}

static struct cache *take_cache(const struct buf *key)
{
    for (struct cache *cache = TAILQ_FIRST(&pool.idle); cache != NULL; cache = TAILQ_NEXT(cache, link))
        if (cache->key.len == key->len && memcmp(cache->key.data, key->data, key->len) == 0)
            return unlink_idle(cache);
    return cache_new(key);
}

/* Closes caches that have been idle for idle_ms, oldest first, but leaves at least n_kept. */
static void close_unused(size_t n_kept, int64_t idle_ms)
{
    while (pool.n_idle > n_kept) {
        struct cache *oldest = TAILQ_LAST(&pool.idle, cache_list);
        if (clock_steady_ms() - oldest->idle_since_ms < idle_ms)
            break;
        cache_free(unlink_idle(oldest));
    }
}

/* The job of the reaper thread, which exists only while there are idle connections. */
static int64_t reap_idle(void *arg)
{
    (void)arg;
    int64_t idle_ms_max = failpoint("keep_alive.short_idle") ? 0 : KEEP_ALIVE_IDLE_MS;
    pthread_mutex_lock(&pool.mutex);
    size_t n_before = pool.n_idle;
    close_unused(KEEP_ALIVE_CACHES_MAX, KEEP_ALIVE_BURST_MS);
    close_unused(0, idle_ms_max);
    bool has_work = pool.has_reaper = pool.n_idle > 0;
    bool is_burst_over = n_before - pool.n_idle >= TRIM_CLOSED_MIN;
    pthread_mutex_unlock(&pool.mutex);
    if (is_burst_over)
        malloc_trim(0); /* otherwise the heap would keep the memory of the burst */
    return has_work ? REAP_MS : JOB_DONE;
}

static bool start_reaper(void)
{
    if (!pool.has_reaper)
        pool.has_reaper = job_start_detached("keep-alive", REAP_MS, reap_idle, NULL);
    return pool.has_reaper;
}

static void give_back(struct cache *cache)
{
    if (cache->generation != pool.generation || !start_reaper()) {
        cache_free(cache);
        return;
    }
    cache->idle_since_ms = clock_steady_ms();
    TAILQ_INSERT_HEAD(&pool.idle, cache, link);
    pool.n_idle++;
    close_unused(KEEP_ALIVE_BURST_MAX, 0);
}

/* ---- Handles ---- */

static struct cache *cache_of(CURL *handle)
{
    char *cache = NULL;
    curl_easy_getinfo(handle, CURLINFO_PRIVATE, &cache);
    return (struct cache *)cache;
}

/* NOLINTNEXTLINE(readability-non-const-parameter): libcurl's signature */
static int count_request(void *arg, char *remote_ip, char *local_ip, int remote_port, int local_port)
{
    (void)remote_ip, (void)local_ip, (void)remote_port, (void)local_port;
    ((struct cache *)arg)->n_sent++;
    return CURL_PREREQFUNC_OK;
}

void keep_alive_attach(CURL *handle, struct host_access host, const char *url, const char *const *settings)
{
    struct buf key = BUF_INIT;
    buf_printf(&key, "%d %d %p ", host.is_unrestricted, host_lends(host, HOST_LOOPBACK), (const void *)host.rules);
    put_key(&key, url, settings);
    pthread_mutex_lock(&pool.mutex);
    struct cache *cache = take_cache(&key);
    pthread_mutex_unlock(&pool.mutex);
    buf_close(&key);
    cache->n_sent = 0;
    curl_easy_setopt(handle, CURLOPT_PRIVATE, cache);
    curl_easy_setopt(handle, CURLOPT_SHARE, cache->share);
    curl_easy_setopt(handle, CURLOPT_MAXCONNECTS, CONNECTIONS_PER_CACHE);
    curl_easy_setopt(handle, CURLOPT_MAXLIFETIME_CONN, LIFETIME_S);
    curl_easy_setopt(handle, CURLOPT_PREREQFUNCTION, count_request);
    curl_easy_setopt(handle, CURLOPT_PREREQDATA, cache);
    /* An HTTP/2 connection remembers headers, tokens among them, in its compression table. */
    curl_easy_setopt(handle, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
}

bool keep_alive_has_resent(CURL *handle)
{
    struct cache *cache = cache_of(handle);
    if (cache == NULL)
        return false;
    bool has_resent = cache->n_sent > 1;
    cache->n_sent = 0;
    return has_resent;
}

void keep_alive_detach(CURL *handle)
{
    struct cache *cache = cache_of(handle);
    if (cache == NULL)
        return;
    curl_easy_setopt(handle, CURLOPT_SHARE, NULL);
    pthread_mutex_lock(&pool.mutex);
    give_back(cache);
    pthread_mutex_unlock(&pool.mutex);
}

void keep_alive_close_all(void)
{
    pthread_mutex_lock(&pool.mutex);
    pool.generation++;
    close_unused(0, 0);
    pthread_mutex_unlock(&pool.mutex);
}
