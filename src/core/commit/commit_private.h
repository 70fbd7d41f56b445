/* SPDX-License-Identifier: Apache-2.0 */
/*
 * commit_private.h — the parts of the committer to each other. A batch waits in the queue, is taken with others as a
 * group, and the group is sent to the cluster as one entry: a flight, until the cluster says what became of it.
 */
#ifndef COFFER_CORE_COMMIT_PRIVATE_H
#define COFFER_CORE_COMMIT_PRIVATE_H

#include <pthread.h>
#include <stdbool.h>
#include <sys/queue.h>

#include "base/turns.h"
#include "core/commit/commit.h"

struct waiting {
    struct turn turn; /* first: a turn is what waits */
    struct waiting *next;
    uint64_t epoch;
    struct batch *batch;
    commit_cb *cb;
    void *arg;
    int64_t since_us; /* 0 once it was counted */
    int rc;           /* OK while it is part of an entry */
    bool is_deferred; /* see commit_wait_deferred() */
};

struct commit_queue {
    struct turns small, large;
    int64_t small_from_us;  /* when the small ones are due; 0 unless all of them are deferred */
    int64_t large_since_us; /* when a large one was taken that is not done with; 0: none */
    int64_t large_from_us;  /* when the next one may be */
    bool has_small;         /* others came since a large one was taken */
};

struct commit_pace {
    int64_t shortest_us[2]; /* that an entry took, in this period and the one before; 0: there was none */
    int64_t period_end_us;
};

struct flight {
    TAILQ_ENTRY(flight) link;
    struct commit *commit;
    struct waiting *group;
    struct waiting *outrun; /* of later groups: they read what this one changes, and run again when it has landed */
    struct window *changes;
    int64_t sent_us;
    bool is_settling; /* it changes nothing: see commit_flight.c */
    bool has_large;

    /* Under the mutex. */
    bool is_answered; /* somebody has begun to tell the group */
    bool is_done;
    int rc;
    uint64_t index;
    int64_t done_us;
};

struct commit {
    struct cluster *cluster;
    struct store *store;
    struct metrics *metrics;
    struct commit_admission admission;
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t wake; /* batches came that are wanted, a flight is done, a pause is over, or stopping */
    struct commit_queue queue;
    bool wants_batches; /* the committer waits for them, not only for a flight: else nobody wakes it for each one */
    bool is_asleep;     /* until it wakes, another thread may stand in for it */
    bool has_stand_in;
    bool stopping; /* nothing is committed any more */
    bool closing;  /* and nothing comes: the thread may end */
    int n_pauses;
    bool is_busy;  /* a group was taken and is not done with */
    int n_landing; /* flights whose fate the cluster has told, or is just telling */

    /* The committer thread's own, or its stand-in's. */
    TAILQ_HEAD(flights, flight) flights; /* the oldest first */
    int n_flights;
    bool has_given_up; /* nobody waits for any of them */
    struct commit_pace pace;
    uint64_t epoch;
    struct window *window; /* of the flights that have landed */
    bool is_unsettled;     /* the state was changed, or may yet be, in ways that the window does not know */

    _Atomic uint64_t forbidden_epoch; /* commit_forbid() */
};

#define COMMIT_NEVER INT64_MAX

/* ---- commit.c: under the mutex, which it may let go of in between ---- */

/* Of a flight that is done, and may be freed then. Returns whether the committer's thread has to be woken. */
bool commit_land_if_alone(struct commit *commit, struct flight *flight);

/* ---- commit_queue.c: under the mutex ---- */

void commit_queue_init(struct commit_queue *queue);
void commit_queue_add(struct commit *commit, const char *client, struct waiting *waiting);
size_t commit_queue_length(const struct commit_queue *queue);
/* From when on there is something to take, by clock_steady_us(): 0 for now, or COMMIT_NEVER. */
int64_t commit_queue_due(const struct commit_queue *queue);
/* What the next entry may be made of. If it has large batches, commit_queue_end_large() says when it is done with. */
struct waiting *commit_queue_take(struct commit *commit, bool *ret_has_large);
void commit_queue_end_large(struct commit_queue *queue);
/* However many, and whether or not it is their time; NULL when nothing waits. */
struct waiting *commit_queue_take_rest(struct commit *commit);

/* ---- commit_pace.c ---- */

void commit_pace_note(struct commit_pace *pace, int64_t sent_us, int64_t done_us);
/* When another entry may follow these n, of which the last was sent then; or COMMIT_NEVER. */
int64_t commit_pace_next(const struct commit_pace *pace, int n, int64_t last_sent_us);

/* ---- commit_flight.c: on the committer's thread or its stand-in's, without the mutex ---- */

/* Takes over the group. NULL if nothing of it could be sent. */
struct flight *commit_flight_send(struct commit *commit, struct waiting *group);
/* Of the oldest, once it is done: answers those who still wait for it, and frees it. */
void commit_flight_land(struct commit *commit, struct flight *flight);
/* Tells those who wait for any flight that it may still take effect. */
void commit_flight_give_up_all(struct commit *commit);
/* Answers a group that is not sent, and frees it. */
void commit_refuse(struct commit *commit, struct waiting *group, int rc);

#endif
