/* SPDX-License-Identifier: Apache-2.0 */
/*
 * namespace_admin.h — making, changing and ending namespaces: always children of the request's own.
 */
#ifndef COFFER_CORE_NAMESPACE_ADMIN_H
#define COFFER_CORE_NAMESPACE_ADMIN_H

#include "core/records/namespace/namespace.h"

struct realm_order;

/* What is stored of a child, the request's; its id is in it. ERR_NOTFOUND without a sentence. */
int namespace_child(struct request *req, const char *name, const json_t **ret_record) MUST_CHECK;
/* Whether a name begins a path of the API, or means another namespace. */
bool namespace_is_reserved(const char *name);
/* As clients see one; a new reference. "sealed" is in it only when it has a seal of its own. */
json_t *namespace_info(const struct request *req, const json_t *record);

/*
 * A new one, with what every namespace has: the policy default, sys/, identity/, cubbyhole/ and auth/token/. metadata:
 * an object of strings, or NULL. ERR_INVALID, said: its name, or a mount in the way.
 */
int namespace_create(struct request *req, const char *name, const json_t *metadata,
                     const json_t **ret_record) MUST_CHECK;
/*
 * Of a ROUTE_BLOCKS handler: the same with a seal of its own, closed. It is there when this returns; nobody is told the
 * shares a second time. A new array of texts.
 */
int namespace_create_sealed(struct request *req, const char *name, const json_t *metadata,
                            const struct realm_order *order, const json_t **ret_record, json_t **ret_shares) MUST_CHECK;
/* ERR_INVALID, said, for one that is being deleted. */
int namespace_set_metadata(struct request *req, const json_t *record, const json_t *metadata,
                           const json_t **ret_record) MUST_CHECK;

/* One of another server, empty: with its "id", "uuid", "path", "parent", "custom_metadata" and "unlock_key". */
int namespace_take_over(struct request *req, const json_t *row) MUST_CHECK;

/*
 * Its API, and that of all below: nothing is answered before it is unlocked with the key, or (NULL) by a token from
 * above it.
 */
int namespace_lock(struct request *req, const char *path, const char **ret_key) MUST_CHECK;
int namespace_unlock(struct request *req, const char *path, const char *key) MUST_CHECK;

/*
 * namespace_end.c. For ROUTE_BLOCKS: from now on it answers nothing; a thread of the pool revokes its leases and wipes
 * it, whoever leads meanwhile. ERR_INVALID, said, when it has children. is_forced: leases that cannot be revoked
 * are dropped.
 */
int namespace_delete(struct request *req, const json_t *record, bool is_forced) MUST_CHECK;
/* The same of one that is sealed: what it had is wiped, and nothing that its leases stand for is revoked. */
int namespace_delete_sealed(struct request *req, const json_t *record, bool with_children) MUST_CHECK;
/* For a thread of the pool, with the core: starts a job for each one whose deletion was cut short. */
void namespace_finish_deletions(void *core);

#endif
