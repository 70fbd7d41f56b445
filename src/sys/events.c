/* SPDX-License-Identifier: Apache-2.0 */
/*
 * events.c — sys/events/subscribe: authorizes a subscription. The gateway upgrades the connection.
 */
#include "core/node/events/events.h"

#include <strings.h>

#include "core/engine/request.h"
#include "core/records/policy/policy.h"
#include "sys/handlers.h"

const struct field sys_events_fields[] = {
    {"json", FIELD_BOOL, "Send events as JSON instead of protobuf."},
    {"namespaces", FIELD_LIST, "Patterns of further namespaces, relative to that of the request."},
    {"filter", FIELD_STRING, "An expression that events must match."},
    {"after", FIELD_STRING, "The ID of the last event that the client has; the events since then are sent first."},
    {"path", FIELD_STRING, "Without an upgrade: also return the event types that the token may see for this path."},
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

/* A subscription gets no error if it may see only other paths. This lets a client check its rights beforehand. */
static int add_event_types(struct request *req)
{
    struct acl *acl;
    int rc = policy_acl(req, req->token, NULL, &acl);
    if (rc != OK)
        return rc;
    const char *path = request_whole_path(req, field_str(req, "path", ""));
    json_object_set_new(req->reply, "subscribe_event_types", acl_event_types(req, acl, path));
    acl_unref(acl);
    return OK;
}

int sys_events_subscribe(struct request *req)
{
    const struct events_query query = {.pattern = capture(req, "pattern"),
                                       .namespaces = field_json(req, "namespaces"),
                                       .filter = field_str(req, "filter", ""),
                                       .after = field_str(req, "after", ""),
                                       .as_json = field_bool(req, "json", false),
                                       .is_upgrade = is_upgrade(req)};
    int rc = events_grant(req, &query);
    return rc == OK && req->reply != NULL && field_given(req, "path") ? add_event_types(req) : rc;
}
