/* SPDX-License-Identifier: Apache-2.0 */
/*
 * token_link.h — links tokens to the leases that an explicit revocation of tokens has ended, while those credentials
 * may still work. A token itself goes at once, so only its links let a later command wait for them. A lease is linked
 * to its token and to all ancestors, since a command may name any of them. In each token's namespace:
 *
 *   lease/revoked-with/<the token's lease ID>/<uid>            the ID of a lease, whose record lists its "links"
 *   lease/revoked-with/<the token's lease ID>/sealed-<realm>   {"realm"}: it was sealed, and may have more leases
 */
#ifndef COFFER_CORE_RECORDS_LEASE_TOKEN_LINK_H
#define COFFER_CORE_RECORDS_LEASE_TOKEN_LINK_H

#include "core/engine/request.h"
#include "core/records/types/lease.h"

#define TOKEN_LINK_DIR "lease/revoked-with/"

/*
 * Ends and links the leases of some tokens' families, in several transactions. Call it before the tokens end. Does
 * nothing until all nodes read FORMAT_2_7.
 */
int token_links_write(struct core *core, uint64_t epoch, const json_t *hashes, const char *command,
                      struct err *err) MUST_CHECK;
/* Whether the lease still needs its links: not once its credential is dead, and it only waits for a later call. */
bool token_link_is_needed(const struct lease *lease);
/* Deletes a lease's links, and their list in its record. Store or remove the lease afterwards. */
int token_links_delete(struct request *req, const struct lease *lease) MUST_CHECK;
/* Whether a link's value leads into a namespace that is sealed, and not deleted. */
bool token_link_is_sealed(struct request *req, const json_t *link);
/*
 * For an internal request in the root namespace: reads the lease that a link leads to. ERR_SEALED if that cannot be
 * done now. If there is nothing left to wait for, it deletes the link, and sets *ret_lease to NULL.
 */
int token_link_follow(struct request *req, const char *path, struct lease **ret_lease) MUST_CHECK;

#endif
