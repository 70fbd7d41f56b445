/* SPDX-License-Identifier: Apache-2.0 */
/* policy_survey.h — what an ACL allows in a scope, and where. The caller decides about single paths. */
#ifndef COFFER_CORE_POLICY_SURVEY_H
#define COFFER_CORE_POLICY_SURVEY_H

#include "core/records/policy_advice/policy_scope.h"

/* The answer about one path. */
struct finding {
    json_t *access;    /* a new reference: how the path is allowed, with any "approval" and "condition"; or NULL */
    bool has_endpoint; /* a path without an endpoint only helps to name the paths around it in fewer words */
};

/* Results, by all that they depend on. Two ACLs get the same one if they differ only outside its scope. */
struct survey_cache {
    json_t *results;       /* an object, which the caller creates and releases */
    size_t size_max, size; /* bytes, about */
};

struct survey {
    const struct scope *scope;
    struct survey_cache *by_scope, *by_folder;
    const struct acl *acl;
    const char *namespace_path; /* of the ACL's policies */
    int (*decide)(const struct area *area, const char *path, void *arg, struct finding *ret_finding);
    void *arg;
    uint32_t variant; /* all else that decide() depends on */
    bool wants_any;   /* the survey ends at the first access, so only whether it has entries is right */
};

/*
 * Returns a list of the findings' objects, each with "operations", "where" and "except". Or JSON's null, if the rules
 * divide an area into too many parts. It is borrowed until the next call with these caches.
 */
int survey_run(const struct survey *survey, json_t **ret_entries) MUST_CHECK;

#endif
