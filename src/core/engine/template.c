/* SPDX-License-Identifier: Apache-2.0 */
#include "core/engine/template.h"

#include <ctype.h>
#include <string.h>

#include "base/buf.h"

/* The name between the braces, without blanks around it. */
static const char *name_of(struct arena *arena, const char *start, const char *end)
{
    while (start < end && isspace((unsigned char)*start))
        start++;
    while (start < end && isspace((unsigned char)end[-1]))
        end--;
    return arena_strndup(arena, start, (size_t)(end - start));
}

int template_fill(struct arena *arena, const char *text, template_value *find, void *arg, const char **ret_filled)
{
    struct buf filled = BUF_INIT;
    int rc = OK;
    *ret_filled = NULL;
    for (const char *open; (open = strstr(text, "{{")) != NULL;) {
        const char *close = strstr(open, "}}"), *value = NULL;
        if (close != NULL)
            rc = find(arg, name_of(arena, open + 2, close), &value);
        if (rc != OK || value == NULL)
            goto out;
        buf_put(&filled, text, (size_t)(open - text));
        buf_puts(&filled, value);
        text = close + 2;
    }
    buf_puts(&filled, text);
    *ret_filled = arena_strdup(arena, buf_str(&filled));
out:
    buf_close(&filled);
    return rc;
}
