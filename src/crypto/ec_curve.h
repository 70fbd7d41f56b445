/* SPDX-License-Identifier: Apache-2.0 */
/* ec_curve.h — the NIST curves that keys are generated on, for the files of key_der.h. Threads: any. */
#ifndef COFFER_CRYPTO_EC_CURVE_H
#define COFFER_CRYPTO_EC_CURVE_H

#include <openssl/types.h>
#include <stddef.h>

struct ec_curve {
    const char *name;
    int nid;
    size_t size; /* bytes of a coordinate, and of a private key */
};

/* NULL for any other curve. */
const struct ec_curve *ec_curve_of(int nid);

/*
 * A key with nothing but the curve, to be copied: to set up a curve takes as long as to generate a key on it. Kept for
 * the process, and borrowed. NULL if OpenSSL refuses the curve.
 */
EVP_PKEY *ec_curve_parameters(const struct ec_curve *curve);

#endif
