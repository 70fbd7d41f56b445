/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>
#include <strings.h>

#include "base/json.h"
#include "base/str.h"
#include "core/engine/internal.h"
#include "core/engine/request.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "core/records/policy_advice/policy_scope_private.h"

#define AREAS_MAX 1000

json_t *scope_format(const struct scope *scope, struct arena *arena, const char *region)
{
    return json_string(region_format(arena, region + strlen(scope->req->namespace->path)));
}

static const char *shown(const struct scope *scope, const char *region)
{
    return region_format(&scope->req->arena, region + strlen(scope->req->namespace->path));
}

/* Adds a sentence to the list of what the answer does not cover. Takes over the reference to it. */
static void leave_out(struct scope *scope, json_t *sentence)
{
    if (!json_list_has(scope->unknown, json_string_value(sentence)))
        json_array_append(scope->unknown, sentence);
    json_decref(sentence);
}

/* ---- Areas ---- */

static bool serves(const struct route *route, enum operation operation)
{
    bool both_write = (operation == OP_CREATE || operation == OP_UPDATE) &&
                      (route->operation == OP_CREATE || route->operation == OP_UPDATE);
    return route->help != NULL && (route->operation == operation || both_write);
}

static struct route_region whole_route(struct arena *arena, const struct area *area, const struct route *route)
{
    return (struct route_region){route, region_of_route(arena, area->mount, route)};
}

/* Adds the route `own` to the area, with those of its first paths that can have the same names. */
static void add_route(struct arena *arena, struct area *area, struct route_region own,
                      const struct route_region *firsts, size_t n)
{
    struct area_route route = {own, arena_alloc(arena, (n + 1) * sizeof *route.firsts), 0, area->routes};
    for (size_t i = 0; i < n; i++) {
        const char *region = region_with_names(arena, area->mount, own, firsts[i]);
        if (region != NULL)
            route.firsts[route.n_firsts++] = (struct route_region){firsts[i].route, region};
    }
    area->may_fold |= (own.route->flags & ROUTE_FOLDS) != 0;
    area->routes = arena_dup(arena, &route, sizeof route);
}

static void add_route_with_firsts(struct arena *arena, struct area *area, struct route_region own)
{
    const struct route *rows[FIRST_PATHS_MAX];
    struct route_region firsts[FIRST_PATHS_MAX];
    size_t n = route_first_paths(area->mount->routes, own.route, rows);
    for (size_t i = 0; i < n; i++)
        firsts[i] = whole_route(arena, area, rows[i]);
    add_route(arena, area, own, firsts, n);
}

static void find_routes(struct scope *scope, struct area *area)
{
    struct arena *arena = &scope->req->arena;
    const char *open = NULL;
    for (const struct route *route = area->mount->routes; route != NULL && route->path != NULL; route++) {
        const char *region = serves(route, area->operation)
                                 ? region_intersect(arena, area->region, region_of_route(arena, area->mount, route))
                                 : NULL;
        if (region != NULL && (route->flags & (ROUTE_UNAUTH | ROUTE_CHECKS_RIGHTS)))
            open = open != NULL ? open : region;
        if (region != NULL && !(route->flags & ROUTE_UNAUTH))
            add_route_with_firsts(arena, area, (struct route_region){route, region});
    }
    if (open != NULL)
        leave_out(scope, json_sprintf("Paths such as %s, which need no token or no rule.", shown(scope, open)));
}

static bool area_contains(const struct area *outer, const struct area *inner)
{
    return outer->operation == inner->operation && strcmp(outer->mount->path, inner->mount->path) == 0 &&
           region_contains(outer->region, inner->region);
}

/* Returns whether the area has endpoints. Of two areas that were asked about, one inside the other is dropped. */
static bool add_area(struct scope *scope, struct area area)
{
    struct area **link = &scope->areas;
    for (const struct area *other = scope->areas; other != NULL; other = other->next)
        if (area_contains(other, &area))
            return true;
    find_routes(scope, &area);
    if (area.routes == NULL && !area.is_unrouted)
        return false;
    while (*link != NULL)
        if (!area.is_second_path && area_contains(&area, *link))
            *link = (*link)->next;
        else
            link = &(*link)->next;
    *link = arena_dup(&scope->req->arena, &area, sizeof area);
    scope->n_areas++;
    return true;
}

static int check_size(const struct scope *scope)
{
    if (scope->n_areas <= AREAS_MAX)
        return OK;
    return fail(scope->req, ERR_INVALID,
                "the paths have more than %d combinations of an API folder and an operation: "
                "ask about fewer mounts or operations",
                AREAS_MAX);
}

/* ---- The paths of a question ---- */

