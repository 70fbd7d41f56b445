/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mux.h — many forwarded requests and their replies on one connection, each pair in a stream of its own.
 *
 *   frame  length of the payload u32 ‖ type u8 ‖ stream ID u32 ‖ payload
 *
 * A message is a head frame (forward_message.h) and as many body frames as its length takes. Small messages are sent
 * whole, and first. Large ones are sent piece by piece, a few at a time; the others wait in their clients' turns.
 *
 * Members before 2.2 speak the serial form: one stream at a time, frames without an ID, and no control frames.
 *
 * Pure: bytes go in and out, and no socket is touched. What is read is hostile. Threads: one.
 */
#ifndef COFFER_API_FORWARD_MUX_H
#define COFFER_API_FORWARD_MUX_H

#include "api/forward/forward_message.h"
#include "base/turns.h"

#define MUX_PIECE      (64u << 10) /* a body up to this size is small */
#define MUX_LARGE_MAX  8           /* large messages in transit at once */
#define MUX_BUCKETS    512
#define MUX_HEADER_MAX 9

/* What it points to is borrowed until the message is sent, or the mux has stopped sending. */
struct mux_message {
    const struct buf *head;
    const void *body;
    const struct file_range *file; /* instead of body; or NULL */
    uint64_t len;                  /* of either */
    bool is_streamed;              /* the head announces a file, which the serial form sends in several frames */
    uint64_t client;               /* base/turns.h */
};

/* Part of its owner, who may read the flags. */
struct mux_stream {
    struct turn turn; /* first, so that a turn is its stream */
    void *owner;
    bool is_sent;  /* its last byte was handed out: the peer may have all of it */
    bool has_head; /* of the peer's message */
    uint32_t id;
    uint64_t unread, written; /* bytes of the two bodies */
    struct mux_message message;
    LIST_ENTRY(mux_stream) bucket;
    STAILQ_ENTRY(mux_stream) queue;
};

/* `owner` is that of the stream. received() and sent() may detach and free it. */
struct mux_handlers {
    /* Attaches a stream for a new request. NULL at the end that sends requests. */
    struct mux_stream *(*accept)(void *ctx, uint32_t id);
    /* ret_len: of the body that follows. An error ends the connection. */
    int (*head)(void *owner, const void *payload, size_t len, uint64_t *ret_len);
    void (*body)(void *owner, const void *bytes, size_t len);
    void (*received)(void *owner);
    /* Both only with accept. */
    void (*sent)(void *owner);
    void (*cancelled)(void *owner);
};

struct mux {
    const struct mux_handlers *handlers;
    void *ctx;
    bool is_serial;
    bool has_goaway; /* the peer has sent FORWARD_GOAWAY */
    uint32_t last_id;
    LIST_HEAD(, mux_stream) buckets[MUX_BUCKETS];
    /* The frame that is being read. */
    unsigned char header[MUX_HEADER_MAX];
    size_t header_len;
    uint8_t type;
    uint32_t id, unread;
    struct buf head;
    /* What waits to be written. */
    struct buf control;
    STAILQ_HEAD(, mux_stream) small, large;
    size_t n_large;
    struct turns backlog;
};

void mux_init(struct mux *mux, bool is_serial, const struct mux_handlers *handlers, void *ctx);
/* Streams stay their owners', and can still be detached. */
void mux_close(struct mux *mux);

/* An ID for a new request. */
uint32_t mux_next_id(struct mux *mux);
void mux_attach(struct mux *mux, struct mux_stream *stream, uint32_t id, void *owner);
/* Not while its message waits to be sent. What still arrives for it is dropped. */
void mux_detach(struct mux_stream *stream);

/* Takes bytes from the peer, and calls the handlers. ERR_INVALID: the connection must end. */
int mux_read(struct mux *mux, const void *bytes, size_t len) MUST_CHECK;

void mux_send(struct mux *mux, struct mux_stream *stream, const struct mux_message *message);
/* FORWARD_CANCEL or FORWARD_GOAWAY; nothing in the serial form. */
void mux_send_control(struct mux *mux, enum forward_frame type, uint32_t id);
/* Drops all messages that are not completely sent. No new one may follow. */
void mux_stop_sending(struct mux *mux);
bool mux_has_output(const struct mux *mux);
/* Appends the next bytes for the peer, a few pieces at most. ERR_IO if a file cannot be read. */
int mux_write(struct mux *mux, struct buf *out) MUST_CHECK;

#endif
