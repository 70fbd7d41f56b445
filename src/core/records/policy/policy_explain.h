/* SPDX-License-Identifier: Apache-2.0 */
/* policy_explain.h — describes a verdict of acl_decide() for people. All JSON values are new references. */
#ifndef COFFER_CORE_POLICY_EXPLAIN_H
#define COFFER_CORE_POLICY_EXPLAIN_H

#include "core/records/policy/policy.h"

struct acl_decision {
    const struct acl *acl;
    const char *namespace_path; /* of the ACL's policies: rules are shown without it, as they are written */
    const char *path;           /* the whole path that the ACL was asked about */
    enum operation operation;
    struct acl_verdict verdict;
};

/* "no_rule", … */
const char *acl_reason_name(enum acl_reason reason);
/* {"rule", "policies", "parameter"}, each only if it applies. */
json_t *acl_deciding_rule(const struct acl_decision *decision);
/* What the token's holder may know: the reason, the rule with its capabilities, and a message. No names of policies. */
json_t *acl_explain_to_holder(const struct acl_decision *decision);
/* The same with the names of policies, and with the matching rules that lost. */
json_t *acl_explain(const struct acl_decision *decision);

/* Whether requests must pass a second set of rules, because a template's value has refused characters. */
bool acl_has_ceiling(const struct acl *acl);
/* Whether the deciding rule limits parameters, wrapping or lists. */
bool acl_verdict_is_restricted(const struct acl_verdict *verdict);
/* {"rule", "policies"} of a templated rule that would grant the operation to some entity; NULL if there is none. */
json_t *acl_granting_template(const struct acl_decision *decision);

#endif
