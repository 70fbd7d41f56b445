/* SPDX-License-Identifier: Apache-2.0 */
/* policy_foreign.h — finds requests that Vault or OpenBao decide differently, given the same policies. */
#ifndef COFFER_CORE_POLICY_FOREIGN_H
#define COFFER_CORE_POLICY_FOREIGN_H

#include "core/records/policy/policy.h"

enum foreign_cause {
    FOREIGN_LIST,     /* Vault prefers a wildcard rule that matches a directory without its final slash */
    FOREIGN_CAPITALS, /* a name is matched there as it was sent, not in lower case */
    FOREIGN_SLASH,    /* both match the name of a mount with its final slash */
    FOREIGN_TEMPLATE, /* both skip a deny whose template has no value */
};

struct foreign_difference {
    enum foreign_cause cause;
    bool allows_more;   /* here; otherwise less */
    const char *policy; /* whose rule decides there; for FOREIGN_TEMPLATE, here */
    const char *path;   /* an example, which may have wildcards */
    const char *engine; /* the type of the one that serves it; NULL for FOREIGN_TEMPLATE */
};

/* The difference is valid only during the call, and may be repeated. */
typedef void foreign_visitor(const struct foreign_difference *difference, void *arg);
/* Visits the differences of one cause, on the paths that req->mounts serve. */
void policy_foreign_differences(struct request *req, const struct acl *acl, enum foreign_cause cause,
                                foreign_visitor *visit, void *arg);

#endif
