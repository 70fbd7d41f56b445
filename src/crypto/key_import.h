/* SPDX-License-Identifier: Apache-2.0 */
/* key_import.h — private keys that other programs have written. */
#ifndef COFFER_CRYPTO_KEY_IMPORT_H
#define COFFER_CRYPTO_KEY_IMPORT_H

#include <openssl/evp.h>

/*
 * Like d2i_AutoPrivateKey(), but also reads version 2 of PKCS #8 (RFC 5958), and returns an RSA-PSS key as a plain RSA
 * key. The caller frees it; NULL if it is invalid.
 */
EVP_PKEY *key_import_der(const unsigned char *der, size_t len);

#endif
