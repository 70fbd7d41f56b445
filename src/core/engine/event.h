/* SPDX-License-Identifier: Apache-2.0 */
/*
 * event.h — how an engine, or the core, tells subscribers that something has happened (docs/using/events.md).
 *
 * An event belongs to the namespace that the request is in at the time of the call (req->namespace), and is encrypted
 * with that namespace's keys. It must never contain a secret: whoever may subscribe to its path sees all of it.
 */
#ifndef COFFER_CORE_ENGINE_EVENT_H
#define COFFER_CORE_ENGINE_EVENT_H

#include <stdbool.h>

struct mount;
struct request;

/* One member of an event's metadata. */
struct event_field {
    const char *name;  /* NULL ends a list */
    const char *value; /* NULL: the field is left out */
};
#define EVENT_FIELDS(...) ((const struct event_field[]){__VA_ARGS__, {0}})

/* Everything is copied by the call. */
struct event_draft {
    const char *type;      /* "kv-v2/data-write"; at most 256 bytes */
    const char *path;      /* what policies are checked against, below the mount: "data/app"; NULL: for root alone */
    const char *data_path; /* where the changed data can be read, below the mount; or NULL */
    const char *operation; /* NULL: what follows the last '/' of the type */
    bool modified;
    /*
     * More metadata, or NULL; the four names above and "vault_index" are ignored here. A field that is not UTF-8, or
     * does not fit into a message of 32 KiB, is left out, and "truncated": "true" is added.
     */
    const struct event_field *fields;
    const struct mount *mount;  /* the source, for plugin_info; NULL: req->mount, which may be NULL too */
    const char *plugin_version; /* of an external plugin; or NULL */
    bool has_full_paths;        /* path and data_path are relative to the namespace, not the mount: "sys/leases/…" */
};

/*
 * Events of this type, about `route` and a name, change what a read of `read_route` and that name returns. So they also
 * go to whoever may subscribe to that path.
 */
struct event_effect {
    const char *type;       /* "kv-v2/destroy"; NULL ends a table */
    const char *route;      /* "destroy/" */
    const char *read_route; /* "data/" */
};

/*
 * Adds the event to the request's transaction. It is told if and when that commits: never for a request that fails, and
 * once for a request that runs again. Events are told in the order in which they were added.
 *
 * An event counts as a write, so a transaction that has nothing else is committed for it. That is how to tell of
 * something that changes no record ("about to end") from a request or job that succeeds.
 */
void event_add(struct request *req, const struct event_draft *draft);

/*
 * Tells the event whatever becomes of the request, in a log entry of its own: for failures ("database/rotate-fail").
 * Does not wait, and needs no transaction. The event is lost if this node is no longer the leader. A handler that runs
 * again would tell it again, so call this only after the outside call that failed.
 */
void event_send(struct request *req, const struct event_draft *draft);

#endif
