/* SPDX-License-Identifier: Apache-2.0 */
/* policy_scope_private.h — what policy_survey.c needs to know of a scope. */
#ifndef COFFER_CORE_POLICY_SCOPE_PRIVATE_H
#define COFFER_CORE_POLICY_SCOPE_PRIVATE_H

#include "core/engine/second_paths.h"
#include "core/records/policy_advice/policy_scope.h"
#include "core/records/policy_advice/region.h"

/* The part of an area that one route serves, and the paths whose exceptions are carried over to it. */
struct area_route {
    struct route_region own, *firsts;
    size_t n_firsts;
    struct area_route *next;
};

/* False only if the rule cannot take part in any decision in the scope. */
bool scope_is_near(const struct scope *scope, const struct acl_rule *rule);
/*
 * A scope with only the part of the area that is in `region`. It lives in the arena, except for its `heads`, which the
 * caller releases.
 */
struct scope scope_narrow(const struct scope *scope, struct arena *arena, const struct area *area, const char *region);

#endif
