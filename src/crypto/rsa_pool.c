/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rsa_pool.c — on a busy machine the pool's thread may not run for a long time, and whoever waited for its lock would
 * stall with it. So there is no mutex: a slot changes owner by compare-and-swap, and a semaphore wakes the thread.
 */
#include "crypto/rsa_pool.h"

#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/provider.h>
#include <openssl/rsa.h>
#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/failpoint.h"
#include "base/secret.h"

#define NICENESS 19 /* not SCHED_IDLE, where a lock inside OpenSSL or malloc could be held five times as long */
#define QUIET_MS 20 /* the refill waits this long after a request has its key, so that the request finishes first */
#define CLOCK_STEP_MAX_MS 1000
#define BITS_MAX          4096
#define SIZES             3
#define NUMBERS           8

enum slot_state {
    SLOT_EMPTY,
    SLOT_FILLING,   /* owned by the pool's thread */
    SLOT_CANCELLED, /* owned by the pool's thread, which will discard the key */
    SLOT_READY,
    SLOT_CLAIMED, /* owned by the thread that takes or wipes the key */
};

/* A key as plain numbers, since OpenSSL would keep an EVP_PKEY in memory that is not locked. */
struct stored_key {
    unsigned char numbers[NUMBERS][BITS_MAX / 8];
};

struct slot {
    _Atomic enum slot_state state;
    int64_t began_steady_ms, began_wall_ms;
    struct stored_key *key;
};

struct size_class {
    size_t bits;
    atomic_bool is_requested;
    atomic_size_t n_turns; /* requests begin at each slot in turn, so that no key grows old while others are replaced */
    struct slot slots[RSA_POOL_DEPTH];
};

static struct size_class classes[SIZES] = {{.bits = 2048}, {.bits = 3072}, {.bits = BITS_MAX}};

static struct {
    atomic_bool is_running, is_enabled;
    atomic_int n_requests;               /* calls of rsa_key_generate() in progress */
    atomic_int_least64_t quiet_until_ms; /* steady clock */
    atomic_uint_least64_t n_taken;
    bool has_low_priority, has_fips; /* only the pool's thread uses these */
    sem_t wake;
    pthread_t thread;
} pool;

/* ---- Slots ---- */

static bool slot_move(struct slot *slot, enum slot_state from, enum slot_state to)
{
    return atomic_compare_exchange_strong(&slot->state, &from, to);
}

/* Only the thread that owns the slot may call this. */
static void slot_wipe(struct slot *slot)
{
    secret_wipe(slot->key, sizeof *slot->key);
    slot->state = SLOT_EMPTY;
}

/* Fills NUMBERS + 1 parameters, which point into the slot. */
static void slot_describe(const struct slot *slot, OSSL_PARAM *ret_params)
{
    static const char *const names[NUMBERS] = {OSSL_PKEY_PARAM_RSA_N,         OSSL_PKEY_PARAM_RSA_E,
                                               OSSL_PKEY_PARAM_RSA_D,         OSSL_PKEY_PARAM_RSA_FACTOR1,
                                               OSSL_PKEY_PARAM_RSA_FACTOR2,   OSSL_PKEY_PARAM_RSA_EXPONENT1,
                                               OSSL_PKEY_PARAM_RSA_EXPONENT2, OSSL_PKEY_PARAM_RSA_COEFFICIENT1};
    for (size_t i = 0; i < NUMBERS; i++)
        ret_params[i] = OSSL_PARAM_construct_BN(names[i], slot->key->numbers[i], sizeof slot->key->numbers[i]);
    ret_params[NUMBERS] = OSSL_PARAM_construct_end();
}

/* Returns false if the key's provider does not export all its numbers. */
static bool slot_write(struct slot *slot, const EVP_PKEY *key)
{
    OSSL_PARAM params[NUMBERS + 1];
    slot_describe(slot, params);
    bool is_complete = EVP_PKEY_get_params(key, params) == 1;
    for (size_t i = 0; i < NUMBERS; i++)
        is_complete = is_complete && OSSL_PARAM_modified(&params[i]);
    return is_complete;
}

