/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_private.h — the state of the node, and what its files call of each other; for src/core/node alone.
 */
#ifndef COFFER_CORE_NODE_NODE_PRIVATE_H
#define COFFER_CORE_NODE_NODE_PRIVATE_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

#include "base/job.h"
#include "core/context/core_private.h"
#include "core/node/node.h"
#include "core/node/seal/ceremony.h"
#include "core/node/seal/seal_type.h"

struct shares;  /* shares.h */
struct joining; /* join.c: whom to ask */

struct node {
    int lock_fd;                          /* of the data directory */
    const struct seal_type *_Atomic seal; /* the first of the configured ones */
    const struct seal_type *old_seal;     /* the one that it replaces; or NULL */
    const json_t *_Atomic seal_stanzas;   /* as core_options.seals, since the last reload */
    json_t *reloaded_seals;               /* owns the stanzas of all reloads: other threads may still use former ones */
    struct seal_peers *seal_peers;
    atomic_int_least64_t led_recently_until_ms; /* steady clock; cluster/leadership.h */
    atomic_int draining;                        /* enum core_drain */
    atomic_bool is_restoring;                   /* restore.c */
    atomic_uint catch_up_calls;                 /* seal_catch_up() */
    atomic_bool is_counting;                    /* usage_count() */

    /* The lifecycle thread (lifecycle.c) alone makes this node active and stops it being so. */
    pthread_t lifecycle;
    pthread_mutex_t mutex; /* guards what follows */
    pthread_cond_t changed;
    struct cluster_status status;
    bool is_stopping;
    bool wants_seal;
    bool is_activating;
    int n_pauses;                    /* core_pause() */
    bool state_replaced;             /* the keyring must be compared with the one in use */
    struct expiry *expiry;           /* while active */
    struct snapshot_auto *snapshots; /* while active */
    struct rotator *rotator;         /* while active */
    json_t *usage;                   /* see core_usage(); of the epoch */
    uint64_t usage_epoch;
    long (*count_connections)(void *ctx);
    void *count_connections_ctx;

    pthread_mutex_t seal_mutex; /* one init, unseal, seal or join at a time; guards the six below */
    struct shares *unsealing;   /* what was given so far */
    unsigned char *held_key;    /* seal_migrate.c: of people who have unsealed; or NULL */
    json_t *old_stored;         /* what of the seal was stored when a former key had encrypted it; or NULL */
    json_t *recovered_stored;   /* the same when the recovery keys alone unsealed this node; or NULL */
    struct joining *joining;
    struct err join_tls_error;                       /* of the last round of retry_join */
    struct background_job retry_job;                 /* join.c: asks the configured nodes */
    struct background_job auto_job;                  /* seal_auto.c: unseals */
    struct seal_keeper *seal_keepers[SEALS_MAX + 1]; /* seal_keep.c: of each seal, and of the disabled one; or NULL */
    struct locator *locator;
    struct seal_monitor *seal_monitor; /* seal_monitor.c; NULL with key shares */
    bool was_opened; /* since the start, or since the state was replaced, by whomever; under seal_mutex */

    struct events *events; /* events/events.h */
    struct site *site;     /* site/site.h */
    struct background_job tidy_job;
    struct background_job log_review; /* log_stream.c; it starts with the first stream */
    atomic_bool has_log_review;
    struct watchdog *watchdog;
    struct findings *findings;

    json_t *deletions; /* the jobs of namespace/namespace_jobs.c; under the mutex; or NULL */

    pthread_mutex_t realm_mutex; /* realm_seal.h: one change of who has a realm's keys at a time; guards what follows */
    struct realm_shares *realm_shares;
    struct realm_keeper *realm_keeper;
    atomic_llong drop_again_ms; /* steady clock: then no request runs any more that may have filled caches anew; or 0 */

    pthread_mutex_t ceremony_mutex; /* guards what people do with their keys while this node is active */
    struct ceremony *ceremonies[CEREMONIES];
};

