/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pool.h — threads for work that may block: calls to AWS, password hashing.
 *
 * Work has a text that says whose it is, or none (NULL). What is somebody's gets a thread only while he has fewer than
 * he leaves free: so one whose work hangs takes half of them, two take two thirds, and some are left for the next.
 * All who are of one tenant (turns.h) take three quarters at most.
 */
#ifndef COFFER_BASE_POOL_H
#define COFFER_BASE_POOL_H

#include "base/err.h"

struct pool;
struct pool_pending;

/* At most `threads` run at once; they are started when first needed. Queued work waits its turn. */
struct pool *pool_new(const char *name, int threads);
/* The same for what burns CPU: when there is not enough for all threads, these have less of it than others. */
struct pool *pool_new_behind(const char *name, int threads);
/*
 * A pool in which a thread that waits for another service does not count against `threads`. More are started in its
 * place, up to 768 in all, and end when they are idle. Both numbers are shared out as described above.
 */
struct pool *pool_new_elastic(const char *name, int threads);
/*
 * Around a library's call that blocks on the network; all other waits use wait.h. They may be nested, and do nothing on
 * other threads than those of an elastic pool.
 */
void pool_wait_begin(void);
void pool_wait_end(void);
/*
 * Back-pressure, for a job that hands its result to another thread. An elastic pool allows two pending results per
 * thread, shared out as described above; beyond that, jobs stay queued. So the receiver must not wait for this pool.
 */
struct pool_pending *pool_pending_begin(void);
/* On any thread, but not after pool_free(). Accepts NULL. */
void pool_pending_end(struct pool_pending *pending);
/* Instead of that, if the result was discarded: fn(arg) runs before the other queued work of the same owner. */
void pool_rerun(struct pool_pending *pending, void (*fn)(void *arg), void *arg);
/* Waits for what runs, drops nothing that was queued, joins the threads. */
void pool_free(struct pool *pool);
/* Runs fn(arg) on a thread of the pool: nobody's work. Any thread may call. */
void pool_run(struct pool *pool, void (*fn)(void *arg), void *arg);
/* The same for somebody's. Copies the text. */
void pool_run_for(struct pool *pool, const char *whose, void (*fn)(void *arg), void *arg);
/* The same, and his work is done in turn: one thing of each client's, then the next of each. client: any text, copied.
 */
void pool_run_in_turn(struct pool *pool, const char *whose, const char *client, void (*fn)(void *arg), void *arg);
/*
 * For work that holds something that others wait for. It runs before its owner's other queued work, and even if waiting
 * threads fill the owner's share, as long as an eighth of the pool is free.
 */
void pool_run_urgent(struct pool *pool, const char *whose, void (*fn)(void *arg), void *arg);
/* How much of a client's work waits there for a thread. */
int pool_queued(struct pool *pool, const char *whose, const char *client);

#endif
