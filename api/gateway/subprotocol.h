/* SPDX-License-Identifier: Apache-2.0 */
/*
 * subprotocol.h — Sec-WebSocket-Protocol, the only header of a WebSocket that a browser can set. So it carries the
 * token: "coffer.events, coffer.token.<base64url>".
 */
#ifndef COFFER_API_SUBPROTOCOL_H
#define COFFER_API_SUBPROTOCOL_H

#include "api/http/http.h"

#define SUBPROTOCOL_EVENTS "coffer.events"

bool subprotocol_has_events(const struct http_call *call);
/* Unchecked, and owned by the arena; NULL if the call is no upgrade, or has none that can be decoded. */
const char *subprotocol_token(const struct http_call *call, struct arena *arena);

#endif
