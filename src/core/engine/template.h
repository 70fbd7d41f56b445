/* SPDX-License-Identifier: Apache-2.0 */
/*
 * template.h — texts with "{{identity.entity.name}}" in them: what stands in the braces is somebody's.
 */
#ifndef COFFER_CORE_IDENTITY_TEMPLATE_H
#define COFFER_CORE_IDENTITY_TEMPLATE_H

#include "base/arena.h"
#include "base/err.h"

/* The text for a name; ret_text is NULL at first, and stays so when there is none. */
typedef int template_value(void *arg, const char *name, const char **ret_text);

/*
 * Puts texts in the place of templates, once: there are none in what is put in. ret_filled, of the arena, is NULL when
 * one of them has no text, or is not closed. Errors: those of find.
 */
int template_fill(struct arena *arena, const char *text, template_value *find, void *arg,
                  const char **ret_filled) MUST_CHECK;

#endif
