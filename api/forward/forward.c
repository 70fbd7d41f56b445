/* SPDX-License-Identifier: Apache-2.0 */
/* forward.c — a standby's dispatchers: they follow the leader, connect to it, and hold requests while there is none. */
#include "api/forward/forward.h"

#include <stdlib.h>
#include <string.h>

#include "api/forward/standby.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/pool.h"
#include "core/context/core.h"
#include "core/node/site/site.h"
#include "raft/contact.h"

#define PATIENCE_MS 10000 /* for an active node to take a request */
#define HANGUP_MS   1000  /* after so long a wait, a request is sent only if its client is still there */
#define TICK_MS     20
#define WARNING_MS  60000
#define DIALERS     (2 * HTTP_THREADS_MAX) /* dialing a silent leader must not delay dialing the next */

struct leader {
    char node_id[CLUSTER_NODE_ID_MAX];
    char addr[CLUSTER_ADDR_MAX];
};

struct dispatcher {
    struct forward *forward;
    struct worker *worker;
    struct loop_task task;
    struct relays waiting;
    struct relays retries; /* they wait again from the next tick on */
    LIST_HEAD(, upstream) upstreams;
    struct leader leader; /* the last one known */
    bool has_leader;      /* it leads now, and is another node */
    bool is_leader_silent;
    struct dial *dial; /* to that leader; or NULL */
    int n_dials;       /* including those to former leaders */
    int64_t ticked_ms, next_dial_ms;
};

/* ---- Connecting ---- */

struct dial {
    struct dispatcher *dispatcher;
    struct leader leader;
    struct channel *channel; /* NULL: it failed */
};

/* Returns whether it can be used. */
static bool add_upstream(struct dispatcher *dispatcher, struct channel *channel)
{
    struct upstream *upstream =
        upstream_new(dispatcher->forward->core, dispatcher->worker, channel, &dispatcher->retries);
    LIST_INSERT_HEAD(&dispatcher->upstreams, upstream, link);
    return upstream_has_room(upstream);
}

static void end_dial(void *arg)
{
    struct dial *dial = arg;
    struct dispatcher *dispatcher = dial->dispatcher;
    if (dispatcher->dial == dial) {
        dispatcher->dial = NULL;
        if (dial->channel == NULL || !add_upstream(dispatcher, dial->channel))
            dispatcher->next_dial_ms = clock_steady_ms() + TICK_MS;
    } else {
        channel_close(dial->channel);
    }
    dispatcher->n_dials--;
    free(dial);
}

static void warn(struct forward *forward, const struct leader *leader, const struct err *err)
{
    int64_t now_ms = clock_steady_ms(), due_ms = atomic_load(&forward->next_warning_ms);
    if (now_ms >= due_ms && atomic_compare_exchange_strong(&forward->next_warning_ms, &due_ms, now_ms + WARNING_MS))
        log_warn("forward", "cannot forward requests to node %s at %s: %s", leader->node_id, leader->addr,
                 err_text(err));
}

/* On a dialer's thread. */
static void run_dial(void *arg)
{
    struct dial *dial = arg;
    struct forward *forward = dial->dispatcher->forward;
    struct err err = {0};
    if (cluster_dial(core_cluster(forward->core), dial->leader.node_id, dial->leader.addr, &dial->channel, &err) != OK)
        warn(forward, &dial->leader, &err);
    loop_post(dial->dispatcher->worker, 0, end_dial, dial);
}

static bool has_connection(const struct dispatcher *dispatcher)
{
    for (const struct upstream *at = LIST_FIRST(&dispatcher->upstreams); at != NULL; at = LIST_NEXT(at, link))
        if (at->retired_ms == 0)
            return true;
    return false;
}

static void start_dial(struct dispatcher *dispatcher, int64_t now_ms)
{
    if (dispatcher->dial != NULL || now_ms < dispatcher->next_dial_ms)
        return;
    dispatcher->dial = must_have(malloc(sizeof *dispatcher->dial));
    *dispatcher->dial = (struct dial){.dispatcher = dispatcher, .leader = dispatcher->leader};
    dispatcher->n_dials++;
    pool_run(dispatcher->forward->dialers, run_dial, dispatcher->dial);
}

/* ---- Following the leader ---- */

