/* SPDX-License-Identifier: Apache-2.0 */
/* policy_escape.h — whether a new token could do without approval what its creator needs approval for. */
#ifndef COFFER_CORE_POLICY_ESCAPE_H
#define COFFER_CORE_POLICY_ESCAPE_H

#include "core/records/policy/policy.h"

bool acl_has_control_group(const struct acl *acl);
/* The ceiling that has all policies of a token's entity, or the ACL itself if it has them. Takes over the reference. */
struct acl *acl_with_entity(struct acl *acl);
/* Whether any rule that matches the path grants the capability, even if another rule wins. */
bool acl_some_rule_grants(const struct acl *acl, const char *path, unsigned capability);
/* The same for any path that begins with the prefix, and for any of the capabilities. */
bool acl_some_rule_touches(const struct acl *acl, const char *prefix, unsigned capabilities);
/* Whether any rule has sudo, which creating a token in a namespace below needs. */
bool acl_grants_sudo(const struct acl *acl);

/* Stands for a policy that grants everything in the new token's namespace. No real one has capitals in its name. */
#define ANY_POLICY "ANY"

struct token_acls {
    struct acl *creator, *created;
    /* All policies that the new token could give to further tokens. NULL if it can create none. */
    struct acl *descendants;
    /* Whether those who have approved the creation satisfy the factors too, so that the new token may lose them. */
    int (*approvers_satisfy)(struct request *req, const json_t *factors, const char *capability, bool *ret_satisfy);
};

/* The request is the creator's, in the new token's namespace. ERR_DENIED names the controlled path. ERR_TIMEOUT. */
int policy_check_escape(struct request *req, const struct token_acls *acls) MUST_CHECK;

#endif
