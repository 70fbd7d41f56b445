/* SPDX-License-Identifier: Apache-2.0 */
/* The linker's wrappers make keys short, so that hundreds are quick, and let a test count and hold their generation. */
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cmocka.h>

#include "crypto/rsa_pool.h"

#define SHORT_BITS 512
#define THREADS    4
#define ROUNDS     24
#define PAUSE_US   100000 /* in which something that must not happen would happen */

#define WAIT_FOR(condition)                                                                                            \
    for (int n_waits = 0; !(condition); usleep(1000))                                                                  \
    assert_true(n_waits++ < 60000)

static atomic_int n_begun, n_steps, n_inline;
static atomic_bool holds_refill, holds_request, refuses, has_fips;
static atomic_int_least64_t wall_ahead_ms, steady_ahead_ms;
static unsigned char *key_memory;
static size_t key_memory_size;

/* ---- Wrappers ---- */

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names for --wrap */
int __real_EVP_PKEY_CTX_set_rsa_keygen_bits(EVP_PKEY_CTX *context, int bits);
int __wrap_EVP_PKEY_CTX_set_rsa_keygen_bits(EVP_PKEY_CTX *context, int bits);
EVP_PKEY *__real_EVP_PKEY_Q_keygen(OSSL_LIB_CTX *library, const char *properties, const char *type, ...);
EVP_PKEY *__wrap_EVP_PKEY_Q_keygen(OSSL_LIB_CTX *library, const char *properties, const char *type, ...);
void *__real_secret_alloc(size_t size);
void *__wrap_secret_alloc(size_t size);
int64_t __real_clock_wall_ms(void);
int64_t __wrap_clock_wall_ms(void);
int64_t __real_clock_steady_ms(void);
int64_t __wrap_clock_steady_ms(void);
bool __wrap_failpoint(const char *name);
int __wrap_setpriority(int which, id_t who, int niceness);
int __wrap_OSSL_PROVIDER_available(OSSL_LIB_CTX *library, const char *name);

int __wrap_EVP_PKEY_CTX_set_rsa_keygen_bits(EVP_PKEY_CTX *context, int bits)
{
    n_begun++;
    return !refuses && __real_EVP_PKEY_CTX_set_rsa_keygen_bits(context, bits / 4) == 1;
}

EVP_PKEY *__wrap_EVP_PKEY_Q_keygen(OSSL_LIB_CTX *library, const char *properties, const char *type, ...)
{
    n_inline++;
    while (holds_request)
        usleep(1000);
    return __real_EVP_PKEY_Q_keygen(library, properties, type, (size_t)SHORT_BITS);
}

void *__wrap_secret_alloc(size_t size)
{
    key_memory_size = size;
    return key_memory = __real_secret_alloc(size);
}

int64_t __wrap_clock_wall_ms(void)
{
    return __real_clock_wall_ms() + wall_ahead_ms;
}

int64_t __wrap_clock_steady_ms(void)
{
    return __real_clock_steady_ms() + steady_ahead_ms;
}

bool __wrap_failpoint(const char *name)
{
    bool is_step = strcmp(name, "rsa_pool.generating") == 0;
    n_steps += is_step;
    while (is_step && holds_refill)
        usleep(1000);
    return false;
}

/* At the lowest priority, a busy machine would make these tests slow. */
int __wrap_setpriority(int which, id_t who, int niceness)
{
    (void)which, (void)who, (void)niceness;
    return -1;
}

int __wrap_OSSL_PROVIDER_available(OSSL_LIB_CTX *library, const char *name)
{
    (void)library, (void)name;
    return has_fips;
}
/* NOLINTEND(bugprone-reserved-identifier) */

/* ---- Helpers ---- */

static void request(size_t bits)
{
    EVP_PKEY *key = rsa_key_generate(bits);
    assert_non_null(key);
    EVP_PKEY_free(key);
}

static void fill_pool(void)
{
    request(2048);
    WAIT_FOR(rsa_pool_stats().ready == RSA_POOL_DEPTH);
}

static bool gets_ready_key(void)
{
    uint64_t before = rsa_pool_stats().taken;
    request(2048);
    return rsa_pool_stats().taken > before;
}

static void hold_refill(void)
{
    holds_refill = true;
    int before = n_steps;
    request(2048);
    WAIT_FOR(n_steps > before);
}

