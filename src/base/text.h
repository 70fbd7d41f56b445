/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text.h — bytes and times as the texts that stand for them in JSON: base64, PEM (RFC 7468), RFC 3339.
 */
#ifndef COFFER_BASE_TEXT_H
#define COFFER_BASE_TEXT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"

/* New references to strings. is_trimmed: without the last end of line. */
json_t *text_base64(const void *data, size_t len);
json_t *text_pem(const char *label, const void *der, size_t len, bool is_trimmed);
json_t *text_time(int64_t time_ns);

/* Appends bytes as base64. for_urls: in the URL alphabet, without padding. */
void text_put_base64(struct buf *text, const void *data, size_t len, bool for_urls);

/* Appends what a text in base64 stands for; false when it is none, or empty. */
bool text_bytes(const char *text, struct buf *ret);
/*
 * The same of what a client brings, which may be empty, and broken into lines, as base64(1) writes it. for_urls: in the
 * alphabet for names. ERR_INVALID.
 */
int text_decode(const char *text, bool for_urls, struct buf *ret) MUST_CHECK;

#endif
