/* SPDX-License-Identifier: Apache-2.0 */
#include "base/glob.h"

#include <stddef.h>
#include <string.h>
#include <sys/param.h>

/* Where it stops fitting, the last star takes one character more; those before it need not be tried again. */
bool glob_fits(const char *pattern, const char *text)
{
    const char *star = NULL, *from = NULL;
    while (*text != '\0') {
        if (*pattern == '*') {
            star = ++pattern;
            from = text;
        } else if (*pattern == *text) {
            pattern++;
            text++;
        } else if (star != NULL) {
            pattern = star;
            text = ++from;
        } else {
            return false;
        }
    }
    while (*pattern == '*')
        pattern++;
    return *pattern == '\0';
}

bool glob_list_fits(const json_t *patterns, const char *text)
{
    const json_t *pattern;
    size_t i;
    json_array_foreach(patterns, i, pattern)
    {
        if (json_is_string(pattern) && glob_fits(json_string_value(pattern), text))
            return true;
    }
    return false;
}

/* If both have a star, each can take up the middle of the other, so only their two ends must agree. */
bool glob_overlaps(const char *a, const char *b)
{
    const char *a_last = strrchr(a, '*'), *b_last = strrchr(b, '*');
    if (a_last == NULL || b_last == NULL)
        return a_last == NULL ? glob_fits(b, a) : glob_fits(a, b);
    size_t head = MIN(strcspn(a, "*"), strcspn(b, "*")), tail = MIN(strlen(a_last), strlen(b_last)) - 1;
    return strncmp(a, b, head) == 0 && strcmp(a + strlen(a) - tail, b + strlen(b) - tail) == 0;
}

bool glob_list_overlaps(const json_t *patterns, const char *other)
{
    const json_t *pattern;
    size_t i;
    json_array_foreach(patterns, i, pattern) {
        if (json_is_string(pattern) && glob_overlaps(json_string_value(pattern), other))
            return true;
    }
    return false;
}
