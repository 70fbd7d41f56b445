/* SPDX-License-Identifier: Apache-2.0 */
#include "api/forward/transport.h"

#include "base/clock.h"

static int take_input(void *ctx, const void *bytes, size_t len)
{
    struct transport *transport = ctx;
    transport->heard_ms = clock_steady_ms();
    return mux_read(&transport->mux, bytes, len);
}

static void receive_input(void *ctx)
{
    struct transport *transport = ctx;
    if (transport->is_broken)
        return;
    /* Only members may send requests. Replies are not checked: a leader that has removed itself must still reply. */
    bool takes_requests = transport->mux.handlers->accept != NULL;
    if ((takes_requests && !cluster_knows(transport->cluster, transport->channel)) ||
        channel_read(transport->channel, take_input, transport) != OK)
        transport->is_broken = true;
}

void transport_open(struct transport *transport, struct worker *worker, struct cluster *cluster,
                    struct channel *channel, const struct mux_handlers *handlers, void *ctx)
{
    *transport = (struct transport){.cluster = cluster, .channel = channel, .heard_ms = clock_steady_ms()};
    mux_init(&transport->mux, handlers, ctx);
    transport->watch = loop_watch_new(worker, channel_fd(channel), receive_input, transport);
    transport->is_broken = transport->watch == NULL;
    receive_input(transport); /* bytes that arrived with the handshake have already been read from the socket */
}

static int encrypt_more(struct transport *transport)
{
    int rc = mux_write(&transport->mux, &transport->output);
    if (rc == OK)
        rc = channel_write(transport->channel, transport->output.data, transport->output.len);
    buf_clear(&transport->output);
    return rc;
}

bool transport_flush(struct transport *transport)
{
    if (transport->is_broken || transport_is_flushed(transport))
        return false;
    if (channel_is_flushed(transport->channel) && encrypt_more(transport) != OK) {
        transport->is_broken = true;
        return false;
    }
    channel_flush(transport->channel);
    if (channel_is_flushed(transport->channel))
        return mux_has_output(&transport->mux);
    loop_watch_output(transport->watch);
    return false;
}

bool transport_is_flushed(const struct transport *transport)
{
    return !mux_has_output(&transport->mux) && channel_is_flushed(transport->channel);
}

void transport_close(struct transport *transport)
{
    mux_close(&transport->mux);
    loop_watch_free(transport->watch);
    channel_close(transport->channel);
    buf_close(&transport->output);
    transport->watch = NULL;
    transport->channel = NULL;
    transport->is_broken = true;
}
