/* SPDX-License-Identifier: Apache-2.0 */
/*
 * probe.h — a request that is routed and authorized like a real one, but never executed.
 *
 * It does not look at what is stored at its path, so the caller says whether a write is a create or an update.
 */
#ifndef COFFER_CORE_PIPELINE_PROBE_H
#define COFFER_CORE_PIPELINE_PROBE_H

#include "core/records/policy_advice/policy_explain.h"
#include "core/records/policy_advice/policy_simulate.h"

struct probe_options {
    const char *operation, *path; /* untrusted; the path is relative to the caller's namespace */
    json_t *data;                 /* or NULL */
    int64_t wrap_ttl_s;
    /* or NULL; if set, paths such as auth/token/lookup-self are routed to this token's namespace */
    struct token *token;
};

struct probe {
    struct request *request;
    const char *path;                   /* as policies see it */
    const struct route **second_routes; /* see probe_try_second_paths(); ends with NULL */
};

int probe_parse_operation(struct request *req, const char *name, enum operation *ret_operation) MUST_CHECK;
/* Errors have a message. Call probe_close() in any case. */
int probe_open(struct request *req, const struct probe_options *options, struct probe *probe) MUST_CHECK;
void probe_close(struct probe *probe);
/* From now on, probe_decide() tries the request's second paths if its own path gives no description. */
void probe_try_second_paths(struct probe *probe);

/*
 * Returns a warning if the path has no endpoint, or if the endpoint's sudo and token requirements are unknown;
 * otherwise NULL. The warning reveals information about the mount.
 */
const char *probe_warning(const struct probe *probe);

/*
 * Calls describe() with the decision, and passes on its result. The probe's namespace must be the principal's, or below
 * it. The description of a second path gets "second_path": {"path", "operation"}. ERR_DENIED if the principal's entity
 * is disabled or gone.
 */
int probe_decide(struct request *req, const struct probe *probe, struct principal *principal,
                 struct policy_drafts drafts, json_t *(*describe)(const struct acl_decision *decision),
                 json_t **ret_description) MUST_CHECK;
/*
 * Like probe_decide(), for a caller that has the principal's ACL already. Do not use it for a probe whose names are
 * folded to lower case (request->folds_behind), because that needs an ACL of its own.
 */
json_t *probe_decide_by(const struct probe *probe, const struct principal *principal, const struct acl *acl,
                        json_t *(*describe)(const struct acl_decision *decision));

#endif