static void follow_leader(struct dispatcher *dispatcher, int64_t now_ms)
{
    struct core *core = dispatcher->forward->core;
    struct leader *leader = &dispatcher->leader;
    struct cluster_status status;
    bool is_silent = cluster_leader_is_silent(core_cluster(core)); /* first, lest it be about the next leader */
    cluster_status(core_cluster(core), &status);
    bool is_known = status.leader_id[0] != '\0';
    if (is_known && strcmp(status.leader_id, leader->node_id) != 0) {
        for (struct upstream *at = LIST_FIRST(&dispatcher->upstreams); at != NULL; at = LIST_NEXT(at, link))
            upstream_retire(at, dispatcher->is_leader_silent, now_ms);
        memcpy(leader->node_id, status.leader_id, sizeof leader->node_id);
        dispatcher->dial = NULL;
    }
    memcpy(leader->addr, status.leader_cluster_addr, sizeof leader->addr);
    dispatcher->is_leader_silent = is_silent;
    dispatcher->has_leader =
        is_known && leader->addr[0] != '\0' && strcmp(leader->node_id, core_options(core)->node_id) != 0;
}

/* ---- Relays that wait ---- */

/* Returns whether it has answered a call. */
static bool fill(struct dispatcher *dispatcher, struct upstream *upstream, int64_t now_ms)
{
    bool has_answered = false;
    while (!TAILQ_EMPTY(&dispatcher->waiting) && upstream_has_room(upstream)) {
        struct relay *relay = TAILQ_FIRST(&dispatcher->waiting);
        TAILQ_REMOVE(&dispatcher->waiting, relay, link);
        if (now_ms - relay->call->arrived_ms > HANGUP_MS && http_client_gave_up(relay->call)) {
            relay_refuse(relay, 503, "the client closed the connection while its request waited");
            has_answered = true;
        } else {
            upstream_send(upstream, relay);
        }
    }
    return has_answered;
}

/* Returns the same. */
static bool dispatch(struct dispatcher *dispatcher, int64_t now_ms)
{
    bool has_answered = false;
    if (!dispatcher->has_leader)
        return false;
    for (struct upstream *at = LIST_FIRST(&dispatcher->upstreams); at != NULL; at = LIST_NEXT(at, link))
        has_answered |= fill(dispatcher, at, now_ms);
    if (!TAILQ_EMPTY(&dispatcher->waiting))
        start_dial(dispatcher, now_ms);
    return has_answered;
}

/* Ends the waits that are over. leaderless_ms: what is added to each. */
static void age(struct dispatcher *dispatcher, struct relays *relays, int64_t leaderless_ms, int64_t now_ms)
{
    if (TAILQ_EMPTY(relays))
        return;
    bool is_standby = core_standing(dispatcher->forward->core) == CORE_STANDBY;
    for (struct relay *relay = TAILQ_FIRST(relays), *next; relay != NULL; relay = next) {
        int64_t age_ms = now_ms - relay->call->arrived_ms;
        next = TAILQ_NEXT(relay, link);
        relay->leaderless_ms += leaderless_ms < age_ms ? leaderless_ms : age_ms;
        bool is_late = (leaderless_ms > 0 && relay->leaderless_ms >= PATIENCE_MS) || now_ms >= relay->deadline_ms;
        if (is_standby && !is_late)
            continue;
        TAILQ_REMOVE(relays, relay, link);
        if (is_late)
            relay_refuse(relay, 503, "no active Vault instance found");
        else
            relay_run_locally(relay);
    }
}

static void expire_link_relays(struct relays *relays, int64_t now_ms)
{
    for (struct relay *relay = TAILQ_FIRST(relays); relay != NULL; relay = TAILQ_NEXT(relay, link))
        if (strcmp(relay->call->path, "/v1/" SITE_LINK_PATH) == 0)
            relay->deadline_ms = now_ms;
}

/* A secondary site always has a request open and retries by itself, so a stopping node awaits no leader for it. */
static void release_other_sites(struct dispatcher *dispatcher, int64_t now_ms)
{
    for (struct upstream *at = LIST_FIRST(&dispatcher->upstreams); at != NULL; at = LIST_NEXT(at, link))
        expire_link_relays(&at->relays, now_ms);
    expire_link_relays(&dispatcher->waiting, now_ms);
    expire_link_relays(&dispatcher->retries, now_ms);
}

static void tick(struct dispatcher *dispatcher, int64_t now_ms)
{
    int64_t elapsed_ms = now_ms - dispatcher->ticked_ms;
    bool is_connected = dispatcher->has_leader && has_connection(dispatcher);
    dispatcher->ticked_ms = now_ms;
    if (loop_is_draining(dispatcher->worker) && (!is_connected || dispatcher->is_leader_silent))
        release_other_sites(dispatcher, now_ms);
    for (struct upstream *at = LIST_FIRST(&dispatcher->upstreams); at != NULL; at = LIST_NEXT(at, link))
        upstream_check(at, now_ms);
    age(dispatcher, &dispatcher->waiting, is_connected ? 0 : elapsed_ms, now_ms);
    age(dispatcher, &dispatcher->retries, elapsed_ms, now_ms);
    TAILQ_CONCAT(&dispatcher->waiting, &dispatcher->retries, link);
}

