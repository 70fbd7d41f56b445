/* SPDX-License-Identifier: Apache-2.0 */
/*
 * loop.h — the event loops of the HTTP workers, for code that has sockets of its own: request forwarding.
 *
 * Threads: the worker's own, unless a function says otherwise.
 */
#ifndef COFFER_API_HTTP_LOOP_H
#define COFFER_API_HTTP_LOOP_H

#include <sys/queue.h>

#include "api/http/http.h"

#define HTTP_THREADS_MAX 64
#define LOOP_IDLE_MS     1000 /* the longest wait for events */

struct worker;

/* These four from any thread. loop_at() takes any number, modulo the number of workers. */
struct worker *loop_at(struct http_server *server, size_t number);
struct worker *loop_of(const struct http_call *call);
size_t loop_index(const struct worker *worker);
bool worker_is_current(const struct worker *worker);
/* The number of workers that its server has. */
size_t loop_count(const struct worker *worker);
/* Whether the server stops, and this worker's clients have left or had their time. */
bool loop_is_draining(const struct worker *worker);

/* Runs before each wait for events. A worker that has tasks does not stop cleanly. */
struct loop_task {
    LIST_ENTRY(loop_task) link;
    /* Returns the most milliseconds until its next run; 0 if it has answered a call. May remove its own task. */
    int (*run)(void *ctx, int64_t now_ms);
    void *ctx;
};
void loop_add_task(struct worker *worker, struct loop_task *task);
void loop_remove_task(struct loop_task *task);

/*
 * Runs fn(arg) soon on the worker, in the client's turn (base/turns.h). From any thread, before http_server_stop() or
 * while the worker has a task.
 */
void loop_post(struct worker *worker, uint64_t client, void (*fn)(void *arg), void *arg);
/* The same from the worker's own thread: at once if nobody waits. */
void loop_run_in_turn(struct worker *worker, uint64_t client, void (*fn)(void *arg), void *arg);
/* The client in whose turn a call is served, wherever it came from. */
uint64_t loop_client(const struct worker *worker, const struct http_call *call);
/* Like http_call_is_known(), for a call that came through no listener. */
void loop_know_client(struct worker *worker, const struct http_call *call, uint64_t tenant);

struct loop_watch;
/* Calls readable(ctx) whenever the socket has input or has ended. NULL if there is no descriptor left. */
struct loop_watch *loop_watch_new(struct worker *worker, int fd, void (*readable)(void *ctx), void *ctx);
/* Has the tasks run once the socket takes output again. */
void loop_watch_output(struct loop_watch *watch);
/* Leaves fd open. NULL is fine. */
void loop_watch_free(struct loop_watch *watch);

#endif
