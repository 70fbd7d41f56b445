/* SPDX-License-Identifier: Apache-2.0 */
/*
 * expiry_private.h — what the worker that ends leases and tokens is made of: for expiry*.c alone.
 */
#ifndef COFFER_CORE_EXPIRY_PRIVATE_H
#define COFFER_CORE_EXPIRY_PRIVATE_H

#include <jansson.h>

#include "base/job.h"
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct core;
struct due;
struct due_list;
struct pool;
struct expiry_queue;

struct expiry {
    struct core *core;
    uint64_t epoch;
    struct pool *pool;          /* of what waits for the outside */
    struct pool *clearing_pool; /* of the rest: tokens, directories */
    struct background_job job;
    pthread_mutex_t mutex;
    size_t n_walks;                    /* the thread's, as the next */
    json_t *adopted, *released;        /* expiry_adopt.c: the realms that it is done with */
    struct expiry_queue *targets;      /* expiry_queue.c */
    bool ends_tokens, has_more_tokens; /* expiry_tokens.c: is at some; a walk had to leave others */
    bool is_warning;                   /* expiry_warn.c: its job runs, */
    int64_t warned_minute;             /* and has got this far; minutes since 1970 */
    atomic_bool is_reserving;          /* expiry_reserve.c: its job runs, and owns the next */
    uint64_t reserved_revision;        /* lease_quotas_revision() at the last complete scan */
};

bool expiry_is_stopping(struct expiry *expiry);

/* ---- expiry_queue.c ---- */

/* A lease is due, or a directory: takes it over, unless it is queued already or there is no room. */
void expiry_offer(struct expiry *expiry, struct due *due);
/* Before a walk: forgets the mounts that nothing is due for. Under the mutex. */
void expiry_queues_tidy(struct expiry *expiry);
/* At the end, when no thread of the pool is left. */
void expiry_queues_close(struct expiry *expiry);

/* ---- expiry_tokens.c ---- */

/* Takes over the tokens of the list, unless it is still at others. */
void expiry_offer_tokens(struct expiry *expiry, struct due_list *list);

/* ---- expiry_warn.c ---- */

/* Once a minute, starts a job that tells of the leases that end soon. Under the mutex. */
void expiry_warn_if_due(struct expiry *expiry);

/* ---- expiry_release.c ---- */

/* Once for each epoch and open realm; common as in struct due_list. Returns whether it is done. Waits. */
bool expiry_release(struct expiry *expiry, const char *common);

/* ---- expiry_reserve.c ---- */

/* Counts the held leases again whenever the lease count quotas are recounted. Call it after expiry_release(). */
void expiry_reserve_if_due(struct expiry *expiry);

/* ---- expiry_adopt.c ---- */

/*
 * Has revoked what leaders of other epochs left pending in a realm ("": in none), and what was wished for it. Returns
 * whether it is done with; when the realm was opened anew, it begins anew.
 */
bool expiry_adopt(struct expiry *expiry, const char *realm, const char *common);

#endif
