/* SPDX-License-Identifier: Apache-2.0 */
/*
 * trust_store.h — CA certificates that are parsed once for many connections.
 *
 * libcurl parses them for each handle. A system's bundle takes far more time and memory than the connection itself.
 * Threads: any.
 */
#ifndef COFFER_HTTP_TRUST_STORE_H
#define COFFER_HTTP_TRUST_STORE_H

#include <curl/curl.h>
#include <stdbool.h>

struct trusted_cas {
    const char *pem;   /* may be empty */
    bool with_machine; /* see trust.h */
};

/* Has a new handle trust these and no others. They must outlive it. */
void trust_store_attach(CURL *curl, const struct trusted_cas *cas);

#endif
