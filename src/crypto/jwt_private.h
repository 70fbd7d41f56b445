/* SPDX-License-Identifier: Apache-2.0 */
/* jwt_private.h — between jwt.c and jwt_key.c. */
#ifndef COFFER_BASE_JWT_PRIVATE_H
#define COFFER_BASE_JWT_PRIVATE_H

#include <jansson.h>
#include <openssl/types.h>
#include <stdbool.h>
#include <stddef.h>

#include "crypto/key_cache.h"

#define SIGNATURE_MAX 1024 /* bytes; also of a key's number */

struct jwt_algorithm {
    const char *name;
    const char *type;   /* of the key */
    const char *curve;  /* of EC */
    const char *digest; /* NULL: the algorithm has its own */
    size_t half;        /* of EC: bytes of each of a signature's two numbers, and of a coordinate */
    bool is_pss;        /* such tokens are checked, and not made */
};

/* NULL when it is not known. */
const struct jwt_algorithm *jwt_algorithm(const char *name);
/* NULL when the record is damaged. */
EVP_PKEY *jwt_open_key(const struct key_owner *owner, const json_t *record);

#endif
