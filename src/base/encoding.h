/* SPDX-License-Identifier: Apache-2.0 */
/*
 * encoding.h — hex and base64 (RFC 4648 §4, with padding; decoding takes it with or without).
 */
#ifndef COFFER_BASE_ENCODING_H
#define COFFER_BASE_ENCODING_H

#include <stddef.h>

#include "base/err.h"

struct arena;
struct buf;

/* ret holds 2 × size + 1. */
void hex_encode(const void *data, size_t size, char *ret);
/* ret holds strlen(text) / 2. ERR_INVALID when it is no hex. */
int hex_decode(const char *text, unsigned char *ret, size_t *ret_size) MUST_CHECK;

#define BASE64_SIZE(n) (((n) + 2) / 3 * 4 + 1)
/* ret holds BASE64_SIZE(size). */
void base64_encode(const void *data, size_t size, char *ret);
/* ERR_INVALID if the text is not base64, or stands for more than `capacity` bytes. */
int base64_decode(const char *text, unsigned char *ret, size_t capacity, size_t *ret_size) MUST_CHECK;
/* Decodes into the arena, with a NUL after the bytes. NULL if the text is not base64. */
unsigned char *base64_bytes(struct arena *arena, const char *text, size_t *ret_size);
/* The same for encoded text. Also NULL if that contains a NUL. */
char *base64_string(struct arena *arena, const char *text);
/* Decodes to the end of the buffer. ERR_INVALID if the text is not base64; nothing is appended then. */
int base64_append(const char *text, struct buf *ret) MUST_CHECK;

/* The same with the alphabet for names (§5), without padding: neither is read here, nor the other alphabet. */
void base64url_encode(const void *data, size_t size, char *ret);
int base64url_decode(const char *text, unsigned char *ret, size_t capacity, size_t *ret_size) MUST_CHECK;
unsigned char *base64url_bytes(struct arena *arena, const char *text, size_t *ret_size);
int base64url_append(const char *text, struct buf *ret) MUST_CHECK;

#endif
