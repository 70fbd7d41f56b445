/* SPDX-License-Identifier: Apache-2.0 */
/*
 * jwt.h — JSON Web Tokens (RFC 7519), and the keys that sign them, which are records that can be stored:
 * {"kid", "alg", "der"}, and "is_public" for one that can only check. Threads: any. It burns CPU to make one of RSA.
 */
#ifndef COFFER_BASE_JWT_H
#define COFFER_BASE_JWT_H

#include <jansson.h>
#include <stdbool.h>

#include "base/buf.h"
#include "base/err.h"
#include "crypto/key_cache.h"

#define JWT_HALF_HASH_SIZE 45

/* RS256, ES384, EdDSA, …: a new reference to an array of their names, in the order in which they are told. */
json_t *jwt_algorithms(void);
/* Whether a token's signature can be checked that was made so: by these, and by PS256, …. None is without a key pair.
 */
bool jwt_knows(const char *algorithm);

/* A new key; a new reference. ERR_INVALID for an algorithm that is not known; ERR_INTERNAL. */
int jwt_key_new(const char *algorithm, json_t **ret_key) MUST_CHECK;
/* The same key without what signs; a new reference. ERR_CORRUPT. */
int jwt_key_public(const json_t *key, json_t **ret_key) MUST_CHECK;
/* As others know it (RFC 7517), to check by; a new reference. ERR_CORRUPT. */
int jwt_key_describe(const json_t *key, json_t **ret_jwk) MUST_CHECK;

/*
 * Somebody else's key, to check by: a new reference. Unless it says so itself, it is for every algorithm that such a
 * key can do. ERR_INVALID when it is none.
 */
int jwt_key_of_jwk(const json_t *jwk, json_t **ret_key) MUST_CHECK; /* RFC 7517 */
int jwt_key_of_pem(const char *pem, json_t **ret_key) MUST_CHECK;   /* a public key, or a certificate with one */
/* All of them in an array of PEMs, each of which has one or more: a new reference to an array. ERR_INVALID, said. */
int jwt_keys_of_pems(const json_t *pems, json_t **ret_keys, struct err *err) MUST_CHECK;

/* Appends the token. ERR_CORRUPT when the key cannot sign. owner: see key_cache.h, here and below. */
int jwt_sign(const struct key_owner *owner, const json_t *key, const json_t *claims, struct buf *ret_token) MUST_CHECK;
/*
 * Whether one of the keys has signed it, by the key's algorithm if it has one, whatever the token says: its claims, a
 * new reference. ERR_INVALID when it is none; ERR_DENIED when nobody has. Says nothing of times and names in it.
 */
int jwt_verify(const struct key_owner *owner, const json_t *keys, const char *token, json_t **ret_claims) MUST_CHECK;
/* The same of a signed text (RFC 7515) that may say nothing, without the cache: then ret_payload is JSON's null. */
int jws_verify(const json_t *keys, const char *text, json_t **ret_payload) MUST_CHECK;
/* The left half of a text's digest, as an algorithm takes it, for URLs: OpenID Connect Core 1.0, 3.1.3.6. */
void jwt_half_hash(const char *algorithm, const char *text, char ret[JWT_HALF_HASH_SIZE]);
/* How a token says that it was signed: a new reference to a string, or NULL when it does not say. */
json_t *jwt_algorithm_of(const char *token);
/* What it says, whoever has signed it, so that it proves nothing: a new reference, or NULL when it is none. */
json_t *jwt_claims_of(const char *token);

#endif
