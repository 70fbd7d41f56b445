/* SPDX-License-Identifier: Apache-2.0 */
/*
 * turns.h — a queue that is served in turn: one thing of each client, then the next of each. Whoever brings a thousand
 * waits for them himself, and nobody else does. Clients of one tenant share one turn among the tenants, so to come as a
 * thousand clients is of no use either; all who have no tenant share one, too.
 *
 * What waits has a struct turn in it; the queue owns nothing of it. Used by several threads, it needs a lock of theirs.
 */
#ifndef COFFER_BASE_TURNS_H
#define COFFER_BASE_TURNS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

struct turn {
    STAILQ_ENTRY(turn) link;
};

struct turns_line;
struct turns {
    TAILQ_HEAD(turns_lines, turns_line) tenants; /* of those who wait; whose turn it is stands first */
    void *by_client;
    size_t n; /* things that wait */
};

/*
 * A client, by whatever text tells him from others; NULL: nobody in particular. Nobody can choose one of another's. The
 * text of one who has a tenant begins with its name and TURNS_OF.
 */
uint64_t turns_client(const char *text);
#define TURNS_OF "\n"
/* The same in two parts: a client is turns_tenant(…) | turns_client(…). 0 for none, whose name is empty. */
uint64_t turns_tenant(const char *name, size_t len);
#define TURNS_TENANT_OF(client) ((client) & ~(uint64_t)UINT32_MAX)

void turns_init(struct turns *turns);
/* What is still in it stays its owner's. */
void turns_close(struct turns *turns);
void turns_add(struct turns *turns, uint64_t client, struct turn *turn);
/* Whoever is next; NULL when nobody waits. */
struct turn *turns_first(const struct turns *turns);
/* The same, taken out. */
struct turn *turns_take(struct turns *turns);
/* Takes out something that has stopped waiting. Nobody's place changes. */
void turns_remove(struct turns *turns, uint64_t client, struct turn *turn);
/* How many things of one client wait. */
size_t turns_count(const struct turns *turns, uint64_t client);

#endif
