/* SPDX-License-Identifier: Apache-2.0 */
/*
 * template.h — expands a fuzzer's input after it was mutated, so that encodings, lengths and signatures are valid.
 *
 *   $name          a variable; empty if there is none
 *   $name(a|b)     a function of the table in template.c, or else a macro, which has $1, $2, … in it
 *
 * Any bytes are a valid template. Results are cut off at 64 KiB.
 */
#ifndef COFFER_TESTS_FUZZ_TEMPLATE_H
#define COFFER_TESTS_FUZZ_TEMPLATE_H

#include <jansson.h>

#include "base/buf.h"

/* Both map names to strings, which may hold any bytes. A macro must not call itself. */
struct template_scope {
    json_t *variables, *macros;
};

/* Appends the result. */
void template_expand(const struct template_scope *scope, const char *text, size_t len, struct buf *ret);

/* Appends an element of ASN.1's DER. */
void template_put_der(struct buf *out, uint8_t tag, const void *content, size_t len);

#endif
