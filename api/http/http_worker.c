/* SPDX-License-Identifier: Apache-2.0 */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "api/http/http_private.h"
#include "base/clock.h"
#include "base/defer.h"

#define ACCEPTS_AT_ONCE 4
#define DEFER_US        500 /* how long a busy worker postpones waking other threads */
#define STOP_WAIT_MS    20
#define STOP_KILL_MS    500 /* after the deadline: for connections to notice that they were closed */

static _Thread_local const struct worker *current;

bool worker_is_current(const struct worker *worker)
{
    return current == worker;
}

/* ---- Messages ---- */

static void on_messages(h2o_multithread_receiver_t *receiver, h2o_linklist_t *messages)
{
    struct worker *worker = H2O_STRUCT_FROM_MEMBER(struct worker, mailbox, receiver);
    while (!h2o_linklist_is_empty(messages)) {
        struct message *message = H2O_STRUCT_FROM_MEMBER(struct message, link.link, messages->next);
        h2o_linklist_unlink(&message->link.link);
        message->is_continuation = true;
        if (message->call != NULL)
            worker_do(worker, message, message->call->client);
        else
            message->run(message);
    }
}

void worker_send(struct worker *worker, struct message *message)
{
    atomic_fetch_add(&worker->n_senders, 1);
    h2o_multithread_send_message(&worker->mailbox, message != NULL ? &message->link : NULL);
    atomic_fetch_sub(&worker->n_senders, 1);
}

struct tls_message {
    struct message message;
    struct port *port;
    SSL_CTX *ssl;
};

static void run_set_tls(struct message *message)
{
    struct tls_message *change = H2O_STRUCT_FROM_MEMBER(struct tls_message, message, message);
    change->port->accept.ssl_ctx = change->ssl;
    free(change);
}

void worker_set_tls(struct worker *worker, size_t listener, SSL_CTX *ssl)
{
    struct tls_message *change = must_have(calloc(1, sizeof *change));
    *change = (struct tls_message){.message = {.run = run_set_tls}, .port = &worker->ports[listener], .ssl = ssl};
    worker_send(worker, &change->message);
}

/* ---- Connections ---- */

struct conn *conn_of(h2o_req_t *req)
{
    return req->conn->callbacks->get_socket(req->conn)->on_close.data;
}

void conn_kill(struct conn *conn)
{
    (void)shutdown(h2o_socket_get_fd(conn->sock), SHUT_RDWR);
}

/* The kernel takes twice as much for its buffer, and most of that is the window. It would widen it by itself, if it was
 * not told: which has to be taken back for an upload. */
void conn_set_window(struct conn *conn, enum conn_window window)
{
    int size = (int)window / 2, none = 0, fd = h2o_socket_get_fd(conn->sock);
    (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &size, sizeof size);
    if (window == CONN_WINDOW_UPLOAD)
        (void)setsockopt(fd, SOL_SOCKET, SO_BUF_LOCK, &none, sizeof none);
}

static void on_conn_close(void *data)
{
    struct conn *conn = data;
    h2o_linklist_unlink(&conn->link);
    if (h2o_linklist_is_linked(&conn->newcomer_link))
        h2o_linklist_unlink(&conn->newcomer_link);
    if (h2o_linklist_is_linked(&conn->next_link))
        h2o_linklist_unlink(&conn->next_link);
    if (conn->worker->reading == conn)
        conn->worker->reading = NULL;
    conn->worker->n_conns--;
    if (conn->linger_fd >= 0)
        linger_begin(conn->worker, conn->linger_fd);
    free(conn->client_certs);
    free(conn);
}

static void conn_accept(struct conn *conn)
{
    h2o_linklist_unlink(&conn->newcomer_link);
    conn->phase_since_ms = clock_steady_ms();
    h2o_accept(&conn->port->accept, conn->sock);
}

void conn_admit(struct conn *conn)
{
    if (conn->listener->is_tls && conn->sock->input->size == 0)
        gate_wait(conn, conn_accept);
    else
        conn_accept(conn);
}