static EVP_PKEY *slot_read(const struct slot *slot)
{
    OSSL_PARAM params[NUMBERS + 1];
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, "RSA", NULL);
    EVP_PKEY *key = NULL;
    slot_describe(slot, params);
    if (context != NULL && EVP_PKEY_fromdata_init(context) == 1)
        (void)EVP_PKEY_fromdata(context, &key, EVP_PKEY_KEYPAIR, params);
    EVP_PKEY_CTX_free(context);
    return key;
}

/*
 * A virtual machine that resumes from a snapshot of its memory has keys that the original may have handed out. The sign
 * of that is a step of the wall clock.
 */
static bool slot_is_fresh(const struct slot *slot)
{
    int64_t age_ms = clock_steady_ms() - slot->began_steady_ms;
    int64_t step_ms = clock_wall_ms() - slot->began_wall_ms - age_ms;
    return age_ms <= RSA_POOL_AGE_MAX_MS && llabs(step_ms) <= CLOCK_STEP_MAX_MS;
}

/* ---- The thread that refills ---- */

/*
 * The refill pauses while a request generates a key. A low priority is not enough under a CPU quota, which all threads
 * share.
 */
static bool must_pause(void)
{
    return pool.n_requests > 0 || clock_steady_ms() < pool.quiet_until_ms;
}

/*
 * A FIPS module disables itself if a key fails its self-test, which an interrupted one might. So there a cancelled key
 * is finished and then discarded, unless the process is ending.
 */
static bool must_abort(const struct slot *slot)
{
    return slot->state == SLOT_CANCELLED && !(pool.has_fips && pool.is_running);
}

static void wait_for_turn(const struct slot *slot)
{
    while (!must_abort(slot) && must_pause())
        usleep(QUIET_MS * 1000);
}

/* OpenSSL calls this between primality tests, with no lock taken. So it is the best place to lose the CPU. */
static int on_progress(EVP_PKEY_CTX *context)
{
    const struct slot *slot = EVP_PKEY_CTX_get_app_data(context);
    (void)failpoint("rsa_pool.generating");
    if (pool.has_low_priority && !must_abort(slot))
        sched_yield();
    wait_for_turn(slot);
    return !must_abort(slot);
}

static EVP_PKEY *generate_for(struct slot *slot, size_t bits)
{
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, "RSA", NULL);
    EVP_PKEY *key = NULL;
    pool.has_fips = OSSL_PROVIDER_available(NULL, "fips") == 1;
    if (context != NULL && EVP_PKEY_keygen_init(context) == 1 &&
        EVP_PKEY_CTX_set_rsa_keygen_bits(context, (int)bits) == 1) {
        EVP_PKEY_CTX_set_app_data(context, slot);
        EVP_PKEY_CTX_set_cb(context, on_progress);
        (void)EVP_PKEY_generate(context, &key);
    }
    EVP_PKEY_CTX_free(context);
    ERR_clear_error();
    return key;
}

static bool is_wanted(const struct size_class *class)
{
    return pool.is_enabled && class->is_requested;
}

/* The slot is SLOT_FILLING. A size that fails is not tried again before its next request. */
static void fill(struct size_class *class, struct slot *slot)
{
    wait_for_turn(slot);
    slot->began_steady_ms = clock_steady_ms();
    slot->began_wall_ms = clock_wall_ms();
    /* Checked again, because a clear that still saw this slot empty has not cancelled it. */
    EVP_PKEY *key = is_wanted(class) && slot->state == SLOT_FILLING ? generate_for(slot, class->bits) : NULL;
    bool is_written = key != NULL && slot->state == SLOT_FILLING && slot_write(slot, key);
    EVP_PKEY_free(key);
    if (!is_written && slot->state == SLOT_FILLING)
        class->is_requested = false;
    if (!is_written || !slot_move(slot, SLOT_FILLING, SLOT_READY))
        slot_wipe(slot);
}

