/* SPDX-License-Identifier: Apache-2.0 */
/*
 * expiring.h — the index of what will stop working at a known time (docs/decisions/0057-an-index-of-what-expires.md).
 * It is in the active node's memory. Threads: any.
 */
#ifndef COFFER_CORE_NODE_EXPIRING_EXPIRING_H
#define COFFER_CORE_NODE_EXPIRING_EXPIRING_H

#include <stdatomic.h>
#include <sys/queue.h>

#include "core/engine/expiring.h"

/* ---- kinds.c: the rules that all sources share ---- */

/* How a kind treats items that were issued for EXPIRING_SHORT_LIVED_S or less. */
enum if_short_lived { SHORT_LIVED_COUNTS, SHORT_LIVED_NO_FINDING, SHORT_LIVED_ONCE_EXPIRED, SHORT_LIVED_IGNORED };

struct expiring_rules {
    const char *name;
    const char *advice;
    enum if_short_lived if_short_lived;
    bool stays;            /* once it has expired, it counts until somebody acts */
    const char *finding;   /* the kind of finding that reports it; or NULL */
    const char *warned_as; /* of a kind with events: its member of the mount's record "warned" */
    bool is_announced_daily;
};
extern const struct expiring_rules expiring_kinds[N_EXPIRING_KINDS];

/* Returns the time at which an item with this lifetime becomes a finding. */
int64_t expiring_finding_from_s(int64_t issued_s, int64_t expires_s);

/* ---- Items ---- */

/* Outside the index's thread, only `item` and the holder may be read. They do not change. */
struct expiring_entry {
    const char *record; /* its name in the source. It comes first, because it is the key in a tree */
    enum expiring_kind kind;
    struct expiring_item item;                                 /* with a name and advice; the series is not kept here */
    const char *entity_id, *display_name, *login_namespace_id; /* of its holder; "" if unknown */

    atomic_int refs;
    size_t size;
    int64_t review_s; /* when to describe its record again */
    unsigned generation;
    bool is_short_lived, counts;
    struct series *series;
    LIST_ENTRY(expiring_entry) link;
    char texts[];
};
void expiring_entry_unref(struct expiring_entry *entry);

/* The texts of the arguments are valid only during the call. The index is locked, so these must be quick. */
struct expiring_visitor {
    /* `mount` is a path, or "". If `gap` is not NULL, it says why items of this source may be missing. */
    void (*source)(void *arg, const char *mount, const char *gap);
    void (*item)(void *arg, struct expiring_entry *entry); /* of the last source; takes over a reference */
    void *arg;
};
/* Waits until the index has the changes that were committed before the call, but for less than a second. */
void expiring_catch_up(struct core *core);
/* Visits a namespace's items that expire by until_s. Returns false if the index may lack some of its sources. */
bool expiring_visit(struct core *core, const char *namespace_id, int64_t until_s,
                    const struct expiring_visitor *visitor);

/* ---- What is prepared for scrapes and findings ---- */

struct expiring_due {
    int64_t n, earliest_s;
};

struct expiring_summary {
    json_t *earliest; /* [{"kind", "namespace", "mount", "time"}], shared; NULL unless this node is active */
    struct expiring_due due[N_EXPIRING_KINDS]; /* the items that are findings */
    int64_t incomplete_since_ms;               /* steady clock; 0 if all sources have been scanned */
};
/* Returns the index's latest summary. The caller releases its `earliest`. */
struct expiring_summary expiring_summary(struct core *core);

/* ---- For the lifecycle thread ---- */

void expiring_activate(struct core *core, uint64_t epoch);
/* Waits for the index's thread, and wipes the index. Does nothing if the index is not active. */
void expiring_deactivate(struct core *core);

#endif
