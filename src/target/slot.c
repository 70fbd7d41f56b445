/* SPDX-License-Identifier: Apache-2.0 */
/* slot.c — admission: who gets a slot, who waits for one on a thread or parked, and who is refused. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/cond.h"
#include "target/target_private.h"

#define POLL_US           200000 /* how often a waiting thread asks may_go() */
#define OBSERVED_MS_MIN   5000   /* a queue must be this old before its speed is believed */
#define RETRY_AFTER_S_MAX 60

/* ---- Granting ---- */

static bool has_free_slot(const struct target *target)
{
    return target->n_running < target->slots_max &&
           (!target->is_paced || target->n_running < pace_window(&target->pace, clock_steady_us()));
}

static void resume(struct target_slot *slot)
{
    const struct target_parking parking = slot->parking;
    slot->parking.resume = NULL;
    TAILQ_REMOVE(&slot->target->parked, slot, parked_link);
    parking.resume(slot->caller->arg);
}

static void grant(struct target_slot *slot)
{
    slot->is_granted = true;
    if (slot->parking.resume != NULL)
        resume(slot);
    else
        pthread_cond_signal(&slot->granted);
}

static void grant_slot(struct target_slot *slot)
{
    slot->target->n_running++;
    slot->target->n_served += slot->waiter.priority == TARGET_REQUEST;
    slot->is_running = true;
    grant(slot);
}

/* No timer paces the calls: this one of the threads that wait for a call wakes when the next is due. */
static struct target_slot *timekeeper(const struct target *target)
{
    struct turn *turn = NULL;
    for (int i = 0; turn == NULL && i < TARGET_PRIORITIES; i++)
        turn = turns_first(&target->for_calls.lines[i]);
    return (struct target_slot *)turn;
}

void target_dispatch(struct target *target)
{
    while (target_queue_length(&target->for_slots) > 0 && has_free_slot(target))
        grant_slot((struct target_slot *)target_queue_take(&target->for_slots));
    while (target_queue_length(&target->for_calls) > 0 && pace_take(&target->pace, clock_steady_us()))
        grant((struct target_slot *)target_queue_take(&target->for_calls));
    struct target_slot *next = timekeeper(target);
    if (next != NULL)
        pthread_cond_signal(&next->granted);
}

/* ---- Waiting ---- */

static void enqueue(struct target_slot *slot, struct target_queue *queue)
{
    struct target *target = slot->target;
    if (target->for_slots.lines[TARGET_REQUEST].n == 0) {
        target->queued_ms = clock_steady_ms();
        target->n_served = 0;
    }
    slot->is_granted = false;
    target_queue_add(queue, &slot->waiter);
    target_dispatch(target);
}

static void sleep_in(struct target_slot *slot)
{
    int64_t us = slot == timekeeper(slot->target) ? slot->target->pace.next_us - clock_steady_us() : POLL_US;
    struct timespec until = cond_deadline_us(us < 0 ? 0 : us < POLL_US ? us : POLL_US);
    pthread_cond_timedwait(&slot->granted, &target_mutex, &until);
    target_dispatch(slot->target);
}

static int may_go(const struct target_caller *caller)
{
    pthread_mutex_unlock(&target_mutex);
    int rc = caller->may_go(caller->arg);
    pthread_mutex_lock(&target_mutex);
    return rc;
}

int target_wait(struct target_slot *slot, struct target_queue *queue, int64_t deadline_ms)
{
    int rc = OK;
    enqueue(slot, queue);
    slot->caller->has_queued |= !slot->is_granted;
    while (rc == OK && !slot->is_granted) {
        sleep_in(slot);
        rc = may_go(slot->caller);
        if (rc == OK && !slot->is_granted && clock_steady_ms() >= deadline_ms)
            rc = ERR_UNAVAILABLE;
    }
    if (!slot->is_granted)
        target_queue_remove(queue, &slot->waiter);
    return rc;
}

/* ---- Refusing ---- */

/* How long this many requests will take to get slots; 0 while that is not known. */
static int64_t expected_wait_ms(const struct target *target, size_t n_requests)
{
    int64_t observed_ms = clock_steady_ms() - target->queued_ms;
    return observed_ms < OBSERVED_MS_MIN ? 0 : observed_ms * (int64_t)n_requests / (int64_t)(target->n_served + 1);
}

/* Clients take turns, so only a client's own requests are certain to come before its next one. */
static bool is_hopeless(const struct target_slot *slot)
{
    size_t n_own = turns_count(&slot->target->for_slots.lines[TARGET_REQUEST], slot->waiter.client);
    return expected_wait_ms(slot->target, n_own) > TARGET_WAIT_MS_MAX;
}

static int refuse(struct target_slot *slot, struct err *err)
{
    struct target *target = slot->target;
    int64_t wait_s = expected_wait_ms(target, target->for_slots.lines[TARGET_REQUEST].n) / 1000 + 1;
    slot->caller->retry_after_s = wait_s < RETRY_AFTER_S_MAX ? wait_s : RETRY_AFTER_S_MAX;
    target->n_refused++;
    return err_set(err, ERR_UNAVAILABLE, "%s is too busy to serve this request within %d s; try again later",
                   target->label != NULL ? target->label : "the remote service", TARGET_WAIT_MS_MAX / 1000);
}

