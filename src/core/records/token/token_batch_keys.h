/* SPDX-License-Identifier: Apache-2.0 */
/*
 * token_batch_keys.h — which keys a namespace's batch tokens are encrypted with, and revoking all of them at once.
 *
 * Rotating the key is not enough to stop forged batch tokens. Old keys stay in the keyring, so anybody who once had it,
 * such as a cluster restored from a snapshot, could forge them forever. So tokens must use a minimum key term, which
 * can be raised.
 *
 *   core/batch-tokens  {"term"}: the oldest key whose tokens are accepted; one for the cluster, and one in each realm
 *
 * A copy of a cluster has the original's keys. So a restore from another cluster adds a random "binding" to the
 * cluster's record, as the first of its "bindings". New tokens of all realms are authenticated with it, and the
 * original refuses them. Earlier bindings, and the empty one of a cluster that is no copy, only verify.
 *
 * A realm (namespaces with their own seal) that an earlier version created has no such record. It uses the cluster's
 * keys until the first time that all its batch tokens are revoked.
 */
#ifndef COFFER_CORE_TOKEN_BATCH_KEYS_H
#define COFFER_CORE_TOKEN_BATCH_KEYS_H

#include <jansson.h>
#include <stdint.h>

#include "base/err.h"

struct barrier;
struct request;

struct batch_keys {
    struct barrier *barrier;
    uint32_t oldest_term;
    const json_t *bindings; /* owned by the request; or NULL */
};

/* Returns a binding. Index 0 is for new tokens. The last one, at json_array_size(keys->bindings), is "". */
const char *batch_keys_binding(const struct batch_keys *keys, size_t index);

/*
 * Finds the keys for a namespace's batch tokens. namespace_id may be untrusted. Returns ERR_NOTFOUND if its realm does
 * not exist, or ERR_SEALED.
 */
int batch_keys_find(struct request *req, const char *namespace_id, struct batch_keys *ret_keys) MUST_CHECK;
/* Adds a binding for new tokens. Needs FORMAT_2_7. */
int batch_keys_rebind(struct request *req) MUST_CHECK;
/* Makes a new realm encrypt batch tokens with its own keys. */
int batch_keys_begin(struct request *req, const char *realm) MUST_CHECK;
/*
 * Invalidates all existing batch tokens of the request's realm, by requiring the next key term. The caller must rotate
 * the realm's key in the same transaction.
 */
int batch_keys_require_next(struct request *req) MUST_CHECK;

#endif
