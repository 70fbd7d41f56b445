/* SPDX-License-Identifier: Apache-2.0 */
/* policy_findings.h — all warnings about the text of a policy. They reveal only mounts that the caller may see. */
#ifndef COFFER_CORE_POLICY_FINDINGS_H
#define COFFER_CORE_POLICY_FINDINGS_H

#include "core/records/policy/policy.h"

struct policy_findings {
    json_t *warnings; /* array; owned by the request */
    bool is_serious;  /* a control group can be bypassed */
};

/* A text that does not parse has no findings. */
int policy_findings(struct request *req, const struct policy_record *record, struct policy_findings *ret) MUST_CHECK;
/* Runs the checks of a rule's path on the path of a routed request. Returns what is wrong with it, or NULL. */
const char *policy_path_mistake(struct request *req, const struct acl *viewer);

#endif
