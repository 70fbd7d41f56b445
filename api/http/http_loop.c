/* SPDX-License-Identifier: Apache-2.0 */
#include "api/http/loop.h"

#include <fcntl.h>
#include <stdlib.h>

#include "api/http/http_private.h"

struct worker *loop_at(struct http_server *server, size_t number)
{
    return &server->workers[number % server->n_workers];
}

struct worker *loop_of(const struct http_call *call)
{
    return ((const struct call *)call)->worker;
}

size_t loop_index(const struct worker *worker)
{
    return (size_t)(worker - worker->server->workers);
}

bool loop_is_draining(const struct worker *worker)
{
    return worker->is_stopping &&
           (worker->n_conns == 0 || worker->swept_ms >= atomic_load(&worker->server->idle_until_ms));
}

/* ---- Tasks ---- */

void loop_add_task(struct worker *worker, struct loop_task *task)
{
    LIST_INSERT_HEAD(&worker->tasks, task, link);
}

void loop_remove_task(struct loop_task *task)
{
    LIST_REMOVE(task, link);
}

int worker_run_tasks(struct worker *worker, int64_t now_ms, int wait_ms)
{
    for (struct loop_task *task = LIST_FIRST(&worker->tasks), *next; task != NULL; task = next) {
        next = LIST_NEXT(task, link);
        int due_ms = task->run(task->ctx, now_ms);
        wait_ms = due_ms < wait_ms ? due_ms : wait_ms;
    }
    return wait_ms;
}

/* ---- Posting ---- */

struct posted {
    struct message message;
    struct worker *worker;
    uint64_t client;
    void (*fn)(void *arg);
    void *arg;
};

static void run_posted(struct message *message)
{
    struct posted *posted = H2O_STRUCT_FROM_MEMBER(struct posted, message, message);
    posted->fn(posted->arg);
    atomic_fetch_sub(&posted->worker->n_posted, 1);
    free(posted);
}

static void queue_posted(struct message *message)
{
    const struct posted *posted = H2O_STRUCT_FROM_MEMBER(struct posted, message, message);
    message->run = run_posted;
    worker_do(posted->worker, message, posted->client);
}

static struct message *posted_new(struct worker *worker, uint64_t client, void (*fn)(void *arg), void *arg)
{
    struct posted *posted = must_have(malloc(sizeof *posted));
    *posted = (struct posted){.message.run = queue_posted, .worker = worker, .client = client, .fn = fn, .arg = arg};
    atomic_fetch_add(&worker->n_posted, 1);
    return &posted->message;
}

void loop_post(struct worker *worker, uint64_t client, void (*fn)(void *arg), void *arg)
{
    worker_send(worker, posted_new(worker, client, fn, arg));
}

void loop_run_in_turn(struct worker *worker, uint64_t client, void (*fn)(void *arg), void *arg)
{
    queue_posted(posted_new(worker, client, fn, arg));
}

/* ---- Sockets ---- */

struct loop_watch {
    h2o_socket_t *sock;
    void (*readable)(void *ctx);
    void *ctx;
};

static void on_readable(h2o_socket_t *sock, const char *err)
{
    const struct loop_watch *watch = sock->data;
    (void)err; /* the next read reports the error */
    watch->readable(watch->ctx);
}

/* Does nothing: the event only has to wake the worker, whose tasks then do the writing. */
static void on_writable(h2o_socket_t *sock, const char *err)
{
    (void)sock, (void)err;
}

struct loop_watch *loop_watch_new(struct worker *worker, int fd, void (*readable)(void *ctx), void *ctx)
{
    int copy = fcntl(fd, F_DUPFD_CLOEXEC, 0); /* h2o closes the descriptor that it is given */
    if (copy < 0)
        return NULL;
    struct loop_watch *watch = must_have(malloc(sizeof *watch));
    *watch = (struct loop_watch){.readable = readable, .ctx = ctx};
    watch->sock = h2o_evloop_socket_create(worker->ctx.loop, copy, H2O_SOCKET_FLAG_DONT_READ);
    watch->sock->data = watch;
    h2o_socket_read_start(watch->sock, on_readable);
    return watch;
}

void loop_watch_output(struct loop_watch *watch)
{
    if (!h2o_socket_is_writing(watch->sock))
        h2o_socket_notify_write(watch->sock, on_writable);
}

void loop_watch_free(struct loop_watch *watch)
{
    if (watch != NULL)
        h2o_socket_close(watch->sock);
    free(watch);
}
