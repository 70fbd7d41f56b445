/* SPDX-License-Identifier: Apache-2.0 */
/* upstream.c — a standby's connection to a leader, and the handling of its requests when that leader fails. */
#include <stdlib.h>

#include "api/forward/standby.h"
#include "base/log.h"
#include "core/context/core.h"

#define DEPOSED_MS   2000                    /* time for a former leader to answer the requests it has begun */
#define SILENT_MS    100                     /* the same, if it was replaced for being silent and is still silent */
#define STALLED_MS   30000                   /* the longest pause that a former leader may make within a reply */
#define IDLE_MS      (TRANSPORT_IDLE_MS / 2) /* the standby closes first, so that no request races with the close */
#define SCAN_MS      50
#define POLLS_PER_MS 4 /* polling a client takes a system call, so many clients are scanned less often */

/* ---- Removing relays ---- */

static void detach_relay(struct relay *relay)
{
    TAILQ_REMOVE(&relay->upstream->relays, relay, link);
    mux_detach(&relay->stream);
    relay->upstream = NULL;
}

static void retry_relay(struct relay *relay)
{
    struct relays *retries = relay->upstream->retries;
    detach_relay(relay);
    relay_drop_reply(relay);
    TAILQ_INSERT_TAIL(retries, relay, link);
}

/* Retries unless the request may have run and cannot be repeated. No node starts a partly received request. */
static bool retry_if_safe(struct relay *relay)
{
    bool may_have_run = relay->stream.is_sent && !relay->upstream->transport.mux.has_goaway;
    if (may_have_run && !relay_is_repeatable(relay))
        return false;
    relay->n_repeats += may_have_run;
    retry_relay(relay);
    return true;
}

static void cancel_relay(struct relay *relay)
{
    relay->is_cancelled = true;
    mux_send_control(&relay->upstream->transport.mux, FORWARD_CANCEL, relay->stream.id);
}

static void give_up(struct relay *relay)
{
    if (!relay->upstream->transport.is_broken)
        cancel_relay(relay);
    detach_relay(relay);
    relay_refuse(relay, 502, "the active node did not respond: the request may or may not have taken effect");
}

/* ---- Replies ---- */

static int on_head(void *relay, const void *payload, size_t len, uint64_t *ret_len)
{
    *ret_len = relay_take_head(relay, payload, len);
    return OK;
}

static void on_body(void *relay, const void *bytes, size_t len)
{
    relay_take_body(relay, bytes, len);
}

static void on_received(void *owner)
{
    struct relay *relay = owner;
    if (relay->reply.is_unusable) {
        give_up(relay);
    } else if (relay->reply.outcome == FORWARD_NOT_TAKEN) {
        retry_relay(relay);
    } else {
        detach_relay(relay);
        relay_answer(relay);
    }
}

static const struct mux_handlers handlers = {.head = on_head, .body = on_body, .received = on_received};

/* ---- The connection ---- */

struct upstream *upstream_new(struct core *core, struct worker *worker, struct channel *channel, struct relays *retries)
{
    struct upstream *upstream = must_have(calloc(1, sizeof *upstream));
    TAILQ_INIT(&upstream->relays);
    upstream->retries = retries;
    transport_open(&upstream->transport, worker, core_cluster(core), channel, &handlers, upstream);
    return upstream;
}

bool upstream_has_room(const struct upstream *upstream)
{
    const struct transport *transport = &upstream->transport;
    return upstream->retired_ms == 0 && !transport->is_broken && !transport->mux.has_goaway;
}

void upstream_send(struct upstream *upstream, struct relay *relay)
{
    struct mux *mux = &upstream->transport.mux;
    const struct http_call *call = relay->call;
    struct mux_message message = {.head = &relay->head, .body = call->body, .len = call->body_len};
    if (message.len > MUX_PIECE)
        message.client = loop_client(loop_of(call), call);
    relay->upstream = upstream;
    relay->is_cancelled = false;
    TAILQ_INSERT_TAIL(&upstream->relays, relay, link);
    mux_attach(mux, &relay->stream, mux_next_id(mux), relay);
    mux_send(mux, &relay->stream, &message);
}

void upstream_retire(struct upstream *upstream, bool was_silent, int64_t now_ms)
{
    if (upstream->retired_ms != 0)
        return;
    upstream->retired_ms = now_ms;
    upstream->was_silent = was_silent;
    mux_stop_sending(&upstream->transport.mux);
    for (struct relay *relay = TAILQ_FIRST(&upstream->relays), *next; relay != NULL; relay = next) {
        next = TAILQ_NEXT(relay, link);
        (void)retry_if_safe(relay);
    }
    if (was_silent && !TAILQ_EMPTY(&upstream->relays))
        log_warn("forward", "node %s fell silent with requests that cannot be repeated",
                 channel_node_id(upstream->transport.channel));
}

/* Whether the relay has waited long enough for a former leader. */
static bool is_abandoned(const struct relay *relay, int64_t now_ms)
{
    const struct upstream *upstream = relay->upstream;
    int64_t heard_ms = upstream->transport.heard_ms;
    if (upstream->retired_ms == 0)
        return false;
    if (relay->stream.has_head)
        return now_ms - heard_ms > STALLED_MS;
    bool is_silent = upstream->was_silent && heard_ms < upstream->retired_ms - SILENT_MS;
    return now_ms - upstream->retired_ms >= (is_silent ? SILENT_MS : DEPOSED_MS);
}

/* A cancelled request is still answered: its client may only have closed its sending side. */
static void check_relay(struct relay *relay, int64_t now_ms)
{
    if (now_ms >= relay->deadline_ms) {
        give_up(relay);
    } else if (is_abandoned(relay, now_ms)) {
        if (!retry_if_safe(relay)) /* check again: the token may have been replicated to this node by now */
            give_up(relay);
    } else if (!relay->is_cancelled && http_client_gave_up(relay->call)) {
        cancel_relay(relay);
    }
}

void upstream_check(struct upstream *upstream, int64_t now_ms)
{
    int64_t n = 0;
    if (now_ms < upstream->next_scan_ms && upstream->retired_ms == 0)
        return;
    for (struct relay *relay = TAILQ_FIRST(&upstream->relays), *next; relay != NULL; relay = next, n++) {
        next = TAILQ_NEXT(relay, link);
        if (relay->stream.is_sent) /* a stalled send needs no check: TCP times it out */
            check_relay(relay, now_ms);
    }
    upstream->next_scan_ms = now_ms + SCAN_MS + n / POLLS_PER_MS;
}

bool upstream_is_finished(const struct upstream *upstream, int64_t now_ms)
{
    const struct transport *transport = &upstream->transport;
    if (transport->is_broken || transport->mux.has_goaway)
        return true;
    return TAILQ_EMPTY(&upstream->relays) && (upstream->retired_ms != 0 || now_ms - transport->heard_ms > IDLE_MS);
}

void upstream_free(struct upstream *upstream)
{
    transport_close(&upstream->transport);
    for (struct relay *relay = TAILQ_FIRST(&upstream->relays), *next; relay != NULL; relay = next) {
        next = TAILQ_NEXT(relay, link);
        if (!retry_if_safe(relay))
            give_up(relay);
    }
    free(upstream);
}
