/* SPDX-License-Identifier: Apache-2.0 */
/*
 * request_secondary.c — the leader of a disaster recovery (DR) secondary serves only the routes that administer that
 * site.
 */
#include <string.h>

#include "base/json.h"
#include "core/context/core_private.h"
#include "core/engine/router.h"
#include "core/pipeline/request_private.h"

void request_take_epoch(struct request *req)
{
    uint64_t secondary_epoch = atomic_load(&req->core->secondary_epoch);
    req->pipeline->is_at_secondary = secondary_epoch != 0;
    req->epoch = secondary_epoch != 0 ? secondary_epoch : core_epoch(req->core);
}

/*
 * True if a secondary serves the request's route. Plugin mounts never qualify: fetching their routes would start the
 * plugin.
 */
static bool is_served(struct request *req)
{
    const struct mount *mount = req->mount;
    const struct route *route;
    json_t *captures;
    if (mount == NULL || mount->engine == NULL || mount->plugin != NULL || strlen(req->path) < strlen(mount->path))
        return false;
    if (req->operation == OP_HELP)
        return route_has_path(request_routes(req), req->path + strlen(mount->path), ROUTE_SECONDARY);
    if (router_match(request_routes(req), req->path + strlen(mount->path), req->operation, &route, &captures) != OK)
        return false;
    json_decref(captures);
    return (route->flags & ROUTE_SECONDARY) != 0;
}

int secondary_check_route(struct request *req)
{
    if (!is_served(req)) {
        req->pipeline->is_unaudited = true; /* as when a standby refuses: no token was checked */
        return fail(req, ERR_INVALID, "path disabled in replication DR secondary mode");
    }
    return req->wrap_ttl_s == 0 ? OK : fail(req, ERR_INVALID, "a secondary site cannot wrap responses");
}

void secondary_take_token(struct request *req)
{
    const char *token = json_str(req->data, "dr_operation_token", "");
    if (token[0] != '\0')
        req->client_token = arena_strdup(&req->arena, token);
}
