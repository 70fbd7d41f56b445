/* SPDX-License-Identifier: Apache-2.0 */
/* policy.h — reads the records below sys/policies/acl/ for the detectors of the upgrade check. */
#ifndef COFFER_CLI_UPGRADE_POLICY_H
#define COFFER_CLI_UPGRADE_POLICY_H

#include "cli/upgrade/rules.h"

/* Returns the policy's rules as a new array: their blocks, each with its "path". Empty if it cannot be parsed. */
json_t *upgrade_policy_rules(const struct upgrade_record *policy);

/*
 * Whether this policy alone grants the capability on the path. An estimate: of the rules that match, the one with the
 * longest text before its first wildcard decides, and templates are not filled in.
 */
bool upgrade_policy_grants(const struct upgrade_record *policy, const char *capability, const char *path);

#endif
