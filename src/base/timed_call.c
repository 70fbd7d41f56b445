/* SPDX-License-Identifier: Apache-2.0 */
#include "base/timed_call.h"

#include <sys/param.h>

#include "base/clock.h"
#include "base/cond.h"
#include "base/job.h"
#include "base/timing.h"

#define POLL_MS     100 /* nothing signals that a deadline has passed or moved, or that a job is stopping */
#define STOPPING_MS 2000
#define PATIENCE_MS 1000 /* how long a caller waits for an overdue holder, which may be about to return */
#define NO_DEADLINE INT64_MAX

struct timed_call {
    const struct timed_function *function;
    void *arg;
    int64_t limit_ms, deadline_ms;
    bool is_done, is_abandoned;
    pthread_cond_t done, has_turn;
    struct timed_call *next; /* among the waiters of a queue */
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards all calls and queues */
static _Thread_local struct timed_call *current;

static void pause_on(pthread_cond_t *cond)
{
    const struct timespec until = cond_deadline(POLL_MS);
    pthread_cond_clockwait(cond, &mutex, CLOCK_MONOTONIC, &until);
}

static void call_free(struct timed_call *call, bool discards)
{
    if (discards)
        call->function->discard(call->arg);
    pthread_cond_destroy(&call->done);
    pthread_cond_destroy(&call->has_turn);
    free(call);
}

static int64_t run(void *arg)
{
    struct timed_call *call = current = arg;
    call->function->run(call->arg);
    pthread_mutex_lock(&mutex);
    bool is_abandoned = call->is_abandoned;
    call->is_done = true;
    pthread_cond_signal(&call->done);
    pthread_mutex_unlock(&mutex);
    if (is_abandoned)
        call_free(call, true);
    return JOB_DONE;
}

/* If this returns false, the call belongs to its thread. */
static bool wait_for(struct timed_call *call)
{
    int64_t stop_ms = NO_DEADLINE;
    pthread_mutex_lock(&mutex);
    while (!call->is_done && clock_steady_ms() < MIN(call->deadline_ms, stop_ms)) {
        if (stop_ms == NO_DEADLINE && job_is_stopping())
            stop_ms = clock_steady_ms() + STOPPING_MS;
        pause_on(&call->done);
    }
    bool is_done = call->is_done;
    call->is_abandoned = !is_done;
    pthread_mutex_unlock(&mutex);
    return is_done;
}

bool timed_call(const struct timed_function *function, void *arg, int64_t limit_ms)
{
    struct timed_call *call = must_have(malloc(sizeof *call));
    *call = (struct timed_call){.function = function,
                                .arg = arg,
                                .limit_ms = limit_ms,
                                .deadline_ms = clock_steady_ms() + limit_ms,
                                .done = PTHREAD_COND_INITIALIZER,
                                .has_turn = PTHREAD_COND_INITIALIZER};
    bool has_thread = job_start_detached(function->name, 0, run, call);
    timing_begin(TIMING_SERVICE);
    bool is_done = has_thread && wait_for(call);
    timing_end();
    if (is_done || !has_thread)
        call_free(call, !is_done);
    return is_done;
}

void timed_call_allow(int64_t ms)
{
    pthread_mutex_lock(&mutex);
    current->deadline_ms = clock_steady_ms() + ms;
    pthread_mutex_unlock(&mutex);
}

/* ---- Queues ---- */

/* The link that points to the call; for NULL, the end of the list. */
static struct timed_call **link_to(struct call_queue *queue, const struct timed_call *call)
{
    struct timed_call **link = &queue->waiters;
    while (*link != call)
        link = &(*link)->next;
    return link;
}

static bool is_hopeless(const struct call_queue *queue, int64_t arrived_ms)
{
    return current->is_abandoned ||
           (queue->holder != NULL && clock_steady_ms() >= MAX(queue->holder->deadline_ms, arrived_ms + PATIENCE_MS));
}

bool call_queue_enter(struct call_queue *queue)
{
    const int64_t arrived_ms = clock_steady_ms();
    pthread_mutex_lock(&mutex);
    current->deadline_ms = NO_DEADLINE;
    current->next = NULL;
    *link_to(queue, NULL) = current;
    bool has_entered;
    while ((has_entered = !is_hopeless(queue, arrived_ms)) && (queue->holder != NULL || queue->waiters != current))
        pause_on(&current->has_turn);
    *link_to(queue, current) = current->next;
    if (has_entered)
        queue->holder = current;
    current->deadline_ms = clock_steady_ms() + current->limit_ms;
    pthread_mutex_unlock(&mutex);
    return has_entered;
}

void call_queue_leave(struct call_queue *queue)
{
    pthread_mutex_lock(&mutex);
    queue->holder = NULL;
    if (queue->waiters != NULL)
        pthread_cond_signal(&queue->waiters->has_turn);
    pthread_mutex_unlock(&mutex);
}