/* Something that decides the standing has changed. */
void core_wake(struct core *core);
/* Lets go of what is kept of records in clear, but for what requests that run have. */
void core_drop_caches(struct core *core);
/* Gives up being active, waits for the worker to stop, then wipes the barrier's keys. */
void core_seal_now(struct core *core);
/*
 * While the state is replaced as a whole: stops being active and waits until nothing is being committed; and goes on,
 * with the new state, once it is known that the barrier's keys are those of it.
 */
void core_pause(struct core *core);
void core_resume(struct core *core);
bool core_is_stopping(struct core *core);
/* Waits until this node is active, has become a standby, or ms have passed. */
void core_wait_settled(struct core *core, int ms);

/* lifecycle.c */
extern const struct core_hooks lifecycle_hooks;
/* core_options.audit as last reloaded; a new reference, or NULL. */
json_t *core_configured_audit(struct core *core);
void lifecycle_start(struct core *core);
/* Waits until this node is not active. */
void lifecycle_stop(struct core *core);
/* cluster_options.on_change; ctx is the core. */
void lifecycle_on_cluster_change(void *ctx, const struct cluster_status *status);
/* cluster_options.on_replaced. */
void lifecycle_on_state_replaced(void *ctx);

/* tidy.c: starts tidy_job. */
void tidy_timer_start(struct core *core);

/* drain.c: turns new requests away, and waits up to two seconds until only n_own are left; core_admit() ends that. */
void core_turn_away(struct core *core, int n_own);
void core_admit(struct core *core);
/* drain.c: waits until no request is in the pipeline, or ms have passed. */
void core_await_requests(struct core *core, int ms);

/* Leaves a mark while an init runs; a mark that is found at the next start means that it was cut short. */
int core_mark_init(struct core *core, bool is_running, struct err *err) MUST_CHECK;
/* Takes it away, if there is one: an init has failed here, and now the node gets its state from others. */
int core_forget_init(struct core *core, struct err *err) MUST_CHECK;

/* seal.c, join.c */
/* Under seal_mutex; takes over joining, frees the one before it. */
void core_set_joining(struct core *core, struct joining *joining);
void joining_free(struct joining *joining);
/* The body of a stored or fetched seal's configuration: {"type","shares","threshold"}; NULL when there is none. */
json_t *joining_seal_config(const struct joining *joining);
/* How far a join is that is under way, as "it …"; false when none is. Under seal_mutex, as the five that follow. */
bool joining_standing(struct core *core, char *ret, size_t size);
/* The same of one that is only wanted as well: whom this node waits for, and what is needed. */
bool joining_tell(struct core *core, struct buf *ret);
/* ERR_INVALID, saying so, while one is under way: then its parameters and the shares that were given must stay as they
 * are. */
int joining_check(struct core *core, struct err *err) MUST_CHECK;
/* Asks the leader anew for what it stores of its seal. Lets go of the mutex meanwhile. */
int joining_fetch_seal(struct core *core, struct joining *joining, struct err *err) MUST_CHECK;
/*
 * The unseal key is there: gets a certificate, becomes a member, and waits for the state, however long that takes, as
 * long as something comes. Lets go of the mutex meanwhile.
 */
int joining_finish(struct core *core, struct joining *joining, const unsigned char unseal_key[32],
                   struct err *err) MUST_CHECK;
/* What the cluster keeps behind the barrier of its authority and its seal; a new reference. ERR_SEALED. */
int join_read(struct core *core, json_t **ret_join, struct err *err) MUST_CHECK;
/*
 * This node is unsealed: trusts whom the state's authority signs, and has it renew this node's certificate long before
 * that ends. Under seal_mutex; what fails is logged. Waits.
 */
void join_trust_stored(struct core *core);
/* The same, if it is unsealed, in the background. */
void join_trust_again(struct core *core);
/* Starts asking the configured nodes, in the background. */
void join_retry_start(struct core *core);
void join_retry_stop(struct core *core);
/* What proves that somebody knows the unseal key without telling it. */
void join_secret(const unsigned char unseal_key[32], unsigned char ret_secret[32]);

#endif
