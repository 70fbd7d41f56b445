/* SPDX-License-Identifier: Apache-2.0 */
/*
 * credential_index.h — the index of credentials by holder (docs/decisions/0055-an-index-by-holder.md). Engines need not
 * call it: mount_put() and mount_delete() do.
 *
 * A credential has an entry under each entity that its origin names (core/records/identity/origin.h): its holder, its
 * creators, and the creators of the secret IDs that those logged in with. An origin never changes, so the entries come
 * and go in the transactions that write and delete the credential's record. In the credential's namespace:
 *
 *   token/holder/<entity>/<hash>                          {}
 *   lease/holder/<entity>/<uid>                           the lease ID
 *   logical/<mount>/holder/<entity>/<store's dir><name>   {}; so it moves and goes with its mount
 *
 * Readers ignore an entry without a record, and check the record itself. So only a missing entry does harm.
 */
#ifndef COFFER_CORE_ENGINE_CREDENTIAL_INDEX_H
#define COFFER_CORE_ENGINE_CREDENTIAL_INDEX_H

#include "core/engine/request.h"

#define TOKEN_HOLDER_DIR "token/holder/"
#define LEASE_HOLDER_DIR "lease/holder/"
/* In place of an entity: old credentials that may be anybody's. See core/records/credential/index_record.h. */
#define HOLDER_UNKNOWN "unknown"
/* How far a realm's existing credentials are indexed; in the directory that its namespaces share. */
#define INDEX_PROGRESS "core/credential-index"

/* The entries of one credential: <dir><entity>/<name>. */
struct index_entry {
    const char *dir, *name;
    const json_t *value; /* NULL: an empty object */
};

/* Whether new credentials get entries: not until all nodes read FORMAT_2_7. */
int credential_index_is_on(struct request *req, bool *ret_is_on) MUST_CHECK;
/* Whether a credential with this origin, which may be NULL, has an entry under the entity. */
bool credential_index_has_holder(const json_t *origin, const char *entity_id);
int credential_index_put(struct request *req, struct index_entry entry, const json_t *origin) MUST_CHECK;
int credential_index_put_under(struct request *req, struct index_entry entry, const char *entity_id) MUST_CHECK;
int credential_index_delete(struct request *req, struct index_entry entry, const json_t *origin) MUST_CHECK;

/* ---- Credentials that mounts store (credential_store.h). `path` is that of any record, below the mount. ---- */

struct index_entry credential_index_stored_entry(struct request *req, const struct mount *mount, const char *path);
int credential_index_put_stored(struct request *req, const struct mount *mount, const char *path,
                                const json_t *record) MUST_CHECK;
/*
 * Deletes the entries of the credential at this path of the mount, if it is one. Call it before the record is deleted.
 */
int credential_index_delete_stored(struct request *req, const struct mount *mount, const char *path) MUST_CHECK;

#endif
