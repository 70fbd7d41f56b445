/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy_spelling.h — for routes whose name a rule may spell in several ways (ROUTE_RULE_SPELLINGS). The most specific
 * rule for any spelling decides. Each function returns the spelling of the path that this rule matches.
 */
#ifndef COFFER_CORE_POLICY_SPELLING_H
#define COFFER_CORE_POLICY_SPELLING_H

#include "core/records/policy/policy.h"

/* `sent` is `bare`, with or without a trailing slash. The slash never evades a restriction of the bare name. */
const char *acl_slash_spelling(const struct acl *acl, const char *bare, const char *sent);
/* The name is the last segment of `sent`, and begins at name_at. Its letters may have any case. */
const char *acl_case_spelling(struct arena *arena, const struct acl *acl, const char *sent, size_t name_at);

#endif
