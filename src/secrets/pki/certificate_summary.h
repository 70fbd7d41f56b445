/* SPDX-License-Identifier: Apache-2.0 */
/*
 * certificate_summary.h — what a list shows of a certificate.
 *
 * d2i_X509() takes some 200 µs on OpenSSL 3.0, most of them to find a decoder for the key. So certificates of the usual
 * form are walked through instead, and all others are left to OpenSSL. Both ways give the same summary.
 */
#ifndef COFFER_SECRETS_PKI_CERTIFICATE_SUMMARY_H
#define COFFER_SECRETS_PKI_CERTIFICATE_SUMMARY_H

#include "secrets/pki/pki_private.h"

#define SUMMARY_DNS_NAMES_MAX 5

/* The arena owns the texts. */
struct certificate_summary {
    const char *common_name; /* "" if there is none */
    const char *issuer;      /* as in RFC 2253; NULL if that is not UTF-8 */
    const char *key_type;    /* as key_type(); NULL also if the key is invalid */
    int key_bits;
    struct validity validity;
    const char *dns_names[SUMMARY_DNS_NAMES_MAX];
    size_t n_dns_names;
};

/*
 * Summarizes the certificate of a record in certs/. False if OpenSSL cannot decode it. issuers: an object that caches
 * the issuers' names between calls, or NULL.
 */
bool certificate_summarize(struct arena *arena, const json_t *record, json_t *issuers, struct certificate_summary *ret);

/* The two ways. The walk returns false for every certificate that OpenSSL refuses, and for unusual ones. */
bool certificate_summarize_by_walk(struct arena *arena, const unsigned char *der, size_t len, json_t *issuers,
                                   struct certificate_summary *ret);
bool certificate_summarize_by_decoding(struct arena *arena, const unsigned char *der, size_t len,
                                       struct certificate_summary *ret);

#endif
