/* SPDX-License-Identifier: Apache-2.0 */
/* kept.c — see kept.h. */
#include "aws/kept.h"

#include <pthread.h>
#include <string.h>

#include "base/clock.h"

#define KEPT_MAX 256

struct kept {
    struct arena arena;
    const char *name;
    struct aws_keys keys; /* end_s 0: there are none here */
};

static struct kept all[KEPT_MAX];
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

static struct aws_keys copy_of(struct arena *arena, const struct aws_keys *keys)
{
    return (struct aws_keys){arena_strdup(arena, keys->access_key), arena_strdup(arena, keys->secret_key),
                             arena_strdup(arena, keys->token), keys->end_s};
}

/* NULL when there are none of that name. */
static struct kept *find(const char *name)
{
    for (size_t i = 0; i < KEPT_MAX; i++)
        if (all[i].keys.end_s > 0 && strcmp(all[i].name, name) == 0)
            return &all[i];
    return NULL;
}

/* An empty place, or that of those which end first. */
static struct kept *first_to_end(void)
{
    struct kept *first = &all[0];
    for (size_t i = 1; i < KEPT_MAX; i++)
        if (all[i].keys.end_s < first->keys.end_s)
            first = &all[i];
    return first;
}

void aws_kept_put(const char *name, const struct aws_keys *keys)
{
    if (keys->end_s <= 0)
        return;
    pthread_mutex_lock(&mutex);
    struct kept *kept = find(name);
    if (kept == NULL)
        kept = first_to_end();
    if (kept->keys.end_s > 0)
        arena_close(&kept->arena);
    arena_init(&kept->arena);
    kept->name = arena_strdup(&kept->arena, name);
    kept->keys = copy_of(&kept->arena, keys);
    pthread_mutex_unlock(&mutex);
}

bool aws_kept_take(struct arena *arena, const char *name, int64_t left_s, struct aws_keys *ret)
{
    pthread_mutex_lock(&mutex);
    const struct kept *kept = find(name);
    bool is_good = kept != NULL && kept->keys.end_s - clock_wall_ms() / 1000 > left_s;
    if (is_good)
        *ret = copy_of(arena, &kept->keys);
    pthread_mutex_unlock(&mutex);
    return is_good;
}

void aws_kept_clear(void)
{
    pthread_mutex_lock(&mutex);
    for (size_t i = 0; i < KEPT_MAX; i++) {
        if (all[i].keys.end_s > 0)
            arena_close(&all[i].arena);
        all[i] = (struct kept){0};
    }
    pthread_mutex_unlock(&mutex);
}