/* Each size gets its first key before any gets its second. Returns false if no slot needs a key. */
static bool fill_next(void)
{
    for (size_t i = 0; i < RSA_POOL_DEPTH; i++)
        for (struct size_class *class = classes; class < classes + SIZES; class++)
            if (is_wanted(class) && slot_move(&class->slots[i], SLOT_EMPTY, SLOT_FILLING)) {
                fill(class, &class->slots[i]);
                return true;
            }
    return false;
}

static void *refill(void *arg)
{
    pthread_setname_np(pthread_self(), "rsa keys");
    pool.has_low_priority =
        !failpoint("rsa_pool.normal_priority") && setpriority(PRIO_PROCESS, (id_t)gettid(), NICENESS) == 0;
    while (pool.is_running)
        if (!fill_next())
            (void)sem_wait(&pool.wake);
    return arg;
}

/* ---- Requests ---- */

/* Discards the stale keys that it meets. Returns NULL if no key is ready. */
static EVP_PKEY *take(struct size_class *class)
{
    EVP_PKEY *key = NULL;
    size_t first = class->n_turns++;
    for (size_t i = 0; key == NULL && i < RSA_POOL_DEPTH; i++) {
        struct slot *slot = &class->slots[(first + i) % RSA_POOL_DEPTH];
        if (!slot_move(slot, SLOT_READY, SLOT_CLAIMED))
            continue;
        key = slot_is_fresh(slot) ? slot_read(slot) : NULL;
        slot_wipe(slot);
    }
    pool.n_taken += key != NULL;
    return key;
}

/* Returns NULL if keys of this size are not kept ready. */
static struct size_class *class_of(size_t bits)
{
    for (struct size_class *class = classes; class < classes + SIZES; class++)
        if (class->bits == bits && pool.is_enabled)
            return class;
    return NULL;
}

EVP_PKEY *rsa_key_generate(size_t bits)
{
    struct size_class *class = class_of(bits);
    EVP_PKEY *key = NULL;
    pool.n_requests++;
    if (class != NULL) {
        class->is_requested = true;
        key = take(class);
        sem_post(&pool.wake);
    }
    if (key == NULL)
        key = EVP_PKEY_Q_keygen(NULL, NULL, "RSA", bits);
    pool.quiet_until_ms = clock_steady_ms() + QUIET_MS;
    pool.n_requests--;
    return key;
}

struct rsa_pool_stats rsa_pool_stats(void)
{
    struct rsa_pool_stats stats = {.taken = pool.n_taken};
    for (const struct size_class *class = classes; class < classes + SIZES; class++)
        for (size_t i = 0; i < RSA_POOL_DEPTH; i++)
            stats.ready += class->slots[i].state == SLOT_READY;
    return stats;
}

/* ---- Lifecycle ---- */

void rsa_pool_clear(void)
{
    for (struct size_class *class = classes; class < classes + SIZES; class++) {
        class->is_requested = false;
        for (struct slot *slot = class->slots; slot < class->slots + RSA_POOL_DEPTH; slot++)
            if (!slot_move(slot, SLOT_FILLING, SLOT_CANCELLED) && slot_move(slot, SLOT_READY, SLOT_CLAIMED))
                slot_wipe(slot);
    }
}

void rsa_pool_enable(void)
{
    rsa_pool_clear(); /* a request that raced with the disabling may have noted its size */
    pool.is_enabled = pool.is_running;
}

void rsa_pool_disable(void)
{
    pool.is_enabled = false;
    rsa_pool_clear();
}

/* All memory is locked at once and for the life of the process, so that no request can run out of it. */
void rsa_pool_start(void)
{
    struct stored_key *keys = secret_alloc(sizeof *keys * SIZES * RSA_POOL_DEPTH);
    for (struct size_class *class = classes; class < classes + SIZES; class++)
        for (size_t i = 0; i < RSA_POOL_DEPTH; i++)
            class->slots[i].key = keys++;
    pool.is_running = true;
    if (sem_init(&pool.wake, 0, 0) != 0 || pthread_create(&pool.thread, NULL, refill, NULL) != 0)
        abort();
}

void rsa_pool_stop(void)
{
    if (!atomic_exchange(&pool.is_running, false))
        return;
    rsa_pool_disable();
    sem_post(&pool.wake);
    pthread_join(pool.thread, NULL);
}
