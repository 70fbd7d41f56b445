/* SPDX-License-Identifier: Apache-2.0 */
/*
 * realm_seal_private.h — between the node's realm_*.c.
 */
#ifndef COFFER_CORE_NODE_NAMESPACE_REALM_SEAL_PRIVATE_H
#define COFFER_CORE_NODE_NAMESPACE_REALM_SEAL_PRIVATE_H

#include "base/job.h"
#include "core/node/namespace/realm_seal.h"
#include "seal/shares.h"
#include "core/records/namespace/realm_private.h"

struct txn;

/* What was given so far of a key that opens a realm; under realm_lock(). */
struct realm_shares {
    struct realm_shares *next;
    char realm[8];
    struct shares *shares;
};

struct realms {
    pthread_mutex_t mutex; /* realm_lock() */
    struct realm_shares *shares;
    atomic_llong drop_again_ms; /* steady clock: then no request runs any more that may have filled caches anew; or 0 */
    struct background_job keeper;
    size_t next_missing; /* the keeper's: which of the missing realms to ask for first */
    json_t *deletions;   /* the jobs of namespace_jobs.c; under the node's mutex; or NULL */
};

/* Wipes what was given for one, or (NULL) for all. Under realm_lock(). */
void realm_drop_shares(struct core *core, const char *realm);
/* Takes over a realm's root key, and has this node use the keyring that is stored by now. Under realm_lock(). */
int realm_open(struct core *core, const char *realm, const unsigned char root_key[BARRIER_KEY_SIZE],
               struct err *err) MUST_CHECK;

/* realm_restore.c. Whether a restore has sealed it, whatever its record says; true also if that cannot be read. */
bool realm_is_sealed_by_restore(struct txn *txn, const char *realm);

/*
 * Before sealing: measures a realm and those within it that are open, and returns a new object with their figures by
 * their IDs. What cannot be measured is left out, since nothing may prevent sealing. Waits.
 */
json_t *realm_usage_measure(struct request *req, const char *realm);

#endif
