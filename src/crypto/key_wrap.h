/* SPDX-License-Identifier: Apache-2.0 */
/* key_wrap.h — encrypts a key for import by the owner of an RSA key. Threads: any. */
#ifndef COFFER_CRYPTO_KEY_WRAP_H
#define COFFER_CRYPTO_KEY_WRAP_H

#include <jansson.h>
#include <openssl/evp.h>

#include "base/buf.h"

/*
 * A random AES key under RSA-OAEP with this digest, followed by the secret under that AES key (RFC 5649). Returns a new
 * reference to both in base64, or NULL if OpenSSL refuses.
 */
json_t *key_wrap_rsa_aes(EVP_PKEY *to, const EVP_MD *digest, const struct buf *secret);

#endif
