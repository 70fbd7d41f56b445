/* SPDX-License-Identifier: Apache-2.0 */
/*
 * forward_message.h — a request and its answer as they travel between two nodes.
 *
 *   asks     FORWARD_REQUEST: version u8 ‖ method ‖ path ‖ has query u8 ‖ query ‖ client's address ‖ its port u16 ‖
 *            n u16 ‖ n × (name ‖ value) ‖ length of the body u32; then, unless that is 0, FORWARD_BODY
 *   answers  FORWARD_REPLY: outcome u8 ‖ status u16 ‖ content type ‖ n u16 ‖ n × (name ‖ value) ‖ length of the body
 *            u32; then, unless that is 0, FORWARD_BODY
 *
 * What the client's listener has opened (request.h) travels as headers whose names begin with a colon: no client can
 * send such, and a node that does not know them passes them over.
 *
 * What is in a file, as snapshots are, goes in pieces to who says by such a header that he takes it so: the head has
 * the file's length in a header, and 0 for the body's; then FORWARD_BODY follows, as often as it takes.
 *
 * Texts are blocks (buf.h). Pure: no sockets. What is read is hostile. Threads: any.
 */
#ifndef COFFER_API_FORWARD_MESSAGE_H
#define COFFER_API_FORWARD_MESSAGE_H

#include "api/http/http.h"
#include "base/arena.h"
#include "base/buf.h"

#define FORWARD_HEAD_MAX (256u << 10)
#define FORWARD_BODY_MAX (64u << 20)

/* The types of frames (mux.h). The last two have no payload. */
enum forward_frame {
    FORWARD_REQUEST = 1,
    FORWARD_REPLY,
    FORWARD_BODY,
    FORWARD_CANCEL, /* from the standby: the client of this stream has hung up */
    FORWARD_GOAWAY, /* from the active node, as its last frame: no request without a reply was started */
};

enum forward_outcome {
    FORWARD_NOT_TAKEN, /* nothing of it was done: another node may be asked */
    FORWARD_ANSWERED,
};

/* Both append the head's payload; body or file go out as they are. opened: ROUTE_OPEN_… */
void forward_request_encode(struct buf *buf, const struct http_call *call, unsigned opened);
void forward_reply_encode(struct buf *buf, enum forward_outcome outcome, const struct http_reply *reply);

/* What they return points into arena; body is NULL, body_len what is to come. ERR_INVALID for nonsense. */
int forward_request_decode(const void *payload, size_t len, struct arena *arena, struct http_call *ret_call) MUST_CHECK;
int forward_reply_decode(const void *payload, size_t len, struct arena *arena, enum forward_outcome *ret_outcome,
                         struct http_reply *ret_reply) MUST_CHECK;
/* Of a request that was decoded. */
unsigned forward_opened(const struct http_call *call);
/* Whether its answer may come as a file: of a call that comes from a client, and of one that was decoded. */
bool forward_is_streamed(const struct http_call *call);
bool forward_takes_stream(const struct http_call *call);
/* The length of the file that is to come, which then stands in none of the reply's headers; 0: there is none. */
uint64_t forward_take_file_size(struct http_reply *reply);

#endif
