/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the two ways to summarize a certificate, for the unit test and the fuzz target. */
#ifndef COFFER_TESTS_SUMMARY_CHECK_H
#define COFFER_TESTS_SUMMARY_CHECK_H

#include <openssl/err.h>
#include <string.h>

#include "secrets/pki/certificate_summary.h"

enum comparison { WALK_DECLINES, WALK_AGREES, WALK_DIFFERS };

static inline bool same_text(const char *a, const char *b)
{
    return a != NULL && b != NULL && strcmp(a, b) == 0;
}

static inline bool same_summary(const struct certificate_summary *a, const struct certificate_summary *b)
{
    bool is_same = same_text(a->common_name, b->common_name) && same_text(a->issuer, b->issuer) &&
                   same_text(a->key_type, b->key_type) && a->key_bits == b->key_bits &&
                   a->validity.not_before_s == b->validity.not_before_s &&
                   a->validity.not_after_s == b->validity.not_after_s && a->n_dns_names == b->n_dns_names;
    for (size_t i = 0; is_same && i < a->n_dns_names; i++)
        is_same = same_text(a->dns_names[i], b->dns_names[i]);
    return is_same;
}

static inline enum comparison compare_summaries(const unsigned char *der, size_t len, json_t *issuers)
{
    struct certificate_summary walked, decoded;
    struct arena arena;
    enum comparison result = WALK_DECLINES;
    arena_init(&arena);
    if (certificate_summarize_by_walk(&arena, der, len, issuers, &walked))
        result = certificate_summarize_by_decoding(&arena, der, len, &decoded) && same_summary(&walked, &decoded)
                     ? WALK_AGREES
                     : WALK_DIFFERS;
    arena_close(&arena);
    ERR_clear_error();
    return result;
}

#endif
