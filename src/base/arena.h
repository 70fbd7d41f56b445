/* SPDX-License-Identifier: Apache-2.0 */
/*
 * arena.h — memory that lives exactly as long as one request, and is wiped with it.
 *
 * Allocation never fails (out of memory ends the process: sizes from outside are bounded before
 * they come here). Nothing is freed one by one. Threads: one at a time.
 */
#ifndef COFFER_BASE_ARENA_H
#define COFFER_BASE_ARENA_H

#include <stdarg.h>
#include <stddef.h>

#include "base/err.h"

struct arena_chunk;
struct arena {
    struct arena_chunk *chunks;
};

void arena_init(struct arena *arena);

/* Wipes and frees everything that was allocated; the arena can be used again. */
void arena_close(struct arena *arena);

/* Gives an empty arena a first chunk of this size: for small, long-lived arenas, of which there may be thousands. */
void arena_reserve(struct arena *arena, size_t size);

/* How much memory it has. */
size_t arena_size(const struct arena *arena);

/* Zeroed, aligned for any type. */
void *arena_alloc(struct arena *arena, size_t size) __attribute__((alloc_size(2)));
void *arena_dup(struct arena *arena, const void *data, size_t size);
char *arena_strdup(struct arena *arena, const char *text);
/* Copies at most n bytes and terminates them. */
char *arena_strndup(struct arena *arena, const char *text, size_t n);
/* A copy in lower case; letters beyond ASCII stay. */
char *arena_lower(struct arena *arena, const char *text);
/* All texts up to NULL, one after the other. */
char *arena_join(struct arena *arena, const char *first, ...) __attribute__((sentinel));
char *arena_printf(struct arena *arena, const char *fmt, ...) PRINTF_LIKE(2, 3);
char *arena_vprintf(struct arena *arena, const char *fmt, va_list args);

#endif
