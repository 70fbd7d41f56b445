/* SPDX-License-Identifier: Apache-2.0 */
/*
 * key_pair.h — roles with credential_type=rsa_private_key. The private key, in PEM, takes the place of the password,
 * also in a static role's record. The database gets only the public key.
 */
#ifndef COFFER_SECRETS_DATABASE_KEY_PAIR_H
#define COFFER_SECRETS_DATABASE_KEY_PAIR_H

#include "secrets/database/database_private.h"

#define CREDENTIAL_RSA "rsa_private_key"

/* Of a role that is being written: checks credential_type and credential_config. */
int key_pair_check_role(struct request *req, const json_t *role) MUST_CHECK;
bool key_pair_is_wanted(const json_t *role);
/* Tells a private key from a password: after a change of its type, a static role has the former kind for a while. */
bool key_pair_is_key(const char *secret);
/* ERR_INVALID, with a message, unless the open database takes public keys. */
int key_pair_check_support(struct request *req, const struct database *database) MUST_CHECK;

/* Appends a private key. */
int key_pair_generate(struct request *req, const json_t *role, struct buf *ret_private) MUST_CHECK;
/* In PEM, owned by the request. */
int key_pair_public(struct request *req, const char *private_key, const char **ret_public) MUST_CHECK;
/* Like database_set_password(). */
int key_pair_set(struct request *req, struct database *database, const json_t *statements, const char *username,
                 const char *private_key) MUST_CHECK;

#endif
