/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_stream.c — a body that is read from a pipe as it comes, in chunks, until the pipe ends or the client leaves.
 *
 * The pipe is read only while nothing is on its way to the client: a slow one slows down whoever writes into it. h2o
 * holds the head back until there are bytes of the body.
 */
#include <poll.h>

#include "api/http/http_private.h"

struct reply_stream {
    h2o_generator_t super;
    h2o_req_t *req;
    h2o_socket_t *pipe;
};

static void close_pipe(void *memory)
{
    h2o_socket_close(((struct reply_stream *)memory)->pipe);
}

static void on_readable(h2o_socket_t *pipe, const char *problem)
{
    struct reply_stream *stream = pipe->data;
    h2o_iovec_t piece = h2o_iovec_init(pipe->input->bytes, pipe->input->size);
    h2o_socket_read_stop(pipe);
    conn_of(stream->req)->quiet = NULL;
    h2o_send(stream->req, &piece, piece.len > 0, problem != NULL ? H2O_SEND_STATE_FINAL : H2O_SEND_STATE_IN_PROGRESS);
}

/* The client has what was sent: for the sweep its time begins anew, also when there is more at once. */
static void read_on(h2o_generator_t *self, h2o_req_t *req)
{
    struct reply_stream *stream = (struct reply_stream *)self;
    h2o_buffer_consume(&stream->pipe->input, stream->pipe->input->size);
    conn_of(req)->quiet = stream;
    conn_of(req)->phase = CONN_QUIET;
    h2o_socket_read_start(stream->pipe, on_readable);
}

void reply_send_stream(h2o_req_t *req, int fd)
{
    struct reply_stream *stream = h2o_mem_alloc_shared(&req->pool, sizeof *stream, close_pipe);
    stream->super = (h2o_generator_t){.proceed = read_on};
    stream->req = req;
    stream->pipe = h2o_evloop_socket_create(conn_of(req)->worker->ctx.loop, fd, 0);
    stream->pipe->data = stream;
    h2o_start_response(req, &stream->super);
    read_on(&stream->super, req);
}

/* A client that waits for more sends nothing: h2o does not read, and so does not see it leave. */
static bool has_left(const struct conn *conn)
{
    struct pollfd client = {.fd = h2o_socket_get_fd(conn->sock), .events = POLLRDHUP};
    return poll(&client, 1, 0) > 0;
}

void streams_sweep(struct worker *worker)
{
    for (h2o_linklist_t *node = worker->conns.next, *next; node != &worker->conns; node = next) {
        const struct conn *conn = H2O_STRUCT_FROM_MEMBER(struct conn, link, node);
        next = node->next;
        if (conn->quiet != NULL && has_left(conn))
            on_readable(conn->quiet->pipe, "nobody reads any more");
    }
}
