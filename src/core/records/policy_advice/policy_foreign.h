/* SPDX-License-Identifier: Apache-2.0 */
/* policy_foreign.h — finds requests that Vault or OpenBao decide differently, given the same policies. */
#ifndef COFFER_CORE_POLICY_FOREIGN_H
#define COFFER_CORE_POLICY_FOREIGN_H

#include "core/records/policy/policy.h"

enum foreign_cause {
    FOREIGN_LIST,      /* Vault prefers a wildcard rule that matches a directory without its final slash */
    FOREIGN_CAPITALS,  /* Vault and OpenBao match a name as sent, not in lower case */
    FOREIGN_SLASH,     /* Vault and OpenBao match a mount's name with its final slash */
    FOREIGN_TEMPLATE,  /* Vault and OpenBao skip a deny whose template has no value */
    FOREIGN_EXCEPTION, /* Vault and OpenBao apply an exception only where it wins as written */
};

struct foreign_difference {
    enum foreign_cause cause;
    bool allows_more;   /* Coffer allows more; otherwise it allows less */
    const char *policy; /* has the deciding rule in Vault (for the last two causes: in Coffer) */
    const char *path;   /* an example, which may have wildcards */
    const char *engine; /* the type of the engine at that path; NULL for the last two causes */
};

/* `difference` is valid only during the call. The same difference may be reported more than once. */
typedef void foreign_visitor(const struct foreign_difference *difference, void *arg);
/* Visits the differences of one cause, on the paths that req->mounts serve. */
void policy_foreign_differences(struct request *req, const struct acl *acl, enum foreign_cause cause,
                                foreign_visitor *visit, void *arg);

/* Whether the policy is JSON with a key twice, whose values Vault and OpenBao merge. If so, `err` says where. */
bool policy_has_repeated_key(const char *text, struct err *err);

#endif
