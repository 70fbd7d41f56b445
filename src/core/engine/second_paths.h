/* SPDX-License-Identifier: Apache-2.0 */
/*
 * second_paths.h — which rows of a route table do the same job. A row that a client can use instead of another is a
 * second path of that one, and that one is its first path. All paths here are below the mount.
 */
#ifndef COFFER_CORE_SECOND_PATHS_H
#define COFFER_CORE_SECOND_PATHS_H

#include "base/arena.h"
#include "core/engine/engine.h"

#define ROUTE_NAMES_MAX 4
#define FIRST_PATHS_MAX 32

/* Whether policies decide who may use the row. */
bool route_is_guarded(const struct route *route);
/* Whether a client can use `second` instead of `route`. Both are rows of `routes`, and may have the same path. */
bool route_is_second_path(const struct route *routes, const struct route *second, const struct route *route);
/* Finds the rows whose job `second` can do, and returns how many there are. */
size_t route_first_paths(const struct route *routes, const struct route *second,
                         const struct route *ret_rows[FIRST_PATHS_MAX]);
/* Whether a name in the route's path may be the alias "default", which has several spellings. */
bool route_takes_alias(const struct route *route);
/* Whether another path may lead to the same thing. Much cheaper than finding it. */
bool route_has_other_paths(const struct route *routes, const struct route *route);

/*
 * For a handler that is a second path only with some bodies, or to things that only it can name: ERR_DENIED if an
 * exception in the client's policies holds for writing `path`. That is relative to the namespace, and may end in '*'.
 * The request cannot be held any more, so a control group that its own path lacks denies it too.
 */
int request_check_job(struct request *req, const char *path) MUST_CHECK;
/*
 * The same for a request that moves what is at `path`, which takes it out of the reach of the rules that name it.
 * Either both paths are a mount's and end in '*', or neither does.
 */
int request_check_move(struct request *req, const char *path, const char *new_path) MUST_CHECK;

/* What a path has for one capture of its route. Neither text is terminated. */
struct route_name {
    const char *capture, *value;
    size_t capture_len, len;
};

struct route_names {
    struct route_name items[ROUTE_NAMES_MAX];
    size_t n;
};

/* The path must have the form of the route's, but its names may be wildcards. */
struct route_names route_names_of(const struct route *route, const char *path);
/* The name that has the same capture as `like`, or NULL. */
const struct route_name *route_names_find(const struct route_names *names, const struct route_name *like);
/* The route's path with these names. One that is missing becomes a policy's wildcard. Owned by the arena. */
const char *route_path_with(struct arena *arena, const struct route *route, const struct route_names *names);

#endif
