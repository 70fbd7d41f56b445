/* SPDX-License-Identifier: Apache-2.0 */
/* subscription.c — how the dispatcher moves a subscription from one state to the next. */
#include <stdio.h>

#include "base/budget.h"
#include "base/clock.h"
#include "base/failpoint.h"
#include "base/turns.h"
#include "core/node/events/events_private.h"
#include "core/node/events/horizon.h"

#define NEAR_ENTRIES (failpoint("events.short_near") ? 16u : 1024u) /* maximum lag for the `near` cursor */
#define KEYS_MS      3000
#define PING_MS      10000

struct log_position subscription_position(const struct subscription *sub)
{
    return sub->cursor != NULL && position_is_before(sub->after, sub->cursor->delivered) ? sub->cursor->delivered
                                                                                         : sub->after;
}

static bool is_started(const struct subscription *sub)
{
    return sub->state == SUB_WAITING || sub->state == SUB_READING || sub->state == SUB_STALLED;
}

/* Changes the state, and moves the subscription to `list`, which is NULL for SUB_ENDED. */
static void set_subscription_state(struct subscription *sub, int state, struct subscriptions *list)
{
    sub->after = subscription_position(sub);
    if (sub->cursor == &sub->events->live)
        sub->tenant->n_live--;
    sub->cursor = NULL;
    sub->awaits_keys = false;
    if (sub->state != SUB_NEW)
        LIST_REMOVE(sub, entry);
    if (state != SUB_ENDED)
        LIST_INSERT_HEAD(list, sub, entry);
    sub->events->n_started -= is_started(sub);
    sub->state = state;
    sub->events->n_started += is_started(sub);
}

void subscription_arrive(struct subscription *sub)
{
    struct events *events = sub->events;
    horizon_confirm(events->horizon, sub->grant.position.index, LIST_EMPTY(&events->open));
    LIST_INSERT_HEAD(&events->open, sub, open_entry);
    sub->tenant = tenant_find_or_add(events, TURNS_TENANT_OF(sub->client));
    LIST_INSERT_HEAD(&sub->tenant->all, sub, tenant_entry);
    sub->ping_ms = clock_steady_ms() + PING_MS;
    set_subscription_state(sub, SUB_ARRIVED, &sub->tenant->arrived);
}

void subscription_join(struct subscription *sub, struct cursor *cursor)
{
    set_subscription_state(sub, SUB_READING, &cursor->members);
    sub->cursor = cursor;
    if (cursor == &sub->events->live)
        sub->tenant->n_live++;
}

void subscription_route(struct subscription *sub)
{
    struct events *events = sub->events;
    struct log_position position = subscription_position(sub);
    struct cursor *replay =
        position.index + NEAR_ENTRIES >= events->live.delivered.index ? &sub->tenant->near : &sub->tenant->far;
    if (!position_is_before(position, events->live.delivered))
        subscription_join(sub, &events->live);
    else if (!LIST_EMPTY(&replay->members) && !position_is_before(position, replay->delivered))
        subscription_join(sub, replay);
    else
        set_subscription_state(sub, SUB_WAITING, &replay->waiting);
}

void subscription_stall(struct subscription *sub)
{
    sub->stalled_ms = clock_steady_ms();
    set_subscription_state(sub, SUB_STALLED, &sub->events->stalled);
}

/* When a namespace is unsealed, the other nodes get its keys about a second later (namespace/realm_keeper.c). */
void subscription_await_keys(struct subscription *sub, uint64_t index)
{
    if (sub->keys_index != index)
        sub->keys_ms = clock_steady_ms();
    sub->keys_index = index;
    if (clock_steady_ms() - sub->keys_ms >= KEYS_MS) {
        subscription_end(sub, END_EVENTS_LOST, "an event belongs to a namespace that is sealed on this node");
        return;
    }
    subscription_stall(sub);
    sub->awaits_keys = true;
}

void subscription_tell_position(struct subscription *sub)
{
    char id[EVENT_ID_SIZE];
    event_id_write(subscription_position(sub), sub->events->cluster_tag, id);
    outbox_put_position(sub, id);
    sub->ping_ms = clock_steady_ms() + PING_MS;
}

/* Releases everything that the dispatcher holds for the subscription. */
static void release_subscription(struct subscription *sub)
{
    if (sub->state != SUB_NEW) {
        LIST_REMOVE(sub, open_entry);
        LIST_REMOVE(sub, tenant_entry);
        rights_release(sub);
    }
    set_subscription_state(sub, SUB_ENDED, NULL);
    sub->tenant = NULL;
    budget_retain(TURNS_TENANT_OF(sub->client), -sub->grant_bytes);
    grant_close(&sub->grant);
}

void subscription_end(struct subscription *sub, enum subscription_end end, const char *reason)
{
    if (sub->state == SUB_ENDED)
        return;
    if (end == END_TOO_SLOW)
        metric_count(&sub->events->too_slow);
    if (end == END_EVENTS_LOST)
        metric_count(&sub->events->lost);
    outbox_put_end(sub, end, reason);
    release_subscription(sub);
}

void subscription_end_outdated(struct subscription *sub, const char *what)
{
    char id[EVENT_ID_SIZE], reason[120];
    event_id_write(subscription_position(sub), sub->events->cluster_tag, id);
    snprintf(reason, sizeof reason, "%.60s; resume with after=%s", what, id);
    subscription_end(sub, END_EVENTS_LOST, reason);
}

void subscription_free(struct subscription *sub)
{
    if (sub->state != SUB_ENDED)
        release_subscription(sub);
    outbox_close(sub);
    free(sub);
}

const char *subscription_start_id(const struct subscription *sub)
{
    return sub->start_id;
}

bool subscription_is_json(const struct subscription *sub)
{
    return sub->is_json;
}
