/* SPDX-License-Identifier: Apache-2.0 */
/*
 * members.c — members of a record that the import does not use. Nobody here knows what they mean, so each may be a
 * restriction, and the import stops until the operator accepts it.
 */
#include <string.h>

#include "base/json.h"
#include "core/engine/request.h"
#include "import/import_private.h"

#define GO_ZERO_TIME "0001-01-01T00:00:00Z"

bool import_is_set(const json_t *value)
{
    if (json_is_integer(value))
        return json_integer_value(value) != 0;
    if (json_is_string(value))
        return json_string_length(value) > 0 && strcmp(json_string_value(value), GO_ZERO_TIME) != 0;
    if (json_is_array(value) || json_is_object(value))
        return json_array_size(value) + json_object_size(value) > 0;
    return json_is_true(value) || json_is_real(value);
}

/* It is named once for all records of a kind: there may be a million tokens. */
void import_lose_member(struct import *import, const char *kind, const char *member)
{
    struct arena *arena = &import_request(import)->arena;
    import_lose_restriction(import, arena_join(arena, kind, "#", member, NULL),
                            "This setting is set on the old server, and is unknown here. It would be dropped.",
                            "Look up what it does there. If it restricts access, find another way before you accept.");
}

static bool is_among(const char *words, const char *word)
{
    size_t len = strlen(word);
    for (const char *at = words; *at != '\0'; at += strspn(at, " ")) {
        size_t own = strcspn(at, " ");
        if (own == len && strncmp(at, word, len) == 0)
            return true;
        at += own;
    }
    return false;
}

void import_check_members(struct import *import, const char *kind, const json_t *record, const char *known)
{
    const char *name;
    json_t *value;
    json_object_foreach((json_t *)record, name, value)
    {
        if (import_is_set(value) && !is_among(known, name))
            import_lose_member(import, kind, name);
    }
}
