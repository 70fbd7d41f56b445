/* SPDX-License-Identifier: Apache-2.0 */
#include "plugin_mount/echo.h"

#include <fnmatch.h>
#include <stdbool.h>
#include <string.h>

/* A shorter value may be a word of the error itself, on which clients match. */
#define SECRET_LENGTH_MIN 10

/* Plugins do not say which of their parameters are secret, so this goes by the usual names. */
static bool is_secret(const char *name)
{
    static const char *const patterns[] = {"*pass*", "*secret*", "*token", "*_key", "jwt", "credentials"};
    for (size_t i = 0; i < sizeof patterns / sizeof patterns[0]; i++)
        if (fnmatch(patterns[i], name, FNM_CASEFOLD) == 0)
            return true;
    return false;
}

const char *echo_mask(struct arena *arena, const char *text, const json_t *input)
{
    char *masked = arena_strdup(arena, text);
    const char *name;
    json_t *value;
    json_object_foreach((json_t *)input, name, value) {
        size_t len = json_is_string(value) ? strlen(json_string_value(value)) : 0;
        if (len < SECRET_LENGTH_MIN || !is_secret(name))
            continue;
        for (char *at = masked; (at = strstr(at, json_string_value(value))) != NULL; at += len)
            memset(at, '*', len);
    }
    return masked;
}
