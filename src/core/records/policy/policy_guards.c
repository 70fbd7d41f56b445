/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy_guards.c — finds the denials and control groups that apply to a path although another rule wins there.
 *
 * A guard that lies wholly inside a grant beats it. A guard that can match nothing as written is read as it was meant:
 * with a wildcard for an inner '*', without its last slash, in lower case, or below the mount's implied segment. The
 * first three readings are indexed with the ACL, and the path's routes then say whether they apply.
 */
#include <string.h>

#include "base/buf.h"
#include "core/engine/internal.h"
#include "core/engine/router.h"
#include "core/engine/second_paths.h"
#include "core/records/policy/policy_sample.h"

/* ---- Indexing ---- */

static void set_text(struct rule_pattern *pattern, const char *text)
{
    pattern->text = text;
    pattern->len = strlen(text);
    pattern_find_wildcards(pattern);
}

/* Each of these changes the pattern, or returns false if it does not apply. */

static bool read_inner_stars(struct arena *arena, struct rule_pattern *pattern)
{
    if (strchr(pattern->text, '*') == NULL || pattern->is_filled)
        return false;
    char *text = arena_strdup(arena, pattern->text);
    for (char *at = text; (at = strchr(at, '*')) != NULL; at++)
        if ((at == text || at[-1] == '/') && at[1] == '/')
            *at = '+';
    pattern->has_globs = strchr(text, '*') != NULL;
    set_text(pattern, text);
    return true;
}

static bool read_without_slash(struct arena *arena, struct rule_pattern *pattern)
{
    if (pattern->is_prefix || pattern->len == 0 || pattern->text[pattern->len - 1] != '/')
        return false;
    set_text(pattern, arena_strndup(arena, pattern->text, pattern->len - 1));
    return true;
}

