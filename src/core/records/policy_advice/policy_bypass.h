/* SPDX-License-Identifier: Apache-2.0 */
/* policy_bypass.h — finds what a policy allows although one of its control groups or denials seems to cover it. */
#ifndef COFFER_CORE_POLICY_BYPASS_H
#define COFFER_CORE_POLICY_BYPASS_H

#include "core/records/policy/policy.h"

struct acl_place;

struct bypass_search {
    struct request *req;
    struct policy *policy;          /* parsed without a namespace */
    struct policy *default_policy;  /* which nearly every token has too; or NULL */
    const struct acl_place *mounts; /* their paths are without a namespace, too */
    size_t n_mounts;
    int64_t now_ns;
};

/* Appends warnings to two arrays: the ways around control groups, and those around other exceptions. */
void policy_find_bypasses(const struct bypass_search *search, json_t *of_control_groups, json_t *of_denials);

#endif
