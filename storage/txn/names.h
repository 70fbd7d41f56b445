/* SPDX-License-Identifier: Apache-2.0 */
/*
 * names.h — the names of a directory, however many: sorted, each once, in little more memory than their texts.
 *
 * Threads: one at a time. What it held is wiped.
 */
#ifndef COFFER_STORAGE_NAMES_H
#define COFFER_STORAGE_NAMES_H

#include <stdbool.h>
#include <stddef.h>

struct names;

/*
 * Of all that will be added, keeps those that come after `after` (NULL: from the first; borrowed), and of them the
 * first `limit` (0: all), in memory for no more.
 */
struct names *names_new(const char *after, size_t limit);
void names_free(struct names *names);
/* Copies it. */
void names_add(struct names *names, const char *name);
/* Puts them in order. After the last was added, and before they are looked at. */
void names_sort(struct names *names);
/* Drops those of which keep() says false. After names_sort(). */
void names_keep(struct names *names, bool (*keep)(void *arg, const char *name), void *arg);
/* What names_new() was given; "" for no `after`. */
const char *names_after(const struct names *names);
size_t names_limit(const struct names *names);
size_t names_count(const struct names *names);
/* Valid until names_add() or names_free(). */
const char *names_at(const struct names *names, size_t i);

#endif
