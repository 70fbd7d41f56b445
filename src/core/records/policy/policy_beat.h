/* SPDX-License-Identifier: Apache-2.0 */
/* policy_beat.h — the exceptions that beat the winning rule on one path. In a `job`, any of the capabilities will do.
 */
#ifndef COFFER_CORE_POLICY_BEAT_H
#define COFFER_CORE_POLICY_BEAT_H

#include "core/records/policy/policy_private.h"

/* What one rule says of a job. Its control group counts if it holds for the capability. */
struct acl_verdict verdict_of(const struct acl_rule *rule, unsigned job, unsigned capability);
/* Whether the verdict allows the request without any approval. */
bool verdict_is_free(const struct acl_verdict *verdict);
/* Makes `verdict` as strict as `other`, which is about the capability `controlled`. */
void verdict_restrict(const struct inquiry *inquiry, struct acl_verdict other, unsigned controlled,
                      struct acl_verdict *verdict);

/* The capabilities that a rule with '+' takes from a grant that contains and outranks it. */
unsigned inner_rule_takes(const struct acl_rule *rule, const struct acl_rule *grant);
/* Whether the rule decides on the job in place of the grant, on a path that both match. */
bool rule_narrows(const struct acl_rule *rule, const struct acl_rule *grant, unsigned job);

/* verdict->rule wins on the inquiry's path, or is NULL. Restricts the verdict by the rules that beat that one. */
void apply_same_path(const struct inquiry *inquiry, unsigned job, struct acl_verdict *verdict);

#endif
