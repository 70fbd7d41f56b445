/* SPDX-License-Identifier: Apache-2.0 */
/* target_private.h — shared by the files of the scheduler. Everything here is guarded by target_mutex. */
#ifndef COFFER_TARGET_TARGET_PRIVATE_H
#define COFFER_TARGET_TARGET_PRIVATE_H

#include <pthread.h>
#include <sys/queue.h>

#include "target/pace.h"
#include "target/queue.h"
#include "target/target.h"

struct idle_connection {
    SLIST_ENTRY(idle_connection) link;
    struct target_connection connection;
    int64_t close_ms; /* steady clock */
};
SLIST_HEAD(idle_connections, idle_connection);

struct target {
    LIST_ENTRY(target) link;
    char *key, *label;
    int slots_max;
    bool is_paced;
    int n_references; /* slots, whether they wait or run */
    int n_running;
    int64_t used_ms;

    struct target_queue for_slots, for_calls;
    TAILQ_HEAD(, target_slot) parked;
    int64_t queued_ms; /* since when requests have been waiting for slots without a break */
    size_t n_served;   /* how many of them have got one since */

    struct pace pace;
    uint64_t n_calls, n_answered, n_throttled, n_refused;

    struct idle_connections idle; /* the most recently used first */
    uint64_t generation;          /* counts target_disconnect() */
};

struct target_slot {
    struct target_waiter waiter; /* first, so that a waiter can be cast to its slot */
    struct target *target;
    struct target_caller *caller;
    bool is_running; /* it counts against slots_max */
    bool is_granted; /* what it last waited for */
    pthread_cond_t granted;

    struct target_parking parking; /* resume is NULL unless it is parked */
    TAILQ_ENTRY(target_slot) parked_link;

    int64_t call_began_us;
    uint64_t n_answered; /* the target's count when the previous call ended */
    uint64_t generation; /* the target's at target_reuse() */
};

extern pthread_mutex_t target_mutex;
extern LIST_HEAD(target_list, target) target_all;

/* ---- target.c ---- */

/* NULL if there is none. */
struct target *target_find(const char *key);
/* Finds or creates it, and applies the limits of the spec. */
struct target *target_get(const struct target_spec *spec);

/* ---- slot.c ---- */

/* Grants the slots and calls that are available. */
void target_dispatch(struct target *target);
/* Waits in a queue of the slot's target; unlocks the mutex meanwhile. ERR_UNAVAILABLE at the deadline, or may_go(). */
int target_wait(struct target_slot *slot, struct target_queue *queue, int64_t deadline_ms) MUST_CHECK;
/* Resumes the parked requests that are cancelled or past their deadline. */
void target_expire_parked(struct target *target, int64_t now_ms);

/* ---- connection.c ---- */

/* Moves the idle connections that are to be closed by then to a list. */
void target_expire_idle(struct target *target, int64_t now_ms, struct idle_connections *expired);
/* Closes and frees such a list. It may block, so the mutex must not be held. */
void target_close_all(struct idle_connections *connections);

#endif
