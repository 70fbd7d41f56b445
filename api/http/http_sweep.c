/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What h2o does not limit: it has one timer for the whole of idling, head and body, none for readers, and keeps
 * bodies of any number of clients in memory before anybody was asked for a token.
 */
#include <malloc.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>

#include "api/http/http_private.h"
#include "base/clock.h"

#define VICTIMS_MAX 16 /* of one sweep, when memory is short */
#define CROWD_MIN   64
#define AT_REST_MS  1000 /* after the last large request */

#define PAUSE_MS_MIN       20 /* between two sweeps */
#define CONNS_PER_PAUSE_MS 32
#define PAUSE_STRETCH_MAX  8

struct http_limits http_limits = {
    .first_ms = 10000,
    .idle_ms = 300000,
    .crowded_ms = 1000,
    .head_ms = 10000,
    .body_ms = 60000,
    .send_ms = 30000,
    .send_rate = 64u << 10,
    .unread_max = 256u << 20,
};

struct victim {
    struct conn *conn;
    size_t held;
};

struct sweep {
    struct worker *worker;
    int64_t now_ms;
    size_t held;                        /* bytes of requests, all together */
    struct victim victims[VICTIMS_MAX]; /* the largest that are still being read */
    size_t n_victims;
    bool has_streams;
};

static enum conn_phase phase_of(const struct conn *conn, const h2o_req_t *req)
{
    if (conn->call != NULL)
        return CONN_WAITING;
    if (conn->is_sending || h2o_socket_is_writing(conn->sock)) /* the latter alone: an error of h2o's own */
        return conn->quiet != NULL ? CONN_QUIET : CONN_SENDING;
    if (req->version != 0)
        return CONN_BODY; /* the head was parsed */
    return conn->sock->input->size > 0 ? CONN_HEAD : CONN_IDLE;
}

static int64_t limit_of(const struct worker *worker, const struct conn *conn)
{
    const struct http_limits *limits = &worker->server->limits;
    bool is_crowded = worker->n_conns >= worker->server->conns_max / 10 * 9;
    switch (conn->phase) {
    case CONN_IDLE:
        if (worker->is_stopping && worker->swept_ms >= atomic_load(&worker->server->idle_until_ms))
            return 0;
        if (conn->requests == 0)
            return limits->first_ms;
        return is_crowded ? limits->crowded_ms : limits->idle_ms;
    case CONN_HEAD:
        return limits->head_ms;
    case CONN_BODY:
        if (conn->is_upload)
            return limits->body_ms + (int64_t)(conn->sock->input->size / limits->send_rate) * 1000;
        return limits->body_ms;
    case CONN_WAITING:
        return conn->call->takes_time ? HTTP_SLOW_REPLY_MS : conn->listener->reply_ms;
    case CONN_QUIET:
        return INT64_MAX; /* until its client leaves: streams_sweep() */
    case CONN_SENDING:
        break;
    }
    return limits->send_ms + (int64_t)(conn->sending_bytes / limits->send_rate) * 1000;
}

/* A body that is larger than most may be goes on only where it may be so large; else its client is told. */
static bool refuse_large(struct sweep *sweep, struct conn *conn, h2o_req_t *req)
{
    const size_t slack = HTTP_HEAD_MAX + HTTP_BODY_SLACK;
    const char *location = NULL;
    struct arena arena;
    if (conn->phase != CONN_BODY || conn->sock->input->size <= slack ||
        !call_is_large(conn, conn->sock->input->size - slack))
        return false;
    arena_init(&arena);
    int status = call_ask_large(conn, req, conn->sock->input->size - slack, &arena, &location);
    if (status != 0) {
        conn->is_sending = true;
        conn->phase = CONN_SENDING;
        conn->phase_since_ms = sweep->now_ms;
        reply_refuse_amid(req, status, location);
    }
    arena_close(&arena);
    return status != 0;
}

/* Keeps the largest, in falling order. */
static void note_victim(struct sweep *sweep, struct conn *conn, size_t held)
{
    size_t i = sweep->n_victims;
    if (i == VICTIMS_MAX) {
        if (sweep->victims[--i].held >= held)
            return;
    } else {
        sweep->n_victims++;
    }
    for (; i > 0 && sweep->victims[i - 1].held < held; i--)
        sweep->victims[i] = sweep->victims[i - 1];
    sweep->victims[i] = (struct victim){.conn = conn, .held = held};
}

static void count_memory(struct sweep *sweep, struct conn *conn)
{
    size_t held = conn->sock->input->_fd < 0 ? conn->sock->input->capacity : 0; /* a file is none of our memory */
    sweep->held += held;
    if (conn->phase != CONN_HEAD && conn->phase != CONN_BODY)
        sweep->held += conn->call != NULL ? conn->call->pub.body_len : 0;
    else if (held > HTTP_HEAD_MAX) /* ending a small one frees nothing */
        note_victim(sweep, conn, held);
}

