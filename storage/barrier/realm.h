/* SPDX-License-Identifier: Apache-2.0 */
/*
 * realm.h — parts of the store with keyrings of their own: the records of a namespace that has a seal, and those of the
 * namespaces below it. The cluster's keys do not open them.
 *
 * A realm's records are those below "own/<id>/" (path_realm() in storage/txn/path.h). Each has a barrier of its own,
 * which works like the cluster's, but that
 *   - the keys of its records begin with its id, so that they can be found, and wiped, by who cannot read them;
 *   - the format in its values' heads is 2.
 * What is in clear of a realm, such as its stored keyring, lies among its records: txn_get_clear_of().
 *
 * A realm is sealed with the cluster's barrier. Threads: any.
 */
#ifndef COFFER_STORAGE_REALM_H
#define COFFER_STORAGE_REALM_H

#include "storage/barrier/barrier.h"

/* The barrier of a realm, by its id; NULL while nobody has unsealed it here. It lives as long as the cluster's. */
struct barrier *barrier_realm(struct barrier *barrier, const char *id);
/* The same; made, sealed, when there is none. */
struct barrier *barrier_realm_make(struct barrier *barrier, const char *id);
/* Whether it is known here, and open. */
bool barrier_realm_is_open(struct barrier *barrier, const char *id);
/* Of a realm's barrier; "" of the cluster's. */
const char *barrier_realm_id(const struct barrier *barrier);
/* Calls visit for all that are unsealed. */
void barrier_each_realm(struct barrier *barrier, void (*visit)(void *arg, struct barrier *realm), void *arg);
/* The same for those that this node has sealed. */
void barrier_each_sealed_realm(struct barrier *barrier, void (*visit)(void *arg, struct barrier *realm), void *arg);

/* For another node that may have it. Into secret memory. ERR_SEALED. */
int barrier_root_key(struct barrier *barrier, unsigned char ret_root_key[BARRIER_KEY_SIZE]) MUST_CHECK;
/* Whether a stored value was encrypted by a realm's barrier. */
bool barrier_is_of_realm(const void *value, size_t len);

#endif
