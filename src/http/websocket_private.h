/* SPDX-License-Identifier: Apache-2.0 */
/* websocket_private.h — between the handshake and the frames. */
#ifndef COFFER_HTTP_WEBSOCKET_PRIVATE_H
#define COFFER_HTTP_WEBSOCKET_PRIVATE_H

#include "base/arena.h"
#include "http/websocket.h"

struct websocket {
    struct http *http;
    struct arena arena;
    const char *head;    /* of the response, without its last line break */
    struct buf received; /* and not parsed yet */

    bool is_open;       /* the upgrade has succeeded */
    struct buf message; /* its fragments so far */
    bool is_in_message;
    bool may_have_more;
    int64_t heard_ms; /* steady clock */
    bool has_pinged;  /* since then */
    int close_code;
};

/* After the 101. */
void websocket_begin_frames(struct websocket *socket);

#endif
