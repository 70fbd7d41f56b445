/* SPDX-License-Identifier: Apache-2.0 */
/* event_protobuf.c — an event as the message EventReceived of Vault's SDK. */
#include "base/protobuf.h"
#include "core/node/events/event.h"

/* The numbers of the fields, by message. */
enum { RECEIVED_EVENT = 1, RECEIVED_NAMESPACE, RECEIVED_EVENT_TYPE, RECEIVED_PLUGIN_INFO };
enum { DATA_ID = 1, DATA_METADATA };
enum { INFO_MOUNT_CLASS = 1, INFO_ACCESSOR, INFO_PATH, INFO_PLUGIN, INFO_PLUGIN_VERSION, INFO_VERSION, INFO_IS_LOCAL };
enum { STRUCT_FIELDS = 1 };
enum { ENTRY_KEY = 1, ENTRY_VALUE };
enum { VALUE_STRING = 3 };

static void put_unless_empty(struct buf *out, uint32_t number, const char *text)
{
    if (*text != '\0')
        protobuf_put_string(out, number, text);
}

/* An entry of a google.protobuf.Struct. An empty string is written too, because it tells the value's type. */
static void put_field(struct buf *out, const struct event_field *field)
{
    size_t entry = protobuf_begin(out, STRUCT_FIELDS);
    protobuf_put_string(out, ENTRY_KEY, field->name);
    size_t value = protobuf_begin(out, ENTRY_VALUE);
    protobuf_put_string(out, VALUE_STRING, field->value);
    protobuf_end(out, value);
    protobuf_end(out, entry);
}

static void put_data(struct buf *out, const struct event *event)
{
    size_t data = protobuf_begin(out, RECEIVED_EVENT);
    protobuf_put_string(out, DATA_ID, event->id);
    size_t metadata = protobuf_begin(out, DATA_METADATA);
    for (size_t i = 0; i < event->n_fields; i++)
        put_field(out, &event->fields[i]);
    protobuf_end(out, metadata);
    protobuf_end(out, data);
}

static void put_plugin_info(struct buf *out, const struct event *event)
{
    size_t info = protobuf_begin(out, RECEIVED_PLUGIN_INFO);
    put_unless_empty(out, INFO_MOUNT_CLASS, event->mount_class);
    put_unless_empty(out, INFO_ACCESSOR, event->mount_accessor);
    put_unless_empty(out, INFO_PATH, event->mount_path);
    put_unless_empty(out, INFO_PLUGIN, event->plugin);
    put_unless_empty(out, INFO_PLUGIN_VERSION, event->plugin_version);
    put_unless_empty(out, INFO_VERSION, event->version);
    if (event->is_local)
        protobuf_put_varint(out, INFO_IS_LOCAL, true);
    protobuf_end(out, info);
}

void event_put_protobuf(struct buf *out, const struct event *event)
{
    put_data(out, event);
    put_unless_empty(out, RECEIVED_NAMESPACE, event->namespace);
    put_unless_empty(out, RECEIVED_EVENT_TYPE, event->type);
    put_plugin_info(out, event);
}
