/* SPDX-License-Identifier: Apache-2.0 */
/* public_key_peek.h — the type and size of a certificate's public key, without OpenSSL's decoders. Threads: any. */
#ifndef COFFER_SECRETS_PKI_PUBLIC_KEY_PEEK_H
#define COFFER_SECRETS_PKI_PUBLIC_KEY_PEEK_H

#include "secrets/pki/der_cursor.h"

/*
 * Advances past a SubjectPublicKeyInfo, and gives what key_type() and EVP_PKEY_get_bits() would. False unless it is a
 * valid RSA, EC or Ed25519 key in the usual encoding.
 */
bool public_key_peek(struct cursor *cursor, const char **ret_type, int *ret_bits);

#endif