static void conn_new(struct port *port, h2o_socket_t *sock)
{
    struct conn *conn = must_have(calloc(1, sizeof *conn));
    unsigned timeout_ms = (unsigned)port->worker->server->limits.send_ms;
    conn->sock = sock;
    conn->linger_fd = -1;
    conn->worker = port->worker;
    conn->port = port;
    conn->listener = port->listener;
    conn->phase_since_ms = clock_steady_ms();
    h2o_linklist_insert(&port->worker->conns, &conn->link);
    h2o_linklist_insert(&port->worker->newcomers, &conn->newcomer_link);
    port->worker->n_conns++;
    sock->on_close.data = conn;
    sock->on_close.cb = on_conn_close;
    /* A reader who takes nothing at all. */
    (void)setsockopt(h2o_socket_get_fd(sock), IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof timeout_ms);
    conn_set_window(conn, CONN_WINDOW);
    if (port->listener->proxy != HTTP_PROXY_OFF)
        proxy_begin(conn);
    else
        conn_admit(conn);
}

static void on_accept(h2o_socket_t *sock, const char *err)
{
    struct port *port = sock->data;
    struct worker *worker = port->worker;
    for (int n = 0; err == NULL && n < ACCEPTS_AT_ONCE && worker->n_conns < worker->server->conns_max; n++) {
        h2o_socket_t *accepted = h2o_evloop_socket_accept(sock);
        if (accepted == NULL)
            return;
        conn_new(port, accepted);
    }
}

/* A full house leaves newcomers in the kernel's queue. */
static void sync_ports(struct worker *worker)
{
    bool is_full = worker->n_conns >= worker->server->conns_max;
    for (size_t i = 0; i < worker->server->n_listeners; i++) {
        struct port *port = &worker->ports[i];
        if (port->sock == NULL || port->is_paused == is_full)
            continue;
        port->is_paused = is_full;
        if (is_full)
            h2o_socket_read_stop(port->sock);
        else
            h2o_socket_read_start(port->sock, on_accept);
    }
}

/* ---- Life ---- */

int worker_init(struct worker *worker, struct http_server *server, struct err *err)
{
    int rc = OK;
    worker->server = server;
    worker->ports = must_have(calloc(server->n_listeners, sizeof *worker->ports));
    for (size_t i = 0; i < server->n_listeners; i++) {
        struct port *port = &worker->ports[i];
        port->worker = worker;
        port->listener = &server->listeners[i];
        port->fd = -1;
        if (rc == OK)
            rc = listen_open(port->listener, &port->fd, err);
    }
    return rc;
}

static void port_begin(struct port *port)
{
    port->accept.ctx = &port->worker->ctx;
    port->accept.hosts = port->worker->server->conf.hosts;
    port->accept.ssl_ctx = port->listener->ssl;
    port->sock = h2o_evloop_socket_create(port->worker->ctx.loop, port->fd, H2O_SOCKET_FLAG_DONT_READ);
    port->sock->data = port;
    port->fd = -1;
    h2o_socket_read_start(port->sock, on_accept);
}

#ifdef COFFER_SANITIZED
/*
 * Instead of the library's own: a buffer that is given back is freed, and not recycled, so that its use after that is
 * found.
 */
void *h2o_mem_alloc_recycle(h2o_mem_recycle_t *allocator, size_t size)
{
    (void)allocator;
    return h2o_mem_alloc(size);
}

void h2o_mem_free_recycle(h2o_mem_recycle_t *allocator, void *chunk)
{
    (void)allocator;
    free(chunk);
}

/* h2o frees what a queue has, but not the queue. */
__attribute__((weak)) void __lsan_ignore_object(const void *object);
static void expect_leak(const void *object)
{
    if (__lsan_ignore_object != NULL)
        __lsan_ignore_object(object);
}
#else
#define expect_leak(object)
#endif

/*
 * On the worker's own thread: a socket of h2o's recycles its buffers in a variable of the thread that has made it,
 * even the pipe of the message queue.
 */
