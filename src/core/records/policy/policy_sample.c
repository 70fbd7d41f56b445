/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/policy/policy_sample.h"

#include <string.h>

const char *sample_of_rule(struct arena *arena, const struct rule_pattern *pattern)
{
    return pattern->is_prefix ? arena_join(arena, pattern->text, "*", NULL) : pattern->text;
}

/* Whether `segment` has a wildcard, and `other` is a special case of it. */
static bool is_wider(const char *segment, size_t len, const char *other, size_t other_len)
{
    if (len == 0 || other_len == 0 || strchr("+*", *other) != NULL)
        return false;
    return (len == 1 && *segment == '+') || (segment[len - 1] == '*' && strncmp(segment, other, len - 1) == 0);
}

const char *sample_narrow(struct arena *arena, const char *sample, const char *pattern)
{
    char *path = arena_alloc(arena, strlen(sample) + strlen(pattern) + 1), *to = path;
    bool is_open = sample[0] != '\0' && sample[strlen(sample) - 1] == '*';
    for (;; sample++, pattern++) {
        size_t len = strcspn(sample, "/"), other_len = strcspn(pattern, "/");
        to = is_wider(sample, len, pattern, other_len) ? mempcpy(to, pattern, other_len) : mempcpy(to, sample, len);
        sample += len;
        pattern += other_len;
        if (*sample == '\0' || *pattern == '\0')
            break;
        *to++ = '/';
    }
    const char *rest = *sample == '\0' && is_open ? pattern : sample;
    memcpy(to, rest, strlen(rest) + 1);
    return path;
}

const char *sample_of_route(struct arena *arena, const char *route)
{
    char *pattern = arena_alloc(arena, strlen(route) + 1);
    for (char *to = pattern; *route != '\0'; to++) {
        bool is_capture = strchr(":@*", *route) != NULL;
        *to = (char)(is_capture ? '+' : *route);
        route += is_capture ? strcspn(route, "/") : 1;
    }
    return pattern;
}

const char *sample_for_router(struct arena *arena, const char *sample)
{
    char *path = arena_strdup(arena, sample);
    for (char *at = path; (at = strpbrk(at, "+*{}")) != NULL;)
        *at = 'x';
    return path;
}
