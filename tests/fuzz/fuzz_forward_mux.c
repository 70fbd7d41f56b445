/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes both ends of a forwarding connection. A message must be delivered at most once, with
 * exactly the length that its head announces. The first byte selects the end and the size of the reads.
 */
#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

#include "api/forward/mux.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct call {
    LIST_ENTRY(call) link;
    struct mux_stream stream;
    uint64_t expected, received;
    bool is_complete;
};

static struct mux mux;
static LIST_HEAD(, call) calls;
static const struct buf no_head;
static const char body[MUX_PIECE + 1];

static struct mux_stream *open_call(void *ctx, uint32_t id)
{
    struct call *call = must_have(calloc(1, sizeof *call));
    (void)ctx;
    LIST_INSERT_HEAD(&calls, call, link);
    mux_attach(&mux, &call->stream, id, call);
    return &call->stream;
}

static void close_call(void *owner)
{
    struct call *call = owner;
    LIST_REMOVE(call, link);
    mux_detach(&call->stream);
    free(call);
}

static void send_message(struct mux_stream *stream)
{
    mux_send(&mux, stream,
             &(struct mux_message){.head = &no_head, .body = body, .len = stream->id == 3 ? sizeof body : 1});
}

/* Real heads have their own fuzz target. Here the first byte of a head is the length of the body. */
static int on_head(void *owner, const void *payload, size_t len, uint64_t *ret_len)
{
    struct call *call = owner;
    assert(len <= FORWARD_HEAD_MAX && call->expected == 0 && !call->is_complete);
    if (len == 0)
        return ERR_INVALID;
    *ret_len = call->expected = *(const uint8_t *)payload;
    return OK;
}

static void on_body(void *owner, const void *bytes, size_t len)
{
    struct call *call = owner;
    call->received += len;
    assert(bytes != NULL && call->received <= call->expected);
}

static void on_received(void *owner)
{
    struct call *call = owner;
    assert(call->received == call->expected && !call->is_complete);
    call->is_complete = true;
    if (mux.handlers->accept != NULL)
        send_message(&call->stream);
    else
        close_call(call);
}

static void on_cancelled(void *owner)
{
    const struct call *call = owner;
    assert(call->stream.has_head);
}

static const struct mux_handlers standby = {.head = on_head, .body = on_body, .received = on_received};
static const struct mux_handlers active = {.accept = open_call,
                                           .head = on_head,
                                           .body = on_body,
                                           .received = on_received,
                                           .sent = close_call,
                                           .cancelled = on_cancelled};

static void feed_mux(const uint8_t *data, size_t size, size_t step)
{
    struct buf out = BUF_INIT;
    for (size_t at = 0; at < size; at += step) {
        out.len = 0;
        if (mux_write(&mux, &out) != OK || mux_read(&mux, data + at, MIN(step, size - at)) != OK)
            break;
    }
    buf_close(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0)
        return 0;
    bool is_standby = data[0] & 2;
    mux_init(&mux, is_standby ? &standby : &active, NULL);
    for (int n = 4; is_standby && n > 0; n--)
        send_message(open_call(NULL, mux_next_id(&mux)));
    feed_mux(data + 1, size - 1, (size_t)(data[0] >> 2) + 1);
    mux_close(&mux);
    for (struct call *call = LIST_FIRST(&calls), *next; call != NULL; call = next) {
        next = LIST_NEXT(call, link);
        close_call(call);
    }
    return 0;
}
