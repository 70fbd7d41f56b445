/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy_carry.c — carries exceptions over to a request that a grant allows as it is written.
 *
 * An exception that is carved out of a grant also holds on that grant's other paths to the same thing. A guard that
 * spells out a name also beats a separate grant on such a path, unless that grant spells out as much of the name. So
 * does a narrower rule that is carved out of a grant, but only against the grants of its own policy.
 *
 * So the request's names are put into each first path of its route. If the rules restrict that path, and one of the two
 * sentences applies, the request gets the same restriction. A name that the request lacks could be any name.
 */
#include <string.h>

#include "base/str.h"
#include "core/engine/request.h"
#include "core/engine/router.h"
#include "core/engine/second_paths.h"
#include "core/records/policy/policy_beat.h"
#include "core/records/policy/policy_sample.h"

/* ---- How much of a name a rule spells out ---- */

/* Counts the characters of the name that the pattern has literally, and the slash or end behind such a character. */
static size_t spelled(const struct rule_pattern *pattern, const char *path, const struct route_name *name)
{
    const char *want = pattern->text, *end = want + pattern->len;
    for (size_t n = 0;; want++, path++) {
        size_t want_len = strcspn(want, "/"), len = strcspn(path, "/");
        bool is_last = want + want_len == end, is_literal = want_len != 1 || *want != '+';
        if (is_literal && want_len > 0 && path >= name->value && path < name->value + name->len)
            n += want_len + (is_last && pattern->is_prefix ? 0 : 1);
        want += want_len;
        path += len;
        if (is_last || *path == '\0')
            return n;
    }
}

/* A first path of a request, and the grant that allows the request's own path. */
struct comparison {
    const struct inquiry *second;
    struct inquiry first;
    const struct acl_rule *grant;
    unsigned job;                    /* any of these capabilities does the first path's job */
    const char *policy;              /* for is_own_exception() */
    const struct acl_rule *narrower; /* for is_carved_out_of() */
};

static struct route_names names_of(const struct inquiry *inquiry)
{
    return route_names_of(inquiry->route, inquiry->place.path + inquiry->place.mount_len);
}

/* Whether the request's path has names, and the grant spells out all of them in full. */
static bool grant_names_one_thing(const struct comparison *comparison, const struct route_names *names)
{
    for (const struct route_name *name = names->items; name < names->items + names->n; name++)
        if (spelled(&comparison->grant->pattern, comparison->second->place.path, name) <= name->len)
            return false;
    return names->n > 0;
}

static bool spells_more(const struct comparison *comparison, const struct rule_pattern *exception)
{
    const struct route_names names = names_of(&comparison->first), own_names = names_of(comparison->second);
    for (const struct route_name *name = names.items; name < names.items + names.n; name++) {
        const struct route_name *own = route_names_find(&own_names, name);
        size_t by_grant = own != NULL ? spelled(&comparison->grant->pattern, comparison->second->place.path, own)
                          : grant_names_one_thing(comparison, &own_names) ? SIZE_MAX
                                                                          : 0;
        if (spelled(exception, comparison->first.place.path, name) > by_grant)
            return true;
    }
    return false;
}

/* ---- Whether a restriction travels ---- */

static bool grant_reaches_first_path(const struct comparison *comparison)
{
    return pattern_matches(&comparison->grant->pattern, comparison->first.place.path, comparison->first.as_list);
}

static bool guard_travels(const struct acl_rule *reading, void *arg)
{
    const struct comparison *comparison = arg;
    const struct acl_rule *grant = comparison->grant;
    const struct acl_verdict verdict = verdict_of(reading, comparison->job, comparison->first.capability);
    if (verdict_is_free(&verdict))
        return false;
    if (reading->written == grant) /* what a rule controls is an exception to its other capabilities */
        return verdict.factors != NULL;
    bool is_carved_out = grant_reaches_first_path(comparison) &&
                         (guard_beats(reading, grant) || matcher_better(grant, reading) == reading);
    return is_carved_out || spells_more(comparison, &reading->pattern);
}

