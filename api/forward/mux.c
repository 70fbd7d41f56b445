/* SPDX-License-Identifier: Apache-2.0 */
#include "api/forward/mux.h"

#include <string.h>
#include <sys/param.h>
#include <unistd.h>

void mux_init(struct mux *mux, const struct mux_handlers *handlers, void *ctx)
{
    *mux = (struct mux){.handlers = handlers, .ctx = ctx};
    STAILQ_INIT(&mux->small);
    STAILQ_INIT(&mux->large);
    turns_init(&mux->backlog);
}

void mux_close(struct mux *mux)
{
    mux_stop_sending(mux);
    turns_close(&mux->backlog);
    buf_close(&mux->head);
    buf_close(&mux->control);
}

/* ---- Streams ---- */

static struct mux_stream *find_stream(const struct mux *mux, uint32_t id)
{
    struct mux_stream *stream = LIST_FIRST(&mux->buckets[id % MUX_BUCKETS]);
    while (stream != NULL && stream->id != id)
        stream = LIST_NEXT(stream, bucket);
    return stream;
}

uint32_t mux_next_id(struct mux *mux)
{
    do
        mux->last_id++;
    while (find_stream(mux, mux->last_id) != NULL);
    return mux->last_id;
}

void mux_attach(struct mux *mux, struct mux_stream *stream, uint32_t id, void *owner)
{
    *stream = (struct mux_stream){.owner = owner, .id = id};
    LIST_INSERT_HEAD(&mux->buckets[id % MUX_BUCKETS], stream, bucket);
}

void mux_detach(struct mux_stream *stream)
{
    LIST_REMOVE(stream, bucket);
}

/* ---- Reading ---- */

static bool is_server(const struct mux *mux)
{
    return mux->handlers->accept != NULL;
}

/*
 * Checks the header of the current frame. A reply to an unknown stream is allowed, because the standby may have given
 * up on that request.
 */
static bool is_frame_allowed(const struct mux *mux)
{
    const struct mux_stream *stream = find_stream(mux, mux->id);
    switch (mux->type) {
    case FORWARD_REQUEST:
        return is_server(mux) && mux->unread <= FORWARD_HEAD_MAX && stream == NULL;
    case FORWARD_REPLY:
        return !is_server(mux) && mux->unread <= FORWARD_HEAD_MAX &&
               (stream == NULL || (stream->is_sent && !stream->has_head));
    case FORWARD_BODY:
        return mux->unread > 0 && (stream != NULL ? mux->unread <= stream->unread : !is_server(mux));
    case FORWARD_CANCEL:
        return is_server(mux) && mux->unread == 0;
    case FORWARD_GOAWAY:
        return !is_server(mux) && mux->unread == 0;
    default:
        return false;
    }
}

static int read_header(struct mux *mux, struct reader *input)
{
    size_t n = MIN(MUX_HEADER_SIZE - mux->header_len, (size_t)(input->end - input->at));
    memcpy(mux->header + mux->header_len, reader_bytes(input, n), n);
    mux->header_len += n;
    if (mux->header_len < MUX_HEADER_SIZE)
        return OK;
    struct reader header = reader_of(mux->header, mux->header_len);
    mux->unread = reader_u32(&header);
    mux->type = reader_u8(&header);
    mux->id = reader_u32(&header);
    return is_frame_allowed(mux) ? OK : ERR_INVALID;
}

static int take_body(struct mux *mux, const void *bytes, size_t len)
{
    struct mux_stream *stream = find_stream(mux, mux->id);
    if (stream == NULL)
        return OK;
    if (len > stream->unread) /* the stream was attached after the frame began */
        return ERR_INVALID;
    stream->unread -= len;
    mux->handlers->body(stream->owner, bytes, len);
    if (stream->unread == 0)
        mux->handlers->received(stream->owner);
    return OK;
}

static int read_payload(struct mux *mux, struct reader *input)
{
    size_t n = MIN((size_t)mux->unread, (size_t)(input->end - input->at));
    const void *bytes = reader_bytes(input, n);
    mux->unread -= (uint32_t)n;
    if (mux->type == FORWARD_BODY)
        return take_body(mux, bytes, n);
    buf_put(&mux->head, bytes, n);
    return OK;
}

static int take_head(struct mux *mux, struct mux_stream *stream)
{
    if (!is_server(mux) && !stream->is_sent)
        return ERR_INVALID;
    stream->has_head = true;
    int rc = mux->handlers->head(stream->owner, buf_str(&mux->head), mux->head.len, &stream->unread);
    if (rc == OK && stream->unread == 0)
        mux->handlers->received(stream->owner);
    return rc;
}

