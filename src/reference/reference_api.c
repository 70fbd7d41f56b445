/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>

#include "base/json.h"
#include "core/engine/second_paths.h"
#include "core/records/mount/mount.h"
#include "core/engine/field.h"
#include "core/pipeline/help/openapi.h"
#include "core/engine/request.h"
#include "reference/page.h"

#define REPEATED_FIELDS_MAX 8

static const char *method_of(enum operation operation)
{
    static const char *const methods[] = {
        [OP_READ] = "GET",    [OP_LIST] = "LIST",   [OP_SCAN] = "SCAN",     [OP_CREATE] = "POST",
        [OP_UPDATE] = "POST", [OP_PATCH] = "PATCH", [OP_DELETE] = "DELETE",
    };
    return methods[operation];
}

/* Returns the first documented route with this path, starting at `route`, or NULL. */
static const struct route *next_of(const struct route *route, const char *path)
{
    while (route->path != NULL && (route->help == NULL || strcmp(route->path, path) != 0))
        route++;
    return route->path != NULL ? route : NULL;
}

/* ---- One path ---- */

static void put_operation(struct buf *page, const struct route *route)
{
    buf_printf(page, "| `%s` | ", method_of(route->operation));
    page_put_plain(page, route->help);
    if (route->fields == list_fields)
        buf_puts(page, " [Long lists](../README.md#long-lists) can be read in parts.");
    if ((route->flags & ROUTE_SUDO) != 0)
        buf_puts(page, " Needs `sudo`.");
    if ((route->flags & ROUTE_UNAUTH) != 0)
        buf_puts(page, " Needs no token.");
    buf_puts(page, " |\n");
}

static void put_fields(struct buf *page, const struct field *fields)
{
    buf_puts(page, "| parameter | type | meaning |\n|---|---|---|\n");
    for (const struct field *field = fields; field->name != NULL; field++) {
        bool is_time = field->type == FIELD_DURATION || field->type == FIELD_SIGNED_DURATION;
        buf_printf(page, "| `%s` | %s | ", field->name, is_time ? "duration" : field_type_name(field->type));
        page_put_plain(page, field->help);
        buf_puts(page, " |\n");
    }
}

/* Whether an earlier route with the same path has the same parameters. */
static bool is_already_described(const struct route *first, const struct route *route)
{
    for (const struct route *other = first; other != route; other = next_of(other + 1, route->path))
        if (other->fields == route->fields && openapi_takes_fields(first, other))
            return true;
    return false;
}

/* Returns the engine's first route with the same parameters, or `route` itself if they are few enough to repeat. */
static const struct route *described_at(const struct route *routes, const struct route *route)
{
    size_t n = 0;
    while (route->fields[n].name != NULL)
        n++;
    for (const struct route *other = routes; other != route && n > REPEATED_FIELDS_MAX; other++)
        if (other->help != NULL && other->fields == route->fields &&
            openapi_takes_fields(next_of(routes, other->path), other))
            return other;
    return route;
}

static void put_fields_or_reference(struct buf *page, const char *mount, const struct route *route,
                                    const struct route *described)
{
    if (described == route) {
        buf_puts(page, ":\n\n");
        put_fields(page, route->fields);
        return;
    }
    buf_printf(page, ": the same as those of `%s %s", method_of(described->operation), mount);
    openapi_put_path(described->path, page);
    buf_puts(page, "`.\n");
}

static void put_parameters(struct buf *page, const char *mount, const struct route *routes, const struct route *route)
{
    const struct route *first = next_of(routes, route->path);
    const char *separator = "";
    if (route->fields == NULL || route->fields == list_fields || !openapi_takes_fields(first, route) ||
        is_already_described(first, route))
        return;
    buf_puts(page, "\nParameters of ");
    for (const struct route *other = route; other != NULL; other = next_of(other + 1, route->path)) {
        if (other->fields != route->fields || !openapi_takes_fields(first, other))
            continue;
        buf_printf(page, "%s`%s`", separator, method_of(other->operation));
        separator = ", ";
    }
    put_fields_or_reference(page, mount, route, described_at(routes, route));
}

