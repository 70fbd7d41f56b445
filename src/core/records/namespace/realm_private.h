/* SPDX-License-Identifier: Apache-2.0 */
/* realm_private.h — between realm*.c. */
#ifndef COFFER_CORE_REALM_PRIVATE_H
#define COFFER_CORE_REALM_PRIVATE_H

#include "core/records/namespace/realm.h"
#include "core/node/seal/shares.h"

struct txn;

#define REALM_RECORDS "/core/realm/"

/* What was given so far of a key that opens a realm; under realm_lock(). */
struct realm_shares {
    struct realm_shares *next;
    char realm[8];
    struct shares *shares;
};

/* Wipes what was given for one, or (NULL) for all. Under realm_lock(). */
void realm_drop_shares(struct core *core, const char *realm);
/* What the state says of a realm, which is the request's; NULL when there is none. */
int realm_read_record(struct request *req, const char *realm, const json_t **ret_record) MUST_CHECK;
/* usage: its figures (realm_usage.h), or NULL. */
int realm_put_record(struct request *req, const char *realm, const char *parent, bool is_sealed,
                     json_t *usage) MUST_CHECK;
/* The ids of the realms that there are, as an array that is the request's. */
int realm_list(struct request *req, json_t **ret_realms) MUST_CHECK;
/* For all nodes: nobody may have its keys any more. */
int realm_note_sealed(struct request *req, const char *realm) MUST_CHECK;
/* Whether one is another, or within it at any depth. */
int realm_is_within(struct request *req, const char *realm, const char *above, bool *ret_is) MUST_CHECK;
/* Takes over a realm's root key, and has this node use the keyring that is stored by now. Under realm_lock(). */
int realm_open(struct core *core, const char *realm, const unsigned char root_key[BARRIER_KEY_SIZE],
               struct err *err) MUST_CHECK;

/* realm_restore.c. Whether a restore has sealed it, whatever its record says; true also if that cannot be read. */
bool realm_is_sealed_by_restore(struct txn *txn, const char *realm);

#endif
