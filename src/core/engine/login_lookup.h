/* SPDX-License-Identifier: Apache-2.0 */
/*
 * login_lookup.h — how a login or renewal interprets the answers of an external service.
 *
 * A lookup has three results: found, certainly none, and unknown. Unknown must never be treated as none, because a user
 * without groups also loses the policies that deny. So an unknown result refuses the request, is logged, and changes no
 * membership.
 *
 * A method with `has_groups` describes the user's groups in a struct group_lookup. Its zero value is unknown, so the
 * core refuses a login or renewal whose method has not set it.
 */
#ifndef COFFER_CORE_ENGINE_LOGIN_LOOKUP_H
#define COFFER_CORE_ENGINE_LOGIN_LOOKUP_H

#include <jansson.h>
#include <stdbool.h>

#include "base/err.h"

struct request;

enum group_result {
    GROUPS_UNKNOWN,
    GROUPS_FOUND,     /* `names` replace the stored memberships; an empty array is "certainly none" */
    GROUPS_UNCHANGED, /* a renewal that has no newer information than the last login */
    /* `names` may lack groups. groups_check_missing() refuses these, or makes them GROUPS_FOUND: */
    GROUPS_INCOMPLETE, /* refused if any group of the mount that is not among them restricts */
    GROUPS_WAIVED,     /* refused only if the user is in such a group, and would leave it */
};

struct group_lookup {
    enum group_result result;
    json_t *names;   /* an array of strings; owned by the request */
    const char *gap; /* why `names` may be incomplete, or NULL */
};

/* Takes over the reference to `names`. */
struct group_lookup groups_found(struct request *req, json_t *names);

/* Refuses the request with 400, and logs the reason. */
int groups_unknown(struct request *req, const char *reason) MUST_CHECK;

#define REQUIRE_GROUPS "require_groups" /* the setting that is passed as `is_required` */

/*
 * Handles an answer that may omit groups but that some healthy services also give, such as a token without the groups
 * claim. is_required is true (the result is unknown), false (GROUPS_WAIVED), or NULL if unset (GROUPS_INCOMPLETE).
 */
int groups_incomplete(struct request *req, struct group_lookup *lookup, const json_t *is_required,
                      const char *reason) MUST_CHECK;

/*
 * Logs why a login or renewal at req->mount got no reliable answer. The core does this for failures with ERR_UPSTREAM
 * or ERR_UPSTREAM_BUSY. A method calls it itself if it returns another status, or continues despite the failure.
 */
void login_log_unknown(struct request *req, const char *reason);
/* Calls login_log_unknown() with the request's error if rc is ERR_UPSTREAM or ERR_UPSTREAM_BUSY. */
void login_log_upstream_error(struct request *req, int rc);

/* Called by the core before it applies a lookup. Refuses an unknown or unchecked result, and warns of a gap. */
int groups_accept(struct request *req, const struct group_lookup *lookup) MUST_CHECK;

#endif
