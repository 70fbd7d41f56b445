/* SPDX-License-Identifier: Apache-2.0 */
/*
 * events.h — subscriptions to the events in the log (docs/using/events.md, docs/decisions/0044-events-in-the-log.md).
 *
 * Subscribing takes two steps, which may be on two nodes. The active node authorizes and audits the request, and
 * answers with a grant. The node that has the client's connection opens a subscription with it.
 *
 * Threads: any; a subscription's calls come from one thread.
 */
#ifndef COFFER_CORE_NODE_EVENTS_EVENTS_H
#define COFFER_CORE_NODE_EVENTS_EVENTS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

struct core;
struct request;
struct subscription;

/* ---- On the active node ---- */

#define EVENTS_GRANTED 101 /* the status of a reply that is a grant; its body never reaches the client */
#define EVENTS_GONE    410

/* The client's parameters, not yet validated. */
struct events_query {
    const char *pattern;
    const json_t *namespaces; /* array of strings, or NULL */
    const char *filter;       /* or "" */
    const char *after;        /* or "" */
    bool as_json;
    bool is_upgrade;
};
/* Handles a subscribe request. Replies with a grant to a WebSocket upgrade, and otherwise with the current position. */
int events_grant(struct request *req, const struct events_query *query) MUST_CHECK;

/* ---- On the client's node ---- */

/*
 * Opens a subscription from a grant. client_token is the token as the client sent it.
 *
 * Errors: ERR_NOTFOUND, to be answered with EVENTS_GONE; ERR_BUSY at a limit on sockets or their memory; ERR_SEALED;
 * ERR_INVALID for a malformed grant.
 */
int subscription_open(struct core *core, const char *grant, size_t grant_len, const char *client_token,
                      struct subscription **ret_subscription, struct err *err) MUST_CHECK;
/* Returns the event ID of the position at which the subscription starts. */
const char *subscription_start_id(const struct subscription *subscription);
bool subscription_is_json(const struct subscription *subscription);
/* Has another thread call wake(ctx) whenever new items are queued. wake() must only schedule work. */
void subscription_watch(struct subscription *subscription, void (*wake)(void *ctx), void *ctx);

/* The values are WebSocket close codes. */
enum subscription_end {
    END_GOING_AWAY = 1001,
    END_DENIED = 1008,
    END_TOO_SLOW = 1013,
    END_EVENTS_LOST = 4410,
};

struct subscription_item {
    enum {
        ITEM_EVENT,    /* data: the message */
        ITEM_POSITION, /* data: an event ID; all events up to it were queued before this item */
        ITEM_END,      /* data: the reason; nothing follows */
    } kind;
    enum subscription_end end;
    const void *data;
    size_t len;
};
/* Calls visit() for each queued item, in order. Call it again once they are sent: until then they count as queued. */
void subscription_take(struct subscription *subscription,
                       void (*visit)(void *arg, const struct subscription_item *item), void *arg);
/* Releases the subscription, whether or not it has ended. wake() is not called afterwards. */
void subscription_close(struct subscription *subscription);

/* ---- Metrics ---- */

struct events_stats {
    uint64_t subscriptions, queued_bytes;
    uint64_t sent, too_slow, lost; /* totals: messages sent; subscriptions ended as too slow, or for lost events */
};
struct events_stats events_stats(struct core *core);

/* ---- For the node ---- */

#endif
