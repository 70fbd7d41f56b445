/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/txn/names.h"

#include <stdlib.h>
#include <string.h>

#include "base/arena.h"

/* Of texts, one behind the other: the more there are, the larger, since large ones go back to the system at once. */
#define BLOCK_MIN 2048u
#define BLOCK_MAX 524288u

/*
 * Names come in random order. With a limit, only the smallest are kept: whenever there are twice as many as wanted,
 * they are sorted and the greater half is dropped, and from then on what is greater is not taken.
 */
struct names {
    const char *after;
    const char *bound; /* NULL: none yet */
    size_t limit;
    struct arena arena;
    char *block;
    size_t room; /* left in it */
    size_t block_size;
    const char **items;
    size_t count, cap;
};

struct names *names_new(const char *after, size_t limit)
{
    struct names *names = must_have(calloc(1, sizeof *names));
    names->after = after;
    names->limit = limit;
    names->block_size = BLOCK_MIN / 2;
    arena_init(&names->arena);
    return names;
}

void names_free(struct names *names)
{
    if (names == NULL)
        return;
    arena_close(&names->arena);
    free(names->items);
    free(names);
}

static int compare(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static void drop_repeated(struct names *names)
{
    size_t kept = 0;
    for (size_t i = 0; i < names->count; i++)
        if (kept == 0 || strcmp(names->items[i], names->items[kept - 1]) != 0)
            names->items[kept++] = names->items[i];
    names->count = kept;
}

void names_sort(struct names *names)
{
    if (names->count > 0)
        qsort(names->items, names->count, sizeof names->items[0], compare);
    drop_repeated(names);
    if (names->limit > 0 && names->count > names->limit) {
        names->count = names->limit;
        names->bound = names->items[names->count - 1];
    }
}

void names_keep(struct names *names, bool (*keep)(void *arg, const char *name), void *arg)
{
    size_t kept = 0;
    for (size_t i = 0; i < names->count; i++)
        if (keep(arg, names->items[i]))
            names->items[kept++] = names->items[i];
    names->count = kept;
}

static const char *copy(struct names *names, const char *name)
{
    size_t size = strlen(name) + 1;
    if (size > names->room) {
        names->block_size = names->block_size < BLOCK_MAX ? names->block_size * 2 : BLOCK_MAX;
        names->room = size > names->block_size ? size : names->block_size;
        names->block = arena_alloc(&names->arena, names->room);
    }
    char *text = memcpy(names->block, name, size);
    names->block += size;
    names->room -= size;
    return text;
}

/* Frees the texts of the names that were dropped. */
static void compact(struct names *names)
{
    struct arena former = names->arena;
    arena_init(&names->arena);
    names->room = 0;
    names->block_size = BLOCK_MIN / 2;
    for (size_t i = 0; i < names->count; i++)
        names->items[i] = copy(names, names->items[i]);
    if (names->bound != NULL)
        names->bound = copy(names, names->bound);
    arena_close(&former);
}

void names_add(struct names *names, const char *name)
{
    if ((names->after != NULL && strcmp(name, names->after) <= 0) ||
        (names->bound != NULL && strcmp(name, names->bound) > 0))
        return;
    if (names->count == names->cap) {
        names->cap = names->cap > 0 ? names->cap * 2 : 32;
        names->items = must_have(reallocarray(names->items, names->cap, sizeof names->items[0]));
    }
    names->items[names->count++] = copy(names, name);
    if (names->limit > 0 && names->count / 2 >= names->limit) {
        names_sort(names);
        compact(names);
    }
}

const char *names_after(const struct names *names)
{
    return names->after != NULL ? names->after : "";
}

size_t names_limit(const struct names *names)
{
    return names->limit;
}

size_t names_count(const struct names *names)
{
    return names->count;
}

const char *names_at(const struct names *names, size_t i)
{
    return names->items[i];
}
