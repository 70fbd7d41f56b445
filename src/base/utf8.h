/* SPDX-License-Identifier: Apache-2.0 */
/* utf8.h — characters of texts (RFC 3629). */
#ifndef COFFER_BASE_UTF8_H
#define COFFER_BASE_UTF8_H

#include <stddef.h>
#include <stdint.h>

struct buf;

/* Appends a character, which is at most U+10FFFF. */
void utf8_put(struct buf *out, uint32_t code);
/* The character at *at, which moves on. -1 where there is none: overlong, surrogate, cut off, beyond U+10FFFF. */
int32_t utf8_next(const char **at, const char *end);
/* How many bytes at the beginning are valid characters other than NUL. */
size_t utf8_valid_length(const char *text, size_t len);
/* How many bytes at the beginning are printable ASCII: most texts need no closer look. */
size_t utf8_plain_length(const char *text, size_t len);
/* Puts '?' in the place of every byte that belongs to no character, as where a text was cut: else it is none for JSON.
 */
void utf8_mend(char *text);
/* How long the byte order mark is that some editors put before a text: 3, or 0. */
size_t utf8_mark_size(const char *text, size_t len);

#endif
