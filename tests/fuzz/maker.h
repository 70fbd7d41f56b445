/* SPDX-License-Identifier: Apache-2.0 */
/*
 * maker.h — texts and JSON out of a fuzzer's input.
 *
 * A text is a word that means something to the server, what earlier answers said, or bytes of the input.
 */
#ifndef COFFER_TESTS_FUZZ_MAKER_H
#define COFFER_TESTS_FUZZ_MAKER_H

#include <jansson.h>
#include <stdbool.h>

#include "base/buf.h"
#include "core/engine/engine.h"

#define PICK(list, at) ((list)[(at) % (sizeof(list) / sizeof((list)[0]))])

struct maker {
    struct reader input;
    struct buf text; /* the last one made */
    const char *dir; /* set: what is made now may name files, and none but those in here */
};

/* Valid until the next one. */
const char *make_text(struct maker *maker);

/* As JSON, appended: an object of these parameters (NULL: any). Mostly as the route wants them. */
void make_fields(struct maker *maker, struct buf *body, const struct field *fields);

/* Remembers all texts in an answer: tokens, accessors, leases, nonces … */
void make_keep(const json_t *answer);
void make_forget(void);

#endif