static bool is_wiped(void)
{
    return key_memory[0] == 0 && memcmp(key_memory, key_memory + 1, key_memory_size - 1) == 0;
}

/* A pool that has just been filled has no key in progress. */
static int reset(void **state)
{
    (void)state;
    holds_refill = holds_request = refuses = has_fips = false;
    rsa_pool_enable();
    fill_pool();
    rsa_pool_clear();
    n_begun = n_steps = n_inline = 0;
    return 0;
}

/* ---- Tests ---- */

static void test_not_started(void **state)
{
    (void)state;
    rsa_pool_enable();
    request(2048);
    assert_null(key_memory);
    rsa_pool_stop();
    rsa_pool_start();
    rsa_pool_enable();
    usleep(PAUSE_US);
    assert_int_equal(n_begun, 0);
}

static void test_idle(void **state)
{
    (void)state;
    fill_pool();
    usleep(PAUSE_US);
    assert_int_equal(n_begun, RSA_POOL_DEPTH);
    assert_true(gets_ready_key());
    WAIT_FOR(rsa_pool_stats().ready == RSA_POOL_DEPTH);
    assert_int_equal(n_begun, RSA_POOL_DEPTH + 1);
}

static void test_sizes(void **state)
{
    (void)state;
    for (size_t bits = 2048; bits <= 8192; bits += 512)
        request(bits);
    WAIT_FOR(rsa_pool_stats().ready == (uint64_t)3 * RSA_POOL_DEPTH);
    assert_int_equal(n_begun, 3 * RSA_POOL_DEPTH);
    for (size_t bits = 2048; bits <= 4096; bits += 1024) {
        EVP_PKEY *key = rsa_key_generate(bits);
        EVP_PKEY_CTX *context = EVP_PKEY_CTX_new(key, NULL);
        assert_int_equal(EVP_PKEY_get_bits(key), bits / 4);
        assert_int_equal(EVP_PKEY_check(context), 1);
        EVP_PKEY_CTX_free(context);
        EVP_PKEY_free(key);
    }
}

static void test_clear(void **state)
{
    (void)state;
    fill_pool();
    assert_false(is_wiped());
    rsa_pool_clear();
    assert_true(is_wiped());
    usleep(PAUSE_US);
    assert_int_equal(n_begun, RSA_POOL_DEPTH);
    assert_false(gets_ready_key());
}

static void test_taken_is_wiped(void **state)
{
    (void)state;
    fill_pool();
    holds_refill = true;
    for (int i = 0; i < RSA_POOL_DEPTH; i++)
        assert_true(gets_ready_key());
    assert_true(is_wiped());
    assert_false(gets_ready_key());
}

static void test_disabled(void **state)
{
    (void)state;
    rsa_pool_disable();
    request(2048);
    rsa_pool_enable();
    usleep(PAUSE_US);
    assert_int_equal(n_begun, 0);
}

/* An uncancelled key takes dozens of steps. */
static void test_cancel(void **state)
{
    (void)state;
    hold_refill();
    rsa_pool_disable();
    rsa_pool_enable();
    holds_refill = false;
    usleep(PAUSE_US);
    assert_int_equal(rsa_pool_stats().ready, 0);
    assert_in_range(n_steps, 1, 3);
}

static void test_cancel_with_fips(void **state)
{
    (void)state;
    has_fips = true;
    hold_refill();
    rsa_pool_clear();
    holds_refill = false;
    WAIT_FOR(n_steps > 3);
    usleep(PAUSE_US);
    assert_int_equal(rsa_pool_stats().ready, 0);
}

static void *request_once(void *arg)
{
    EVP_PKEY_free(rsa_key_generate(8192));
    return arg;
}

static void test_pause(void **state)
{
    (void)state;
    pthread_t thread;
    hold_refill();
    holds_request = true;
    assert_int_equal(pthread_create(&thread, NULL, request_once, NULL), 0);
    WAIT_FOR(n_inline == 2);
    holds_refill = false;
    usleep(PAUSE_US);
    assert_int_equal(n_steps, 1);
    holds_request = false;
    pthread_join(thread, NULL);
    WAIT_FOR(rsa_pool_stats().ready == RSA_POOL_DEPTH);
}

