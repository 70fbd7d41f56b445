/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mux.h — multiplexes forwarded requests and their replies on one connection, with one stream for each pair.
 *
 *   frame  length of the payload u32 ‖ type u8 ‖ stream ID u32 ‖ payload
 *
 * A message is a head frame (forward_message.h) followed by as many body frames as it needs. Small messages are sent
 * whole, and first. Large messages are sent in pieces, a few messages at a time; the rest wait in a queue that is fair
 * between clients.
 *
 * This module only transforms bytes and touches no socket. Its input is untrusted. Threads: one.
 */
#ifndef COFFER_API_FORWARD_MUX_H
#define COFFER_API_FORWARD_MUX_H

#include "api/forward/forward_message.h"
#include "base/turns.h"

#define MUX_PIECE       (64u << 10) /* a body up to this size is small */
#define MUX_LARGE_MAX   8           /* large messages in transit at once */
#define MUX_BUCKETS     512
#define MUX_HEADER_SIZE 9

/* The pointers are borrowed until the message is sent, or the mux has stopped sending. */
struct mux_message {
    const struct buf *head;
    const void *body;
    const struct file_range *file; /* instead of body; or NULL */
    uint64_t len;                  /* length of the body or the file */
    uint64_t client;               /* the key for fair queuing (base/turns.h) */
};

/* A stream is embedded in its owner, which may read the flags. */
struct mux_stream {
    struct turn turn; /* the first member, so that a turn can be cast to its stream */
    void *owner;
    bool is_sent;  /* mux_write() has output the last byte, so the peer may have the whole message */
    bool has_head; /* the head of the peer's message has arrived */
    uint32_t id;
    uint64_t unread, written; /* body bytes still to be received, and body bytes sent */
    struct mux_message message;
    LIST_ENTRY(mux_stream) bucket;
    STAILQ_ENTRY(mux_stream) queue;
};

/* `owner` is the stream's owner. received() and sent() may detach and free the stream. */
struct mux_handlers {
    /* Attaches a stream for a new request. NULL at the end that sends requests. */
    struct mux_stream *(*accept)(void *ctx, uint32_t id);
    /* Sets ret_len to the length of the body that follows. An error ends the connection. */
    int (*head)(void *owner, const void *payload, size_t len, uint64_t *ret_len);
    void (*body)(void *owner, const void *bytes, size_t len);
    void (*received)(void *owner);
    /* These two are called only if `accept` is set. */
    void (*sent)(void *owner);
    void (*cancelled)(void *owner);
};

struct mux {
    const struct mux_handlers *handlers;
    void *ctx;
    bool has_goaway; /* the peer has sent FORWARD_GOAWAY */
    uint32_t last_id;
    LIST_HEAD(, mux_stream) buckets[MUX_BUCKETS];
    /* The frame that is being read. */
    unsigned char header[MUX_HEADER_SIZE];
    size_t header_len;
    uint8_t type;
    uint32_t id, unread;
    struct buf head;
    /* Pending output. */
    struct buf control;
    STAILQ_HEAD(, mux_stream) small, large;
    size_t n_large;
    struct turns backlog;
};

void mux_init(struct mux *mux, const struct mux_handlers *handlers, void *ctx);
/* Does not free the streams. Their owners can still detach them afterwards. */
void mux_close(struct mux *mux);

/* An ID for a new request. */
uint32_t mux_next_id(struct mux *mux);
void mux_attach(struct mux *mux, struct mux_stream *stream, uint32_t id, void *owner);
/* Must not be called while the stream's message is queued. Frames that still arrive for the stream are dropped. */
void mux_detach(struct mux_stream *stream);

/* Takes bytes from the peer, and calls the handlers. ERR_INVALID: the connection must end. */
int mux_read(struct mux *mux, const void *bytes, size_t len) MUST_CHECK;

void mux_send(struct mux *mux, struct mux_stream *stream, const struct mux_message *message);
/* Sends FORWARD_CANCEL or FORWARD_GOAWAY. */
void mux_send_control(struct mux *mux, enum forward_frame type, uint32_t id);
/* Drops all messages that are not completely sent. Do not call mux_send() afterwards. */
void mux_stop_sending(struct mux *mux);
bool mux_has_output(const struct mux *mux);
/* Appends the next bytes for the peer, a few pieces at most. ERR_IO if a file cannot be read. */
int mux_write(struct mux *mux, struct buf *out) MUST_CHECK;

#endif
