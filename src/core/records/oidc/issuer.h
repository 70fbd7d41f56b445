/* SPDX-License-Identifier: Apache-2.0 */
/*
 * issuer.h — a namespace's OIDC issuer: its address, and the keys that it signs with. The records are those of the
 * identity mount, which req->mount must be.
 *
 *   oidc/key/<name>   {"algorithm", "rotation_period", "verification_ttl" (s), "allowed_client_ids", the uses below,
 *                      "signing", "next" (keys as of jwt.h), "next_rotation" (s),
 *                      "known": [{"key" (its public part), "jwk", "expires" (s; none: not yet)}]}
 *   oidc/config       {"issuer"}
 *
 * A key signs for its rotation period. The next one is published before it signs, and the last one for as long as
 * something that it has signed may be valid.
 */
#ifndef COFFER_CORE_OIDC_ISSUER_H
#define COFFER_CORE_OIDC_ISSUER_H

#include "core/engine/request.h"

#define OIDC_DEFAULT_KEY "default"
#define OIDC_KEY_LIFE_S  86400 /* the default rotation_period and verification_ttl */

/* What a key is used for; each use has a JWKS of its own. */
#define OIDC_FOR_ROLES  "has_role"
#define OIDC_FOR_MOUNTS "has_mount"

/* ---- issuer.c ---- */

/* The configured scheme, host and port; "" for none. Owned by the request. */
int oidc_load_issuer(struct request *req, const char **ret_issuer) MUST_CHECK;
/* "https://host:8200/v1/<namespace>identity/oidc"; owned by the request. */
int oidc_issuer_url(struct request *req, const char **ret_url) MUST_CHECK;

/* ---- signing_key.c ---- */

/* A copy that may be changed, the request's. There always is one called "default". ERR_NOTFOUND. */
int oidc_key_load(struct request *req, const char *name, json_t **ret_key) MUST_CHECK;
int oidc_key_save(struct request *req, const char *name, const json_t *key) MUST_CHECK;
int oidc_key_remove(struct request *req, const char *name) MUST_CHECK;
/* Whether allowed_client_ids has the audience. */
bool oidc_key_allows(const json_t *key, const char *audience);
/* Makes what signs, if there is none yet; or rotates it, if its time has come. Burns CPU. ret_changed: save it. */
int oidc_key_refresh(struct request *req, json_t *key, bool *ret_changed) MUST_CHECK;
/* Rotates it now; the former version stays published for verification_s. Burns CPU. */
int oidc_key_advance(struct request *req, json_t *key, int64_t verification_s) MUST_CHECK;
/* The same after a change of its algorithm: the version that was to be next is dropped. */
int oidc_key_restart(struct request *req, json_t *key) MUST_CHECK;
/* The next rotation is a whole period from now. */
void oidc_key_schedule(struct request *req, json_t *key);
/* Refreshes it, and lists it in the JWKS of a use from now on. Saves what it changes. Burns CPU. */
int oidc_key_publish(struct request *req, const char *name, json_t *key, const char *use) MUST_CHECK;
/* Appends what checks, as others know it (RFC 7517). */
int oidc_key_describe(struct request *req, const char *name, json_t *jwks) MUST_CHECK;
/* What checks, of all keys with that use: an array of what is "known", the request's. */
int oidc_public_keys(struct request *req, const char *use, json_t **ret_keys) MUST_CHECK;

#endif
