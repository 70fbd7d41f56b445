/* SPDX-License-Identifier: Apache-2.0 */
/* policy_carried.h — which rules of a policy take access away where another rule wins as written. It needs no server.
 */
#ifndef COFFER_CORE_POLICY_CARRIED_H
#define COFFER_CORE_POLICY_CARRIED_H

#include "core/records/policy/policy_private.h"

/* `path` is a sample on which the rule is carried over, valid only during the call. A rule may come more than once. */
typedef void carried_visitor(const struct acl_rule *rule, const char *path, void *arg);
/* Tries the rules of one policy, or all if it is NULL. */
void acl_visit_carried(const struct acl *acl, const char *policy, const struct acl_place *mounts, size_t n_mounts,
                       carried_visitor *visit, void *arg);

/*
 * Returns a new array of `RULE (at PATH)`, with one example each; empty if the text is no policy. With is_beside_wide,
 * another policy grants everything. The mounts' paths are without a namespace.
 */
json_t *policy_carried_rules(const char *text, const struct acl_place *mounts, size_t n_mounts, bool is_beside_wide);

#endif