static bool read_in_lower_case(struct arena *arena, struct rule_pattern *pattern)
{
    if (strpbrk(pattern->text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == NULL)
        return false;
    pattern->text = arena_lower(arena, pattern->text);
    return true;
}

/* Appends a changed copy of each reading so far to which the change applies. Returns how many that were. */
static size_t add_readings(struct buf *readings, struct arena *arena,
                           bool (*change)(struct arena *, struct rule_pattern *))
{
    size_t n = readings->len / sizeof(struct acl_rule);
    for (size_t i = 0; i < n; i++) {
        struct acl_rule reading = ((const struct acl_rule *)readings->data)[i];
        if (change(arena, &reading.pattern))
            buf_put(readings, &reading, sizeof reading);
    }
    return readings->len / sizeof(struct acl_rule) - n;
}

void guards_build(struct guards *guards, struct arena *arena, const struct acl_rule *rules, size_t n)
{
    struct buf readings = BUF_INIT;
    for (size_t i = 0; i < n; i++) {
        struct acl_rule reading = rules[i];
        reading.written = &rules[i];
        if (rule_is_guard(&reading))
            buf_put(&readings, &reading, sizeof reading);
    }
    if (readings.len == 0)
        return;
    add_readings(&readings, arena, read_inner_stars);
    add_readings(&readings, arena, read_without_slash);
    guards->n_folded = add_readings(&readings, arena, read_in_lower_case);
    guards->n = readings.len / sizeof *guards->readings;
    guards->readings = arena_dup(arena, readings.data, readings.len);
    matcher_build(&guards->matcher, arena, guards->readings, guards->n - guards->n_folded);
    matcher_build(&guards->folded, arena, guards->readings + guards->n - guards->n_folded, guards->n_folded);
    buf_close(&readings);
}

/* ---- Which readings apply ---- */

struct search {
    struct arena *arena;
    const struct acl_place *place;
    bool as_list;
    rule_test *test;
    void *arg;
};

static const struct route *implied_route(const struct acl_place *place)
{
    for (const struct route *route = place->routes; route != NULL && route->path != NULL; route++)
        if (route->flags & ROUTE_IMPLIED)
            return route;
    return NULL;
}

/* The part of a pattern behind as many segments as the mount has, or NULL if it has no more. */
static const char *behind_mount(const struct acl_place *place, const char *text)
{
    for (size_t i = 0; text != NULL && i < place->mount_len; i++)
        if (place->path[i] == '/' && (text = strchr(text, '/')) != NULL)
            text++;
    return text != NULL && *text != '\0' ? text : NULL;
}

/* Where a mount has an implied segment, a '+' in its place and before a name is also read as the path's own segment. */
static bool try_on_route(const struct acl_rule *reading, const struct search *search)
{
    const struct acl_place *place = search->place;
    const char *text = reading->pattern.text, *own = place->path + place->mount_len;
    const char *below = reading->pattern.kind == RULE_SEGMENTS ? behind_mount(place, text) : NULL;
    if (below == NULL || strncmp(below, "+/", 2) != 0 || below[strspn(below, "+/")] == '\0' ||
        implied_route(place) == NULL)
        return false;
    struct acl_rule *narrowed = arena_dup(search->arena, reading, sizeof *reading);
    set_text(&narrowed->pattern, arena_printf(search->arena, "%.*s%.*s%s", (int)(below - text), text,
                                              (int)strcspn(own, "/"), own, below + 1));
    return search->test(narrowed, search->arg);
}

/* With its slash, a rule is for the listing of that directory, if there is such a thing. */
static bool may_lose_slash(const struct search *search)
{
    const struct acl_place *place = search->place;
    const char *directory = arena_join(search->arena, place->path + place->mount_len, "/", NULL);
    const struct route *list = router_find(place->routes, directory, OP_LIST);
    return place->routes != NULL && (list == NULL || list->help == NULL);
}

/* A control group for a directory's name holds its listing only if it says so. */
static bool try_reading(const struct acl_rule *reading, void *arg)
{
    const struct search *search = arg;
    if (reading->pattern.len < reading->written->pattern.len && !may_lose_slash(search))
        return false;
    bool is_about_lists = reading->capabilities == CAP_DENY ||
                          (reading->capabilities & reading->limits.controlled & (CAP_LIST | CAP_SCAN));
    if (search->as_list && !is_about_lists && !pattern_matches(&reading->pattern, search->place->path, false))
        return false;
    return search->test(reading, search->arg) || try_on_route(reading, search);
}

/* Only the names below the mount are folded. */
static bool try_folded(const struct acl_rule *reading, void *arg)
{
    const struct search *search = arg;
    const struct acl_place *place = search->place;
    const char *mount = arena_strndup(search->arena, place->path, place->mount_len);
    if (!route_has_path(place->routes, sample_for_router(search->arena, place->path + place->mount_len), ROUTE_FOLDS) ||
        !pattern_touches(&reading->written->pattern, mount))
        return false;
    struct acl_rule *folded = arena_dup(search->arena, reading, sizeof *reading);
    const char *written = arena_strndup(search->arena, reading->written->pattern.text, reading->pattern.len);
    if (strchr(written, '*') == NULL)
        folded->pattern.text = router_fold_path(search->arena, written, policy_count_segments(mount));
    return strcmp(folded->pattern.text, written) != 0 && try_reading(folded, arg);
}

static bool fits_a_route(struct arena *arena, const struct route *routes, const char *below)
{
    const char *directory = arena_join(arena, below, "/", NULL);
    for (const struct route *route = routes; route->path != NULL; route++) {
        const char *any = route->help != NULL ? route_path_with(arena, route, &(struct route_names){0}) : NULL;
        if (any != NULL && (sample_overlap(arena, below, any) != NULL || strcmp(directory, any) == 0))
            return true;
    }
    return false;
}

const char *guard_implied_path(struct arena *arena, const struct acl_place *place, const struct rule_pattern *pattern)
{
    const struct route *implied = implied_route(place);
    const char *below = implied != NULL ? behind_mount(place, pattern->text) : NULL;
    if (below == NULL ||
        fits_a_route(arena, place->routes, arena_join(arena, below, pattern->is_prefix ? "*" : "", NULL)))
        return NULL;
    return arena_printf(arena, "%.*s%.*s%s", (int)(below - pattern->text), pattern->text,
                        (int)strcspn(implied->path, "/") + 1, implied->path, below);
}

/* The reading matches the path without its implied segment. */
static bool try_implied(const struct acl_rule *reading, void *arg)
{
    const struct search *search = arg;
    const char *text = guard_implied_path(search->arena, search->place, &reading->pattern);
    if (text == NULL)
        return false;
    struct acl_rule *implied = arena_dup(search->arena, reading, sizeof *reading);
    set_text(&implied->pattern, text);
    return search->test(implied, search->arg);
}

static bool any_implied(const struct guards *guards, struct search *search)
{
    const struct route *implied = implied_route(search->place);
    const char *below = search->place->path + search->place->mount_len;
    size_t len = implied != NULL ? strcspn(implied->path, "/") + 1 : 0;
    if (implied == NULL || strncmp(below, implied->path, len) != 0)
        return false;
    const char *path = acl_place_at(search->arena, search->place, below + len).path;
    return matcher_any(&guards->matcher, path, false, try_implied, search);
}

bool guards_any(const struct guards *guards, struct arena *arena, const struct acl_place *place, bool as_list,
                rule_test *test, void *arg)
{
    struct search search = {arena, place, as_list, test, arg};
    if (guards->n == 0)
        return false;
    if (matcher_any(&guards->matcher, place->path, as_list, try_reading, &search) || any_implied(guards, &search))
        return true;
    return guards->n_folded > 0 && place->routes != NULL && !place->keeps_case &&
           matcher_any(&guards->folded, arena_lower(arena, place->path), as_list, try_folded, &search);
}

/* ---- Against other rules ---- */

bool guard_beats(const struct acl_rule *reading, const struct acl_rule *winner)
{
    const struct rule_pattern *written = &reading->written->pattern;
    bool has_competed = reading->pattern.text == written->text && !reading->is_shadowed;
    if (!reading->is_shadowed && written->is_prefix == winner->pattern.is_prefix &&
        strcmp(written->text, winner->pattern.text) == 0)
        return false;
    if (pattern_contains(written, &winner->pattern) && matcher_better(reading->written, winner) == winner)
        return false;
    return pattern_contains(&winner->pattern, &reading->pattern) ||
           (!has_competed && matcher_better(winner, reading) == reading);
}

struct lifting {
    const struct acl_rule *reading;
    unsigned capability;
};

static bool lifts(const struct acl_rule *rule, void *arg)
{
    const struct lifting *lifting = arg;
    const struct acl_rule *reading = lifting->reading;
    return (rule->capabilities & lifting->capability) != 0 && pattern_contains(&reading->pattern, &rule->pattern) &&
           matcher_better(reading, rule) == rule;
}

bool guard_is_lifted(const struct acl_rule *reading, const struct matcher *matcher, const char *path,
                     unsigned capability)
{
    struct lifting lifting = {reading, capability};
    return matcher_any(matcher, path, (capability & (CAP_LIST | CAP_SCAN)) != 0, lifts, &lifting);
}
