/* SPDX-License-Identifier: Apache-2.0 */
/*
 * join_private.h — what the two sides of a join must compute alike, and whom they trust.
 */
#ifndef COFFER_CORE_JOIN_PRIVATE_H
#define COFFER_CORE_JOIN_PRIVATE_H

#include <jansson.h>

#include "base/err.h"

/* HMAC-SHA-256 by the join secret over each part with its length before it; as hex. */
void join_proof(const unsigned char secret[32], const char *challenge, const char *node_id, const char *cluster_addr,
                const char *csr, char ret_hex[65]);

/*
 * POSTs to a path below /v1/sys/ of the node at leader_api_addr in params, and waits. ret_data: the response's "data",
 * a new reference. Errors, with the reason: ERR_UNAVAILABLE if that node answered 503, otherwise ERR_INVALID.
 */
int join_ask(const json_t *params, const char *path, const json_t *body, json_t **ret_data, struct err *err) MUST_CHECK;
/* Asks that node for its node_id and cluster_addr. ret_answer: a new reference, unchecked. Errors as above. */
int join_ask_address(const json_t *params, json_t **ret_answer, struct err *err) MUST_CHECK;

/* Sees to it that this node trusts the state's authority, as it stands in "core/join". Under seal_mutex. */
struct core;
int join_trust(struct core *core, const json_t *join, struct err *err) MUST_CHECK;

#endif
