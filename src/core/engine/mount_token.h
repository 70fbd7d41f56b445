/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mount_token.h — a JWT with which a mount proves to another service who it is, in place of a stored credential. Issuer
 * and subject are those of Vault's plugin identity tokens:
 *
 *   iss   <the issuer of the mount's namespace>/plugins
 *   sub   plugin-identity:<namespace ID>:<secret or auth>:<mount accessor>
 *
 * Nothing else signs with this issuer, and no client chooses any part of the subject. The key is the one that the
 * mount's identity_token_key names.
 */
#ifndef COFFER_CORE_OIDC_MOUNT_TOKEN_H
#define COFFER_CORE_OIDC_MOUNT_TOKEN_H

#include "core/engine/request.h"

#define MOUNT_TOKEN_ISSUER "/plugins" /* below oidc_issuer_url() */

/*
 * When req->mount is configured to use them: checks that its key may sign for the audience, and publishes that key, in
 * the request's transaction. ERR_INVALID, with a message; or what request_takes_time() returns.
 */
int mount_token_prepare(struct request *req, const char *audience) MUST_CHECK;
/*
 * A token of req->mount, owned by the request's arena; the key's verification_ttl caps ttl_s. Blocks: a key that is
 * rotated for it is committed first, in a transaction of its own.
 */
int mount_token_sign(struct request *req, const char *audience, int64_t ttl_s, const char **ret_token) MUST_CHECK;

#endif
