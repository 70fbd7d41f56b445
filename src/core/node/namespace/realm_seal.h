/* SPDX-License-Identifier: Apache-2.0 */
/*
 * realm_seal.h — making, unsealing, sealing and wiping the realms of core/records/namespace/realm.h.
 */
#ifndef COFFER_CORE_NODE_NAMESPACE_REALM_SEAL_H
#define COFFER_CORE_NODE_NAMESPACE_REALM_SEAL_H

#include "core/node/keys/realm_make.h"

/* A stanza, as HCL or JSON: seal "shamir" { shares = 5 threshold = 3 }. The keys are borrowed. ERR_INVALID, said. */
int realm_read_order(struct request *req, const char *text, const json_t *pgp_keys,
                     struct realm_order *ret_order) MUST_CHECK;

/*
 * Nobody else opens or seals one meanwhile: from before realm_make() until what it wrote is committed or dropped, and
 * realm_close() was called.
 */
void realm_lock(struct core *core);
void realm_unlock(struct core *core);
/* Wipes its keys on this node; whether there were any. */
bool realm_close(struct core *core, const char *realm);

/* As clients are told. */
int realm_status(struct request *req, const char *realm, json_t **ret_status) MUST_CHECK;
/* Appends the paths of the namespaces that this node has no keys for, except those below another such one. */
int realm_list_sealed(struct request *req, json_t *paths) MUST_CHECK;
/* Whether one was last unsealed, but this node has no keys for it. */
int realm_lacks_keys(struct request *req, bool *ret_lacks) MUST_CHECK;
/* Of ROUTE_BLOCKS handlers. Takes one share; opens the realm with the last one that is needed. ERR_INVALID, said. */
int realm_unseal(struct request *req, const char *realm, const char *share) MUST_CHECK;
void realm_forget_shares(struct request *req, const char *realm);
/* The same: seals it and all realms within it, on all nodes. */
int realm_seal(struct request *req, const char *realm) MUST_CHECK;

/* ---- realm_wipe.c: for namespaces that end ---- */

/* Deletes all that the realm of a namespace has, and the realms within it, sealed or not. Waits. */
int realm_wipe(struct core *core, uint64_t epoch, const char *namespace_id, struct err *err) MUST_CHECK;
/* After that: as if it had never been. */
int realm_forget(struct request *req, const char *realm) MUST_CHECK;

/* ---- realm_restore.c: a restore leaves unsealed only those that are unsealed now ---- */

/* Adds them to the record that the restore puts in place with the state (core/node/snapshot/quarantine.h). */
void realm_note_unsealed(struct core *core, json_t *quarantine);
/* For request_run_internal(), before a node becomes active: seals the others in their records, and removes the note. */
int realm_settle_restore(struct request *req, void *arg) MUST_CHECK;

/* ---- realm_keeper.c ---- */

/* Brings the keys that this node has in line with its state. */
void realm_check(struct core *core);

#endif
