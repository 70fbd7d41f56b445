/* SPDX-License-Identifier: Apache-2.0 */
/*
 * oauth.h — what both sides of a login with a browser need: the auth method `oidc`, which is a provider's client, and
 * the identity store, which is a provider.
 */
#ifndef COFFER_CORE_OAUTH_H
#define COFFER_CORE_OAUTH_H

#include <jansson.h>
#include <stdbool.h>

struct request;

/* Whether a browser may be sent to an address that is on a list. Programs on the user's own machine may listen at any
 * port: RFC 8252, 7.3. */
bool oauth_may_return_to(struct request *req, const json_t *allowed, const char *uri);

#define OAUTH_CHALLENGE_SIZE 45
/* What proves later that a code comes from who began: RFC 7636, 4.2, S256. */
void oauth_challenge(const char *verifier, char ret[OAUTH_CHALLENGE_SIZE]);

#endif