static void worker_begin(struct worker *worker)
{
    turns_init(&worker->arrivals);
    turns_init(&worker->continuations);
    h2o_linklist_init_anchor(&worker->conns);
    h2o_linklist_init_anchor(&worker->lingers);
    h2o_linklist_init_anchor(&worker->newcomers);
    h2o_linklist_init_anchor(&worker->nexts);
    h2o_linklist_init_anchor(&worker->websockets);
    h2o_context_init(&worker->ctx, h2o_evloop_create(), &worker->server->conf);
    expect_leak(worker->ctx.queue);
    h2o_multithread_register_receiver(worker->ctx.queue, &worker->mailbox, on_messages);
    gate_open(worker);
    for (size_t i = 0; i < worker->server->n_listeners; i++)
        port_begin(&worker->ports[i]);
}

static void worker_end(struct worker *worker)
{
    h2o_loop_t *loop = worker->ctx.loop;
    gate_close(worker);
    (void)h2o_evloop_run(loop, 0); /* frees closed sockets */
    h2o_multithread_unregister_receiver(worker->ctx.queue, &worker->mailbox);
    h2o_context_dispose(&worker->ctx);
    (void)h2o_evloop_run(loop, 0);
    h2o_evloop_destroy(loop);
}

static void close_ports(struct worker *worker)
{
    for (size_t i = 0; i < worker->server->n_listeners; i++) {
        if (worker->ports[i].sock != NULL)
            h2o_socket_close(worker->ports[i].sock);
        worker->ports[i].sock = NULL;
    }
}

void worker_close(struct worker *worker)
{
    for (size_t i = 0; i < worker->server->n_listeners; i++) {
        if (worker->ports[i].fd >= 0)
            close(worker->ports[i].fd);
    }
    free(worker->ports);
}

static void kill_all(struct worker *worker)
{
    for (h2o_linklist_t *node = worker->conns.next; node != &worker->conns; node = node->next)
        conn_kill(H2O_STRUCT_FROM_MEMBER(struct conn, link, node));
}

/*
 * h2o has no way to end a loop that still has connections, and answers may still come for calls. Then everything is
 * left where it is, for the process to end.
 */
static bool has_ended(struct worker *worker, int64_t now_ms)
{
    int64_t stop_at_ms = atomic_load(&worker->server->stop_at_ms);
    if (stop_at_ms == 0)
        return false;
    if (!worker->is_stopping) {
        worker->is_stopping = true;
        worker->ctx.shutdown_requested = 1; /* replies say "Connection: close" */
        close_ports(worker);
    }
    worker->is_clean = worker->n_conns == 0 && worker->n_calls == 0 && LIST_EMPTY(&worker->tasks) &&
                       atomic_load(&worker->n_posted) == 0 && atomic_load(&worker->n_senders) == 0;
    if (now_ms >= stop_at_ms)
        kill_all(worker);
    return worker->is_clean || now_ms >= stop_at_ms + STOP_KILL_MS;
}

static int idle_wait_ms(const struct worker *worker, int64_t now_ms)
{
    return worker->is_stopping ? STOP_WAIT_MS : (int)MAX(0, worker->swept_ms + HTTP_SWEEP_MS_MAX - now_ms);
}

void *worker_run(void *arg)
{
    struct worker *worker = arg;
    int64_t now_ms = clock_steady_ms();
    current = worker;
    defer_enable();
    worker_begin(worker);
    sem_post(&worker->server->ready);
    while (!has_ended(worker, now_ms)) {
        sync_ports(worker);
        int wait_ms = worker_take_turns(worker) ? 0 : idle_wait_ms(worker, now_ms);
        wait_ms = worker_run_tasks(worker, now_ms, wait_ms);
        defer_flush_after(wait_ms == 0 ? DEFER_US : 0);
        /* It returns -1 on any trouble of epoll; there is nothing to do but to go on. */
        (void)h2o_evloop_run(worker->ctx.loop, wait_ms);
        gate_read_nexts(worker);
        now_ms = clock_steady_ms();
        if (worker_needs_sweep(worker, now_ms))
            worker_sweep(worker, now_ms);
    }
    defer_flush();
    if (worker->is_clean)
        worker_end(worker);
    current = NULL;
    return NULL;
}
