/* SPDX-License-Identifier: Apache-2.0 */
#include "cli_hooks.h"

#include <string.h>

#include "base/json.h"
#include "base/str.h"
#include "builtin.h"
#include "core/engine/internal.h"
#include "core/engine/router.h"
#include "core/engine/second_paths.h"
#include "core/records/policy_advice/policy_carried.h"

/* Takes the type as clients see it. NULL for a plugin. */
static const struct route *routes_of_type(const char *type, const char *mount)
{
    enum engine_kind kind =
        str_starts_with(mount, "auth/") || strstr(mount, "/auth/") != NULL ? ENGINE_AUTH : ENGINE_SECRET;
    type += str_starts_with(type, "ns_") ? strlen("ns_") : 0;
    for (const struct engine *const *engine = builtin_engines; *engine != NULL; engine++)
        if (strcmp((*engine)->type, type) == 0 && ((*engine)->kind == kind || (*engine)->kind == ENGINE_SYSTEM))
            return (*engine)->routes;
    return NULL;
}

static const struct route *find_route(const struct route *routes, const char *path, const char *operation)
{
    for (enum operation each = OP_READ; each <= OP_DELETE; each++)
        if (strcmp(operation_name(each), operation) == 0)
            return router_find(routes, path, each);
    return NULL;
}

static json_t *first_paths(const char *mount_type, const char *mount, const char *path, const char *operation)
{
    const struct route *routes = routes_of_type(mount_type, mount), *route = find_route(routes, path, operation);
    const struct route *rows[FIRST_PATHS_MAX];
    json_t *paths = json_array();
    struct arena arena;
    arena_init(&arena);
    for (size_t n = route != NULL ? route_first_paths(routes, route, rows) : 0; n > 0; n--) {
        const char *folded = route->flags & ROUTE_FOLDS ? arena_lower(&arena, path) : path;
        const struct route_names names = route_names_of(route, folded);
        json_array_append_new(paths, json_string(route_path_with(&arena, rows[n - 1], &names)));
    }
    arena_close(&arena);
    return paths;
}

static json_t *carried_rules(const char *policy, json_t *mounts, bool is_beside_wide)
{
    struct acl_place *places = must_have(calloc(json_object_size(mounts) + 1, sizeof *places));
    const char *path;
    json_t *type;
    size_t n = 0;
    json_object_foreach(mounts, path, type)
        places[n++] = (struct acl_place){path, strlen(path), routes_of_type(json_string_value(type), path)};
    json_t *rules = policy_carried_rules(policy, places, n, is_beside_wide);
    free(places);
    return rules;
}

/* The mounts that every namespace has at the same path. */
static const struct fixed_mount {
    const char *path, *type;
} fixed_mounts[] = {
    {"sys/", "system"}, {"identity/", "identity"}, {"auth/token/", "token"}, {"cubbyhole/", "cubbyhole"}, {0}};

static const struct fixed_mount *fixed_mount_of(const char *path)
{
    for (const struct fixed_mount *mount = fixed_mounts; mount->path != NULL; mount++)
        if (str_starts_with(path, mount->path))
            return mount;
    return NULL;
}

static bool needs_sudo_at(const struct fixed_mount *mount, const char *path)
{
    return route_has_path(routes_of_type(mount->type, mount->path), path + strlen(mount->path), ROUTE_SUDO);
}

/*
 * Returns a route of any engine that fits, one that needs sudo first; or NULL. A catch-all route is skipped, because it
 * fits every path.
 */
static const struct route *route_of_any_engine(enum engine_kind kind, const char *path, const char *operation)
{
    const struct route *found = NULL;
    for (const struct engine *const *engine = builtin_engines; *engine != NULL; engine++) {
        const struct route *route = (*engine)->kind == kind ? find_route((*engine)->routes, path, operation) : NULL;
        if (route != NULL && route->path[0] != '*' && (found == NULL || (route->flags & ROUTE_SUDO)))
            found = route;
    }
    return found;
}

/* The server is not asked, so the mount is taken to end at the first segment after which a route fits. */
static bool needs_sudo(const char *path, const char *operation)
{
    const struct fixed_mount *mount = fixed_mount_of(path);
    if (mount != NULL)
        return needs_sudo_at(mount, path);
    enum engine_kind kind = str_starts_with(path, "auth/") ? ENGINE_AUTH : ENGINE_SECRET;
    for (const char *slash = strchr(path, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        if ((mount = fixed_mount_of(slash + 1)) != NULL)
            return needs_sudo_at(mount, slash + 1);
        const struct route *route = route_of_any_engine(kind, slash + 1, operation);
        if (route != NULL)
            return (route->flags & ROUTE_SUDO) != 0;
    }
    return false;
}

const struct cli_hooks builtin_cli_hooks = {first_paths, carried_rules, needs_sudo};
