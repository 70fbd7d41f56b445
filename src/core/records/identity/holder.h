/* SPDX-License-Identifier: Apache-2.0 */
/*
 * holder.h — whom a token belongs to: an entity, which is one and the same whichever method it logs in by.
 *
 * A token bears its entity's id. What the entity and its groups may do is looked up with each request, in
 * records that are kept parsed: so it ends at once when it is taken away, and a token without an entity pays nothing.
 */
#ifndef COFFER_CORE_IDENTITY_HOLDER_H
#define COFFER_CORE_IDENTITY_HOLDER_H

#include <jansson.h>

#include "base/err.h"
#include "core/engine/identity.h"
#include "core/records/types/token.h"

struct request;
struct mount;

/*
 * The entity that logs in at a mount as `alias`; made, with its alias, when there is none: of many first logins at the
 * same time all but one run again, and find it. metadata is the alias's from now on, with NULL it has none; what is as
 * it was is not written. ERR_DENIED, said, when it is disabled. ret_id is the request's.
 */
int holder_login(struct request *req, const struct mount *mount, const char *alias, const json_t *metadata,
                 const char **ret_id) MUST_CHECK;

/* An entity by its id; one that was taken in by another is that one. Otherwise as registry_get_shared(). */
int holder_find(struct request *req, const char *id, const json_t **ret_entity) MUST_CHECK;

/*
 * The policies of an entity and of all its groups: sorted, the request's; NULL when there are none, or no entity. What
 * somebody is called in another namespace gives no rights in this one.
 */
int holder_policies(struct request *req, const char *entity_id, json_t **ret_policies) MUST_CHECK;
/* The same for who uses them. ERR_DENIED, said, when the entity is gone or disabled. "" is nobody, who has none. */
int holder_rights(struct request *req, const char *entity_id, json_t **ret_policies) MUST_CHECK;

/* Like holder_policies(), for a record that need not be stored. */
int holder_record_policies(struct request *req, const json_t *entity, json_t **ret_policies) MUST_CHECK;
/* The same for a member of this group alone. */
int holder_group_policies(struct request *req, const char *group_id, json_t **ret_policies) MUST_CHECK;

/*
 * The groups that an entity is in: id → record. ret_direct: those that it is a member of; ret_inherited: those above
 * them. New references.
 */
int holder_groups(struct request *req, const json_t *entity, json_t **ret_direct, json_t **ret_inherited) MUST_CHECK;
/* All of them in one object, which is the request's. */
int holder_all_groups(struct request *req, const json_t *entity, json_t **ret_groups) MUST_CHECK;

/* Whose values fill a template: an entity's, with the alias metadata of one of its logins, if that is known. */
struct template_subject {
    const char *entity_id;
    struct login_alias login;
};

struct template_subject holder_subject(const struct token *token);

/*
 * What a template stands for, "identity.entity.metadata.team" for one: a string, and for what has several an object or
 * an array; NULL when the entity has no such thing. The request's.
 */
int holder_value(struct request *req, struct template_subject subject, const char *name,
                 const json_t **ret_value) MUST_CHECK;

#endif
