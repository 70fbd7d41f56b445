/* SPDX-License-Identifier: Apache-2.0 */
/* principal.h — everything that has policies: groups, entities, the roles and users of auth methods, and tokens. */
#ifndef COFFER_CORE_POLICY_PRINCIPAL_H
#define COFFER_CORE_POLICY_PRINCIPAL_H

#include "core/records/token/token.h"

enum principal_kind { PRINCIPAL_GROUP, PRINCIPAL_ENTITY, PRINCIPAL_ROLE, PRINCIPAL_TOKEN, PRINCIPAL_KINDS };

struct principal {
    enum principal_kind kind;
    const char *name;   /* of a role its path, of a token its display name */
    const char *id;     /* of a token its accessor; NULL for a role */
    struct token token; /* for other kinds than tokens, only namespace, policies and entity_id are set */
};

const char *principal_kind_name(enum principal_kind kind);
/* A group, or a role that is not tied to one entity: templates have no single value for it. */
static inline bool principal_is_generic(const struct principal *principal)
{
    return principal->kind != PRINCIPAL_TOKEN && principal->token.entity_id[0] == '\0';
}

/* `page` is a request in the principal's namespace. Both are valid only during the call. ERR_DENIED is not an error. */
typedef int principal_visitor(struct request *page, struct principal *principal, void *arg);
/*
 * Visits all of one namespace, after request_takes_time(). Each page has its own snapshot and memory, so what changes
 * meanwhile may be missed. Appends a sentence to `unknown` for each auth method whose roles cannot be read.
 */
int principals_visit(struct request *req, const struct namespace *namespace, principal_visitor *visit, void *arg,
                     json_t *unknown) MUST_CHECK;
/* ERR_DENIED for a token that has ended but is still stored. Not part of the visit, because it reads more records. */
int principal_check_alive(struct request *page, const struct principal *principal) MUST_CHECK;
/* For an entity: a list with the policies of each role that an alias last logged in with, where the alias tells. */
int principal_login_policies(struct request *page, const struct principal *entity, json_t **ret_lists) MUST_CHECK;
/* Whether the aliases at an auth method may be shown. That of AppRole is a credential, and a plugin's may be one. */
bool principal_alias_is_public(const struct mount *mount);
/* {"type", "name", "id", "entity_id", "logins"}, each only if it applies. A new reference. */
json_t *principal_describe(struct request *page, const struct principal *principal);

#endif