static void go_on(struct sweep *sweep, struct conn *conn)
{
    if (conn->phase == CONN_BODY && conn->sock->input->size > HTTP_SMALL)
        gate_read(conn);
    count_memory(sweep, conn);
}

static int visit(h2o_req_t *req, void *arg)
{
    struct sweep *sweep = arg;
    struct conn *conn = conn_of(req);
    enum conn_phase phase = phase_of(conn, req);
    if (phase != conn->phase || conn->requests != conn->phase_request) {
        conn->phase = phase;
        conn->phase_request = conn->requests;
        conn->phase_since_ms = sweep->now_ms;
    }
    sweep->has_streams |= conn->quiet != NULL;
    bool is_late = sweep->now_ms - conn->phase_since_ms >= limit_of(sweep->worker, conn);
    if (sweep->worker->is_stopping)
        req->http1_is_persistent = 0;
    if (phase == CONN_WAITING && is_late)
        call_give_up(conn->call);
    else if (is_late || (phase == CONN_HEAD && conn->sock->input->size > HTTP_HEAD_MAX))
        conn_kill(conn);
    else if (!refuse_large(sweep, conn, req))
        go_on(sweep, conn);
    return 0;
}

static bool has_crowd_left(struct worker *worker)
{
    size_t n_conns = worker->n_conns;
    if (n_conns > worker->crowd)
        worker->crowd = n_conns;
    if (worker->crowd < CROWD_MIN || n_conns > worker->crowd / 4)
        return false;
    worker->crowd = n_conns;
    return true;
}

static bool is_at_rest(struct worker *worker, int64_t now_ms)
{
    if (worker->large_ms == 0 || now_ms - worker->large_ms < AT_REST_MS)
        return false;
    worker->large_ms = 0;
    return true;
}

/* malloc would keep what a crowd, or large requests, had for the next ones. */
static void give_back(struct worker *worker, int64_t now_ms)
{
    bool is_over = has_crowd_left(worker);
    if (is_at_rest(worker, now_ms) || is_over)
        malloc_trim(0);
}

/* Its client has begun the handshake and is still there, so the delay is the server's. */
static bool awaits_its_turn(const struct conn *conn)
{
    struct pollfd socket = {.fd = h2o_socket_get_fd(conn->sock), .events = POLLIN | POLLRDHUP};
    return poll(&socket, 1, 0) > 0 && socket.revents == POLLIN;
}

static bool has_timed_out(struct conn *newcomer, int64_t now_ms)
{
    if (now_ms - newcomer->phase_since_ms < newcomer->worker->server->limits.first_ms)
        return false;
    newcomer->phase_since_ms = now_ms;
    return newcomer->enter == NULL || !awaits_its_turn(newcomer);
}

/* Those that have not sent what h2o is to begin with. */
static void sweep_newcomers(struct worker *worker, int64_t now_ms)
{
    for (h2o_linklist_t *node = worker->newcomers.next, *next; node != &worker->newcomers; node = next) {
        struct conn *conn = H2O_STRUCT_FROM_MEMBER(struct conn, newcomer_link, node);
        next = node->next;
        if (!worker->is_stopping && !has_timed_out(conn, now_ms))
            continue;
        gate_leave(conn);
        h2o_socket_close(conn->sock);
    }
}

/*
 * The pause grows with the connections, as the cost of a sweep does. It also bounds what is read unchecked. Reading
 * takes CPU time, so a worker that gets little of that can pause longer, and keep it for requests.
 */
bool worker_needs_sweep(const struct worker *worker, int64_t now_ms)
{
    int64_t paused_ms = now_ms - worker->swept_ms, extra_ms = (int64_t)worker->n_conns / CONNS_PER_PAUSE_MS;
    if (paused_ms < PAUSE_MS_MIN + extra_ms)
        return false;
    if (worker->is_stopping || paused_ms >= MIN(PAUSE_MS_MIN + PAUSE_STRETCH_MAX * extra_ms, HTTP_SWEEP_MS_MAX))
        return true;
    return clock_thread_cpu_us() - worker->swept_cpu_us >= extra_ms * 1000;
}

void worker_sweep(struct worker *worker, int64_t now_ms)
{
    struct sweep sweep = {.worker = worker, .now_ms = now_ms};
    size_t held_max = worker->server->limits.unread_max / worker->server->n_workers;
    worker->swept_ms = now_ms;
    worker->swept_cpu_us = clock_thread_cpu_us();
    lingers_sweep(worker, now_ms);
    sweep_newcomers(worker, now_ms);
    websockets_sweep(worker, now_ms);
    (void)worker->server->conf.http1.callbacks.foreach_request(&worker->ctx, visit, &sweep);
    for (size_t i = 0; i < sweep.n_victims && sweep.held > held_max; i++) {
        sweep.held -= sweep.victims[i].held;
        conn_kill(sweep.victims[i].conn);
    }
    if (sweep.has_streams)
        streams_sweep(worker);
    give_back(worker, now_ms);
}