static bool add_operations(struct scope *scope, struct area area, const char *path, bool is_folder)
{
    bool has_endpoints = false;
    for (area.operation = OP_READ; area.operation <= OP_DELETE; area.operation++) {
        const char *end = is_folder ? REGION_REST : operation_lists(area.operation) ? "/" : "";
        area.region = arena_join(&scope->req->arena, path, end, NULL);
        if (scope->operations & 1u << area.operation)
            has_endpoints |= add_area(scope, area);
    }
    return has_endpoints;
}

/* Whether the mount takes a path as the name of a secret, as kv 2 does with "prod/" for "data/prod/". */
static bool has_implied_segment(const struct acl_place *mount)
{
    for (const struct route *route = mount->routes; route != NULL && route->path != NULL; route++)
        if (route->flags & ROUTE_IMPLIED)
            return true;
    return false;
}

/* The length of the fixed start of a route such as "data/" and a name; 0 for other routes. */
static size_t fixed_length(const struct route *route)
{
    return route->help != NULL && strchr(route->path, '*') != NULL ? strcspn(route->path, "*") : 0;
}

static bool is_api_path(const struct acl_place *mount, const char *below)
{
    for (const struct route *route = mount->routes; route->path != NULL; route++)
        if (fixed_length(route) > 0 && strncmp(route->path, below, fixed_length(route)) == 0)
            return true;
    return false;
}

/* Adds the secret's path below each route that takes a name. Returns whether any of them has an endpoint. */
static bool add_secrets(struct scope *scope, struct area area, const char *name, bool is_folder)
{
    bool has_endpoints = false;
    for (const struct route *route = area.mount->routes; route->path != NULL; route++) {
        int len = (int)fixed_length(route);
        const char *path = arena_printf(&scope->req->arena, "%s%.*s%s", area.mount->path, len, route->path, name);
        has_endpoints |= len > 0 && add_operations(scope, area, path, is_folder);
    }
    return has_endpoints;
}

static bool add_below_mount(struct scope *scope, struct area area, const char *below, bool is_folder)
{
    const struct acl_place *mount = area.mount;
    struct arena *arena = &scope->req->arena;
    if (!mount->keeps_case &&
        route_has_path(mount->routes, arena_join(arena, below, is_folder ? "x" : "", NULL), ROUTE_FOLDS))
        below = arena_lower(arena, below);
    const char *path = arena_join(arena, mount->path, below, NULL);
    bool has_endpoints = add_operations(scope, area, path, is_folder);
    if (below[0] == '\0' || !has_implied_segment(mount))
        return has_endpoints;
    if (!is_api_path(mount, below))
        return add_secrets(scope, area, below, is_folder) || has_endpoints;
    leave_out(scope, json_sprintf("The other API paths of the secrets at %s. To include them, ask about %s%s.",
                                  shown(scope, path), shown(scope, mount->path), strchr(below, '/') + 1));
    return has_endpoints;
}

static void add_in_mount(struct scope *scope, const char *namespace_path, struct acl_place mount, const char *below)
{
    struct arena *arena = &scope->req->arena;
    const struct area area = {.namespace_path = namespace_path,
                              .mount = arena_dup(arena, &mount, sizeof mount),
                              .is_unrouted = mount.routes == NULL};
    const char *path = shown(scope, arena_join(arena, mount.path, below, NULL));
    bool is_folder = below[0] == '\0' || below[strlen(below) - 1] == '/';
    if (!add_below_mount(scope, area, below, is_folder))
        leave_out(scope, json_sprintf("%s, where no endpoint that needs a token has these operations.", path));
    if (!is_folder)
        leave_out(scope, json_sprintf("What is below %s. For a folder, ask about %s/.", path, path));
}

/* Returns whether the path is in the mount, or the mount in the path. */
static bool add_if_mounted(struct scope *scope, struct request *there, const struct mount *mount, const char *path)
{
    struct arena *arena = &scope->req->arena;
    const char *namespace_path = arena_strdup(arena, there->namespace->path);
    const char *at = arena_join(arena, namespace_path, mount->path, NULL);
    size_t len = strlen(path);
    bool is_around = str_starts_with(at, path) && (len == 0 || path[len - 1] == '/' || at[len] == '/');
    if (!is_around && !str_starts_with(path, at))
        return false;
    struct acl_place place = acl_place_in(there, mount, at);
    place.mount_len = strlen(at);
    if (place.routes == NULL)
        leave_out(scope, json_sprintf("Which paths the plugin at %s has, and which of them need sudo or no token. Only "
                                      "the policies were evaluated.",
                                      shown(scope, at)));
    add_in_mount(scope, namespace_path, place, is_around ? "" : path + strlen(at));
    return true;
}

