/* SPDX-License-Identifier: Apache-2.0 */
/* deliver.c — one entry of the log: each event is decrypted and encoded once, and queued for those whom it reaches. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/encoding.h"
#include "base/failpoint.h"
#include "base/glob.h"
#include "core/context/core.h"
#include "core/engine/request.h"
#include "core/node/events/event.h"
#include "core/node/events/events_private.h"
#include "core/node/events/filter.h"
#include "core/records/namespace/namespace.h"
#include "raft/log.h"
#include "storage/txn/path.h"
#include "storage/txn/txn_event.h"

#define VAULT_INDEX_MAX 48

/* The walk through an entry. */
struct walk {
    struct events *events;
    struct cursor *cursor;
    struct log_position position; /* of the event at hand */
    int64_t time_ms;
    char vault_index[BASE64_SIZE(VAULT_INDEX_MAX)];
};

/* One event on its way. */
struct delivery {
    struct event event;
    const char *path; /* with its namespace */
    bool is_orphan;   /* its namespace has been deleted */
    struct buf json, protobuf;
};

/* One of those that the index has found; NULL behind the last. */
static struct subscription *found_at(const struct buf *found, size_t i)
{
    return i < found->len / sizeof(struct subscription *) ? ((struct subscription **)found->data)[i] : NULL;
}

/* ---- Changes ---- */

static int check_readers(void *arg, const struct entry_op *op)
{
    const struct events *events = arg;
    struct buf found = BUF_INIT;
    uint64_t reads[2];
    entry_op_reads(op, reads);
    event_index_find(events->index, reads[0], &found);
    event_index_find(events->index, reads[1], &found);
    for (size_t i = 0; found_at(&found, i) != NULL; i++)
        rights_check(found_at(&found, i));
    buf_close(&found);
    return OK;
}

void deliver_changes(struct events *events, const struct entry *entry)
{
    (void)!entry_walk(entry->data, entry->len, check_readers, events); /* it was applied, so it is well-formed */
}

/* ---- To one subscription ---- */

static bool is_due(const struct walk *walk, const struct subscription *sub)
{
    return sub->cursor == walk->cursor && position_is_before(sub->after, walk->position);
}

/* Another tenant may have the path of a deleted namespace by now, or that of its parent. */
static bool is_asked_for(const struct grant *grant, const struct delivery *delivery)
{
    const struct event *event = &delivery->event;
    return grant_has_namespace(grant, event->namespace) && (!delivery->is_orphan || grant->namespace[0] == '\0') &&
           glob_fits(grant->pattern, event->type);
}

static const struct buf *encode(struct delivery *delivery, const struct subscription *sub)
{
    if (sub->is_json && delivery->json.len == 0)
        event_put_json(&delivery->json, &delivery->event, core_options(sub->events->core)->node_id);
    if (!sub->is_json && delivery->protobuf.len == 0)
        event_put_protobuf(&delivery->protobuf, &delivery->event);
    return sub->is_json ? &delivery->json : &delivery->protobuf;
}

/* The filter comes after the policies, so that nobody can spend its time on events that are not theirs. */
static void offer(struct delivery *delivery, struct subscription *sub)
{
    if (!is_asked_for(&sub->grant, delivery) || !rights_allow(sub, &delivery->event, delivery->path))
        return;
    if (sub->grant.filter != NULL && !event_filter_matches(sub->grant.filter, &delivery->event))
        return;
    if (sub->events->n_events % 16 == 0 && failpoint("bug.event_repeated"))
        (void)outbox_put_event(sub, encode(delivery, sub));
    if (outbox_put_event(sub, encode(delivery, sub)))
        metric_count(&sub->events->sent);
    else
        subscription_stall(sub);
}

/* ---- One event ---- */

