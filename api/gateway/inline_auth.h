/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inline_auth.h — the headers X-Vault-Inline-Auth-…, by which a request brings a login instead of a token.
 */
#ifndef COFFER_API_INLINE_AUTH_H
#define COFFER_API_INLINE_AUTH_H

#include "api/http/http.h"
#include "core/engine/request.h"

/* Sets req->inline_login, if there is one. After the token was read. Returns NULL, or what is wrong with it. */
const char *inline_auth_read(const struct http_call *call, struct request *req);

#endif
