/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/policy_advice/region.h"

#include <stdlib.h>
#include <string.h>

#include "base/api_path.h"
#include "core/engine/second_paths.h"

#define ANY    (REGION_ANY[0])
#define DEEPER (REGION_DEEPER[0])

/* ---- Making regions ---- */

/* Gives each set one spelling, so that two regions that contain each other are the same text. */
static const char *normalize(char *region)
{
    char *to = region;
    for (const char *at = region; *at != '\0'; at++)
        if (*at == DEEPER ? at[1] == '\0' : *at != ANY || to == region || to[-1] != ANY)
            *to++ = *at;
    *to = '\0';
    return region;
}

/* The length of the wildcard or template at `at`; 0 if there is none. */
static size_t wildcard_length(const struct rule_pattern *pattern, const char *at)
{
    const char *end = *at == '{' && at[1] == '{' ? strstr(at, "}}") : NULL;
    if (end != NULL)
        return (size_t)(end + 2 - at);
    if (*at == '+' && pattern->kind == RULE_SEGMENTS)
        return (at == pattern->text || at[-1] == '/') && (at[1] == '/' || (at[1] == '\0' && !pattern->is_prefix));
    return *at == '*' && pattern->has_globs;
}

const char *region_of_pattern(struct arena *arena, const struct rule_pattern *pattern)
{
    struct err err = {0};
    size_t len = strlen(pattern->text);
    if (api_path_check_characters(pattern->text, len, &err) != OK)
        return NULL;
    char *region = arena_alloc(arena, len + sizeof REGION_REST), *to = region;
    for (const char *at = pattern->text; *at != '\0'; to++) {
        size_t n = wildcard_length(pattern, at);
        *to = (char)(n > 0 ? ANY : *at);
        at += n > 0 ? n : 1;
    }
    if (pattern->is_prefix)
        memcpy(to, REGION_REST, sizeof REGION_REST);
    return normalize(region);
}

const char *region_of_glob(struct arena *arena, const char *glob)
{
    bool is_prefix = glob[0] != '\0' && glob[strlen(glob) - 1] == '*';
    return region_of_pattern(arena, &(struct rule_pattern){.text = glob, .is_prefix = is_prefix, .has_globs = true});
}

const char *region_of_route(struct arena *arena, const struct acl_place *mount, const struct route *route)
{
    char *below = arena_strdup(arena, route_path_with(arena, route, &(struct route_names){0}));
    bool is_deep = strchr(below, '*') != NULL;
    for (char *at = below; (at = strpbrk(at, "+*")) != NULL;)
        *at = ANY;
    return arena_join(arena, mount->path, below, is_deep ? REGION_DEEPER : "", NULL);
}

/* ---- Segments ---- */

struct segment {
    const char *text, *end;
};

static struct segment segment_at(const char *text)
{
    return (struct segment){text, text + strcspn(text, "/" REGION_DEEPER)};
}

/* A wildcard of `inner` is matched only by one of `outer`. */
static bool segment_contains(struct segment outer, struct segment inner)
{
    const char *want = outer.text, *at = inner.text, *after_wildcard = NULL, *retry = NULL;
    while (at < inner.end) {
        if (want < outer.end && *want == ANY) {
            after_wildcard = ++want;
            retry = at;
        } else if (want < outer.end && *want == *at) {
            want++;
            at++;
        } else if (after_wildcard != NULL) {
            want = after_wildcard;
            at = ++retry;
        } else {
            return false;
        }
    }
    return want + (want < outer.end && *want == ANY) == outer.end;
}

static char *put_segment(char *to, struct segment segment)
{
    return mempcpy(to, segment.text, (size_t)(segment.end - segment.text));
}

/*
 * Joins `a` up to its first wildcard with `b` from its first wildcard on. Returns NULL unless both segments contain the
 * result.
 */
static char *put_spliced(char *to, struct segment a, struct segment b)
{
    const char *in_a = memchr(a.text, ANY, (size_t)(a.end - a.text));
    const char *in_b = memchr(b.text, ANY, (size_t)(b.end - b.text));
    if (in_a == NULL || in_b == NULL)
        return NULL;
    char *end = put_segment(put_segment(to, (struct segment){a.text, in_a}), (struct segment){in_b, b.end});
    const struct segment spliced = {to, end};
    return segment_contains(a, spliced) && segment_contains(b, spliced) ? end : NULL;
}

/* Returns NULL if they have no name in common. */
static char *put_common(char *to, struct segment a, struct segment b)
{
    if (segment_contains(a, b))
        return put_segment(to, b);
    if (segment_contains(b, a))
        return put_segment(to, a);
    char *end = put_spliced(to, a, b);
    return end != NULL ? end : put_spliced(to, b, a);
}

/* ---- Comparing ---- */

/* Settles most comparisons: the two differ before either has a wildcard. */
static bool begin_differently(const char *a, const char *b)
{
    while (*a == *b && *a != ANY && *a != '\0') {
        a++;
        b++;
    }
    return *a != *b && *a != ANY && *b != ANY;
}

bool region_contains(const char *outer, const char *inner)
{
    if (begin_differently(outer, inner))
        return false;
    for (;;) {
        const struct segment a = segment_at(outer), b = segment_at(inner);
        if (!segment_contains(a, b))
            return false;
        if (*a.end != '/' || *b.end != '/')
            return *a.end == DEEPER || *a.end == *b.end;
        outer = a.end + 1;
        inner = b.end + 1;
    }
}

/* `to` has room for both. */
static bool put_intersection(char *to, const char *a, const char *b)
{
    for (;;) {
        const struct segment x = segment_at(a), y = segment_at(b);
        if ((to = put_common(to, x, y)) == NULL)
            return false;
        if (*x.end != '/' || *y.end != '/') {
            const char *rest = *x.end == DEEPER ? y.end : x.end;
            memcpy(to, rest, strlen(rest) + 1);
            return *x.end == DEEPER || *y.end == DEEPER || *x.end == *y.end;
        }
        *to++ = '/';
        a = x.end + 1;
        b = y.end + 1;
    }
}

const char *region_intersect(struct arena *arena, const char *a, const char *b)
{
    if (a == NULL || b == NULL || begin_differently(a, b))
        return NULL;
    if (region_contains(a, b))
        return b;
    if (region_contains(b, a))
        return a;
    char *room = must_have(malloc(strlen(a) + strlen(b) + 1)); /* most pairs have nothing in common */
    const char *common = put_intersection(room, a, b) ? arena_strdup(arena, room) : NULL;
    free(room);
    return common;
}

const char *region_with_names(struct arena *arena, const struct acl_place *mount, struct route_region from,
                              struct route_region to)
{
    const struct route_names given = route_names_of(from.route, from.region + mount->mount_len);
    struct route_names names = route_names_of(to.route, to.region + mount->mount_len);
    for (struct route_name *name = names.items; name < names.items + names.n; name++)
        if (route_names_find(&given, name) != NULL)
            *name = *route_names_find(&given, name);
    char *region = arena_join(arena, mount->path, route_path_with(arena, to.route, &names), NULL);
    return region_intersect(arena, normalize(region), to.region);
}

const char *region_format(struct arena *arena, const char *region)
{
    char *text = arena_strdup(arena, region), *rest = strstr(text, REGION_REST);
    if (rest != NULL)
        memcpy(rest, "*", 2);
    for (char *at = text; (at = strchr(at, ANY)) != NULL;)
        *at = '+';
    return text;
}
