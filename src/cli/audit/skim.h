/* SPDX-License-Identifier: Apache-2.0 */
/* skim.h — looks at a line of JSON without parsing it, so that a search can pass over the lines that cannot match. */
#ifndef COFFER_CLI_AUDIT_SKIM_H
#define COFFER_CLI_AUDIT_SKIM_H

#include "base/json.h"
#include "base/json_walk.h"

struct string_set {
    json_t *members;  /* an object, whose keys are the strings; not owned */
    uint64_t lengths; /* a bit for each length that occurs, so that most strings need no lookup */
};

void string_set_add(struct string_set *set, const char *text);
bool string_set_has(const struct string_set *set, const char *text);

/*
 * Whether the text is ASCII without escapes, and its brackets and quotes pair up. Its strings then stand between the
 * quotes as they are, and it is neither cut off nor begun in the middle.
 */
bool skim_is_plain(struct json_span text);
/* Whether a string of a plain text, be it a name or a value, is in the set. */
bool skim_mentions(struct json_span text, const struct string_set *set);

#endif
