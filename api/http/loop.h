/* SPDX-License-Identifier: Apache-2.0 */
/*
 * loop.h — access to the event loops of the HTTP workers, for request forwarding, which has its own sockets. Call these
 * functions on the worker's thread, unless a comment says otherwise.
 */
#ifndef COFFER_API_HTTP_LOOP_H
#define COFFER_API_HTTP_LOOP_H

#include <sys/queue.h>

#include "api/http/http.h"

#define HTTP_THREADS_MAX 64
#define LOOP_IDLE_MS     1000 /* the longest wait for events */

struct worker;

/* These four may be called from any thread. loop_at() takes `number` modulo the number of workers. */
struct worker *loop_at(struct http_server *server, size_t number);
struct worker *loop_of(const struct http_call *call);
size_t loop_index(const struct worker *worker);
bool worker_is_current(const struct worker *worker);
/* Whether the server is stopping, and this worker's clients have disconnected or their grace period is over. */
bool loop_is_draining(const struct worker *worker);

/* A task runs before each wait for events. A worker cannot stop cleanly while it has tasks. */
struct loop_task {
    LIST_ENTRY(loop_task) link;
    /*
     * Returns the most ms that the worker may wait before it runs the task again. Return 0 after answering a call. The
     * function may remove its own task.
     */
    int (*run)(void *ctx, int64_t now_ms);
    void *ctx;
};
void loop_add_task(struct worker *worker, struct loop_task *task);
void loop_remove_task(struct loop_task *task);

/*
 * Queues fn(arg) on the worker, scheduled fairly by `client` (base/turns.h). May be called from any thread, before
 * http_server_stop() or while the worker has a task.
 */
void loop_post(struct worker *worker, uint64_t client, void (*fn)(void *arg), void *arg);
/* Like loop_post(), from the worker's own thread. May run fn at once if nothing is queued. */
void loop_run_in_turn(struct worker *worker, uint64_t client, void (*fn)(void *arg), void *arg);
/* Returns the call's key for fair scheduling (base/turns.h), which is the same for direct and forwarded calls. */
uint64_t loop_client(const struct worker *worker, const struct http_call *call);
/*
 * Records that a forwarded call's token is valid, so that later calls with it are scheduled by token and tenant instead
 * of by address. http_call_is_known() does the same for direct calls.
 */
void loop_know_client(struct worker *worker, const struct http_call *call, uint64_t tenant);

struct loop_watch;
/* Calls readable(ctx) whenever the socket has input or has ended. NULL if there is no descriptor left. */
struct loop_watch *loop_watch_new(struct worker *worker, int fd, void (*readable)(void *ctx), void *ctx);
/* Wakes the worker to run its tasks when the socket becomes writable. */
void loop_watch_output(struct loop_watch *watch);
/* Leaves fd open. NULL is fine. */
void loop_watch_free(struct loop_watch *watch);

#endif
