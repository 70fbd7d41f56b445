/* SPDX-License-Identifier: Apache-2.0 */
/* template_private.h — what the evaluator (template.c) and its functions (template_func.c) share. */
#ifndef COFFER_BASE_TEMPLATE_PRIVATE_H
#define COFFER_BASE_TEMPLATE_PRIVATE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/template.h"

#define TEMPLATE_ARGS_MAX 8

enum value_kind { VALUE_TEXT, VALUE_INT, VALUE_BOOL };

struct value {
    enum value_kind kind;
    const char *text; /* of the arena; set for every kind, as printed */
    int64_t number;   /* of an int, or 0 and 1 of a bool */
};

struct value value_text(const char *text);
struct value value_int(struct arena *arena, int64_t number);
struct value value_bool(bool truth);

struct template_func {
    const char *name;
    int args_min, args_max;
    int (*call)(struct arena *arena, const struct value *args, int n, struct value *ret, struct err *err);
};
/* NULL when there is no such function. */
const struct template_func *template_func_find(const char *name, size_t len);

/* Whether a name may have this character. */
bool template_allows(char character);

/* May change the result of a function. argument: its last one, or "". */
typedef void template_mask(struct arena *arena, const char *function, const char *argument, struct value *result);
/* template_render(), which calls mask (may be NULL) after each function. */
int template_render_masked(const char *text, const struct template_field *fields, template_mask *mask,
                           struct arena *arena, const char **ret_text, struct err *err) MUST_CHECK;

#endif
