/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy_sample.h — sample paths, for asking the matcher about whole rules. A rule's text serves as a path, in which a
 * wildcard is matched only by other wildcards. All results are owned by the arena.
 */
#ifndef COFFER_CORE_POLICY_SAMPLE_H
#define COFFER_CORE_POLICY_SAMPLE_H

#include "core/records/policy/policy_private.h"

/* The path as the rule spells it. */
const char *sample_of_rule(struct arena *arena, const struct rule_pattern *pattern);
/* The most general path that two rules share, or NULL if there is none: "a/+/c*" and "+/b/cd/e" give "a/b/cd/e". */
const char *sample_overlap(struct arena *arena, const char *a, const char *b);
/* The most general path that the sample shares with a route of a mount, or NULL. */
const char *sample_on_route(struct arena *arena, const char *sample, const struct acl_place *mount,
                            const struct route *route);
/* The router rejects wildcards and templates in names, so this replaces their characters with 'x'. */
const char *sample_for_router(struct arena *arena, const char *sample);
/* The place of a sample in one of these mounts; without routes if it is in none. */
struct acl_place sample_place(const struct acl_place *mounts, size_t n_mounts, const char *sample);
/* Like acl_place_route(), for the place of a sample. */
const struct route *sample_route(struct arena *arena, struct acl_place place, unsigned capability);
/* Whether the router takes a sample, without its mount, to this row. */
bool sample_has_route(struct arena *arena, const char *below, const struct route *routes, const struct route *route);
/*
 * Sets `value` in the object `samples`, for each path of the mount beyond its own that an exception may reach. Returns
 * the work done, in comparisons of two rules.
 */
size_t sample_add_reached(struct arena *arena, const struct acl_place *mount, const struct rule_pattern *pattern,
                          json_t *samples, json_t *value);

#endif