static bool is_carved_out_of(const struct acl_rule *wider, void *arg)
{
    const struct comparison *comparison = arg;
    for (const struct grant *grant = wider->grants; grant < wider->grants + wider->n_grants; grant++)
        if ((grant->capabilities & comparison->job) && strcmp(grant->policy, comparison->policy) == 0)
            return wider != comparison->narrower && rule_narrows(comparison->narrower, wider, comparison->job);
    return false;
}

/* A rule that lets its holder list a folder, such as identity/group, is not about what is in the folder. */
static bool is_for_listing(const struct comparison *comparison, const struct acl_rule *rule)
{
    const char *path = comparison->second->place.path;
    return rule->pattern.kind == RULE_EXACT && (rule->capabilities & CAP_LIST) && names_of(&comparison->first).n == 0 &&
           str_starts_with(path, rule->pattern.text) && path[rule->pattern.len] == '/';
}

/*
 * Whether the rule is carved out of the request's grant, or out of another grant of the same policy. In the latter case
 * it must spell out more of the name.
 */
static bool is_own_exception(const struct acl_rule *rule, void *arg)
{
    struct comparison *comparison = arg;
    const struct inquiry *first = &comparison->first;
    const struct acl_rule *grant = comparison->grant;
    if (rule->is_usual || (rule->capabilities & comparison->job) || !rule_is_from(rule, comparison->policy) ||
        is_for_listing(comparison, rule))
        return false;
    if ((grant->capabilities & comparison->job) && grant_reaches_first_path(comparison))
        return rule_narrows(rule, grant, comparison->job);
    comparison->narrower = rule;
    return spells_more(comparison, &rule->pattern) &&
           matcher_any(&first->acl->matcher, first->place.path, first->as_list, is_carved_out_of, comparison);
}

/* A narrower rule that is no guard counts only if each policy that grants the request has one. */
static bool narrower_rule_travels(struct comparison comparison)
{
    const struct inquiry *first = &comparison.first;
    const struct acl_rule *grant = comparison.grant;
    for (size_t i = 0; i < grant->n_grants; i++) {
        comparison.policy = grant->grants[i].policy;
        if ((grant->grants[i].capabilities & comparison.second->capability) &&
            !matcher_any(&first->acl->matcher, first->place.path, first->as_list, is_own_exception, &comparison))
            return false;
    }
    return true;
}

/* ---- First paths ---- */

/* What the rules say on the first path itself. Where they say nothing, its verdict is free. */
static struct acl_verdict verdict_on_first_path(const struct comparison *comparison)
{
    const struct inquiry *first = &comparison->first;
    const struct acl_closure *closure = closure_find(first->acl, first->place.path, first->as_list);
    if (closure != NULL)
        return (struct acl_verdict){.reason = ACL_TEMPLATE, .closure = closure};
    const struct acl_rule *winner = matcher_find(&first->acl->matcher, first->place.path, first->as_list);
    struct acl_verdict verdict = {ACL_ALLOWED};
    if (winner != NULL)
        verdict = verdict_of(winner, comparison->job, first->capability);
    if (verdict.reason == ACL_ALLOWED)
        apply_same_path(first, comparison->job, &verdict);
    return verdict;
}

/* A move lifts no exception that also holds at the new place, such as one that begins with a '+'. */
static bool follows_move(struct comparison comparison)
{
    const struct acl_job *job = comparison.second->job;
    struct acl_place *place = &comparison.first.place;
    size_t len = strcspn(job->path, "*"), new_len = strcspn(job->moved_to, "*");
    const char *path = arena_printf(comparison.first.arena, "%.*s%s", (int)new_len, job->moved_to, place->path + len);
    place->mount_len = len == place->mount_len ? new_len : place->mount_len;
    place->path = path;
    return verdict_on_first_path(&comparison).reason != ACL_ALLOWED;
}

/* To a move, the mount's path is the name: any guard that it would leave behind holds, whichever grant allows it. */
static bool travels(struct comparison comparison, const struct acl_verdict *other)
{
    const struct inquiry *first = &comparison.first;
    bool is_move = comparison.second->job != NULL && comparison.second->job->moved_to != NULL;
    if (is_move && follows_move(comparison))
        return false;
    return other->closure != NULL || (is_move && rule_is_guard(other->rule)) || narrower_rule_travels(comparison) ||
           guards_any(&first->acl->guards, first->arena, &first->place, first->as_list, guard_travels, &comparison);
}

