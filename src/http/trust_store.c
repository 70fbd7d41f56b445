/* SPDX-License-Identifier: Apache-2.0 */
#include "http/trust_store.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <string.h>

#include "base/cache.h"
#include "base/clock.h"
#include "crypto/pem.h"
#include "crypto/x509_policy.h"
#include "http/curl.h"
#include "http/trust.h"

#define SLOTS         64
#define PEM_BYTES_MAX (1 << 20) /* the total for all cached stores */
#define DIRECTORY_MS  60000     /* how long a store may cache the CAs that it found in a directory */

/* Set once, by check_library(). */
static bool can_share;
static const char *default_dir;

/* ---- Parsing ---- */

static bool add_pem(X509_STORE *store, const struct buf *pem)
{
    BIO *bio = pem_open((const char *)pem->data, pem->len);
    STACK_OF(X509_INFO) *items = PEM_X509_INFO_read_bio(bio, NULL, NULL, "");
    bool is_added = items != NULL;
    for (int i = 0; is_added && i < sk_X509_INFO_num(items); i++) {
        X509 *certificate = sk_X509_INFO_value(items, i)->x509;
        is_added = certificate == NULL || X509_STORE_add_cert(store, certificate) == 1;
    }
    sk_X509_INFO_pop_free(items, X509_INFO_free);
    BIO_free(bio);
    return is_added;
}

/* NULL if the PEM is damaged. As with libcurl, an intermediate CA may be trusted without its root. */
static X509_STORE *store_new(const struct buf *pem, const char *dirs)
{
    X509_STORE *store = must_have(X509_STORE_new());
    X509_STORE_set_flags(store, X509_V_FLAG_TRUSTED_FIRST | X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_POLICY_CHECK);
    X509_STORE_set_check_policy(store, x509_policy_check);
    bool is_whole = add_pem(store, pem) && (dirs == NULL || X509_STORE_load_path(store, dirs) == 1);
    ERR_clear_error();
    if (is_whole)
        return store;
    X509_STORE_free(store);
    return NULL;
}

/* ---- The cache ---- */

static void *store_ref(void *store)
{
    X509_STORE_up_ref(store);
    return store;
}

static void store_unref(void *store)
{
    X509_STORE_free(store);
}

/* Returns 0 because the cache already counts the key, which contains the whole PEM. */
static size_t store_size(const void *store)
{
    (void)store;
    return 0;
}

static struct cache_slot slots[SLOTS];
static struct cache stores = {.mutex = PTHREAD_MUTEX_INITIALIZER,
                              .slots = slots,
                              .n_slots = SLOTS,
                              .size_max = PEM_BYTES_MAX,
                              .ref = store_ref,
                              .unref = store_unref,
                              .size_of = store_size};

/* Parses and caches the CAs under a mutex, so that many simultaneous connections do not all parse the same text. */
static X509_STORE *parse_once(const struct buf *key, const struct buf *pem, const char *dirs)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock(&mutex);
    X509_STORE *store = cache_get(&stores, key);
    if (store == NULL && (store = store_new(pem, dirs)) != NULL)
        cache_put(&stores, key, store);
    pthread_mutex_unlock(&mutex);
    return store;
}

/* A new reference, or NULL. */
static X509_STORE *store_get(const struct trusted_cas *cas)
{
    struct buf pem = BUF_INIT, key = BUF_INIT;
    const char *dirs = NULL;
    buf_printf(&pem, "%s\n", cas->pem);
    if (cas->with_machine && (dirs = trust_read_machine(&pem)) == NULL)
        dirs = default_dir;
    buf_put_u64(&key, dirs != NULL ? (uint64_t)(1 + clock_steady_ms() / DIRECTORY_MS) : 0);
    buf_put(&key, pem.data, pem.len);
    X509_STORE *store = cache_get(&stores, &key);
    if (store == NULL)
        store = parse_once(&key, &pem, dirs);
    buf_close(&key);
    buf_close(&pem);
    return store;
}

/* ---- Handles ---- */

/* Called for each new connection. Sets only the verify store, because libcurl modifies the context's ordinary one. */
static CURLcode set_store(CURL *curl, void *context, void *cas)
{
    (void)curl;
    X509_STORE *store = store_get(cas);
    bool is_set = store != NULL && SSL_CTX_set1_verify_cert_store(context, store) == 1;
    X509_STORE_free(store);
    return is_set ? CURLE_OK : CURLE_SSL_CACERT_BADFILE;
}

/* libcurl calls set_store() for a proxy's TLS too, where other CAs apply. */
static bool has_tls_proxy(void)
{
    static const char *const names[] = {"http_proxy", "https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const char *proxy = getenv(names[i]);
        if (proxy != NULL && strncasecmp(proxy, "https:", strlen("https:")) == 0)
            return true;
    }
    return false;
}

static void check_library(void)
{
    static const char ours[] = "OpenSSL/" OPENSSL_MSTR(OPENSSL_VERSION_MAJOR) ".";
    const curl_version_info_data *library = curl_version_info(CURLVERSION_NOW);
    const char *theirs = library->ssl_version;
    default_dir = library->capath;
    can_share = theirs != NULL && strncmp(theirs, ours, strlen(ours)) == 0 && !has_tls_proxy();
}

void trust_store_attach(CURL *curl, const struct trusted_cas *cas)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, check_library);
    if (can_share) {
        curl_easy_setopt(curl, CURLOPT_CAINFO, NULL);
        curl_easy_setopt(curl, CURLOPT_CAINFO_BLOB, NULL);
        curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
        curl_easy_setopt(curl, CURLOPT_SSL_CTX_FUNCTION, set_store);
        curl_easy_setopt(curl, CURLOPT_SSL_CTX_DATA, cas);
    } else if (!cas->with_machine) {
        curl_set_pem(curl, CURLOPT_CAINFO_BLOB, cas->pem);
        curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    } else {
        trust_machine(curl, cas->pem[0] != '\0' ? cas->pem : NULL);
    }
}
