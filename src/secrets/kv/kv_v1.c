/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kv_v1.c — version 1: one value for a key, no history.
 */
#include "base/duration.h"
#include "base/json.h"
#include "core/engine/request.h"
#include "secrets/kv/kv_private.h"

static const char *storage_path(struct request *req)
{
    const char *path = capture(req, "path");
    return arena_printf(&req->arena, "v1/%s", path != NULL ? path : "");
}

/* Less than a second is none: it is only shown. */
static bool read_seconds(const json_t *value, int64_t *ret_seconds)
{
    int64_t ns = 0;
    if (json_is_string(value) && duration_parse_ns(json_string_value(value), &ns) != OK)
        return false;
    if (!json_is_string(value) && !json_is_integer(value) && !json_is_null(value))
        return false;
    *ret_seconds = json_is_string(value) ? ns / 1000000000 : json_integer_value(value);
    return *ret_seconds >= 0;
}

/* How often to ask again: what the secret itself says, or the mount's default. */
static int64_t refresh_seconds(struct request *req, const json_t *data)
{
    const json_t *ttl = json_object_get(data, "ttl");
    int64_t seconds;
    return read_seconds(ttl != NULL ? ttl : json_object_get(data, "lease"), &seconds)
               ? seconds
               : mount_default_ttl_s(req, req->mount);
}

static int v1_read(struct request *req)
{
    struct buf text = BUF_INIT;
    int rc = kv_path_is_dir(capture(req, "path")) ? ERR_NOTFOUND : mount_get_text(req, storage_path(req), &text);
    if (rc != OK)
        return rc;
    json_t *data = json_read(text.data, text.len);
    reply_lease_duration(req, refresh_seconds(req, data));
    json_decref(data);
    reply_data_text(req, &text);
    return OK;
}

static int v1_exists(struct request *req, bool *ret_exists)
{
    json_t *data = NULL;
    int rc = mount_get(req, storage_path(req), &data);
    json_decref(data);
    *ret_exists = rc == OK;
    return rc == ERR_NOTFOUND ? OK : rc;
}

static int v1_write(struct request *req)
{
    if (json_object_size(request_data(req)) == 0)
        return fail(req, ERR_INVALID, "missing data fields");
    return kv_event_if_ok(req, mount_put(req, storage_path(req), request_data(req)), KV_EVENT_V1_WRITE);
}

static int v1_delete(struct request *req)
{
    return kv_event_if_ok(req, mount_delete(req, storage_path(req)), KV_EVENT_V1_DELETE);
}

static int v1_list(struct request *req)
{
    return reply_list(req, storage_path(req));
}

static int v1_scan(struct request *req)
{
    return kv_scan_reply(req, storage_path(req));
}

static int v1_write_nowhere(struct request *req)
{
    return fail(req, ERR_INVALID, "missing path");
}

static int v1_read_nowhere(struct request *req)
{
    (void)req;
    return ERR_NOTFOUND;
}

static const struct field secret_fields[] = {
    {"path", FIELD_STRING, "Path of the secret."},
    {0},
};

const struct route kv_v1_routes[] = {
    {"", OP_LIST, v1_list, 0, "List the keys.", kv_list_fields, NULL},
    {"", OP_SCAN, v1_scan, ROUTE_BLOCKS, "List all keys, including those in subdirectories.", kv_list_fields, NULL},
    {"", OP_READ, v1_read_nowhere, 0, NULL, NULL, NULL},
    {"", OP_UPDATE, v1_write_nowhere, 0, NULL, NULL, NULL},
    {"*path", OP_LIST, v1_list, 0, "List the keys in a directory.", kv_list_fields, NULL},
    {"*path", OP_SCAN, v1_scan, ROUTE_BLOCKS, "List all keys in a directory and its subdirectories.", kv_list_fields,
     NULL},
    {"*path", OP_READ, v1_read, 0, "Read a secret.", secret_fields, NULL},
    {"*path", OP_UPDATE, v1_write, 0, "Write a secret.", NULL, v1_exists,
     .loss = "What is stored there now is overwritten."},
    {"*path", OP_DELETE, v1_delete, 0, "Delete a secret.", NULL, NULL},
    {0},
};
