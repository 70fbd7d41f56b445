/* SPDX-License-Identifier: Apache-2.0 */
/* node_private.h — the node's state and internal functions, private to src/core/node. */
#ifndef COFFER_CORE_NODE_STATE_NODE_PRIVATE_H
#define COFFER_CORE_NODE_STATE_NODE_PRIVATE_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>

#include "base/job.h"
#include "core/context/core_private.h"
#include "core/context/note.h"
#include "core/node/state/service.h"

#define SETTLE_MS 5000 /* maximum wait for the node to become active or a standby, before a response is sent */
#define STATE_DIR "state"

struct node {
    const struct service *const *services; /* the table of services from node.c; ends with NULL */
    /* The services' states, each private to its file or folder. */
    struct audit_watch *audit_watch;
    struct ceremonies *ceremonies;
    struct events *events;
    struct expiring *expiring;
    struct findings *findings;
    struct libraries *libraries;
    struct lifecycle *lifecycle;
    struct locator *locator;
    struct log_stream *log_stream;
    struct realms *realms;
    struct reports *reports;
    struct revocations *revocations;
    struct sealing *sealing;
    struct site *site;
    struct background_job *tidy;
    struct usage *usage;
    struct watchdog *watchdog;

    int lock_fd; /* holds the lock on the data directory; or -1 */
    /* steady clock: until when this node counts as a recent leader (cluster/leadership.h) */
    atomic_int_least64_t led_recently_until_ms;
    atomic_int draining;                /* enum core_drain */
    atomic_bool is_restoring;           /* a snapshot restore or an import is running */
    pthread_mutex_t site_records_mutex; /* taken by site_lock() */

    /* Only the lifecycle thread (lifecycle.c) activates and deactivates this node. */
    pthread_mutex_t mutex; /* guards what follows */
    pthread_cond_t changed;
    struct cluster_status status;
    bool is_stopping;
    bool wants_seal;
    bool is_activating;
    int n_pauses;          /* number of core_pause() calls not yet matched by core_resume() */
    bool state_replaced;   /* the state was replaced, and its keyring is not yet checked against the keys in use */
    bool lacked_seal;      /* the replaced state already needed a seal that this node does not have */
    struct expiry *expiry; /* the revocation worker; NULL unless this node is active */
    long (*count_connections)(void *ctx);
    void *count_connections_ctx;
};

/* Returns the epoch in which this node should be active, or 0 if it should not be. The caller holds the mutex. */
uint64_t core_wanted_epoch(struct core *core);
/* Tells the lifecycle thread that the whole state was replaced. */
void core_note_replaced(struct core *core);

/* Wakes the lifecycle thread after a change that may affect whether this node is active. */
void core_wake(struct core *core);
/* Drops all cached plaintext, except what running requests still use. */
void core_drop_caches(struct core *core);
/* Deactivates this node, waits for the revocation worker to stop, and then wipes the barrier's keys. */
void core_seal_now(struct core *core);
/*
 * Call these around a replacement of the whole state. core_pause() deactivates the node, and waits until nothing is
 * being committed. core_resume() continues once the barrier's keys have been checked against the new state.
 */
void core_pause(struct core *core);
void core_resume(struct core *core);
/* Returns the audit devices of the most recently loaded configuration, as a new reference, or NULL. */
json_t *core_configured_audit(struct core *core);
bool core_is_stopping(struct core *core);
/* Waits until this node is active, has become a standby, or ms have passed. */
void core_wait_settled(struct core *core, int ms);

/* Creates or removes the marker file of a running init. A marker found at startup means that init was interrupted. */
int core_mark_init(struct core *core, bool is_running, struct err *err) MUST_CHECK;
/*
 * Removes the marker, if any. Call it when a node whose init failed gets its state from other nodes instead, so that
 * the next start does not delete that state.
 */
int core_forget_init(struct core *core, struct err *err) MUST_CHECK;

/* Deletes the data of an interrupted init. Called when the node starts. */
int core_clear_unfinished_init(struct core *core, struct err *err) MUST_CHECK;

#endif