static void offer_to_candidates(const struct walk *walk, struct delivery *delivery, const char *data_path)
{
    struct events *events = walk->events;
    struct buf found = BUF_INIT;
    event_index_find_prefixes(events->index, PREFIX_OF_PATH, delivery->path, &found);
    event_index_find_prefixes(events->index, PREFIX_OF_DATA_PATH, data_path, &found);
    if (++events->n_events % 16 == 0 && failpoint("bug.event_skipped"))
        buf_clear(&found);
    for (size_t i = 0; found_at(&found, i) != NULL; i++) {
        struct subscription *sub = found_at(&found, i);
        if (sub->seen_event != events->n_events && is_due(walk, sub))
            offer(delivery, sub);
        sub->seen_event = events->n_events;
    }
    buf_close(&found);
}

static int deliver(const struct walk *walk, const struct buf *record, struct arena *arena)
{
    struct delivery delivery = {0};
    struct event *event = &delivery.event;
    const struct namespace *namespace;
    char id[EVENT_ID_SIZE];
    int rc = event_record_read(record, walk->vault_index, arena, event);
    if (rc == OK)
        rc = namespace_find(walk->events->req, event->namespace_id, &namespace);
    if (rc != OK && rc != ERR_NOTFOUND)
        return rc;
    event_id_write(walk->position, walk->events->cluster_tag, id);
    event->id = id;
    event->time_ms = walk->time_ms;
    delivery.is_orphan = rc == ERR_NOTFOUND;
    delivery.path = arena_join(arena, event->namespace, event->path, NULL);
    offer_to_candidates(walk, &delivery, arena_join(arena, event->namespace, event->data_path, NULL));
    buf_close(&delivery.json);
    buf_close(&delivery.protobuf);
    return OK;
}

/* Nobody can tell whom it would have reached, so all are held whom it might have. A deleted realm's events are gone. */
static void hold_subscribers_of_realm(const struct walk *walk, const char *realm)
{
    struct request *req = walk->events->req;
    const struct namespace *namespace;
    const char *id = namespace_id_of_realm(req, arena_strndup(&req->arena, realm, REALM_ID_SIZE));
    int rc = namespace_find(req, id, &namespace);
    EACH_SUBSCRIPTION(sub, &walk->cursor->members, entry)
    {
        bool is_concerned = rc == OK ? grant_touches_namespace(&sub->grant, namespace->path)
                                     : rc != ERR_NOTFOUND && json_array_size(sub->grant.namespaces) > 0;
        if (is_due(walk, sub) && (is_concerned || rc != OK) && rights_check(sub) && is_concerned)
            subscription_await_keys(sub, walk->position.index);
    }
}

static int visit_event(void *arg, const struct entry_event *stored)
{
    struct walk *walk = arg;
    struct buf record = BUF_INIT;
    struct arena arena = {0};
    walk->position.place++;
    if (!position_is_before(walk->cursor->told, walk->position) || LIST_EMPTY(&walk->cursor->members))
        return OK;
    int rc = txn_decrypt_event(walk->events->req->txn, stored, &record);
    if (rc == OK)
        rc = deliver(walk, &record, &arena);
    if (rc != OK && stored->realm != NULL) {
        hold_subscribers_of_realm(walk, stored->realm);
        rc = OK;
    }
    if (rc == OK)
        walk->cursor->told = walk->position;
    arena_close(&arena);
    buf_close(&record);
    return rc;
}

/* Shaped like Vault's, since clients take it apart; Coffer's reads need none. */
static void write_vault_index(struct walk *walk)
{
    char text[VAULT_INDEX_MAX];
    int len =
        snprintf(text, sizeof text, "v1:%08" PRIx32 ":%" PRIu64 ":0:", walk->events->cluster_tag, walk->position.index);
    base64_encode(text, (size_t)len, walk->vault_index);
}

bool deliver_events(struct events *events, struct cursor *cursor, const struct entry *entry)
{
    struct walk walk = {.events = events,
                        .cursor = cursor,
                        .position = {.index = entry->index, .term = (uint16_t)entry->term},
                        .time_ms = entry_time_ms(entry->data, entry->len)};
    write_vault_index(&walk);
    return entry_walk_events(entry->data, entry->len, visit_event, &walk) == OK;
}
