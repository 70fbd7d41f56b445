/* SPDX-License-Identifier: Apache-2.0 */
/*
 * events_private.h — the dispatcher: one thread that reads the log and fills the subscriptions' outboxes.
 *
 * It works in rounds. Each round uses one snapshot of the state, which is at least as new as every event that it
 * delivers. Cursors read the log, and a subscription is a member of at most one cursor. The live cursor follows the
 * horizon (horizon.h). A subscription that is behind, because it resumes or its outbox was full, joins a replay cursor
 * of its tenant, and returns to the live cursor when it has caught up. All subscriptions of a tenant that uses up its
 * time in a round move to a replay cursor too.
 *
 *     ARRIVED ──▶ WAITING ──▶ READING ──outbox full──▶ STALLED ──drained──▶ WAITING;   any ──▶ ENDED
 */
#ifndef COFFER_CORE_NODE_EVENTS_EVENTS_PRIVATE_H
#define COFFER_CORE_NODE_EVENTS_EVENTS_PRIVATE_H

#include <pthread.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include "base/job.h"
#include "base/metric.h"
#include "core/node/events/event.h"
#include "core/node/events/event_id.h"
#include "core/node/events/events.h"
#include "core/node/events/index.h"
#include "core/records/policy/policy_events.h"

#define SUBSCRIPTIONS_MAX 10000
#define NAMESPACE_DELETED "a namespace was deleted"

struct entry;

LIST_HEAD(subscriptions, subscription);

struct cursor {
    struct tenant *tenant; /* NULL for the live cursor, which all tenants share */
    struct log_position delivered;
    struct subscriptions members;
    struct subscriptions waiting; /* subscriptions behind the cursor, served by its next pass */
};

/*
 * The subscriptions whose tokens belong to one tenant (a top-level namespace and all below it), or to the root
 * namespace.
 */
struct tenant {
    uint64_t id; /* from turns_tenant(); 0 for the root namespace */
    LIST_ENTRY(tenant) entry;
    struct subscriptions all, arrived;
    TAILQ_HEAD(, subscription)
    unchecked;     /* permissions to recheck before the tenant gets another event */
    size_t n_live; /* members of the live cursor */
    /* replay cursors for small and large lags, so that a short replay does not wait for a long one */
    struct cursor near, far;
    bool is_far_first;
    struct event_acl_pool acls;
    int64_t credit_us;   /* CPU time left in this round; negative if overdrawn */
    int64_t deadline_us; /* when the current turn ends, by the steady clock */
    int64_t began_cpu_us;
};

/* The items queued for a subscription's connection (outbox.c). */
struct outbox {
    pthread_mutex_t mutex;
    struct buf items;
    size_t n_taken; /* bytes that are being sent */
    bool is_full;
    void (*wake)(void *ctx);
    void *ctx;
};

/* A subscription as the active node has authorized it. The strings point into `json`. */
struct grant {
    json_t *json;
    const char *pattern;
    const char *namespace, *namespace_id; /* of the request */
    const json_t *namespaces;             /* globs relative to `namespace`, without outer slashes */
    const char *path;                     /* of the request, with its namespace */
    const char *token_hash;               /* "" for a batch token */
    const char *batch_token;              /* the text of a batch token, by which it is looked up */
    const char *remote_addr;
    struct event_filter *filter;  /* or NULL */
    struct log_position position; /* the leader's position at the time of the grant */
    uint32_t cluster_tag;
};

struct subscription {
    struct events *events;
    uint64_t client; /* identifies the client and its tenant; from turns_client() */
    bool is_json;
    char start_id[EVENT_ID_SIZE];
    struct outbox outbox;

    /* Under the events' mutex. */
    STAILQ_ENTRY(subscription) inbox_entry;
    bool is_posted, is_closed;

