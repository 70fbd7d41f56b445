/* SPDX-License-Identifier: Apache-2.0 */
/*
 * event.h — an event as it was read from the log, and its two encodings for clients.
 */
#ifndef COFFER_CORE_NODE_EVENTS_EVENT_H
#define COFFER_CORE_NODE_EVENTS_EVENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "core/engine/event.h"

/* All strings are UTF-8 and never NULL; what the event does not have is "". They live as long as the event. */
struct event {
    const char *id;        /* a UUID, the same on every node */
    const char *type;      /* "kv-v2/data-write" */
    const char *namespace; /* the full path, "team1/web/"; "" in the root namespace */
    int64_t time_ms;       /* cluster time of its log entry */

    /* All of the metadata, each name once; it includes the three below. */
    const struct event_field *fields;
    size_t n_fields;
    const char *path; /* begins with the mount, not with the namespace: "kv/data/app" */
    const char *data_path;
    const char *operation;

    /* plugin_info */
    const char *mount_class; /* "secret" or "auth" */
    const char *mount_accessor;
    const char *mount_path; /* "kv/", "auth/approle/" */
    const char *plugin;     /* the mount's type */
    const char *plugin_version;
    const char *version; /* the mount's options.version */
    bool is_local;
};

/* Appends the CloudEvents message, with its line feed. node_id: of the node that tells it. */
void event_put_json(struct buf *out, const struct event *event, const char *node_id);
/* Appends Vault's EventReceived message. */
void event_put_protobuf(struct buf *out, const struct event *event);

#endif
