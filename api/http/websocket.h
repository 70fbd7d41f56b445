/* SPDX-License-Identifier: Apache-2.0 */
/*
 * websocket.h — a call that becomes a WebSocket on which only the server sends messages. Frames are pulled from a
 * source whenever the last ones are out, so a slow client holds up nothing but its own source.
 *
 * Threads: the call's, but for http_websocket_wake().
 */
#ifndef COFFER_API_WEBSOCKET_H
#define COFFER_API_WEBSOCKET_H

#include "api/http/http.h"
#include "api/http/websocket_frame.h"

struct http_websocket;

struct http_websocket_source {
    /* Appends the frames that there are, perhaps none. True: the last one is a close frame. */
    bool (*fill)(void *ctx, struct buf *frames);
    /* The last call. When it returns, nobody may call http_websocket_wake() any more. */
    void (*close)(void *ctx);
    void *ctx;
};

/* Whether the call asks to become one. */
bool http_websocket_is_asked(const struct http_call *call);
/* 0 if it can; else the status to refuse it with, and why. */
int http_websocket_check(struct http_call *call, const char **ret_reason);
/*
 * After http_websocket_check(): answers 101 with these headers, instead of http_reply(). NULL if the client has gone:
 * then the source is closed already.
 */
struct http_websocket *http_websocket_accept(struct http_call *call, const struct http_header *headers,
                                             size_t n_headers, struct http_websocket_source source);
/* The source has more frames. Any thread. */
void http_websocket_wake(struct http_websocket *websocket);

#endif
