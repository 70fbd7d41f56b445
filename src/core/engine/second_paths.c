/* SPDX-License-Identifier: Apache-2.0 */
#include "core/engine/second_paths.h"

#include <string.h>

#include "base/words.h"

/* Rows without help only return an error. */
static bool is_guarded(const struct route *route)
{
    return route->help != NULL && !(route->flags & ROUTE_UNAUTH) && route->path[0] != '\0';
}

static bool has_capture(const struct route *route)
{
    return strpbrk(route->path, ":@*") != NULL;
}

static bool share_handler(const struct route *a, const struct route *b)
{
    const char *variant_a = a->variant != NULL ? a->variant : "", *variant_b = b->variant != NULL ? b->variant : "";
    if (a->handler != b->handler || a->records != b->records || strcmp(variant_a, variant_b) != 0)
        return false;
    /* The top directory is another one than any subdirectory. */
    return !(operation_lists(a->operation) || operation_lists(b->operation)) || has_capture(a) == has_capture(b);
}

/* One write can stand in for another, but a read or a list only for its like. */
static bool is_declared_for(const struct route *second, const struct route *route)
{
    bool both_write = operation_writes(second->operation) && operation_writes(route->operation);
    return (both_write || second->operation == route->operation) && has_word(second->second_path_of, route->path);
}

bool route_is_second_path(const struct route *routes, const struct route *second, const struct route *route)
{
    if (second == route || !is_guarded(second) || !is_guarded(route))
        return false;
    if (share_handler(second, route))
        return true;
    for (const struct route *twin = routes; second->second_path_of != NULL && twin->path != NULL; twin++)
        if ((twin == route || share_handler(twin, route)) && is_declared_for(second, twin))
            return true;
    return false;
}