static int end_frame(struct mux *mux)
{
    struct mux_stream *stream = find_stream(mux, mux->id);
    int rc = OK;
    if (mux->type == FORWARD_REQUEST)
        rc = take_head(mux, mux->handlers->accept(mux->ctx, mux->id));
    else if (mux->type == FORWARD_REPLY && stream != NULL)
        rc = take_head(mux, stream);
    else if (mux->type == FORWARD_CANCEL && stream != NULL)
        mux->handlers->cancelled(stream->owner);
    else if (mux->type == FORWARD_GOAWAY)
        mux->has_goaway = true;
    mux->header_len = 0;
    buf_clear(&mux->head);
    return rc;
}

int mux_read(struct mux *mux, const void *bytes, size_t len)
{
    struct reader input = reader_of(bytes, len);
    int rc = OK;
    while (rc == OK && !reader_done(&input)) {
        rc = mux->header_len < MUX_HEADER_SIZE ? read_header(mux, &input) : read_payload(mux, &input);
        if (rc == OK && mux->header_len == MUX_HEADER_SIZE && mux->unread == 0)
            rc = end_frame(mux);
    }
    return rc;
}

/* ---- Writing ---- */

static void put_header(struct buf *out, enum forward_frame type, uint32_t id, uint64_t len)
{
    buf_put_u32(out, (uint32_t)len);
    buf_put_u8(out, (uint8_t)type);
    buf_put_u32(out, id);
}

void mux_send(struct mux *mux, struct mux_stream *stream, const struct mux_message *message)
{
    stream->message = *message;
    if (message->len <= MUX_PIECE)
        STAILQ_INSERT_TAIL(&mux->small, stream, queue);
    else
        turns_add(&mux->backlog, message->client, &stream->turn);
}

void mux_send_control(struct mux *mux, enum forward_frame type, uint32_t id)
{
    put_header(&mux->control, type, id, 0);
}

void mux_stop_sending(struct mux *mux)
{
    STAILQ_INIT(&mux->small);
    STAILQ_INIT(&mux->large);
    mux->n_large = 0;
    while (mux->backlog.n > 0)
        (void)turns_take(&mux->backlog);
}

bool mux_has_output(const struct mux *mux)
{
    return mux->control.len > 0 || !STAILQ_EMPTY(&mux->small) || mux->n_large > 0 || mux->backlog.n > 0;
}

static int put_body(struct mux_stream *stream, struct buf *out)
{
    const struct mux_message *message = &stream->message;
    uint64_t at = stream->written, left = message->len - at;
    size_t n = MIN(left, MUX_PIECE);
    put_header(out, FORWARD_BODY, stream->id, n);
    buf_reserve(out, n);
    if (message->file == NULL)
        memcpy(out->data + out->len, (const char *)message->body + at, n);
    else if (pread(message->file->fd, out->data + out->len, n, message->file->offset + (off_t)at) != (ssize_t)n)
        return ERR_IO;
    out->len += n;
    stream->written += n;
    return OK;
}

/* Writes the next piece of a stream that is in no queue. If more is left, the stream goes to the end of `large`. */
static int put_piece(struct mux *mux, struct mux_stream *stream, struct buf *out)
{
    const struct mux_message *message = &stream->message;
    if (stream->written == 0) {
        put_header(out, is_server(mux) ? FORWARD_REPLY : FORWARD_REQUEST, stream->id, message->head->len);
        buf_put(out, message->head->data, message->head->len);
    }
    if (message->len > 0 && put_body(stream, out) != OK)
        return ERR_IO;
    stream->is_sent = stream->written == message->len;
    if (!stream->is_sent) {
        STAILQ_INSERT_TAIL(&mux->large, stream, queue);
        mux->n_large++;
    } else if (is_server(mux)) {
        mux->handlers->sent(stream->owner);
    }
    return OK;
}

static struct mux_stream *take_large(struct mux *mux)
{
    struct mux_stream *stream = STAILQ_FIRST(&mux->large);
    if (mux->n_large < MUX_LARGE_MAX && mux->backlog.n > 0)
        return (struct mux_stream *)turns_take(&mux->backlog);
    if (stream != NULL) {
        STAILQ_REMOVE_HEAD(&mux->large, queue);
        mux->n_large--;
    }
    return stream;
}

int mux_write(struct mux *mux, struct buf *out)
{
    size_t limit = out->len + MUX_PIECE;
    int rc = OK;
    buf_put(out, mux->control.data, mux->control.len);
    buf_clear(&mux->control);
    while (rc == OK && out->len < limit && !STAILQ_EMPTY(&mux->small)) {
        struct mux_stream *small = STAILQ_FIRST(&mux->small);
        STAILQ_REMOVE_HEAD(&mux->small, queue);
        rc = put_piece(mux, small, out);
    }
    struct mux_stream *large = rc == OK ? take_large(mux) : NULL;
    return large != NULL ? put_piece(mux, large, out) : rc;
}
