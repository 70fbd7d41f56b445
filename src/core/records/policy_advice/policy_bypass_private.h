/* SPDX-License-Identifier: Apache-2.0 */
/* policy_bypass_private.h — shared by policy_bypass.c and policy_second_paths.c. */
#ifndef COFFER_CORE_POLICY_BYPASS_PRIVATE_H
#define COFFER_CORE_POLICY_BYPASS_PRIVATE_H

#include "core/records/policy_advice/policy_bypass.h"
#include "core/records/policy/policy_sample.h"

struct linter {
    const struct bypass_search *search;
    const struct acl *acl;
    json_t *warnings;
    bool *closes_second_path; /* by index in acl->rules: the rule denies a second path of a controlled one */
    size_t work;              /* roughly, the bytes compared so far */
    struct arena arena;       /* for the checks of one rule */
};

static inline unsigned controlled_by(const struct acl_rule *rule)
{
    return rule->capabilities & rule->limits.controlled;
}

static inline unsigned granted_freely_by(const struct acl_rule *rule)
{
    return rule->capabilities & ~rule->limits.controlled & ~(unsigned)CAP_DENY;
}

/* Counts work, to bound the time and memory that a huge policy takes. False once the bound is reached. */
bool linter_may_spend(struct linter *linter, size_t work);
/* The rule that wins on a sample. NULL if there is none, or no time is left. */
const struct acl_rule *linter_winner(struct linter *linter, const char *sample, bool as_list);
/* Whether the rule comes from the default policy alone. */
bool linter_is_default(const struct linter *linter, const struct acl_rule *rule);
void linter_warn(struct linter *linter, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* policy_second_paths.c: for a rule that denies or has a control group. */
void linter_check_second_paths(struct linter *linter, const struct acl_rule *rule);

#endif
