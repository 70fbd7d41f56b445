/* SPDX-License-Identifier: Apache-2.0 */
/* x509_client.h — verifies that a client's certificate chains to a trusted CA (RFC 5280, 6). */
#ifndef COFFER_BASE_X509_CLIENT_H
#define COFFER_BASE_X509_CLIENT_H

#include <openssl/x509_vfy.h>

/*
 * Like X509_verify_cert(), with three differences: an intermediate CA can be trusted without its root, a certificate
 * may have the same name as its issuer, and policy constraints are enforced. Returns 1 if the certificate is valid;
 * otherwise the context has the error.
 */
int x509_client_check(X509_STORE_CTX *check);

#endif
