/* SPDX-License-Identifier: Apache-2.0 */
/*
 * subject.h — who somebody is: the entity IDs that are certainly theirs, and the entities that may be.
 *
 * Certain are the entities that were merged into theirs, and those that have no login left and only ever had theirs.
 * Any other entity that shares a login or a name with them is "related": it is reported, and never revoked with them.
 * All results are owned by the request.
 */
#ifndef COFFER_SECRETS_IDENTITY_SUBJECT_H
#define COFFER_SECRETS_IDENTITY_SUBJECT_H

#include "core/engine/request.h"

struct subject {
    const char *id;     /* after all merges */
    json_t *entity;     /* NULL if it was deleted: its credentials outlive it */
    json_t *ids;        /* all that are certain */
    json_t *former_ids; /* of those, its predecessors: the login may have been reassigned since */
    json_t *logins;     /* as in history.h: its aliases, or the former ones if it has none */
    json_t *all_logins; /* current and former */
    bool has_aliases, is_revoked;
};

/* ---- subject.c: in the request's namespace ---- */

/* Whether the text has the form of an entity's ID, of any namespace. */
bool subject_is_id(const char *text);
/* Also succeeds for an ID of which nothing is known. */
int subject_load(struct request *req, const char *id, struct subject *ret) MUST_CHECK;
bool subject_is_known(const struct subject *subject);
bool subject_logins_have(const struct request *req, const json_t *logins, const char *accessor, const char *name);
/* What may be shown of a login's name: for AppRole its role, since the alias is a credential. */
const char *subject_login_name(const struct mount *mount, const json_t *login);
/* For a response. */
json_t *subject_describe(struct request *req, const struct subject *subject);

/* ---- subject_search.c: in all namespaces that the caller may see ---- */

struct related {
    const struct subject *subject; /* zeroed if only a name is known */
    json_t *found;                 /* ID → description, with a "reason" */
    bool is_partial;               /* a namespace that the caller's token is valid in could not be searched */
};

/* Adds the entities that share a login or a name with the subject. */
int related_search(struct request *req, struct related *related) MUST_CHECK;
/*
 * Adds those that only a credential's origin connects with the subject, because an earlier version kept no history.
 * The request must be in the subject's namespace.
 */
int related_add_by_origin(struct request *req, struct related *related, const json_t *origin) MUST_CHECK;

#endif
