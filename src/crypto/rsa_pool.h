/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rsa_pool.h — RSA keys that are generated before they are requested: OpenSSL 3.0 needs over 100 ms for one.
 *
 * Once a key of 2048, 3072 or 4096 bits has been requested, a thread of the lowest priority keeps a few of that size
 * ready in key memory (base/secret.h). Each is handed out once. Threads: any; no function but rsa_pool_stop() waits for
 * that thread.
 */
#ifndef COFFER_CRYPTO_RSA_POOL_H
#define COFFER_CRYPTO_RSA_POOL_H

#include <openssl/types.h>
#include <stddef.h>
#include <stdint.h>

#define RSA_POOL_DEPTH      4       /* ready keys of each size */
#define RSA_POOL_AGE_MAX_MS 3600000 /* an older key is discarded instead of handed out */

/*
 * Returns a key that no other call has returned: a ready one, or else one that the calling thread generates. The caller
 * frees it; NULL if OpenSSL refuses. It needs no rsa_pool_start().
 */
EVP_PKEY *rsa_key_generate(size_t bits);

/* Locks the pool's memory and starts its thread. Call it once at most. The pool is disabled at first. */
void rsa_pool_start(void);
/* Disables the pool, and waits until its thread has abandoned the key in progress. Also fine without a start. */
void rsa_pool_stop(void);

/* Only an enabled pool takes note of requests. Disabling clears it. */
void rsa_pool_enable(void);
void rsa_pool_disable(void);
/* Wipes the ready keys, cancels the one in progress, and forgets which sizes were requested. */
void rsa_pool_clear(void);

struct rsa_pool_stats {
    uint64_t ready; /* now, of all sizes */
    uint64_t taken; /* ready keys that were handed out since the process started */
};
struct rsa_pool_stats rsa_pool_stats(void);

#endif
