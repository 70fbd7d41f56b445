/* SPDX-License-Identifier: Apache-2.0 */
/*
 * subscribe.h — a subscription to events, on a WebSocket.
 */
#ifndef COFFER_API_SUBSCRIBE_H
#define COFFER_API_SUBSCRIBE_H

#include "api/http/http.h"

struct core;

/*
 * http_reply() for what a request has answered, on this node or on the active one, and counts the response. A grant
 * (core/node/events/events.h) is not sent, but opens its subscription. Any thread.
 */
void subscribe_or_reply(struct core *core, struct http_call *call, const struct http_reply *reply, int64_t arrived_us);

#endif