/* ---- Entering and leaving ---- */

static struct target_slot *slot_new(struct target_caller *caller, struct target *target)
{
    struct target_slot *slot = must_have(calloc(1, sizeof *slot));
    slot->waiter = (struct target_waiter){.client = caller->client, .priority = caller->priority};
    slot->target = target;
    slot->caller = caller;
    slot->n_answered = target->n_answered;
    cond_init(&slot->granted);
    target->n_references++;
    return slot;
}

static void slot_free(struct target_slot *slot)
{
    if (slot == NULL)
        return;
    struct target *target = slot->target;
    target->n_running -= slot->is_running;
    target->n_references--;
    target->used_ms = clock_steady_ms();
    pthread_cond_destroy(&slot->granted);
    free(slot);
    target_dispatch(target);
}

/* The slot that was reserved while the caller was parked, unless the request now leads to another target. */
static struct target_slot *claim(struct target_caller *caller, struct target *target)
{
    struct target_slot *reserved = caller->parked;
    caller->parked = NULL;
    if (reserved != NULL && reserved->target == target)
        return reserved;
    slot_free(reserved);
    return slot_new(caller, target);
}

static bool must_park(const struct target_slot *slot)
{
    const struct target_caller *caller = slot->caller;
    bool must_wait = target_queue_length(&slot->target->for_slots) > 0 || !has_free_slot(slot->target);
    return must_wait && !caller->has_entered && caller->may_park != NULL && caller->may_park(caller->arg);
}

static int admit(struct target_slot *slot, struct err *err)
{
    if (must_park(slot))
        return err_set(err, ERR_BUSY, "the request has to wait for its turn");
    int64_t deadline_ms = slot->waiter.priority == TARGET_REQUEST ? clock_steady_ms() + TARGET_WAIT_MS_MAX : INT64_MAX;
    int rc = target_wait(slot, &slot->target->for_slots, deadline_ms);
    if (rc == ERR_UNAVAILABLE)
        return refuse(slot, err);
    return rc == OK ? OK : err_set(err, rc, "%s", err_default_text(rc));
}

int target_enter(struct target_caller *caller, const struct target_spec *spec, struct target_slot **ret_slot,
                 struct err *err)
{
    pthread_mutex_lock(&target_mutex);
    struct target_slot *slot = claim(caller, target_get(spec));
    int rc = slot->is_running ? OK : admit(slot, err);
    if (rc == OK)
        *ret_slot = slot;
    else if (rc == ERR_BUSY)
        caller->parked = slot;
    else
        slot_free(slot);
    caller->has_entered |= rc == OK;
    pthread_mutex_unlock(&target_mutex);
    return rc;
}

void target_leave(struct target_slot *slot)
{
    pthread_mutex_lock(&target_mutex);
    slot_free(slot);
    pthread_mutex_unlock(&target_mutex);
}

/* ---- Parking ---- */

int target_park(struct target_caller *caller, const struct target_parking *parking, struct err *err)
{
    struct target_slot *slot = caller->parked;
    pthread_mutex_lock(&target_mutex);
    assert(slot != NULL && !slot->is_running);
    int rc = is_hopeless(slot) ? refuse(slot, err) : OK;
    if (rc == OK) {
        slot->parking = *parking;
        TAILQ_INSERT_TAIL(&slot->target->parked, slot, parked_link);
        enqueue(slot, &slot->target->for_slots);
    }
    pthread_mutex_unlock(&target_mutex);
    return rc;
}

void target_expire_parked(struct target *target, int64_t now_ms)
{
    for (struct target_slot *slot = TAILQ_FIRST(&target->parked), *next; slot != NULL; slot = next) {
        next = TAILQ_NEXT(slot, parked_link);
        if (now_ms < slot->parking.deadline_ms && !slot->parking.is_cancelled(slot->caller->arg))
            continue;
        target_queue_remove(&target->for_slots, &slot->waiter);
        resume(slot);
    }
}

int target_unpark(struct target_caller *caller, struct err *err)
{
    struct target_slot *slot = caller->parked;
    int rc = OK;
    pthread_mutex_lock(&target_mutex);
    if (!slot->is_running) {
        rc = clock_steady_ms() >= slot->parking.deadline_ms ? refuse(slot, err) : OK;
        caller->parked = NULL;
        slot_free(slot);
    }
    pthread_mutex_unlock(&target_mutex);
    return rc;
}

bool target_must_park(const struct target_caller *caller)
{
    return caller->parked != NULL && !caller->parked->is_running;
}

void target_caller_close(struct target_caller *caller)
{
    if (caller->parked != NULL)
        target_leave(caller->parked);
    caller->parked = NULL;
    caller->has_entered = false;
}
