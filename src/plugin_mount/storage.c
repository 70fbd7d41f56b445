/* SPDX-License-Identifier: Apache-2.0 */
/*
 * storage.c — pb.Storage: a plugin's entries are the records "plugin/<escaped key>" of its mount, each a string in
 * base64. The directory keeps the plugin away from what the core stores with a mount, such as lockouts.
 *
 * A write returns only after it is committed, because plugins store a write-ahead log entry before they act, and rely
 * on it being durable.
 */
#include <stdlib.h>
#include <string.h>

#include "base/encoding.h"
#include "plugin_mount/message.h"
#include "plugin_mount/services.h"
#include "storage/txn/names.h"
#include "storage/txn/txn.h"

#define VALUE_MAX (1 << 20) /* the same as Vault's max_entry_size */

static int path_of(struct request *req, const void *key, size_t len, const char **ret_path)
{
    if (len > TXN_PATH_MAX || memchr(key, '\0', len) != NULL)
        return fail(req, ERR_INVALID, "a key has at most %d bytes, and no NUL", TXN_PATH_MAX);
    *ret_path = arena_join(&req->arena, "plugin/", message_escape_key(&req->arena, key, len), NULL);
    return OK;
}

/* ---- Reading ---- */

static int put_entry(struct request *req, struct protobuf_field key, struct buf *record, struct buf *reply)
{
    size_t len;
    if (record->len < 2 || record->data[0] != '"')
        return ERR_CORRUPT;
    record->data[record->len - 1] = '\0';
    const unsigned char *value = base64_bytes(&req->arena, (const char *)record->data + 1, &len);
    if (value == NULL)
        return ERR_CORRUPT;
    size_t start = protobuf_begin(reply, 1);
    protobuf_put_bytes(reply, 1, key.data, key.len);
    protobuf_put_bytes(reply, 2, value, len);
    protobuf_end(reply, start);
    return OK;
}

int storage_get(struct request *req, void *arg)
{
    const struct service_call *call = arg;
    struct protobuf_field key = service_arg(call, 1);
    struct buf record = BUF_INIT;
    const char *path = NULL;
    int rc = path_of(req, key.data, key.len, &path);
    if (rc == OK)
        rc = mount_get_text(req, path, &record);
    if (rc == OK)
        rc = put_entry(req, key, &record, call->reply);
    buf_close(&record);
    return rc == ERR_NOTFOUND ? OK : rc;
}

/* For each stored name that begins with the stem, adds the unescaped remainder. */
static void add_unescaped(struct names *names, const struct names *stored, const char *stem)
{
    struct buf name = BUF_INIT;
    for (size_t i = 0; i < names_count(stored); i++) {
        buf_clear(&name);
        message_unescape_name(&name, names_at(stored, i));
        if (strncmp(buf_str(&name), stem, strlen(stem)) == 0)
            names_add(names, buf_str(&name) + strlen(stem));
    }
    buf_close(&name);
}

/* A prefix need not end in a slash. The order is that of the plugin's keys, not of the escaped ones. */
static int collect_keys(struct request *req, struct protobuf_field given, struct names *names)
{
    const char *prefix = arena_strndup(&req->arena, (const char *)given.data, given.len), *slash = strrchr(prefix, '/');
    const char *dir = "plugin";
    int rc = slash != NULL ? path_of(req, prefix, (size_t)(slash - prefix), &dir) : OK;
    struct names *stored = names_new(NULL, 0);
    if (rc == OK)
        rc = mount_names(req, dir, stored);
    names_sort(stored);
    add_unescaped(names, stored, slash != NULL ? slash + 1 : prefix);
    names_free(stored);
    names_sort(names);
    return rc;
}

static int list_keys(struct request *req, const struct service_call *call, const char *after, size_t limit)
{
    struct names *names = names_new(after, limit);
    int rc = collect_keys(req, service_arg(call, 1), names);
    for (size_t i = 0; rc == OK && i < names_count(names); i++)
        protobuf_put_string(call->reply, 1, names_at(names, i));
    names_free(names);
    return rc;
}

int storage_list(struct request *req, void *arg)
{
    return list_keys(req, arg, NULL, 0);
}

int storage_list_page(struct request *req, void *arg)
{
    struct protobuf_field after = service_arg(arg, 2);
    int32_t limit = (int32_t)service_arg(arg, 3).value;
    return list_keys(req, arg, after.len > 0 ? arena_strndup(&req->arena, (const char *)after.data, after.len) : NULL,
                     limit > 0 ? (size_t)limit : 0);
}

/* ---- Writing ---- */

int storage_write(struct request *req, const void *key, size_t key_len, const void *value, size_t len)
{
    const char *path = NULL;
    int rc = path_of(req, key, key_len, &path);
    if (rc != OK)
        return rc;
    struct buf record = BUF_INIT;
    buf_reserve(&record, BASE64_SIZE(len) + 2);
    buf_put_u8(&record, '"');
    base64_encode(value, len, (char *)record.data + 1);
    record.len += BASE64_SIZE(len) - 1;
    buf_put_u8(&record, '"');
    rc = mount_put_text(req, path, &record);
    buf_close(&record);
    return rc;
}

/*
 * Makes a plugin's write subject to disk limits and quotas, like a client's write. The exception is a mount that is
 * being disabled or moved (is_tainted): quotas must not block its revocations, and no write may leave records behind.
 */
static void begin_write(struct request *req)
{
    req->is_internal = false;
    req->has_committed = req->mount->is_tainted;
    req->path = req->mount->path;
}

int storage_put(struct request *req, void *arg)
{
    struct protobuf_field given = service_arg(arg, 1);
    const struct service_call entry = {.args = given.data, .len = given.len};
    struct protobuf_field key = service_arg(&entry, 1), value = service_arg(&entry, 2);
    if (value.len > VALUE_MAX)
        return fail(req, ERR_TOO_LARGE, "put failed due to value being too large; got %zu bytes, max: %d bytes",
                    value.len, VALUE_MAX);
    begin_write(req);
    int rc = storage_write(req, key.data, key.len, value.data, value.len);
    return rc == OK ? request_commit(req) : rc;
}

int storage_delete(struct request *req, void *arg)
{
    struct protobuf_field key = service_arg(arg, 1);
    const char *path = NULL;
    begin_write(req);
    int rc = path_of(req, key.data, key.len, &path);
    if (rc == OK)
        rc = mount_delete(req, path);
    return rc == OK ? request_commit(req) : rc;
}
