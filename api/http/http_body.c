/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_body.c — takes a request's body over from h2o.
 *
 * Normally the body is copied and the original is wiped. A large buffer is taken over without a copy: copying and
 * wiping a megabyte takes longer than ten requests, and the thread that answers can do the wiping.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/http/http_private.h"
#include "base/asan.h"
#include "base/secret.h"

/* h2o maps a body that is too large for memory to a file. Takes that file over; the body begins at an offset. */
static bool take_file(struct call *call, const h2o_req_t *req, const h2o_buffer_t *input)
{
    int fd = input->_fd >= 0 ? dup(input->_fd) : -1;
    if (fd < 0)
        return false;
    call->pub.body_file = (struct file_range){
        .fd = fd, .offset = (off_t)(req->entity.base - (const char *)input), .size = req->entity.len};
    return true;
}

/* Takes over h2o's input buffer if it ends with the body and has room for a NUL. h2o keeps small buffers for reuse. */
static bool take_buffer(struct call *call, const h2o_req_t *req, h2o_socket_t *sock)
{
    h2o_buffer_t *input = sock->input;
    char *end = req->entity.base + req->entity.len;
    if (input->capacity <= HTTP_SMALL || input->_fd >= 0 || end != input->bytes + input->size ||
        end == input->_buf + input->capacity)
        return false;
    *end = '\0';
    ASAN_POISON_MEMORY_REGION(end + 1, (size_t)(input->_buf + input->capacity - (end + 1)));
    call->buffer = input;
    call->pub.body = req->entity.base;
    h2o_buffer_init(&sock->input, &h2o_socket_buffer_prototype);
    (void)h2o_buffer_reserve(&sock->input, 1);
    sock->input->size = input->size; /* h2o will consume this many bytes without reading them again */
    return true;
}

static void copy_body(struct call *call, const h2o_req_t *req)
{
    char *body = arena_alloc(&call->arena, req->entity.len + 1);
    memcpy(body, req->entity.base, req->entity.len);
    call->pub.body = body;
}

static void wipe_headers(h2o_req_t *req)
{
    for (size_t i = 0; i < req->headers.size; i++)
        secret_wipe(req->headers.entries[i].value.base, req->headers.entries[i].value.len);
}

void body_take(struct call *call, h2o_req_t *req, struct conn *conn)
{
    call->pub.body_file.fd = -1;
    if (req->entity.len > 0 && !(conn->is_upload && take_file(call, req, conn->sock->input))) {
        call->pub.body_len = req->entity.len;
        if (take_buffer(call, req, conn->sock)) {
            wipe_headers(req); /* h2o's copies; the originals are in the buffer */
            return;
        }
        copy_body(call, req);
    }
    body_wipe(req, conn);
}

/*
 * h2o keeps the bytes of a request until its reply is sent, and recycles buffers and pools without wiping them. So
 * everything that may hold a secret is wiped once it is copied: the header lines, the body, and the bytes that decoding
 * left after the body.
 */
void body_wipe(h2o_req_t *req, const struct conn *conn)
{
    h2o_buffer_t *input = conn->sock->input;
    /* Keep the request line, which h2o reads again. An empty line may precede it. */
    char *lines = memchr(input->bytes + 2, '\n', input->size - 2);
    char *end = memmem(input->bytes, input->size, "\r\n\r\n", 4);
    wipe_headers(req);
    if (lines != NULL && end != NULL && end > lines)
        secret_wipe(lines, (size_t)(end - lines));
    if (req->entity.len == 0 || conn->is_upload)
        return;
    secret_wipe(req->entity.base, req->entity.len);
    secret_wipe(input->bytes + input->size, (size_t)(input->_buf + input->capacity - (input->bytes + input->size)));
}

void body_free(struct call *call)
{
    free(call->buffer);
    call->buffer = NULL;
}
