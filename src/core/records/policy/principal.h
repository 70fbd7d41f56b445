/* SPDX-License-Identifier: Apache-2.0 */
/* principal.h — everything that has policies: groups, entities, the roles and users of auth methods, and tokens. */
#ifndef COFFER_CORE_POLICY_PRINCIPAL_H
#define COFFER_CORE_POLICY_PRINCIPAL_H

#include "core/engine/policy_source.h"
#include "core/records/token/token.h"

enum principal_kind { PRINCIPAL_GROUP, PRINCIPAL_ENTITY, PRINCIPAL_ROLE, PRINCIPAL_TOKEN, PRINCIPAL_KINDS };

struct principal {
    enum principal_kind kind;
    const char *name;   /* for a role, its path; for a token, its display name */
    const char *id;     /* for a token, its accessor; NULL for a role */
    struct token token; /* for kinds other than tokens, only namespace, policies and entity_id are set */
};

const char *principal_kind_name(enum principal_kind kind);
/* A group, or a role that is not tied to one entity: templates have no single value for it. */
static inline bool principal_is_generic(const struct principal *principal)
{
    return principal->kind != PRINCIPAL_TOKEN && principal->token.entity_id[0] == '\0';
}

/*
 * `page` is an internal request in the principal's namespace, used for one page of principals. `page` and `principal`
 * are valid only during the call. Returning ERR_DENIED skips the principal, and does not stop the walk.
 */
typedef int principal_visitor(struct request *page, struct principal *principal, void *arg);
/*
 * Visits all principals of one namespace. Call request_takes_time() first. Each page has its own snapshot and memory,
 * so concurrent changes may be missed. Appends a message to `unknown` for each auth method whose roles cannot be read.
 */
int principals_visit(struct request *req, const struct namespace *namespace, principal_visitor *visit, void *arg,
                     json_t *unknown) MUST_CHECK;
/*
 * Returns ERR_DENIED for a token that is stored but no longer valid. principals_visit() leaves this check to the
 * visitor, because it reads more records.
 */
int principal_check_alive(struct request *page, const struct principal *principal) MUST_CHECK;
/* For each of an entity's aliases that records the role of its last login, returns a list of that role's policies. */
int principal_login_policies(struct request *page, const struct principal *entity, json_t **ret_lists) MUST_CHECK;
/* The policies of a login through a role, whose `member` has them. role and base may be NULL. Owned by the request. */
json_t *principal_role_policies(struct request *page, const char *member, const json_t *role, const json_t *base);
/* The policies that one record of a source gives, without those of its base. Owned by the request. */
json_t *principal_source_policies(struct request *req, const struct policy_source *source, const json_t *record);
/* {"type", "name", "id", "entity_id", "person_name", "logins"}, each only if it applies. A new reference. */
json_t *principal_describe(struct request *page, const struct principal *principal);

#endif
