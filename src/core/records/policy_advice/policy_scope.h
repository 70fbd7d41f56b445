/* SPDX-License-Identifier: Apache-2.0 */
/* policy_scope.h — from the paths and folders of a question about access to the requests that it is about. */
#ifndef COFFER_CORE_POLICY_SCOPE_H
#define COFFER_CORE_POLICY_SCOPE_H

#include "core/records/policy/policy.h"

struct acl_place;
struct area_route;

/* One operation on some paths of one mount. */
struct area {
    const char *region; /* region.h */
    enum operation operation;
    const char *namespace_path;
    const struct acl_place *mount;
    bool is_second_path;       /* the question does not name this area, but it does the job of another */
    bool is_unrouted;          /* its endpoints are unknown, so only the policies count */
    bool may_fold;             /* some route takes names in lower case */
    struct area_route *routes; /* the routes in the region; policy_scope_private.h */
    struct area *next;
};

struct scope {
    struct request *req; /* owns the whole scope; paths are shown relative to its namespace */
    unsigned operations; /* a bit for each enum operation */
    json_t *unknown;     /* gets a sentence for each thing that the areas leave out */
    /* These begin as zero: */
    struct area *areas;
    size_t n_areas;
    json_t *heads; /* as keys: the prefixes of the paths on which a decision in the scope can depend */
};

/*
 * Adds a whole path without wildcards, or all that is in a folder, which ends in '/'. `there` is a routed request in
 * the path's namespace. ERR_INVALID, with a message, if the scope gets too large.
 */
int scope_add(struct scope *scope, struct request *there, const char *path) MUST_CHECK;
/* Adds the second paths. Call it once, after the last scope_add(). */
int scope_finish(struct scope *scope) MUST_CHECK;
/* A region as people read it. A new reference. */
json_t *scope_format(const struct scope *scope, struct arena *arena, const char *region);
/* The paths of all areas, sorted. A new reference. */
json_t *scope_paths(const struct scope *scope);

#endif