static void test_refused(void **state)
{
    (void)state;
    refuses = true;
    request(2048);
    WAIT_FOR(n_begun > 0);
    usleep(PAUSE_US);
    assert_int_equal(n_begun, 1);
    refuses = false;
    fill_pool();
}

static bool is_used_after(int64_t wall_ms, int64_t steady_ms)
{
    fill_pool();
    wall_ahead_ms += wall_ms;
    steady_ahead_ms += steady_ms;
    bool is_used = gets_ready_key();
    rsa_pool_clear();
    return is_used;
}

static void test_stale(void **state)
{
    (void)state;
    assert_true(is_used_after(RSA_POOL_AGE_MAX_MS / 2, RSA_POOL_AGE_MAX_MS / 2));
    assert_false(is_used_after(RSA_POOL_AGE_MAX_MS + 1, RSA_POOL_AGE_MAX_MS + 1));
    assert_false(is_used_after(5000, 0));
    assert_false(is_used_after(-5000, 0));
}

static pthread_barrier_t round_begins;
static EVP_PKEY *keys[THREADS][2 * ROUNDS];

/* All threads reach for the same few keys at once. In some rounds, one clears the pool meanwhile. */
static void *compete(void *arg)
{
    EVP_PKEY **own = arg;
    for (size_t round = 0; round < ROUNDS; round++) {
        for (int i = 0; own == keys[0] && round > 0 && rsa_pool_stats().ready <= round % 3 && i < 5000; i++)
            usleep(1000);
        pthread_barrier_wait(&round_begins);
        if (own == keys[0] && round % 4 == 3)
            rsa_pool_clear();
        own[2 * round] = rsa_key_generate(2048);
        own[2 * round + 1] = rsa_key_generate(2048);
        pthread_barrier_wait(&round_begins);
    }
    return NULL;
}

static void test_threads(void **state)
{
    (void)state;
    pthread_t threads[THREADS];
    const size_t each = (size_t)2 * ROUNDS, n = THREADS * each;
    uint64_t before = rsa_pool_stats().taken;
    pthread_barrier_init(&round_begins, NULL, THREADS);
    for (size_t i = 0; i < THREADS; i++)
        assert_int_equal(pthread_create(&threads[i], NULL, compete, keys[i]), 0);
    for (size_t i = 0; i < THREADS; i++)
        pthread_join(threads[i], NULL);
    assert_true(rsa_pool_stats().taken - before >= ROUNDS);
    assert_int_equal(rsa_pool_stats().taken - before + (uint64_t)n_inline, n);
    for (size_t i = 0; i < n; i++) {
        assert_int_equal(EVP_PKEY_get_bits(keys[i / each][i % each]), SHORT_BITS);
        for (size_t j = i + 1; j < n; j++)
            assert_int_equal(EVP_PKEY_eq(keys[i / each][i % each], keys[j / each][j % each]), 0);
        EVP_PKEY_free(keys[i / each][i % each]);
    }
}

static void test_stop(void **state)
{
    (void)state;
    fill_pool();
    request(2048);
    rsa_pool_stop();
    assert_true(is_wiped());
    rsa_pool_enable();
    assert_false(gets_ready_key());
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        {"a start is not needed for a key, and makes none", test_not_started, NULL, NULL, NULL},
        {"only the keys that are missing are made", test_idle, reset, NULL, NULL},
        {"only three sizes are kept ready, and each gets valid keys of its own", test_sizes, reset, NULL, NULL},
        {"clearing wipes the keys, and makes no new ones", test_clear, reset, NULL, NULL},
        {"a key that is handed out leaves no copy", test_taken_is_wiped, reset, NULL, NULL},
        {"a request to a disabled pool starts no refill", test_disabled, reset, NULL, NULL},
        {"disabling does not wait for the key in progress, which is abandoned", test_cancel, reset, NULL, NULL},
        {"a FIPS module finishes that key, which is then discarded", test_cancel_with_fips, reset, NULL, NULL},
        {"the refill pauses while a request generates a key", test_pause, reset, NULL, NULL},
        {"a size that OpenSSL refuses is not retried before its next request", test_refused, reset, NULL, NULL},
        {"a key is discarded if it is old, or the clock has stepped", test_stale, reset, NULL, NULL},
        {"threads that take and clear at once never get the same key", test_threads, reset, NULL, NULL},
        {"a stop wipes the keys for good", test_stop, reset, NULL, NULL},
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