int scope_add(struct scope *scope, struct request *there, const char *path)
{
    bool is_mounted = false;
    int rc = OK;
    for (size_t i = 0; rc == OK && i < mount_table_count(there->mounts); i++) {
        is_mounted |= add_if_mounted(scope, there, mount_table_at(there->mounts, i), path);
        rc = check_size(scope);
    }
    if (rc != OK || is_mounted)
        return rc;
    const char *namespace_path = arena_strdup(&scope->req->arena, there->namespace->path);
    size_t len = strlen(namespace_path);
    leave_out(scope, json_sprintf("Nothing is mounted at %s. Only the policies were evaluated.", shown(scope, path)));
    add_in_mount(scope, namespace_path, (struct acl_place){namespace_path, len}, path + len);
    return check_size(scope);
}

/* ---- Second paths ---- */

/* A route that does not tell a create from an update needs `update` for both, so it is its own second path. */
static void add_second_paths(struct scope *scope, const struct area *first, struct route_region own)
{
    struct arena *arena = &scope->req->arena;
    const struct route *routes = first->mount->routes;
    for (const struct route *second = routes; second->path != NULL; second++) {
        if (second != own.route && !route_is_second_path(routes, second, own.route))
            continue;
        bool creates = first->operation == OP_CREATE && own.route->exists != NULL && second->exists != NULL;
        const struct area area = {region_with_names(arena, first->mount, own, whole_route(arena, first, second)),
                                  creates ? OP_CREATE : second->operation, first->namespace_path, first->mount,
                                  .is_second_path = second != own.route};
        if (area.region != NULL && (second != own.route || first->operation == OP_CREATE))
            add_area(scope, area);
    }
}

/* ---- Which rules matter ---- */

/* A rule for a directory's name counts for its listing, so a head has no last slash. */
static void add_head(json_t *heads, const char *region)
{
    size_t len = strcspn(region, REGION_ANY);
    json_object_setn_new(heads, region, len - (len > 0 && region[len - 1] == '/'), json_true());
}

/* A guard also counts if it lacks the implied segment. */
static void add_heads(json_t *heads, struct arena *arena, const struct acl_place *mount, const char *region)
{
    const char *slash = strchr(region + mount->mount_len, '/');
    add_head(heads, region);
    if (slash != NULL && has_implied_segment(mount))
        add_head(heads, arena_join(arena, mount->path, slash + 1, NULL));
}

/* Returns a new set of the areas' heads: the start of each region, up to its first wildcard. */
static json_t *find_heads(struct arena *arena, const struct area *areas)
{
    json_t *heads = json_object();
    for (const struct area *area = areas; area != NULL; area = area->next) {
        add_heads(heads, arena, area->mount, area->region);
        for (const struct area_route *route = area->routes; route != NULL; route = route->next)
            for (size_t i = 0; i < route->n_firsts; i++)
                add_heads(heads, arena, area->mount, route->firsts[i].region);
    }
    return heads;
}

/*
 * A rule is near if its text up to the first wildcard or template begins with a head, or a head begins with that text.
 * Case is ignored, because some routes ignore it.
 */
bool scope_is_near(const struct scope *scope, const struct acl_rule *rule)
{
    const char *text = rule->pattern.text, *head;
    size_t fixed = strcspn(text, "+*{"), len;
    json_t *value;
    json_object_keylen_foreach(scope->heads, head, len, value)
        if (strncasecmp(head, text, len < fixed ? len : fixed) == 0)
            return true;
    return false;
}

int scope_finish(struct scope *scope)
{
    int rc = OK;
    for (const struct area *area = scope->areas; rc == OK && area != NULL; area = area->next) {
        for (const struct area_route *route = area->routes; route != NULL && !area->is_second_path; route = route->next)
            add_second_paths(scope, area, route->own);
        rc = check_size(scope);
    }
    scope->heads = find_heads(&scope->req->arena, scope->areas);
    request_own(scope->req, scope->heads);
    return rc;
}

struct scope scope_narrow(const struct scope *scope, struct arena *arena, const struct area *area, const char *region)
{
    struct area *part = arena_dup(arena, area, sizeof *area);
    part->region = region;
    part->routes = NULL;
    part->next = NULL;
    for (const struct area_route *route = area->routes; route != NULL; route = route->next) {
        const struct route_region own = {route->own.route, region_intersect(arena, region, route->own.region)};
        if (own.region != NULL)
            add_route(arena, part, own, route->firsts, route->n_firsts);
    }
    return (struct scope){scope->req, scope->operations, scope->unknown, part, 1, find_heads(arena, part)};
}

json_t *scope_paths(const struct scope *scope)
{
    json_t *paths = json_array();
    for (const struct area *area = scope->areas; area != NULL; area = area->next)
        json_array_append_new(paths, json_string(shown(scope, area->region)));
    json_t *sorted = json_list_sorted(paths);
    json_decref(paths);
    return sorted;
}