static void compare_at(struct comparison comparison, const char *path, struct acl_verdict *verdict)
{
    struct inquiry *first = &comparison.first;
    struct arena *arena = first->arena;
    if (path == NULL || !sample_has_route(arena, path + first->place.mount_len, first->place.routes, first->route))
        return;
    if ((first->route->flags & ROUTE_FOLDS) && !first->place.keeps_case)
        path = acl_place_at(arena, &first->place, arena_lower(arena, path + first->place.mount_len)).path;
    first->place.path = path;
    struct acl_verdict other = verdict_on_first_path(&comparison);
    if (verdict_is_free(&other) || !travels(comparison, &other))
        return;
    other.carry.first_path = path;
    other.carry.first_operation = first->capability == CAP_CREATE ? OP_CREATE : first->route->operation;
    verdict_restrict(comparison.second, other, first->capability, verdict);
}

/* Takes the names that the request lacks from the rule, as it is written and as a guard may be meant. */
static void compare_at_names_of(const struct comparison *comparison, const struct acl_rule *rule,
                                struct acl_verdict *verdict)
{
    struct arena *arena = comparison->first.arena;
    const struct acl_place *place = &comparison->first.place;
    struct rule_pattern pattern = rule->pattern;
    const char *implied = rule_is_guard(rule) ? guard_implied_path(arena, place, &pattern) : NULL;
    if (implied != NULL)
        pattern.text = implied;
    compare_at(*comparison, sample_overlap(arena, sample_of_rule(arena, &pattern), place->path), verdict);
}

/* The request lacks a name, so this tries the names of each rule in turn. */
static void compare_at_any_name(const struct comparison *comparison, struct acl_verdict *verdict)
{
    const struct acl *acl = comparison->first.acl;
    struct arena *arena = comparison->first.arena;
    const char *path = comparison->first.place.path,
               *mount = arena_strndup(arena, path, comparison->first.place.mount_len);
    for (size_t i = 0; i < acl->n_rules + acl->guards.n && verdict->reason == ACL_ALLOWED; i++) {
        const struct acl_rule *rule = i < acl->n_rules ? &acl->rules[i] : &acl->guards.readings[i - acl->n_rules];
        if ((rule_is_guard(rule) ? i >= acl->n_rules : !rule->is_usual && !(rule->capabilities & comparison->job)) &&
            pattern_touches(&rule->pattern, mount))
            compare_at_names_of(comparison, rule, verdict);
    }
    for (size_t i = 0; i < acl->n_closures && verdict->reason == ACL_ALLOWED; i++)
        compare_at(*comparison, sample_overlap(arena, acl->closures[i].glob, path), verdict);
}

/* The capabilities that reach the row's handler on its path. An update can do whatever a patch does. */
static unsigned job_of(const struct route *routes, const struct route *route)
{
    unsigned job = route->operation == OP_PATCH ? CAP_UPDATE : 0;
    for (const struct route *twin = routes; twin->path != NULL; twin++)
        if (twin->handler == route->handler && strcmp(twin->path, route->path) == 0)
            job |= capability_for(twin->operation);
    return job;
}

static bool has_all_names(const struct route *route, const char *below, const struct route_names *names)
{
    const struct route_names wanted = route_names_of(route, below);
    for (size_t i = 0; i < wanted.n; i++)
        if (route_names_find(names, &wanted.items[i]) == NULL)
            return false;
    return true;
}

/* A name from outside the path counts only if the route's path could contain it too. */
static struct route_names names_for(const struct inquiry *inquiry, const struct route *route)
{
    struct route_names own = names_of(inquiry), all = own;
    inquiry_add_names(inquiry, &all);
    if (all.n == own.n)
        return own;
    const char *below = route_path_with(inquiry->arena, route, &all);
    return sample_has_route(inquiry->arena, below, inquiry->place.routes, route) ? all : own;
}

