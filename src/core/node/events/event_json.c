/* SPDX-License-Identifier: Apache-2.0 */
/* event_json.c — an event as Vault's CloudEvents message. */
#include <stdio.h>

#include "base/clock.h"
#include "base/json_text.h"
#include "core/node/events/event.h"
#include "raft/cluster.h"

static void add_unless_empty(struct buf *out, const char *name, const char *text)
{
    if (text[0] != '\0')
        json_add_text(out, name, text);
}

static void add_event(struct buf *out, const struct event *event)
{
    json_put_name(out, "event");
    buf_puts(out, "{");
    json_add_text(out, "id", event->id);
    json_put_name(out, "metadata");
    buf_puts(out, "{");
    for (size_t i = 0; i < event->n_fields; i++)
        json_add_text(out, event->fields[i].name, event->fields[i].value);
    buf_puts(out, "}}");
}

static void add_plugin_info(struct buf *out, const struct event *event)
{
    json_put_name(out, "plugin_info");
    buf_puts(out, "{");
    add_unless_empty(out, "mount_class", event->mount_class);
    add_unless_empty(out, "mount_accessor", event->mount_accessor);
    add_unless_empty(out, "mount_path", event->mount_path);
    add_unless_empty(out, "plugin", event->plugin);
    add_unless_empty(out, "plugin_version", event->plugin_version);
    add_unless_empty(out, "version", event->version);
    if (event->is_local)
        json_add_bool(out, "is_local", true);
    buf_puts(out, "}");
}

static void add_data(struct buf *out, const struct event *event)
{
    json_put_name(out, "data");
    buf_puts(out, "{");
    add_event(out, event);
    json_add_text(out, "event_type", event->type);
    add_unless_empty(out, "namespace", event->namespace);
    add_plugin_info(out, event);
    buf_puts(out, "}");
}

void event_put_json(struct buf *out, const struct event *event, const char *node_id)
{
    char source[sizeof "vault://" + CLUSTER_NODE_ID_MAX], time[40];
    snprintf(source, sizeof source, "vault://%s", node_id);
    clock_format_rfc3339(event->time_ms * 1000000, time, sizeof time);
    buf_puts(out, "{");
    json_add_text(out, "id", event->id);
    json_add_text(out, "source", source);
    json_add_text(out, "specversion", "1.0");
    json_add_text(out, "type", "*");
    add_data(out, event);
    json_add_text(out, "datacontentype", "application/cloudevents"); /* Vault's spelling */
    json_add_text(out, "time", time);
    buf_puts(out, "}\n");
}
