/* SPDX-License-Identifier: Apache-2.0 */
/*
 * held.h — how many large responses a client has had wrapped that nobody has taken out yet: they outlive his token, so
 * without a limit one client could fill the store.
 *
 * Stored as "token/held/<owner>/<hash of the wrapping token>"; that token's `internal` names the owner.
 */
#ifndef COFFER_CORE_HELD_H
#define COFFER_CORE_HELD_H

#include <jansson.h>

#include "core/engine/request.h"

#define HELD_SIZE_MIN (64 << 10) /* shorter ones are not counted */
#define HELD_MAX      100

struct token;

/* Whose a response is that somebody has wrapped: his entity, his token, or who had it wrapped first. */
const char *held_owner(const struct token *caller);
/* Files one. ERR_BUSY, said, when the owner has HELD_MAX already. */
int held_add(struct request *req, const char *owner, const char *hash) MUST_CHECK;
/* The token has ended; nothing happens to one that was not filed. */
int held_remove(struct request *req, const struct token *token) MUST_CHECK;

#endif
