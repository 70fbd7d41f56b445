/* SPDX-License-Identifier: Apache-2.0 */
/*
 * forward.h — a standby has the active node answer a request, for clients that cannot follow a redirect.
 *
 * Requests travel over the cluster port, between nodes that have proved by their certificates that they are members.
 * So the client's address and certificate, which travel along, are trusted. Both ends run on the HTTP workers, and a
 * request that waits holds no thread. One that may have taken effect is never sent again.
 * The reasons: docs/decisions/0008-forwarding.md.
 */
#ifndef COFFER_API_FORWARD_H
#define COFFER_API_FORWARD_H

#include "api/http/http.h"

struct core;

/* ---- The node that is asked by a client ---- */

/* Both run on the call's thread. */
struct forward_hooks {
    /* This node is no standby any more, and serves the call itself. */
    void (*again)(void *ctx, struct http_call *call);
    /* Sends the active node's response to the client, and counts it. */
    void (*respond)(void *ctx, struct http_call *call, const struct http_reply *reply, int64_t arrived_us);
};

struct forward;
struct forward *forward_new(struct core *core, const struct forward_hooks *hooks, void *ctx);
/*
 * Takes the call over, whose listener has opened these routes (request.h), and answers it sooner or later; the answer
 * is counted in the metrics. For a while it waits for an active node to appear. Beyond the budget (budget.h) the answer
 * is 503. From any thread.
 */
void forward_call(struct forward *forward, struct http_call *call, unsigned opened);
/* After the HTTP server has stopped cleanly. NULL is fine. */
void forward_free(struct forward *forward);

/* ---- The active node ---- */

struct forward_server;
/* From now on, the HTTP server's workers answer what other members forward. */
struct forward_server *forward_serve(struct core *core, struct http_server *http);
/* Accepts no more connections. Call it before http_server_stop(), which drains those that are open. */
void forward_serve_stop(struct forward_server *server);
/* After the HTTP server has stopped cleanly. NULL is fine. */
void forward_serve_free(struct forward_server *server);

#endif
