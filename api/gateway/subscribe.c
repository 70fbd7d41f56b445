/* SPDX-License-Identifier: Apache-2.0 */
#include "api/gateway/subscribe.h"

#include <string.h>

#include "api/gateway/call_reply.h"
#include "api/gateway/subprotocol.h"
#include "api/http/websocket.h"
#include "core/context/metrics.h"
#include "core/node/events/events.h"

/* ---- From the subscription to the socket ---- */

struct filling {
    struct buf *frames;
    enum websocket_opcode opcode; /* the frame type used for events */
    bool is_closed;
};

static void put_item(void *arg, const struct subscription_item *item)
{
    struct filling *filling = arg;
    filling->is_closed = item->kind == ITEM_END;
    if (filling->is_closed)
        websocket_put_close(filling->frames, item->end, item->data, item->len);
    else
        websocket_put_frame(filling->frames, item->kind == ITEM_EVENT ? filling->opcode : WEBSOCKET_PING, item->data,
                            item->len);
}

static bool fill_frames(void *subscription, struct buf *frames)
{
    struct filling filling = {.frames = frames,
                              .opcode = subscription_is_json(subscription) ? WEBSOCKET_TEXT : WEBSOCKET_BINARY};
    subscription_take(subscription, put_item, &filling);
    return filling.is_closed;
}

static void close_subscription(void *subscription)
{
    subscription_close(subscription);
}

static void wake_websocket(void *websocket)
{
    http_websocket_wake(websocket);
}

/* ---- Opening ---- */

/* Carries a call whose subscription was authorized back to the call's thread, which opens the WebSocket. */
struct granted {
    struct core *core;
    struct http_call *call;
    struct buf grant;
    int64_t arrived_us;
};

static void upgrade_call(struct http_call *call, struct subscription *subscription)
{
    const struct http_header headers[] = {{"X-Coffer-Last-Event-Id", subscription_start_id(subscription)},
                                          {"Sec-WebSocket-Protocol", SUBPROTOCOL_EVENTS}};
    const struct http_websocket_source source = {.fill = fill_frames, .close = close_subscription, .ctx = subscription};
    struct http_websocket *websocket =
        http_websocket_accept(call, headers, subprotocol_has_events(call) ? 2 : 1, source);
    if (websocket != NULL)
        subscription_watch(subscription, wake_websocket, websocket);
}

static struct refusal open_subscription(const struct granted *granted, struct arena *arena,
                                        struct subscription **ret_subscription)
{
    const char *token = call_token(granted->call);
    struct refusal refusal = {0};
    struct err err = {0};
    refusal.status = http_websocket_check(granted->call, &refusal.text);
    if (refusal.status != 0)
        return refusal;
    int rc = subscription_open(granted->core, (const char *)granted->grant.data, granted->grant.len,
                               token != NULL ? token : subprotocol_token(granted->call, arena), ret_subscription, &err);
    if (rc != OK)
        refusal = (struct refusal){.status = rc == ERR_NOTFOUND ? EVENTS_GONE : err_http_status(rc),
                                   .text = arena_strdup(arena, err_text(&err))};
    return refusal;
}

static void start_subscription(void *arg)
{
    struct granted *granted = arg;
    struct subscription *subscription = NULL;
    struct arena arena = {0};
    struct refusal refusal = open_subscription(granted, &arena, &subscription);
    metrics_count_response(core_metrics(granted->core), subscription != NULL ? 101 : refusal.status,
                           granted->arrived_us);
    if (subscription != NULL)
        upgrade_call(granted->call, subscription);
    else
        call_refuse(granted->call, &refusal);
    arena_close(&arena);
    buf_close(&granted->grant);
    free(granted);
}

void subscribe_or_reply(struct core *core, struct http_call *call, const struct http_reply *reply, int64_t arrived_us)
{
    if (reply->status != EVENTS_GRANTED) {
        metrics_count_response(core_metrics(core), reply->status, arrived_us);
        http_reply(call, reply);
        return;
    }
    struct granted *granted = must_have(calloc(1, sizeof *granted));
    *granted = (struct granted){.core = core, .call = call, .arrived_us = arrived_us};
    buf_put(&granted->grant, reply->body, reply->body_len);
    http_post(call, start_subscription, granted);
}
