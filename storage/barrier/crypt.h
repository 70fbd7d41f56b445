/* SPDX-License-Identifier: Apache-2.0 */
/*
 * crypt.h — what one thread at a time encrypts, decrypts and MACs with: OpenSSL contexts that hold
 * the keyring's keys already. Made when first needed, wiped with crypt_free().
 *
 * Nonces. A term's key is used by every process that has unsealed it: by each node that leads in turn,
 * by one that does not know yet that it leads no more, and again after each restart. And a virtual machine may be
 * cloned at any time with all of its memory. So no counter can be trusted to be the only one, and a nonce must be
 * random. One is drawn for each batch, whose records count up from there: a clone that is made amid a batch encrypts
 * the same plaintext by the same nonces, which tells nobody anything. With N records a collision anywhere has a
 * probability of N^2 / 2^97 at the most; that a term is replaced after 2^32 (core/node/keys/rotate.h) keeps it at the
 * 2^-32 that NIST SP 800-38D asks for (§8.3).
 */
#ifndef COFFER_STORAGE_CRYPT_H
#define COFFER_STORAGE_CRYPT_H

#include "storage/barrier/crypto.h"
#include "storage/barrier/keyring.h"
#include "storage/txn/path_keys.h"

struct crypt;

/* The keyring is borrowed and must live longer. */
struct crypt *crypt_new(const struct keyring *keyring);
void crypt_free(struct crypt *crypt);

/* The context that encrypts under the newest term. */
EVP_CIPHER_CTX *crypt_encrypt(struct crypt *crypt, uint32_t *ret_term);
/* The context that decrypts what a term encrypted; NULL for a term that the keyring does not have. */
EVP_CIPHER_CTX *crypt_decrypt(struct crypt *crypt, uint32_t term);
/* HMAC-SHA-256 under the key of names. */
const struct hmac *crypt_names(struct crypt *crypt);
/* Keys of paths that were computed with it. */
struct path_keys *crypt_path_keys(struct crypt *crypt);
/* HMAC-SHA-256 under a key that is derived for a purpose. */
const struct hmac *crypt_mac(struct crypt *crypt, const char *purpose);

#endif
