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
/* Converts a route's path: "role/:name/secret-id" becomes "role/+/secret-id". */
const char *sample_of_route(struct arena *arena, const char *route);
/* Fills the sample's wildcards from the pattern: "a/+/c*" and "+/b/cd/e" give "a/b/cd/e". They need not overlap. */
const char *sample_narrow(struct arena *arena, const char *sample, const char *pattern);
/* The router rejects wildcards and templates in names, so this replaces their characters with 'x'. */
const char *sample_for_router(struct arena *arena, const char *sample);

#endif
