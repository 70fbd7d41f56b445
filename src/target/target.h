/* SPDX-License-Identifier: Apache-2.0 */
/*
 * target.h — one scheduler for each target: a service at which credentials are created and revoked, such as the IAM of
 * an AWS account or a database.
 *
 * Work at a target needs one of its slots. Its holder paces each call (pace.h), and may reuse a connection that an
 * earlier holder has left. Callers wait for slots and calls by priority, and then in turn by tenant and client
 * (queue.h). A request that can be run again waits without a thread, so a target that hangs blocks only as many threads
 * as it has slots.
 *
 * Targets are created on first use, and forgotten when idle. Any thread may call; a slot belongs to one at a time.
 */
#ifndef COFFER_TARGET_TARGET_H
#define COFFER_TARGET_TARGET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

/* How long a client's request waits for a slot: half of the time after which Vault's Go client gives up. */
#define TARGET_WAIT_MS_MAX 30000
/* The same if it is parked with a lock, as in a batch of rotations: nearly all the time that a request has. */
#define TARGET_LOCKED_WAIT_MS_MAX 80000
/* Fewer than the threads that one mount can have. */
#define TARGET_SLOTS_MAX 24
/* For callers that only need the pace, and are limited by their pool. */
#define TARGET_SLOTS_UNLIMITED INT32_MAX

enum target_priority {
    TARGET_REQUEST, /* a client waits for the result */
    TARGET_REVOKE,  /* makes a credential useless */
    TARGET_CLEANUP, /* removes what is left of a useless credential */
    TARGET_PRIORITIES
};

struct target_spec {
    const char *key;   /* the same for all work that shares slots and pace */
    const char *label; /* its name in metrics and errors, without secrets; NULL: not in the metrics */
    int slots_max;
    bool is_lock;  /* it stands for no service: its holder can still be parked, and keeps it meanwhile */
    bool is_paced; /* it may throttle calls: the number of slots follows the pace */
};

struct target_slot;

/* One request, as the scheduler sees it. */
struct target_caller {
    uint64_t client; /* see turns_client() */
    enum target_priority priority;
    int (*may_go)(void *arg);    /* polled while a thread waits; anything but OK ends the wait with that code */
    bool (*may_park)(void *arg); /* whether the request can still be run again from its start; NULL: never */
    void *arg;
    bool has_entered;           /* it has had a slot other than a lock, so it may have changed something */
    bool has_queued;            /* its thread has waited for a slot or a call */
    struct target_slot *parked; /* the slot that it waits for, or was given while parked; or NULL */
    struct target_slot *locks;  /* those that it keeps while parked, in the order in which it took them */
    int64_t retry_after_s;      /* after a refusal: when the queue is expected to be gone */
};

/* ---- Slots ---- */

/*
 * Takes a slot; target_leave() returns it. Errors:
 * ERR_BUSY         the caller is to be parked: unwind without side effects, and call target_park()
 * ERR_UNAVAILABLE  a TARGET_REQUEST has not got a slot within TARGET_WAIT_MS_MAX
 * and those of may_go().
 */
int target_enter(struct target_caller *caller, const struct target_spec *spec, struct target_slot **ret_slot,
                 struct err *err) MUST_CHECK;
/* NULL is allowed. */
void target_leave(struct target_slot *slot);

/* Both are called with the caller's arg and under the scheduler's lock, so they must not block. */
struct target_parking {
    int64_t deadline_ms;             /* steady clock */
    bool (*is_cancelled)(void *arg); /* polled */
    void (*resume)(void *arg);       /* called once: a slot is reserved, it is refused, or it is cancelled */
};
/* Whether target_enter() has answered ERR_BUSY, whatever the engine made of that. */
bool target_must_park(const struct target_caller *caller);
/* How long it may be parked. */
int target_patience_ms(const struct target_caller *caller);
/*
 * Queues caller->parked; resume() may run before this returns. ERR_UNAVAILABLE, and no resume(): the queue moves too
 * slowly for it to be served in that time.
 */
int target_park(struct target_caller *caller, const struct target_parking *parking, struct err *err) MUST_CHECK;
/* After resume(). OK: run the request again, and target_enter() finds its slot. ERR_UNAVAILABLE: it is refused. */
int target_unpark(struct target_caller *caller, struct err *err) MUST_CHECK;
/* After a run of the request: gives up caller->parked and caller->locks. */
void target_caller_close(struct target_caller *caller);

/* ---- Calls ---- */

enum target_outcome {
    TARGET_ANSWERED,  /* the target handled the call, with or without success */
    TARGET_THROTTLED, /* it refused the call because of the rate */
    TARGET_FAILED,    /* no answer, which says nothing about the rate */
};

/* Waits until the pace allows one more call. Errors: those of may_go(). */
int target_call_begin(struct target_slot *slot, struct err *err) MUST_CHECK;
/* Returns whether the target has answered anybody's call since this slot's previous one ended. */
bool target_call_end(struct target_slot *slot, enum target_outcome outcome);

/* Lifts the pace of a target that has throttled no call for calm_ms. Returns whether it has one now. */
bool target_review_pace(const char *key, int64_t calm_ms);

/* ---- Connections: each slot has at most one, so a target never has more than slots_max ---- */

#define TARGET_SETTINGS_SIZE 32
#define TARGET_IDLE_MS_MAX   60000

struct target_connection {
    void *handle;
    void (*close)(void *handle);
    unsigned char settings[TARGET_SETTINGS_SIZE]; /* a digest of the address and credentials that opened it */
    int64_t expires_ms;                           /* steady clock; it is not reused after this time */
};

/* Takes an idle connection with these settings, and closes those with others. False if there is none. */
bool target_reuse(struct target_slot *slot, const unsigned char settings[TARGET_SETTINGS_SIZE],
                  struct target_connection *ret_connection);
/* After target_reuse(): leaves a connection for the next slot, or closes it if idle_max are idle already. */
void target_keep(struct target_slot *slot, const struct target_connection *connection, int idle_max);
/* Closes the connections of all targets whose key has this prefix; those in use are closed when they come back. */
void target_disconnect(const char *key_prefix);

/* ---- Metrics ---- */

struct target_stats {
    const char *label;
    size_t waiting; /* for a slot or a call */
    int running;    /* slots in use */
    double pace;    /* calls a second; 0: not limited */
    uint64_t calls, throttled, refused;
};
/* Visits each target that has a label, under the scheduler's lock. */
void target_each(void (*visit)(void *arg, const struct target_stats *stats), void *arg);

#endif
