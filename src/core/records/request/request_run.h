/* SPDX-License-Identifier: Apache-2.0 */
/*
 * request_run.h — the transactions of a request, and requests that the node makes itself.
 */
#ifndef COFFER_CORE_RECORDS_REQUEST_REQUEST_RUN_H
#define COFFER_CORE_RECORDS_REQUEST_REQUEST_RUN_H

#include "core/engine/internal.h"

/* Sets up a zeroed request. */
void request_init(struct request *req, struct core *core);
/* Forgets what the handler did, and ends the transaction. What the client sent stays, and so does the token. */
void request_reset(struct request *req);
/* Releases all that it owns and wipes it, but does not free it. */
void request_close(struct request *req);

/* A new snapshot, to read and write what is of the request's namespace. */
int request_begin_txn(struct request *req) MUST_CHECK;
/*
 * Before a commit that would make the store grow: ERR_NOSPACE when there is little room on the disk, ERR_BUSY beyond a
 * quota. Else it is counted: storage_quota_end() must follow.
 */
int request_check_room(struct request *req);
/* Who takes turns with others for this request: an entity, a token, or an address. Of the arena. */
const char *request_client(struct request *req);
/* Whose its token is, as turns_tenant() has it. */
uint64_t request_tenant(const struct request *req);

/*
 * A request of this node's own (revocation, renewal, tests): runs fn(req) in a transaction on the calling thread,
 * commits and waits; runs fn again on conflicts. fn must not block. epoch 0: the node is not
 * active, ERR_STANDBY.
 */
int request_run_internal(struct core *core, uint64_t epoch, int (*fn)(struct request *req, void *arg), void *arg,
                         struct err *err) MUST_CHECK;
/* The same in a namespace: core/records/namespace/namespace.h. ERR_NOTFOUND when it is gone. */
int request_run_within(struct core *core, uint64_t epoch, const char *namespace_id,
                       int (*fn)(struct request *req, void *arg), void *arg, struct err *err) MUST_CHECK;
/*
 * The same for an engine's own work: finds the mount (a tainted one too), runs fn once, which may block and may
 * request_commit(), then commits what it wrote. ERR_NOTFOUND when there is no such mount, or this binary lacks its
 * engine.
 */
int request_run_engine(struct core *core, uint64_t epoch, const char *namespace_id, const char *mount_uuid,
                       enum operation operation, int (*fn)(struct request *req, void *arg), void *arg,
                       struct err *err) MUST_CHECK;

/* ---- request_each.c ---- */

/*
 * Calls fn for the top and then each namespace that is not sealed, as long as this node leads; those that come or go
 * meanwhile may be missed, or be gone. Waits.
 */
void namespace_each(struct core *core, uint64_t epoch,
                    void (*fn)(struct core *core, uint64_t epoch, const char *namespace_id, void *arg), void *arg);
/* For each mount of all namespaces that fits, but for those that are being disabled or moved: a request of its own. */
struct mount_work {
    bool (*fits)(const struct mount *mount);
    int (*fn)(struct request *req, void *arg); /* as for request_run_engine() */
    void *arg;
    bool stops_at_error; /* else the others have their turn all the same */
    int rc;              /* of the last that failed; a mount that is gone has not */
    struct err err;
};
/* Waits. Returns work->rc. */
int mount_work_on_all(struct core *core, uint64_t epoch, struct mount_work *work);
/* The same for the mounts of one namespace. */
int mount_work_within(struct core *core, uint64_t epoch, const char *namespace_id, struct mount_work *work);

#endif