static void apply_first_path(const struct inquiry *inquiry, const struct route *route, const struct acl_rule *grant,
                             struct acl_verdict *verdict)
{
    struct arena *arena = inquiry->arena;
    const struct route_names names = names_for(inquiry, route);
    const char *below = route_path_with(arena, route, &names);
    bool creates = inquiry->capability == CAP_CREATE && route->exists != NULL;
    const struct comparison comparison = {
        .second = inquiry,
        .first = {inquiry->req, inquiry->acl, acl_place_at(arena, &inquiry->place, below), route,
                  creates ? CAP_CREATE : capability_for(route->operation), operation_lists(route->operation), arena},
        .grant = grant,
        .job = creates ? CAP_CREATE : job_of(inquiry->place.routes, route),
    };
    if (route == inquiry->route && strcmp(comparison.first.place.path, inquiry->place.path) == 0)
        return;
    if (has_all_names(route, below, &names))
        compare_at(comparison, comparison.first.place.path, verdict);
    else
        compare_at_any_name(&comparison, verdict);
}

/* Without guards and closures only a narrower rule of each granting policy can travel, and `default` has none that may.
 */
static bool may_any_travel(const struct inquiry *inquiry, const struct acl_rule *grant)
{
    if (inquiry->acl->guards.n > 0 || inquiry->acl->n_closures > 0)
        return true;
    for (const struct grant *one = grant->grants; one < grant->grants + grant->n_grants; one++)
        if ((one->capabilities & inquiry->capability) && strcmp(one->policy, "default") == 0)
            return false;
    return true;
}

/* The request's own route counts too: its first path is the one in which aliases have their usual spelling. */
static void apply_first_paths(const struct inquiry *inquiry, const struct acl_rule *grant, struct acl_verdict *verdict)
{
    const struct route *rows[FIRST_PATHS_MAX];
    const struct route *route = inquiry->route;
    size_t n = route != NULL ? route_first_paths(inquiry->place.routes, route, rows) : 0;
    for (size_t i = 0; i < n && verdict->reason == ACL_ALLOWED; i++)
        apply_first_path(inquiry, rows[i], grant, verdict);
    if (route != NULL && route_takes_alias(route) && verdict->reason == ACL_ALLOWED)
        apply_first_path(inquiry, route, grant, verdict);
}

static void apply_job_on_route(const struct inquiry *inquiry, const struct acl_place *place, const struct route *route,
                               const struct acl_rule *grant, struct acl_verdict *verdict)
{
    struct acl_place at = *place;
    unsigned capability = capability_for(route->operation);
    if (!(inquiry->job->capabilities & capability) || !route_is_guarded(route) ||
        (at.path = sample_on_route(inquiry->arena, place->path, place, route)) == NULL)
        return;
    const struct comparison comparison = {
        .second = inquiry,
        .first = {inquiry->req, inquiry->acl, at, route, capability, operation_lists(route->operation), inquiry->arena},
        .grant = grant,
        .job = job_of(place->routes, route),
    };
    if (strpbrk(at.path, "+*") == NULL)
        compare_at(comparison, at.path, verdict);
    else
        compare_at_any_name(&comparison, verdict);
}

/* Each route that the job's path fits is a first path. */
static void apply_job(const struct inquiry *inquiry, const struct acl_rule *grant, struct acl_verdict *verdict)
{
    for (const struct route *route = inquiry->job_place.routes;
         route != NULL && route->path != NULL && verdict->reason == ACL_ALLOWED; route++)
        apply_job_on_route(inquiry, &inquiry->job_place, route, grant, verdict);
}

/* A filtered list asks about each of its names, so only what the verdict needs stays in the request's arena. */
void apply_exceptions(struct inquiry inquiry, struct acl_verdict *verdict)
{
    const struct acl_rule *grant = verdict->rule;
    struct acl_carry *carry = &verdict->carry;
    struct arena scratch;
    arena_init(&scratch);
    inquiry.arena = &scratch;
    apply_same_path(&inquiry, inquiry.capability, verdict);
    if (may_any_travel(&inquiry, grant))
        apply_first_paths(&inquiry, grant, verdict);
    if (inquiry.job != NULL && inquiry.route != NULL)
        apply_job(&inquiry, grant, verdict);
    carry->read_as = carry->read_as != NULL ? arena_strdup(&inquiry.req->arena, carry->read_as) : NULL;
    carry->first_path = carry->first_path != NULL ? arena_strdup(&inquiry.req->arena, carry->first_path) : NULL;
    arena_close(&scratch);
}
