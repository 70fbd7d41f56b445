/* SPDX-License-Identifier: Apache-2.0 */
/*
 * credential.h — a common view of leases, tokens, and the credentials that engines store without a lease.
 *
 * A search goes page by page. It reads the index (core/engine/credential_index.h) where that is complete, and all
 * records elsewhere.
 */
#ifndef COFFER_CORE_CREDENTIAL_H
#define COFFER_CORE_CREDENTIAL_H

#include "core/engine/credential_store.h"
#include "core/records/identity/origin.h"
#include "core/records/lease/lease_list.h"

#define CREDENTIAL_TOKEN_DIR "token/path/"

enum credential_kind { CREDENTIAL_LEASE, CREDENTIAL_STORED, CREDENTIAL_TOKEN };

/* Owned by the request. The functions below require that the request is in the credential's namespace. */
struct credential {
    enum credential_kind kind;
    const char *dir, *name;    /* where its record is */
    const char *id;            /* a lease ID, an accessor or a serial number */
    const struct mount *mount; /* NULL if it is gone */
    json_t *origin;            /* see core/records/identity/origin.h; NULL if unknown */
    const json_t *record;
    struct lease *lease;                  /* of CREDENTIAL_LEASE */
    const struct credential_store *store; /* of CREDENTIAL_STORED */
};

/* ---- credential.c ---- */

/* The first of a mount's stores; NULL if it has none, or is being disabled. */
const struct credential_store *credential_store_of(const struct mount *mount);
/* The directory with a store's records. Owned by the request. */
const char *credential_stored_dir(struct request *req, const struct mount *mount, const struct credential_store *store);
/* The namespace's directories that contain credentials, sorted, which puts tokens last. Owned by the request. */
const json_t *credential_dirs(struct request *req);
/*
 * Returns ERR_NOTFOUND, without a message, if the record is gone or is a mount's internal lease, such as a timer. After
 * ERR_CORRUPT, `ret` has the kind and the place, and the mount and store of a stored credential.
 */
int credential_load(struct request *req, const char *dir, const char *name, struct credential *ret) MUST_CHECK;
/* Describes a credential whose record is damaged, for a response or the log: {"type", "id", "namespace", "mount"}. */
json_t *credential_describe_damaged(struct request *req, const struct credential *credential);
/*
 * Whether name is the credential's ID or one of its public names, such as an access key ID. Case is ignored, except in
 * a lease ID.
 */
bool credential_has_name(struct request *req, const struct credential *credential, const char *name);
/*
 * Like origin_match(), but also sets is_held if an ancestor of the credential's token belongs to one of the entities.
 */
int credential_match(struct request *req, const struct credential *credential, const json_t *revocations,
                     struct origin_match *ret_match) MUST_CHECK;
/*
 * Finds the directory of the stored credentials (such as secret IDs) with which an alias logs in. Returns ERR_NOTFOUND,
 * without a message, if there is none.
 */
int credential_login_dir(struct request *req, const struct mount *mount, const char *alias, const char *role,
                         const char **ret_dir) MUST_CHECK;
/*
 * Finds the name under which a mount stores a secret, such as a secret ID. Returns ERR_NOTFOUND, without a message, if
 * there is none.
 */
int credential_find_secret(struct request *req, const struct mount *mount, const char *secret,
                           const char **ret_name) MUST_CHECK;
/* Appends the credential to a response's list. ret_item is borrowed, and NULL if the credential has ended. */
int credential_append(struct request *req, const struct credential *credential, json_t *list,
                      json_t **ret_item) MUST_CHECK;
/* For one that has ended: appends {"type", "id", "namespace", "mount", "revoke_time"} if its store knows of that. */
int credential_append_if_revoked(struct request *req, const struct credential *credential, json_t *list) MUST_CHECK;
/* Before a mount is disabled: warns the client of the credentials that go on working. */
int credential_warn_of_unmount(struct request *req, const struct mount *mount) MUST_CHECK;
/* Revokes the credential in the request's transaction. A lease is handed to the expiry worker. */
int credential_revoke(struct request *req, const struct credential *credential) MUST_CHECK;

/* ---- credential_walk.c ---- */

/* Set `entities` or `names`. visit() must check each credential itself: without the index, it sees all of them. */
struct credential_walk {
    const json_t *entities;   /* IDs: visit all whose origin names one of them */
    const json_t *login_dirs; /* with `entities`, or NULL: its keys are from credential_login_dir(); visit those too */
    bool includes_unknown;    /* with `entities`: also visit those under HOLDER_UNKNOWN */
    const json_t *names; /* a value, then its other spellings: visit all but tokens that have one as a name or ID */
    /*
     * Returns true to include a namespace. An included namespace that is sealed is listed in `sealed`. NULL includes
     * all.
     */
    bool (*may_enter)(struct request *req, const struct namespace *namespace, void *arg);
    /*
     * Appends its results to `found`, and must not write. During the call, the request is in the credential's
     * namespace. Afterwards, the credential and all that the call gave to request_own() are released. ERR_CORRUPT
     * lists the credential in `damaged`, and the walk goes on.
     */
    int (*visit)(struct request *req, const struct credential *credential, json_t *found, void *arg);
    void *arg;
};

/* Owned by the request. */
struct credential_page {
    json_t *found;
    json_t *sealed;  /* the paths of namespaces that could not be searched */
    json_t *damaged; /* see credential_describe_damaged() */
    json_t *cursor;  /* NULL after the last page */
};

/*
 * Visits the next page of credentials in the request's namespace and its descendants. A lease always comes before the
 * token that it was issued to. cursor: from the previous page, or NULL.
 */
int credential_walk_page(struct request *req, const struct credential_walk *walk, const json_t *cursor,
                         struct credential_page *ret_page) MUST_CHECK;
/* For a route with the field `cursor`: replies with "credentials", "sealed_namespaces", "damaged" and "next_cursor". */
int credential_walk_reply(struct request *req, const struct credential_walk *walk) MUST_CHECK;
/* Calls fn with the request switched to a namespace and its mount table. */
int credential_in_namespace(struct request *req, const struct namespace *namespace,
                            int (*fn)(struct request *req, void *arg), void *arg) MUST_CHECK;

/* ---- credential_look_up.c ---- */

/*
 * Calls walk->visit only for the leases and tokens with these IDs and accessors. Fails if one of them is in a sealed
 * namespace. The results are owned by the request.
 */
int credential_look_up(struct request *req, const struct credential_walk *walk, const json_t *ids,
                       json_t **ret_found) MUST_CHECK;
/* The same, and replies with "credentials" and "looked_up", the number of IDs. */
int credential_look_up_reply(struct request *req, const struct credential_walk *walk, const json_t *ids) MUST_CHECK;

#endif
