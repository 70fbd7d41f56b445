/* SPDX-License-Identifier: Apache-2.0 */
/*
 * expiring_private.h — between the files of the index:
 *
 *   service.c   the thread, and what other threads ask of it
 *   summary.c   what is prepared for scrapes and findings
 *   sources.c   which sources each namespace has
 *   scan.c      reads a source's records into its table, and publishes events
 *   describe.c  turns a record into an item
 *   table.c     the items of one source, and which of them count
 *
 * Only the index's thread changes the index, under index->mutex. So that thread reads it without the mutex.
 */
#ifndef COFFER_CORE_NODE_EXPIRING_EXPIRING_PRIVATE_H
#define COFFER_CORE_NODE_EXPIRING_EXPIRING_PRIVATE_H

#include <pthread.h>
#include <search.h>
#include <string.h>

#include "core/node/expiring/expiring.h"

#define NEVER INT64_MAX

/* For the trees of search.h. Their nodes are structs that begin with their key, a pointer to a text. */
static inline int compare_keys(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static inline void *tree_find(void *const *tree, const char *key)
{
    void **node = tfind(&key, tree, compare_keys);
    return node != NULL ? *node : NULL;
}

/* What describe.c makes of a record. It is owned by the request. */
struct description {
    struct expiring_item item; /* expires_s may be NEVER: it does not count until its review */
    const json_t *record;      /* as the engine's callbacks take it */
    const json_t *holder;      /* an origin (core/records/identity/origin.h); or NULL */
    int64_t review_in_s;       /* when the description may change without any write; 0: at its expiry */
};

/* ---- table.c ---- */

/* A zeroed table with a kind is empty. */
struct table {
    enum expiring_kind kind;
    LIST_HEAD(, expiring_entry) entries;
    void *by_record, *series; /* trees */
    unsigned generation;      /* of the latest scan */
    bool is_complete;         /* a scan has finished */
    /* From expiring_table_settle(): */
    int64_t settle_s; /* when the table must be settled again; 0 after a change */
    int64_t earliest_s;
    struct expiring_due due;
};

void expiring_table_put(struct table *table, const char *record, const struct description *description, int64_t now_s);
void expiring_table_remove(struct table *table, const char *record);
/* Removes the entries that were not put since the generation changed. */
void expiring_table_sweep(struct table *table);
/* Decides which entries count. Adds the records whose review is due to the object `reviews`. */
void expiring_table_settle(struct table *table, int64_t now_s, json_t *reviews);
void expiring_table_close(struct table *table);

/* ---- sources.c ---- */

struct source {
    char *key;                            /* core/engine/expiring_notice.h */
    const struct expiring_source *engine; /* NULL for the core's own sources */
    char *mount_uuid, *mount_path;        /* "" without a mount */
    char *settings;                       /* the mount's settings that the items depend on */
    const char *unreadable;               /* why the whole source is not covered; or NULL */
    struct table table;
    json_t *damaged; /* the names of the records that cannot be read, as an object */
    json_t *changed; /* the names of the records to describe again, as an object */
    bool is_listed;  /* a mark, set only while the namespace's sources are being listed */

    bool wants_scan, wants_announcing; /* for the next scan */
    json_t *scanned;                   /* the name that the running scan has reached; NULL if none runs */
    int64_t announcing_s;              /* when that scan began, if it publishes events; else 0 */
    bool has_announced;
    int64_t retry_ms; /* after an error: when to go on, by the steady clock; else 0 */
    LIST_ENTRY(source) link;
};

struct indexed_namespace {
    char *id, *path; /* the root's ID is "" */
    LIST_HEAD(, source) sources;
    void *by_key;
    bool is_listed;   /* its sources have been listed at least once */
    bool is_outdated; /* they must be listed again */
    int64_t retry_ms;
    LIST_ENTRY(indexed_namespace) link;
};

struct expiring_index {
    struct core *core;
    uint64_t epoch;
    pthread_mutex_t *mutex;
    LIST_HEAD(, indexed_namespace) namespaces;
    void *by_id;
    json_t *realms;  /* the realms that were unsealed at the last listing of all namespaces; NULL: list again */
    bool is_changed; /* since the last summary */
};

/* NULL if the namespace is not in the index. */
struct indexed_namespace *index_find(const struct expiring_index *index, const char *namespace_id);
/* Has the namespace's sources listed again. Adds the namespace if it is new. */
struct indexed_namespace *index_outdate(struct expiring_index *index, const char *namespace_id);
/* Lists all namespaces if that is due: at first, and after one was sealed or unsealed. */
void index_find_namespaces(struct expiring_index *index);
/* Follows the namespace's mounts. Frees the namespace if it is gone or sealed. */
void index_list_sources(struct expiring_index *index, struct indexed_namespace *namespace);
void index_close(struct expiring_index *index);

/* ---- describe.c ---- */

/* The directory whose records a scan visits. */
const char *describe_dir(struct request *req, const struct source *source);
/* The name of the record that a path below that directory stands for. */
const char *describe_name(struct request *req, const struct source *source, const char *leaf);
/* In a request to the source's mount. ERR_NOTFOUND if it does not count; ret->record is set even then, if it exists. */
int describe_record(struct request *req, const struct source *source, const char *name,
                    struct description *ret) MUST_CHECK;

/* ---- scan.c ---- */

bool source_has_work(const struct source *source);
/* Describes a page of the changed records, and a page of the scan. */
void source_work(struct expiring_index *index, const struct indexed_namespace *namespace, struct source *source);
/* Logs an unexpected error, and returns when to retry, by the steady clock. */
int64_t index_retry_ms(const struct expiring_index *index, int rc, const struct err *err);

/* ---- summary.c ---- */

/* Settles the tables that have changed, or whose time has come. */
void index_settle(struct expiring_index *index);
/* Builds a summary. Its `earliest` is a new reference, and its incomplete_since_ms is the present time or 0. */
struct expiring_summary index_summarize(const struct expiring_index *index);

#endif
