/* SPDX-License-Identifier: Apache-2.0 */
/* policy_carried.h — which rules of a policy take access away where another rule wins as written. It needs no server.
 */
#ifndef COFFER_CORE_POLICY_CARRIED_H
#define COFFER_CORE_POLICY_CARRIED_H

#include "core/records/policy/policy_private.h"

/*
 * Returns a new array of `RULE (at PATH)`, with one example each; empty if the text is no policy. With is_beside_wide,
 * another policy grants everything. The mounts' paths are without a namespace.
 */
json_t *policy_carried_rules(const char *text, const struct acl_place *mounts, size_t n_mounts, bool is_beside_wide);

#endif
