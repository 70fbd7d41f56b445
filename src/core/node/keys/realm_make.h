/* SPDX-License-Identifier: Apache-2.0 */
/* realm_make.h — the keys of a namespace with a seal of its own. */
#ifndef COFFER_CORE_NODE_KEYS_REALM_MAKE_H
#define COFFER_CORE_NODE_KEYS_REALM_MAKE_H

#include "core/records/namespace/realm.h"

/* What a new seal is to be. */
struct realm_order {
    int shares, threshold;
    const json_t *pgp_keys;          /* NULL: the shares are told in clear */
    const unsigned char *unseal_key; /* an imported one, whose shares people hold already; NULL: a new one */
};

/*
 * A new one, whose keys this node has for now, so that the transaction can write there. ret_id is of the arena;
 * ret_shares: an array of texts. ERR_INVALID, said.
 */
int realm_make(struct request *req, const struct realm_order *order, const char **ret_id,
               json_t **ret_shares) MUST_CHECK;
/* Of the request's realm: whether a key is its unseal key. ERR_INVALID. */
int realm_check_key(struct request *req, const unsigned char unseal_key[BARRIER_KEY_SIZE], struct err *err) MUST_CHECK;
/* Puts another one in force. */
struct seal_renewal;
int realm_write_unseal_key(struct request *req, const struct seal_renewal *renewal) MUST_CHECK;

#endif
