/* SPDX-License-Identifier: Apache-2.0 */
/* router_names.c — routes a request, and normalises the names in its path. */
#include <string.h>

#include "core/engine/internal.h"
#include "core/engine/router.h"

bool router_folds(struct request *req)
{
    if (!has_flag(req, ROUTE_FOLDS))
        return false;
    return req->mount->engine->keeps_case == NULL || !req->mount->engine->keeps_case(req);
}

const char *router_normalise(struct request *req, const char *path)
{
    size_t len = strlen(path);
    if (has_flag(req, ROUTE_TRIMS) && len > 0 && path[len - 1] == '/')
        path = arena_strndup(&req->arena, path, len - 1);
    return router_folds(req) ? arena_lower(&req->arena, path) : path;
}

int router_route(struct request *req, enum operation operation)
{
    int rc = router_match(request_routes(req), req->mount_relative, operation, &req->route, &req->captures);
    if (rc != OK || !has_flag(req, ROUTE_FOLDS | ROUTE_TRIMS))
        return rc;
    router_fits(req->route->path, router_normalise(req, req->mount_relative), req->captures);
    return OK;
}

const char *capture_as_sent(struct request *req, const char *name)
{
    json_t *captures = json_object();
    request_own(req, captures);
    router_fits(req->route->path, req->mount_relative, captures);
    return json_string_value(json_object_get(captures, name));
}
