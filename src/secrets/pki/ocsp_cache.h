/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ocsp_cache.h — signed OCSP responses of issuers with an external key, in this node's memory. An entry is found by a
 * hash of all that its response says except the times, so a revocation needs no invalidation. Threads: any.
 */
#ifndef COFFER_SECRETS_PKI_OCSP_CACHE_H
#define COFFER_SECRETS_PKI_OCSP_CACHE_H

#include <openssl/ocsp.h>
#include <stdint.h>

#include "base/buf.h"

#define OCSP_CACHE_ENTRIES 16384

/* Returns a new copy of the response for this content if it was signed at since_s or later; otherwise NULL. */
OCSP_BASICRESP *ocsp_cache_get(const struct buf *content, int64_t since_s);
void ocsp_cache_put(const struct buf *content, const OCSP_BASICRESP *basic, int64_t signed_s);
void ocsp_cache_clear(void);

#endif
