/* SPDX-License-Identifier: Apache-2.0 */
/*
 * router.h — from an engine's table of routes to the row that a path and an operation mean.
 */
#ifndef COFFER_CORE_ROUTER_H
#define COFFER_CORE_ROUTER_H

#include <jansson.h>

#include "base/arena.h"
#include "core/engine/engine.h"

/*
 * ERR_NOTFOUND when no row has the path, ERR_UNSUPPORTED when none of those that have it does the operation. Rows are
 * tried in order. ret_captures is a new reference: an object, maybe empty.
 */
int router_match(const struct route *routes, const char *path, enum operation operation, const struct route **ret_route,
                 json_t **ret_captures) MUST_CHECK;

/* The row that router_match() would find, or NULL. */
const struct route *router_find(const struct route *routes, const char *path, enum operation operation);

/*
 * Matches req->mount_relative, and sets req->route and req->captures. This is the only place where names are normalised
 * (ROUTE_FOLDS, ROUTE_TRIMS), so the handler gets the name that the policies were asked about.
 */
int router_route(struct request *req, enum operation operation) MUST_CHECK;
/* A path below the request's mount, normalised as its route requires. */
const char *router_normalise(struct request *req, const char *path);
/* Whether the request's route takes names in lower case on this mount. */
bool router_folds(struct request *req);
/* A capture as the client spelled it, for replies and display names. Never look a record up by it. */
const char *capture_as_sent(struct request *req, const char *name);

/* If a route would have the path but for the characters of a name, says which it accepts. Otherwise NULL. */
const char *router_name_rule(const struct route *routes, const char *path);

/* Whether a path fits the pattern of a route; captures go into `captures` (an object, or NULL). */
bool router_fits(const char *pattern, const char *path, json_t *captures);

/* A path or a pattern, in lower case behind so many of its segments. */
const char *router_fold_path(struct arena *arena, const char *path, size_t n_segments);

#endif
