/* SPDX-License-Identifier: Apache-2.0 */
/* str.h — comparisons of C strings; not in constant time (see secret.h). */
#ifndef COFFER_BASE_STR_H
#define COFFER_BASE_STR_H

#include <stdbool.h>
#include <string.h>

static inline bool str_starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* list ends with NULL. */
static inline bool str_is_one_of(const char *text, const char *const *list)
{
    while (*list != NULL && strcmp(text, *list) != 0)
        list++;
    return *list != NULL;
}

#endif
