/* SPDX-License-Identifier: Apache-2.0 */
/*
 * region.h — sets of paths that can be compared and intersected. A rule's pattern cannot express what two rules share,
 * such as one segment that begins with "a". A region is a whole path with two marks, which no real path contains. All
 * results are owned by the arena.
 */
#ifndef COFFER_CORE_POLICY_REGION_H
#define COFFER_CORE_POLICY_REGION_H

#include "core/records/policy/policy_private.h"

#define REGION_ANY    "\x01" /* any text within a segment */
#define REGION_DEEPER "\x02" /* only at the end, after REGION_ANY: more segments may follow */
#define REGION_REST   REGION_ANY REGION_DEEPER

/* The paths that a pattern matches, with any name for a template. NULL if no request can have such a path. */
const char *region_of_pattern(struct arena *arena, const struct rule_pattern *pattern);
/* The same for a closure's glob, except that an inner '*' stays within its segment. */
const char *region_of_glob(struct arena *arena, const char *glob);
/* The paths of a route. A name before a fixed tail has one segment. */
const char *region_of_route(struct arena *arena, const struct acl_place *mount, const struct route *route);

bool region_contains(const char *outer, const char *inner);
/*
 * Returns the paths that both regions have, or NULL. Either may be NULL. If two segments both have inner wildcards, the
 * result may be only a part of the intersection.
 */
const char *region_intersect(struct arena *arena, const char *a, const char *b);

/* Some paths of one route. */
struct route_region {
    const struct route *route;
    const char *region;
};

/* The part of `to` that has the names of `from`, or NULL. */
const char *region_with_names(struct arena *arena, const struct acl_place *mount, struct route_region from,
                              struct route_region to);

/* For people: '+' for any text within a segment, and a final '*' for any rest. */
const char *region_format(struct arena *arena, const char *region);

#endif
