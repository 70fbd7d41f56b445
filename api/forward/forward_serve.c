/* SPDX-License-Identifier: Apache-2.0 */
/* forward_serve.c — the active node shares the connections of standbys out among its HTTP workers. */
#include <stdio.h>
#include <stdlib.h>

#include "api/forward/active.h"
#include "api/forward/forward.h"
#include "base/failpoint.h"

/* Standbys limit themselves, so these two only guard against one that does not. */
#define DOWNSTREAMS_MAX (CLUSTER_MEMBERS_MAX * HTTP_THREADS_MAX)
#define REQUEST_BYTES   (4 * BUDGET_BYTES)

/* Replies that wait to be sent. A small request can have a large one, and a standby may read slowly. */
#define REPLY_BYTES       (4 * BUDGET_BYTES)
#define REPLY_BYTES_TESTS (4 * (size_t)MUX_PIECE)

static void downstream_free(struct downstream *downstream)
{
    atomic_fetch_sub(&downstream->server->n_downstreams, 1);
    loop_remove_task(&downstream->task);
    free(downstream);
}

/* Every request that was read has its reply. So the standby can send all others elsewhere. */
static void leave_if_idle(struct downstream *downstream, int64_t now_ms)
{
    struct transport *transport = &downstream->transport;
    if (!LIST_EMPTY(&downstream->exchanges) || !transport_is_flushed(transport))
        return;
    if (!loop_is_draining(downstream->worker) && now_ms - transport->heard_ms < TRANSPORT_IDLE_MS)
        return;
    mux_send_control(&transport->mux, FORWARD_GOAWAY, 0);
    (void)transport_flush(transport);
    transport->is_broken = true;
}

static int run_downstream(void *ctx, int64_t now_ms)
{
    struct downstream *downstream = ctx;
    struct transport *transport = &downstream->transport;
    if (transport_flush(transport))
        return 0;
    if (!transport->is_broken)
        leave_if_idle(downstream, now_ms);
    if (transport->is_broken && transport->channel != NULL) {
        transport_close(transport);
        exchanges_abort(downstream);
    }
    if (transport->is_broken && LIST_EMPTY(&downstream->exchanges))
        downstream_free(downstream);
    return LOOP_IDLE_MS;
}

static void start_downstream(void *arg)
{
    struct downstream *downstream = arg;
    downstream->task = (struct loop_task){.run = run_downstream, .ctx = downstream};
    loop_add_task(downstream->worker, &downstream->task);
    transport_open(&downstream->transport, downstream->worker, core_cluster(downstream->server->core),
                   downstream->transport.channel, &exchange_handlers, downstream);
}

/* On the cluster's loop. */
static void on_channel(void *ctx, struct channel *channel)
{
    struct forward_server *server = ctx;
    if (atomic_load(&server->n_downstreams) >= DOWNSTREAMS_MAX) {
        channel_close(channel);
        return;
    }
    atomic_fetch_add(&server->n_downstreams, 1);
    struct downstream *downstream = must_have(calloc(1, sizeof *downstream));
    downstream->server = server;
    downstream->worker = loop_at(server->http, server->n_accepted++);
    downstream->transport.channel = channel;
    snprintf(downstream->node_id, sizeof downstream->node_id, "%s", channel_node_id(channel));
    loop_post(downstream->worker, 0, start_downstream, downstream);
}

struct forward_server *forward_serve(struct core *core, struct http_server *http)
{
    struct forward_server *server = must_have(malloc(sizeof *server));
    *server = (struct forward_server){.core = core, .http = http, .requests.limit = REQUEST_BYTES};
    server->replies.limit = failpoint("forward.small_budget") ? REPLY_BYTES_TESTS : REPLY_BYTES;
    cluster_take_channels(core_cluster(core), on_channel, server);
    return server;
}

void forward_serve_stop(struct forward_server *server)
{
    cluster_take_channels(core_cluster(server->core), NULL, NULL);
}

void forward_serve_free(struct forward_server *server)
{
    free(server);
}
