/* SPDX-License-Identifier: Apache-2.0 */
/* policy_exceptions.h — detectors for the policies whose exceptions reach further than in the previous release. */
#ifndef COFFER_CLI_UPGRADE_POLICY_EXCEPTIONS_H
#define COFFER_CLI_UPGRADE_POLICY_EXCEPTIONS_H

#include "cli/upgrade/rules.h"

/* The rules that restrict a grant of the same policy. */
json_t *upgrade_own_exceptions(const struct upgrade_record *policy);
/* The rules that would restrict a wide grant of another policy, if upgrade_own_exceptions() finds none. */
json_t *upgrade_guards_against_others(const struct upgrade_record *policy);
bool upgrade_repeats_guard(const struct upgrade_record *policy);

#endif
