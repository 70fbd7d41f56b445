/* SPDX-License-Identifier: Apache-2.0 */
/* seal_wrap.h — keys that are encrypted with, or derived from, an unseal key or a recovery key. */
#ifndef COFFER_SEAL_SEAL_WRAP_H
#define COFFER_SEAL_SEAL_WRAP_H

#include "base/buf.h"
#include "storage/barrier/barrier.h"

#define SEAL_WRAPPED_SIZE 60
#define SEAL_ROOT_KEY     "coffer root key" /* what an unseal key wraps */
#define SEAL_ROTATED      "coffer rotated root key"

/* Appends a secret, encrypted by a key: nonce 12 ‖ AES-256-GCM ‖ tag 16. Bound to its purpose. */
void seal_wrap(const unsigned char key[BARRIER_KEY_SIZE], const char *purpose,
               const unsigned char secret[BARRIER_KEY_SIZE], struct buf *ret);
/* ERR_DENIED when the key does not fit, the data is damaged, or it is for another purpose. */
int seal_unwrap(const unsigned char key[BARRIER_KEY_SIZE], const char *purpose, const void *data, size_t len,
                unsigned char ret_secret[BARRIER_KEY_SIZE]) MUST_CHECK;
/*
 * The root key, out of what is stored of it: encrypted by the unseal key, or, since it was rotated and nobody had the
 * unseal key then, by another one that comes of it.
 */
int seal_unwrap_root_key(const unsigned char unseal_key[BARRIER_KEY_SIZE], const struct buf *wrapped,
                         unsigned char ret_root_key[BARRIER_KEY_SIZE]) MUST_CHECK;
/* That other one. It is kept behind the barrier. */
void seal_root_wrapper(const unsigned char unseal_key[BARRIER_KEY_SIZE], unsigned char ret_key[BARRIER_KEY_SIZE]);
/* The X25519 private key that belongs to a recovery key. */
void recovery_private_key(const unsigned char recovery_key[BARRIER_KEY_SIZE], unsigned char ret_key[32]);
/* What is stored of a recovery key, to know it again: it cannot be turned back. */
void recovery_mark(const unsigned char recovery_key[BARRIER_KEY_SIZE], char ret_hex[65]);
/* What proves that somebody knows the unseal key without telling it. */
void join_secret(const unsigned char unseal_key[32], unsigned char ret_secret[32]);

#endif
