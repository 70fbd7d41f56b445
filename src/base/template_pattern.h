/* SPDX-License-Identifier: Apache-2.0 */
/*
 * template_pattern.h — recognizing the names that template_name() makes.
 *
 * The template is rendered with a wildcard for each character that chance, the clock or an unknown field decides. So
 * truncation and the like have the effect that they have on real names. The result is a pattern of fixed length.
 */
#ifndef COFFER_BASE_TEMPLATE_PATTERN_H
#define COFFER_BASE_TEMPLATE_PATTERN_H

#include <jansson.h>
#include <stdbool.h>

#include "base/template.h"

/*
 * Adds the patterns of a template to a set, which is a JSON object. At most one field has the value NULL: it may be any
 * text, though it equals none in a condition. max: the length of the longest name. Errors as template_render().
 */
int template_patterns_add(json_t *patterns, const char *text, const struct template_field *fields, size_t max,
                          struct err *err) MUST_CHECK;

/* A name that matches has only characters that template_name() allows, so it is as safe in SQL as one that it made. */
bool template_patterns_match(const json_t *patterns, const char *name);

#endif