    /* Used only by the dispatcher thread. */
    enum { SUB_NEW, SUB_ARRIVED, SUB_WAITING, SUB_READING, SUB_STALLED, SUB_ENDED } state;
    LIST_ENTRY(subscription) open_entry; /* in `open`, from SUB_ARRIVED until SUB_ENDED */
    LIST_ENTRY(subscription) entry;      /* in the list for its current state, during the same time */
    struct tenant *tenant;
    LIST_ENTRY(subscription) tenant_entry;
    TAILQ_ENTRY(subscription) unchecked_entry;
    bool is_unchecked;
    bool has_lost_namespace;          /* its replay passed a namespace deletion, so it ends once caught up */
    int64_t grant_bytes, index_bytes; /* charged to its tenant's budget */
    struct grant grant;
    struct cursor *cursor;     /* while SUB_READING */
    struct log_position after; /* events are delivered up to this position or its cursor's, whichever is later */
    struct index_links links;
    int64_t acl_expires_ns;
    struct event_acl *acl; /* as last checked; NULL for the root policy */
    bool is_watched;       /* the index covers all records that its permissions depend on */
    bool awaits_keys;      /* SUB_STALLED because a namespace's keys are missing */
    uint64_t keys_index;   /* the last entry for which it had to wait for keys */
    int64_t keys_ms;       /* when that wait began, by the steady clock */
    uint64_t checked_round;
    int64_t check_ms, ping_ms, stalled_ms; /* steady clock: next permission check, next ping, start of the stall */
};

struct events {
    struct core *core;
    struct horizon *horizon;
    struct background_job job;
    atomic_bool follows_log; /* wake the dispatcher whenever an entry is applied */
    atomic_size_t queued_bytes;
    metric_counter sent, too_slow, lost;

    pthread_mutex_t mutex; /* guards what follows */
    pthread_cond_t reviewed;
    uint64_t reviews_wanted, reviews_done;
    STAILQ_HEAD(, subscription) inbox; /* subscriptions that are new, drained or closed */
    size_t n_clients;
    uint64_t clients[SUBSCRIPTIONS_MAX]; /* the client of each subscription that is not closed */

    /* Used only by the dispatcher thread. */
    struct subscriptions open, stalled;
    size_t n_started; /* open subscriptions that are past SUB_ARRIVED */
    struct cursor live;
    LIST_HEAD(, tenant) tenants;
    void *tenants_by_id;
    struct event_index *index;
    uint64_t round;
    uint64_t restored_index; /* store_restored_index() in the last round */
    int64_t ticked_ms;
    uint32_t cluster_tag;
    struct request *req; /* during a round: its snapshot and its arena */
};

/* An event that is being delivered. The paths begin with the event's namespace. */
struct delivery {
    struct event event;
    struct log_position position;
    const char *path, *data_path;
    struct event_mount mount;
    const char *read_path;         /* another path that the event affects (struct event_effect), or NULL */
    const char *changed_mount;     /* a mount whose paths are all affected, or NULL */
    const char *changed_types;     /* the prefix of that mount's event types; "" for a plugin */
    const char *deleted_namespace; /* the child namespace that was deleted, or NULL */
    bool is_orphan;                /* its namespace has been deleted */
    struct buf json, protobuf;
};

/* ---- events.c ---- */
struct events *core_events(struct core *core);
/* Queues a new or drained subscription for the dispatcher. */
void events_post(struct subscription *sub);
/* Counts a new subscription against the limits. Returns ERR_BUSY, with a message, if one is reached. */
int events_admit(struct events *events, uint64_t client, struct err *err) MUST_CHECK;

/* ---- grant.c ---- */
/* Frees and zeroes the grant. */
void grant_close(struct grant *grant);
/*
 * grant_has_namespace() is true if the grant covers the namespace at `path`. grant_touches_namespace() is true if it
 * may cover that namespace or any below it.
 */
bool grant_has_namespace(const struct grant *grant, const char *path);
bool grant_touches_namespace(const struct grant *grant, const char *path);

/* ---- outbox.c ---- */
/* Returns false if the outbox is full. The subscription is then posted to the dispatcher once it has drained. */
bool outbox_put_event(struct subscription *sub, const struct buf *message);
void outbox_put_position(struct subscription *sub, const char *id);
void outbox_put_end(struct subscription *sub, enum subscription_end end, const char *reason);
/* Wipes the items that the connection has not taken yet. */
void outbox_clear(struct subscription *sub);
void outbox_close(struct subscription *sub);

