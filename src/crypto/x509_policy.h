/* SPDX-License-Identifier: Apache-2.0 */
/* x509_policy.h — enforces the policy constraints of CAs (RFC 5280, 6.1), which OpenSSL ignores by default. */
#ifndef COFFER_CRYPTO_X509_POLICY_H
#define COFFER_CRYPTO_X509_POLICY_H

#include <openssl/x509_vfy.h>

/*
 * Checks the context's verified chain, accepting any policy. Returns 1 if it is valid; otherwise 0, and the context has
 * the error. Fits X509_STORE_set_check_policy().
 */
int x509_policy_check(X509_STORE_CTX *check);

#endif
