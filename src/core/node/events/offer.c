/* SPDX-License-Identifier: Apache-2.0 */
/* offer.c — whether one event concerns one subscription. */
#include <string.h>

#include "base/glob.h"
#include "core/context/core.h"
#include "core/engine/internal.h"
#include "core/node/events/events_private.h"
#include "event/filter.h"

/* ---- What an event changes ---- */

/* Returns the text after the prefix, or NULL if the text is NULL or does not start with the prefix. */
static const char *skip_prefix(const char *text, const char *prefix)
{
    return text != NULL && strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

static const char *read_path_of(const struct event *event, const struct event_effect *effect, struct arena *arena)
{
    for (; effect != NULL && effect->type != NULL; effect++) {
        const char *name = skip_prefix(skip_prefix(event->path, event->mount_path), effect->route);
        if (name != NULL && strcmp(effect->type, event->type) == 0)
            return arena_join(arena, event->namespace, event->mount_path, effect->read_route, name, NULL);
    }
    return NULL;
}

static bool changes_whole_mount(const struct event *event)
{
    for (size_t i = 0; skip_prefix(event->type, "mount/") != NULL && i < event->n_fields; i++)
        if (strcmp(event->fields[i].name, EVENT_CONTENTS_CHANGED) == 0)
            return true;
    return false;
}

static const char *deleted_namespace_of(const struct event *event, struct arena *arena)
{
    const char *name =
        strcmp(event->type, EVENT_NAMESPACE_DELETE) == 0 ? skip_prefix(event->path, EVENT_NAMESPACE_DIR) : NULL;
    return name != NULL ? arena_join(arena, event->namespace, name, "/", NULL) : NULL;
}

static struct event_mount mount_of(const struct core *core, const struct event *event)
{
    enum engine_kind kind = skip_prefix(event->mount_path, "auth/") != NULL ? ENGINE_AUTH : ENGINE_SECRET;
    const struct engine *engine = core_engine(core, kind, event->plugin);
    if (engine == NULL)
        engine = core_engine(core, ENGINE_SYSTEM, event->plugin);
    if (engine == NULL || skip_prefix(event->path, event->mount_path) == NULL)
        return (struct event_mount){0};
    return (struct event_mount){strlen(event->namespace) + strlen(event->mount_path),
                                engine->routes_of_event != NULL ? engine->routes_of_event(event->type)
                                                                : engine->routes};
}

void delivery_prepare(struct delivery *delivery, const struct core *core, struct arena *arena)
{
    const struct event *event = &delivery->event;
    const struct engine *engine = core_engine(core, ENGINE_SECRET, event->plugin);
    delivery->path = arena_join(arena, event->namespace, event->path, NULL);
    delivery->data_path = arena_join(arena, event->namespace, event->data_path, NULL);
    delivery->mount = mount_of(core, event);
    delivery->read_path = engine != NULL ? read_path_of(event, engine->event_effects, arena) : NULL;
    delivery->changed_types = engine != NULL ? engine->type : "";
    delivery->deleted_namespace = deleted_namespace_of(event, arena);
    if (changes_whole_mount(event))
        delivery->changed_mount = arena_join(arena, event->namespace, event->mount_path, NULL);
}

/* ---- Matching subscriptions ---- */

/*
 * Events of a deleted namespace go only to subscriptions in the root namespace: its path, or its parent's, may belong
 * to another tenant by now.
 */
static bool has_namespace(const struct grant *grant, const struct delivery *delivery)
{
    return grant_has_namespace(grant, delivery->event.namespace) &&
           (!delivery->is_orphan || grant->namespace[0] == '\0');
}

/* Policies are checked before the filter, so that nobody can run an expensive filter on events they may not see. */
static bool gets_event(struct subscription *sub, const struct delivery *delivery)
{
    const struct grant *grant = &sub->grant;
    return has_namespace(grant, delivery) && glob_fits(grant->pattern, delivery->event.type) &&
           rights_allow(sub, delivery) &&
           (grant->filter == NULL || event_filter_matches(grant->filter, &delivery->event)) && rights_check_token(sub);
}

/* Whether the glob can match any text that starts with the prefix. */
static bool may_fit(const char *pattern, const char *prefix)
{
    return strncmp(pattern, prefix, strnlen(prefix, strcspn(pattern, "*"))) == 0;
}

static bool watches_mount(struct subscription *sub, const struct delivery *delivery)
{
    const struct grant *grant = &sub->grant;
    return delivery->changed_mount != NULL && has_namespace(grant, delivery) &&
           may_fit(grant->pattern, delivery->changed_types) && rights_touch(sub, delivery->changed_mount) &&
           (grant->filter == NULL || event_filter_touches_mount(grant->filter, &delivery->event));
}

static bool watches_namespace(struct subscription *sub, const struct delivery *delivery)
{
    const char *deleted = delivery->deleted_namespace;
    bool was_open = position_is_before(sub->grant.position, delivery->position);
    return deleted != NULL && (was_open || !delivery->is_orphan || sub->grant.namespace[0] == '\0') &&
           skip_prefix(delivery->event.namespace, sub->grant.namespace) != NULL &&
           grant_has_namespace(&sub->grant, deleted) && rights_touch(sub, deleted);
}

/* ---- Queueing ---- */

static const struct buf *encode_event(struct delivery *delivery, const struct subscription *sub)
{
    if (sub->is_json && delivery->json.len == 0)
        event_put_json(&delivery->json, &delivery->event, core_options(sub->events->core)->node_id);
    if (!sub->is_json && delivery->protobuf.len == 0)
        event_put_protobuf(&delivery->protobuf, &delivery->event);
    return sub->is_json ? &delivery->json : &delivery->protobuf;
}

static void queue_event(struct delivery *delivery, struct subscription *sub)
{
    if (outbox_put_event(sub, encode_event(delivery, sub)))
        metric_count(&sub->events->sent);
    else
        subscription_stall(sub);
}

static void end_after(const struct delivery *delivery, struct subscription *sub, const char *what)
{
    sub->after = delivery->position;
    subscription_end_outdated(sub, what);
}

/*
 * Ends the subscription because a watched namespace was deleted. If the deletion is only being replayed, the end is put
 * off until the replay is complete, because clients rely on the events after it.
 */
static void tell_of_deleted_namespace(const struct delivery *delivery, struct subscription *sub)
{
    if (position_is_before(sub->grant.position, delivery->position))
        end_after(delivery, sub, NAMESPACE_DELETED);
    else
        sub->has_lost_namespace = true;
}

void delivery_offer(struct delivery *delivery, struct subscription *sub)
{
    if (gets_event(sub, delivery))
        queue_event(delivery, sub);
    else if (sub->state != SUB_ENDED && watches_mount(sub, delivery))
        end_after(delivery, sub, "a mount was moved, upgraded or disabled");
    else if (sub->state != SUB_ENDED && watches_namespace(sub, delivery))
        tell_of_deleted_namespace(delivery, sub);
}
