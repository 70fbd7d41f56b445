/* SPDX-License-Identifier: Apache-2.0 */
/*
 * json.h — jansson, with what a secrets server needs on top.
 *
 * jansson's words hold: `_new` in a name steals the reference. What it frees is wiped like all that the program frees
 * (src/heap_wipe.c). To write text without a tree: json_text.h.
 *
 * What a client has only kept here comes back as it was written, but for three things jansson has no value for: a
 * number that would be printed otherwise (1.50, 1e3, 2^64), a NUL in a text, half of a surrogate pair.
 * json_..._exactly() reads them as strings that begin with a byte no UTF-8 has, so no client's text can be taken for
 * one, and json_put() writes what was there. Code that looks at values reads the others, or asks json_plain().
 */
#ifndef COFFER_BASE_JSON_H
#define COFFER_BASE_JSON_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

#define JSON_DEPTH_MAX 64
#define JSON_NODES_MAX 10000

/* Once, before there are threads: by what names are hashed. */
void json_setup(void);

/*
 * Reads one JSON value from hostile text: at most JSON_DEPTH_MAX deep, JSON_NODES_MAX values, nothing after it, no NUL
 * inside strings. A byte order mark before it is skipped. ret_value is a new reference.
 * Errors: ERR_INVALID, with where and why.
 */
int json_parse(const char *text, size_t len, json_t **ret_value, struct err *err) MUST_CHECK;

/* The same with another bound for the number of values: for a text that is known to have many. */
int json_parse_up_to(int values_max, const char *text, size_t len, json_t **ret_value, struct err *err) MUST_CHECK;

/* The same; but a key that an object has twice is an error, where otherwise the last one holds. */
int json_parse_strictly(const char *text, size_t len, json_t **ret_value, struct err *err) MUST_CHECK;

/* The same, of any valid JSON, with all that is in it: see above. */
int json_parse_exactly(const char *text, size_t len, json_t **ret_value, struct err *err) MUST_CHECK;
int json_parse_exactly_up_to(int values_max, const char *text, size_t len, json_t **ret_value,
                             struct err *err) MUST_CHECK;

/* A new reference to what this program has written itself, without bounds. NULL when it is damaged. */
json_t *json_read(const void *text, size_t len);
json_t *json_read_exactly(const void *text, size_t len);

/* ---- Of what was read exactly ---- */

#define JSON_MARK_TEXT   0xfe
#define JSON_MARK_NUMBER 0xff

/* How a number is written that jansson has no value for; NULL: it is something else. */
const char *json_number_text(const json_t *value);
/* Whether there is none of the three in it. */
bool json_is_plain(const json_t *value);
/*
 * A new reference to the same with jansson's nearest numbers. NULL when a text in it has a NUL or half of a pair: that
 * can be kept, not used; or when a number is larger than all that jansson has.
 */
json_t *json_plain(const json_t *value);

/* The text that json_put() writes. The caller frees it with json_text_free(). */
char *json_format(const json_t *value);
void json_text_free(char *text);

/* The text at a key; fallback when it is absent or no string. The text belongs to the object. */
const char *json_str(const json_t *object, const char *key, const char *fallback);
int64_t json_int(const json_t *object, const char *key, int64_t fallback);
bool json_flag(const json_t *object, const char *key, bool fallback);
/* Whether the text at a key is this one; an absent one counts as empty. */
bool json_str_is(const json_t *object, const char *key, const char *text);
/* json_equal(), except that NULL equals NULL. */
bool json_same(const json_t *a, const json_t *b);
/* The array or object at a key, borrowed; NULL when it is absent or of another kind. */
json_t *json_list_at(const json_t *object, const char *key);
json_t *json_map_at(const json_t *object, const char *key);
/* How many values there are in it, itself among them. */
size_t json_count(const json_t *value);
/* Whether an array of strings holds this one. */
bool json_list_has(const json_t *list, const char *text);
/* A new array of strings: sorted, each once. */
json_t *json_list_sorted(const json_t *list);

#endif
