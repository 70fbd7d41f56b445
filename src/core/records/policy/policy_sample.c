/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/policy/policy_sample.h"

#include <string.h>

#include "base/str.h"
#include "core/engine/router.h"
#include "core/engine/second_paths.h"

#define OVERLAP_WORK 16

const char *sample_of_rule(struct arena *arena, const struct rule_pattern *pattern)
{
    return pattern->is_prefix ? arena_join(arena, pattern->text, "*", NULL) : pattern->text;
}

/* The first segment of a pattern. */
struct segment {
    const char *text;
    size_t len;   /* without a final '*' */
    bool is_open; /* it ends the pattern with a '*' */
    bool is_plus;
};

static struct segment segment_at(const char *text)
{
    size_t len = strcspn(text, "/");
    bool is_open = len > 0 && text[len - 1] == '*' && text[len] == '\0';
    return (struct segment){text, len - is_open, is_open, len == 1 && *text == '+'};
}

/* Whether `a` matches every name that `b` does. */
static bool covers(struct segment a, struct segment b)
{
    if (a.is_plus || (a.is_open && a.len == 0))
        return true;
    bool may_fit = a.is_open ? b.len >= a.len : b.len == a.len && !b.is_open;
    return may_fit && !b.is_plus && memcmp(a.text, b.text, a.len) == 0;
}

/* Appends the narrower segment. Returns NULL if they match no common name. */
static char *put_narrower(char *to, struct segment a, struct segment b)
{
    if (!covers(a, b) && !covers(b, a))
        return NULL;
    bool takes_b = covers(a, b) && !(a.is_plus && b.is_open && b.len == 0);
    const struct segment narrower = takes_b && !(a.is_open && b.is_open && a.len == b.len) ? b : a;
    return mempcpy(to, narrower.text, narrower.len + narrower.is_open);
}

const char *sample_overlap(struct arena *arena, const char *a, const char *b)
{
    char *path = arena_alloc(arena, strlen(a) + strlen(b) + 1), *to = path;
    for (;; a++, b++) {
        const struct segment x = segment_at(a), y = segment_at(b);
        if ((to = put_narrower(to, x, y)) == NULL)
            return NULL;
        a += x.len + x.is_open;
        b += y.len + y.is_open;
        if (*a == '\0' || *b == '\0') {
            bool may_go_on = *a == *b || (*a == '\0' ? x.is_open : y.is_open);
            const char *rest = *a == '\0' ? b : a;
            memcpy(to, rest, strlen(rest) + 1);
            return may_go_on ? path : NULL;
        }
        *to++ = '/';
    }
}

const char *sample_for_router(struct arena *arena, const char *sample)
{
    char *path = arena_strdup(arena, sample);
    for (char *at = path; (at = strpbrk(at, "+*{}")) != NULL;)
        *at = 'x';
    return path;
}

const char *sample_on_route(struct arena *arena, const char *sample, const struct acl_place *mount,
                            const struct route *route)
{
    const struct acl_place any = acl_place_at(arena, mount, route_path_with(arena, route, &(struct route_names){0}));
    const char *path = sample_overlap(arena, sample, any.path);
    if (path == NULL && strncmp(sample, any.path, mount->mount_len) == 0) /* a name with slashes, before a tail */
        path = sample;
    return path != NULL && sample_has_route(arena, path + mount->mount_len, mount->routes, route) ? path : NULL;
}

struct acl_place sample_place(const struct acl_place *mounts, size_t n_mounts, const char *sample)
{
    for (const struct acl_place *mount = mounts; mount < mounts + n_mounts; mount++)
        if (str_starts_with(sample, mount->path))
            return (struct acl_place){sample, mount->mount_len, mount->routes, mount->keeps_case};
    return (struct acl_place){sample};
}

const struct route *sample_route(struct arena *arena, struct acl_place place, unsigned capability)
{
    place.path = sample_for_router(arena, place.path);
    return acl_place_route(&place, capability);
}

bool sample_has_route(struct arena *arena, const char *below, const struct route *routes, const struct route *route)
{
    return router_find(routes, sample_for_router(arena, below), route->operation) == route;
}

/* Returns the number of rows that it has compared. */
static size_t add_second_paths(struct arena *arena, const struct acl_place *first, const struct route *route,
                               json_t *samples, json_t *value)
{
    const struct route_names names = route_names_of(route, first->path + first->mount_len);
    const struct route *second = first->routes;
    for (; second->path != NULL; second++) {
        if (!route_is_second_path(first->routes, second, route))
            continue;
        const struct acl_place place = acl_place_at(arena, first, route_path_with(arena, second, &names));
        json_object_set_nocheck(samples, place.path, value);
    }
    return (size_t)(second - first->routes);
}

size_t sample_add_reached(struct arena *arena, const struct acl_place *mount, const struct rule_pattern *pattern,
                          json_t *samples, json_t *value)
{
    size_t work = OVERLAP_WORK;
    if (mount->routes == NULL || !pattern_touches(pattern, arena_strndup(arena, mount->path, mount->mount_len)))
        return work;
    const char *implied = guard_implied_path(arena, mount, pattern);
    const char *sample =
        arena_join(arena, implied != NULL ? implied : pattern->text, pattern->is_prefix ? "*" : "", NULL);
    for (const struct route *route = mount->routes; route->path != NULL; route++, work += OVERLAP_WORK) {
        const struct acl_place first = {sample_on_route(arena, sample, mount, route), mount->mount_len, mount->routes};
        if (first.path != NULL && implied != NULL)
            json_object_set_nocheck(samples, first.path, value);
        if (first.path != NULL)
            work += add_second_paths(arena, &first, route, samples, value);
    }
    return work;
}