/* Lists what else does the job of an operation, and so needs the same rule. */
static void put_second_paths(struct buf *page, const char *mount, const struct route *routes, const struct route *route)
{
    size_t n = 0;
    for (const struct route *second = routes; second->path != NULL; second++) {
        if (!route_is_second_path(routes, second, route))
            continue;
        if (n++ == 0)
            buf_printf(page, "\nSecond paths of `%s`:", method_of(route->operation));
        buf_printf(page, "%s `%s %s", n > 1 ? "," : "", method_of(second->operation), mount);
        openapi_put_path(second->path, page);
        buf_puts(page, "`");
    }
    if (n > 0)
        buf_puts(page, ".\n");
}

static void put_path(struct buf *page, const char *mount, const struct route *routes, const struct route *first)
{
    buf_printf(page, "\n### `%s", mount);
    openapi_put_path(first->path, page);
    buf_puts(page, "`\n\n| | |\n|---|---|\n");
    for (const struct route *route = first; route != NULL; route = next_of(route + 1, first->path))
        put_operation(page, route);
    for (const struct route *route = first; route != NULL; route = next_of(route + 1, first->path))
        put_second_paths(page, mount, routes, route);
    for (const struct route *route = first; route != NULL; route = next_of(route + 1, first->path))
        put_parameters(page, mount, routes, route);
}

/* ---- All paths of an engine ---- */

static void put_routes(struct buf *page, const char *mount, const struct route *routes)
{
    for (const struct route *route = routes; route->path != NULL; route++)
        if (next_of(routes, route->path) == route)
            put_path(page, mount, routes, route);
}

/* Lists the routes of each version of a versioned engine, newest first. */
static void put_versions(struct buf *page, const struct engine *engine, const char *path)
{
    static const char *const versions[] = {"2", "1"};
    for (size_t i = 0; i < sizeof versions / sizeof versions[0]; i++) {
        struct mount mount = {.options = json_pack("{s:s}", "version", versions[i])};
        struct request req = {.mount = &mount};
        buf_printf(page, "\n## Version %s\n", versions[i]);
        put_routes(page, path, engine->routes_of(&req));
        json_decref(mount.options);
    }
}

static void put_unsupported(struct buf *page, const char *mount, const struct unsupported *rows)
{
    buf_puts(page,
             "\n## Refused parameters\n\n"
             "These parameters of Vault and OpenBao [get 400](../../using/settings.md#parameters-that-are-refused) "
             "unless they are empty or have their default.\n\n"
             "| paths | parameters | reason or alternative |\n|---|---|---|\n");
    for (const struct unsupported *row = rows; row->route != NULL; row++) {
        buf_printf(page, "| `%s%s` | ", mount, row->route);
        for (const char *const *name = row->names; *name != NULL; name++)
            buf_printf(page, "`%s`%s", *name, name[1] != NULL ? ", " : " | ");
        page_put_plain(page, row->advice);
        if (row->accepted != NULL) /* the first accepted value is the default */
            buf_printf(page, " (default: `%.*s`)", (int)strcspn(row->accepted, ","), row->accepted);
        buf_puts(page, " |\n");
    }
}

void reference_api(struct buf *page, const struct engine *engine, const char *mount, const char *manual)
{
    buf_printf(page,
               "# API: `%s`\n\n"
               "[The manual](%s) explains how to use it, and [the overview](../README.md#http-api) how to send "
               "requests.\n",
               mount, manual);
    if (engine->routes_of != NULL)
        put_versions(page, engine, mount);
    else
        put_routes(page, mount, engine->routes);
    if (engine->unsupported != NULL)
        put_unsupported(page, mount, engine->unsupported);
}