/* ---- The task ---- */

/* Returns whether the loop must not wait: there is more to send, or calls may have been answered. */
static bool flush_upstreams(struct dispatcher *dispatcher, int64_t now_ms)
{
    bool is_busy = false, is_draining = loop_is_draining(dispatcher->worker);
    for (struct upstream *at = LIST_FIRST(&dispatcher->upstreams), *next; at != NULL; at = next) {
        next = LIST_NEXT(at, link);
        is_busy |= transport_flush(&at->transport);
        if (upstream_is_finished(at, now_ms) || (is_draining && TAILQ_EMPTY(&at->relays))) {
            LIST_REMOVE(at, link);
            upstream_free(at);
            is_busy = true;
        }
    }
    return is_busy;
}

static bool has_relays(const struct dispatcher *dispatcher)
{
    for (const struct upstream *at = LIST_FIRST(&dispatcher->upstreams); at != NULL; at = LIST_NEXT(at, link))
        if (!TAILQ_EMPTY(&at->relays))
            return true;
    return !TAILQ_EMPTY(&dispatcher->waiting) || !TAILQ_EMPTY(&dispatcher->retries);
}

static void dispatcher_free(struct dispatcher *dispatcher)
{
    dispatcher->forward->dispatchers[loop_index(dispatcher->worker)] = NULL;
    loop_remove_task(&dispatcher->task);
    free(dispatcher);
}

static int run_dispatcher(void *ctx, int64_t now_ms)
{
    struct dispatcher *dispatcher = ctx;
    bool is_tick = now_ms - dispatcher->ticked_ms >= TICK_MS;
    if (is_tick || !TAILQ_EMPTY(&dispatcher->waiting))
        follow_leader(dispatcher, now_ms);
    if (is_tick)
        tick(dispatcher, now_ms);
    bool has_answered = dispatch(dispatcher, now_ms);
    if (flush_upstreams(dispatcher, now_ms) || has_answered || is_tick)
        return 0;
    if (has_relays(dispatcher))
        return TICK_MS;
    if (LIST_EMPTY(&dispatcher->upstreams) && dispatcher->n_dials == 0)
        dispatcher_free(dispatcher);
    return LOOP_IDLE_MS;
}

static struct dispatcher *dispatcher_new(struct forward *forward, struct worker *worker)
{
    struct dispatcher *dispatcher = must_have(malloc(sizeof *dispatcher));
    *dispatcher = (struct dispatcher){.forward = forward,
                                      .worker = worker,
                                      .task = {.run = run_dispatcher, .ctx = dispatcher},
                                      .ticked_ms = clock_steady_ms()};
    TAILQ_INIT(&dispatcher->waiting);
    TAILQ_INIT(&dispatcher->retries);
    loop_add_task(worker, &dispatcher->task);
    return dispatcher;
}

static void enqueue(void *arg)
{
    struct relay *relay = arg;
    struct worker *worker = loop_of(relay->call);
    struct dispatcher **dispatcher = &relay->forward->dispatchers[loop_index(worker)];
    if (*dispatcher == NULL)
        *dispatcher = dispatcher_new(relay->forward, worker);
    TAILQ_INSERT_TAIL(&(*dispatcher)->waiting, relay, link);
}

/* ---- The public side ---- */

void forward_call(struct forward *forward, struct http_call *call, unsigned opened)
{
    struct relay *relay = relay_new(forward, call, opened);
    if (relay == NULL)
        return;
    if (worker_is_current(loop_of(call)))
        enqueue(relay);
    else
        http_post(call, enqueue, relay);
}

struct forward *forward_new(struct core *core, const struct forward_hooks *hooks, void *ctx)
{
    struct forward *forward = must_have(malloc(sizeof *forward));
    *forward = (struct forward){.core = core,
                                .hooks = *hooks,
                                .ctx = ctx,
                                .dialers = pool_new("forward", DIALERS),
                                .requests.limit = BUDGET_BYTES,
                                .replies.limit = BUDGET_BYTES};
    return forward;
}

void forward_free(struct forward *forward)
{
    if (forward == NULL)
        return;
    pool_free(forward->dialers);
    free(forward);
}
