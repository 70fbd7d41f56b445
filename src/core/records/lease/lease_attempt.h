/* SPDX-License-Identifier: Apache-2.0 */
/* lease_attempt.h — what revocations (lease_revoke.c) and timers (timer_run.c) need of lease_attempt.c. */
#ifndef COFFER_CORE_RECORDS_LEASE_LEASE_ATTEMPT_H
#define COFFER_CORE_RECORDS_LEASE_LEASE_ATTEMPT_H

#include "core/records/lease/lease_private.h"

enum attempt_plan {
    PLAN_NOTHING, /* the lease is gone, is no longer due, or is held by a quarantine */
    PLAN_REVOKE,
    PLAN_TIMER,
    PLAN_EXTEND, /* the lease was extended, and the engine must update the credential (lease_grace.h) */
    PLAN_DROP,   /* its mount is gone, so no engine can be called */
    PLAN_LAPSE,  /* a dormant lease has reached its end, so no engine need be called */
    PLAN_FORCE,  /* a forced revocation that skips the engine, which has failed before or is still busy */
};

struct attempt {
    struct core *core;
    uint64_t epoch;
    const char *id;
    const struct due *due;          /* the worker's job; NULL if a client waits for the attempt */
    struct revoke_command *command; /* the waiting client's command; NULL for the worker */
    bool is_forced;                 /* the lease is removed whatever the engine reports */
    bool may_clean_up;

    /* Set by the first transaction. */
    enum attempt_plan plan;
    char mount_uuid[64];
    char path[256]; /* for the log: the namespace and path of the request that created it, cut short if need be */
    bool is_timer;
    bool has_loopback; /* it may have been issued at a service on loopback, which its revocation must then reach */
    json_t *data;
    int64_t issued_s, expires_s, due_s, calls;
    enum end_cause cause;
    char command_id[REVOKE_COMMAND_ID_LEN + 1];

    /* Set by calls to the engine. */
    struct err error;
    bool mount_is_going;
    bool has_queued; /* the last call had to wait for its turn at the target */

    /* Set by the first transaction, and again by the last. */
    enum lease_state state;
    /* Set by the last transaction. */
    enum lease_outcome outcome;
    bool is_locked_out;
    int64_t n_failures; /* the lease's total number of failures if this attempt has failed; else 0 */
};

/* Calls the engine in a request to the lease's mount. It may block, and is run again after a conflict. */
typedef int attempt_call(struct request *req, const struct attempt *attempt, void *result);
/* An error is also stored in attempt->error. */
int attempt_call_engine(struct attempt *attempt, attempt_call *call, void *result);

/* Applies the result to the lease, as it is stored now. */
typedef int attempt_settler(struct request *req, const struct attempt *attempt, struct lease *lease, void *result);
/*
 * Runs the last transaction, which calls settle, or removes the lease if the attempt is forced. Returns the
 * transaction's error or else, unless forced, the engine's.
 */
int attempt_finish(struct attempt *attempt, attempt_settler *settle, void *result, struct err *err) MUST_CHECK;

/* Each calls the engine, and then attempt_finish(). */
int attempt_revocation(struct attempt *attempt, struct err *err) MUST_CHECK;
int attempt_timer(struct attempt *attempt, struct err *err) MUST_CHECK;

#endif
