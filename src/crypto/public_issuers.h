/* SPDX-License-Identifier: Apache-2.0 */
/*
 * public_issuers.h — JWT issuers at which anybody can have an account. Their signature, audience and most claims are
 * the same for a stranger, so a role must bind a claim that names the token's owner.
 */
#ifndef COFFER_CRYPTO_PUBLIC_ISSUERS_H
#define COFFER_CRYPTO_PUBLIC_ISSUERS_H

#include <jansson.h>
#include <stdbool.h>

struct public_issuer {
    const char *name;
    const char *urls;         /* its values of `iss`, and the URLs of its keys; separated by spaces */
    const char *owner_claims; /* besides `sub`; separated by spaces */
    const char *advice;       /* the usual owner claims, for an error message */
    bool has_custom_subject;  /* an account chooses which claims its `sub` consists of */
};

/* Both return NULL for any other issuer. `config` is that of a jwt auth method. */
const struct public_issuer *public_issuer_find(const char *url);
const struct public_issuer *public_issuer_of_config(const json_t *config);

/* Whether a role names no owner, without admitting everybody on purpose. False if `issuer` is NULL. */
bool public_issuer_admits_strangers(const struct public_issuer *issuer, const json_t *role);

#endif
