/* SPDX-License-Identifier: Apache-2.0 */
/*
 * events.c — sys/events/subscribe: authorizes a subscription. The gateway upgrades the connection.
 */
#include "core/node/events/events.h"

#include <strings.h>

#include "core/engine/request.h"
#include "sys/handlers.h"

const struct field sys_events_fields[] = {
    {"json", FIELD_BOOL, "Send events as JSON instead of protobuf."},
    {"namespaces", FIELD_LIST, "Patterns of further namespaces, relative to that of the request."},
    {"filter", FIELD_STRING, "An expression that events must match."},
    {"after", FIELD_STRING, "The ID of the last event that the client has; the events since then are sent first."},
    {0},
};

static bool is_upgrade(const struct request *req)
{
    json_t *values = req->header_values != NULL ? req->header_values(req, "upgrade") : NULL;
    const char *protocol = json_string_value(json_array_get(values, 0));
    bool is_websocket = protocol != NULL && strcasecmp(protocol, "websocket") == 0;
    json_decref(values);
    return is_websocket;
}

int sys_events_subscribe(struct request *req)
{
    const struct events_query query = {.pattern = capture(req, "pattern"),
                                       .namespaces = field_json(req, "namespaces"),
                                       .filter = field_str(req, "filter", ""),
                                       .after = field_str(req, "after", ""),
                                       .as_json = field_bool(req, "json", false),
                                       .is_upgrade = is_upgrade(req)};
    return events_grant(req, &query);
}
