/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_body.c — a request's body, out of h2o's hands. It is copied, and wiped where it was. But a large buffer is taken
 * as it is: to copy and to wipe a megabyte takes longer than ten requests, and the thread that answers can do the
 * wiping.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/http/http_private.h"
#include "base/secret.h"

/* What was too large for memory h2o has put into a file: that is taken over as it is, with the map's first bytes. */
static bool take_file(struct call *call, const h2o_req_t *req, const h2o_buffer_t *input)
{
    int fd = input->_fd >= 0 ? dup(input->_fd) : -1;
    if (fd < 0)
        return false;
    call->pub.body_file = (struct file_range){
        .fd = fd, .offset = (off_t)(req->entity.base - (const char *)input), .size = req->entity.len};
    return true;
}

/* Only if the body is the last thing in it, and a zero fits behind. Small buffers are h2o's to use again. */
static bool take_buffer(struct call *call, const h2o_req_t *req, h2o_socket_t *sock)
{
    h2o_buffer_t *input = sock->input;
    char *end = req->entity.base + req->entity.len;
    if (input->capacity <= HTTP_SMALL || input->_fd >= 0 || end != input->bytes + input->size ||
        end == input->_buf + input->capacity)
        return false;
    *end = '\0';
    call->buffer = input;
    call->pub.body = req->entity.base;
    h2o_buffer_init(&sock->input, &h2o_socket_buffer_prototype);
    (void)h2o_buffer_reserve(&sock->input, 1);
    sock->input->size = input->size; /* h2o will take away what it has read, and looks at none of it before */
    return true;
}

static void copy(struct call *call, const h2o_req_t *req)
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
            wipe_headers(req); /* h2o has copied them */
            return;
        }
        copy(call, req);
    }
    body_wipe(req, conn);
}

/*
 * h2o keeps the bytes of a request until its reply is out, and its buffers and pools are recycled as they are. What
 * may hold a secret is wiped as soon as we have our copy: the header lines, the body, and what decoding left behind it.
 */
void body_wipe(h2o_req_t *req, const struct conn *conn)
{
    h2o_buffer_t *input = conn->sock->input;
    /* The request line stays, which h2o looks at again; an empty line may stand before it. */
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