/* ---- subscription.c: state transitions ---- */
struct log_position subscription_position(const struct subscription *sub);
void subscription_arrive(struct subscription *sub);
/* Adds the subscription to the cursor that fits its position, or to a replay cursor's waiting list. */
void subscription_route(struct subscription *sub);
void subscription_join(struct subscription *sub, struct cursor *cursor);
void subscription_stall(struct subscription *sub);
/* For an event of a sealed namespace at `index`: stalls the subscription until the next tick, or ends it on timeout. */
void subscription_await_keys(struct subscription *sub, uint64_t index);
void subscription_tell_position(struct subscription *sub);
/* Does nothing if the subscription has already ended. reason: at most 120 bytes. */
void subscription_end(struct subscription *sub, enum subscription_end end, const char *reason);
/* Ends the subscription because data changed without an event for it. The reason includes the position to resume at. */
void subscription_end_outdated(struct subscription *sub, const char *what);
void subscription_free(struct subscription *sub);

/* Iterates over a list of subscriptions. The current element may be removed. */
#define EACH_SUBSCRIPTION(sub, list, link)                                                                             \
    for (struct subscription * (sub) = LIST_FIRST(list), *next_;                                                       \
         (sub) != NULL && (next_ = LIST_NEXT(sub, link), true); (sub) = next_)

/* ---- tenant.c ---- */
/* Returns NULL if the tenant has no subscriptions. */
struct tenant *tenant_find(struct events *events, uint64_t id);
struct tenant *tenant_find_or_add(struct events *events, uint64_t id);
/* Frees the tenants without subscriptions. Must not be called during a round. */
void tenants_sweep(struct events *events);
/* Gives each tenant its time slice for a new round. */
void tenants_refill(struct events *events);
/* The dispatcher's CPU time between these two calls is charged to the tenant. */
void tenant_begin_turn(struct tenant *tenant);
void tenant_end_turn(struct tenant *tenant);
bool tenant_has_time(const struct tenant *tenant);
/* Moves the tenant's subscriptions from the live cursor to its `near` replay cursor. */
void tenant_fall_behind(struct tenant *tenant, const struct cursor *live);

/* ---- rights.c ---- */
/* Schedules a permission check. It is charged to the tenant, and runs before the subscription's next event. */
void rights_check_later(struct subscription *sub);
/* Runs the tenant's scheduled checks. Returns false if the tenant runs out of time. */
bool rights_check_pending(struct tenant *tenant);
/* Partial checks: is the namespace still accessible, is the token still valid? On failure they end the subscription. */
bool rights_check_namespace(struct subscription *sub);
bool rights_check_token(struct subscription *sub);
void rights_release(struct subscription *sub);
/* Checks token and policies, at most once per round, and updates the index. False if the subscription has ended. */
bool rights_check(struct subscription *sub);
/*
 * rights_allow() is true if the policies allow this event. rights_touch() is true if they allow any event below the
 * prefix. Both may end the subscription.
 */
bool rights_allow(struct subscription *sub, const struct delivery *delivery);
bool rights_touch(struct subscription *sub, const char *prefix);

/* ---- offer.c ---- */
/* Fills in the members that are derived from delivery->event. */
void delivery_prepare(struct delivery *delivery, const struct core *core, struct arena *arena);
/* Queues the event if the subscription should receive it. May stall or end the subscription. */
void delivery_offer(struct delivery *delivery, struct subscription *sub);

/* ---- deliver.c ---- */
/* Schedules a permission check for each subscription that depends on a record which the entry changes. */
void deliver_changes(struct events *events, const struct entry *entry);
/*
 * Delivers the entry's events to the cursor's members. Returns ERR_BUSY if the tenant runs out of time, or another
 * error if an event cannot be read.
 */
int deliver_events(struct events *events, struct cursor *cursor, const struct entry *entry) MUST_CHECK;

/* ---- dispatch.c ---- */
/* Runs one round. Returns true if work remains, so that the next round should start at once. */
bool dispatch_round(struct events *events, bool is_review);

#endif
