/* SPDX-License-Identifier: Apache-2.0 */
/* connection.c — the idle connections of a target. */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "target/target_private.h"

void target_close_all(struct idle_connections *connections)
{
    while (!SLIST_EMPTY(connections)) {
        struct idle_connection *idle = SLIST_FIRST(connections);
        SLIST_REMOVE_HEAD(connections, link);
        idle->connection.close(idle->connection.handle);
        free(idle);
    }
}

void target_expire_idle(struct target *target, int64_t now_ms, struct idle_connections *expired)
{
    for (struct idle_connection **link = &SLIST_FIRST(&target->idle); *link != NULL;) {
        struct idle_connection *idle = *link;
        if (idle->close_ms > now_ms) {
            link = &SLIST_NEXT(idle, link);
            continue;
        }
        *link = SLIST_NEXT(idle, link);
        SLIST_INSERT_HEAD(expired, idle, link);
    }
}

bool target_reuse(struct target_slot *slot, const unsigned char settings[TARGET_SETTINGS_SIZE],
                  struct target_connection *ret_connection)
{
    struct idle_connections expired = SLIST_HEAD_INITIALIZER(expired);
    struct target *target = slot->target;
    pthread_mutex_lock(&target_mutex);
    for (struct idle_connection *idle = SLIST_FIRST(&target->idle); idle != NULL; idle = SLIST_NEXT(idle, link))
        if (memcmp(idle->connection.settings, settings, TARGET_SETTINGS_SIZE) != 0)
            idle->close_ms = 0;
    target_expire_idle(target, clock_steady_ms(), &expired);
    struct idle_connection *found = SLIST_FIRST(&target->idle);
    bool is_found = found != NULL;
    if (is_found) {
        SLIST_REMOVE_HEAD(&target->idle, link);
        *ret_connection = found->connection;
    }
    slot->generation = target->generation;
    pthread_mutex_unlock(&target_mutex);
    target_close_all(&expired);
    free(found);
    return is_found;
}

static bool has_room(const struct target *target, int idle_max)
{
    int n_idle = 0;
    for (const struct idle_connection *idle = SLIST_FIRST(&target->idle); idle != NULL; idle = SLIST_NEXT(idle, link))
        n_idle++;
    return n_idle < idle_max && n_idle < target->slots_max;
}

void target_keep(struct target_slot *slot, const struct target_connection *connection, int idle_max)
{
    struct idle_connections unwanted = SLIST_HEAD_INITIALIZER(unwanted);
    struct idle_connection *idle = must_have(calloc(1, sizeof *idle));
    struct target *target = slot->target;
    int64_t idle_until_ms = clock_steady_ms() + TARGET_IDLE_MS_MAX;
    idle->connection = *connection;
    idle->close_ms = connection->expires_ms < idle_until_ms ? connection->expires_ms : idle_until_ms;
    pthread_mutex_lock(&target_mutex);
    bool is_wanted = slot->generation == target->generation && has_room(target, idle_max);
    SLIST_INSERT_HEAD(is_wanted ? &target->idle : &unwanted, idle, link);
    pthread_mutex_unlock(&target_mutex);
    target_close_all(&unwanted);
}

void target_disconnect(const char *key_prefix)
{
    struct idle_connections expired = SLIST_HEAD_INITIALIZER(expired);
    pthread_mutex_lock(&target_mutex);
    for (struct target *target = LIST_FIRST(&target_all); target != NULL; target = LIST_NEXT(target, link)) {
        if (strncmp(target->key, key_prefix, strlen(key_prefix)) != 0)
            continue;
        target->generation++;
        target_expire_idle(target, INT64_MAX, &expired);
    }
    pthread_mutex_unlock(&target_mutex);
    target_close_all(&expired);
}
