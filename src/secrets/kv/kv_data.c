/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kv_data.c — reading, writing and deleting versions.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "base/json_text.h"
#include "core/engine/request.h"
#include "secrets/kv/kv_private.h"

/* ---- Reading ---- */

struct seen {
    struct kv_key key;
    const struct kv_version *version;
    bool is_gone;
};

/* The version that was asked for; one that is deleted or destroyed is told of with 404. ERR_NOTFOUND when it never was,
 * or was pruned. */
static int see_version(struct request *req, struct seen *ret)
{
    int64_t number = field_int(req, "version", 0);
    int rc = kv_key_load(req, &ret->key);
    if (rc != OK)
        return rc;
    ret->version = kv_key_version(&ret->key, number > 0 ? number : ret->key.current);
    if (ret->version == NULL)
        return ERR_NOTFOUND;
    ret->is_gone = kv_version_is_gone(req, ret->version);
    if (ret->is_gone)
        reply_status(req, 404);
    return OK;
}

/* Answers with the text of an object, to which the version's metadata is added. */
static void reply_with_metadata(struct request *req, const struct seen *seen, struct buf *text)
{
    text->len--; /* its last brace */
    json_put_name(text, "metadata");
    kv_key_put_version(text, &seen->key, seen->version);
    buf_puts(text, "}");
    reply_data_text(req, text);
}

int kv_data_read(struct request *req)
{
    struct seen seen;
    struct buf text = BUF_INIT;
    int rc = see_version(req, &seen);
    if (rc == OK && seen.is_gone)
        buf_puts(&text, "{\"data\":null}");
    else if (rc == OK)
        rc = kv_version_text(req, &seen.key, seen.version->number, &text);
    if (rc == OK)
        reply_with_metadata(req, &seen, &text);
    buf_close(&text);
    return rc;
}

/* The same tree without its leaves. depth counts the levels that are left; below 1: all. */
static json_t *keys_of(const json_t *data, int64_t depth)
{
    if (!json_is_object(data) || json_object_size(data) == 0)
        return json_null();
    json_t *keys = json_object(), *value;
    const char *name;
    json_object_foreach((json_t *)data, name, value)
        json_object_set_new_nocheck(keys, name, depth == 1 ? json_null() : keys_of(value, depth - 1));
    return keys;
}

int kv_subkeys_read(struct request *req)
{
    int64_t depth = field_int(req, "depth", 0);
    struct seen seen;
    json_t *data = NULL;
    int rc = see_version(req, &seen);
    if (rc == OK && !seen.is_gone)
        rc = kv_version_load(req, &seen.key, seen.version->number, &data);
    if (rc != OK)
        return rc;
    bool is_empty = json_is_object(data) && json_object_size(data) == 0;
    /* A depth below 0 is as little as there is. */
    json_t *keys = is_empty ? json_object() : keys_of(data, depth < 0 ? 1 : depth);
    struct buf text = BUF_INIT;
    buf_puts(&text, "{");
    json_add(&text, "subkeys", keys);
    buf_puts(&text, "}");
    reply_with_metadata(req, &seen, &text);
    json_decref(keys);
    json_decref(data);
    return OK;
}

/* ---- Writing ---- */

/* What options.cas says: a number, or text that is one; null and "" are 0. */
static bool read_cas(const json_t *value, int64_t *ret_cas)
{
    const char *text = json_string_value(value);
    char *end = NULL;
    errno = 0;
    *ret_cas = text != NULL ? strtoll(text, &end, 10) : json_integer_value(value);
    if (text != NULL)
        return *end == '\0' && errno == 0;
    return json_is_integer(value) || json_is_null(value);
}

static int check_cas(struct request *req, const struct kv_key *key, const struct kv_limits *config)
{
    const json_t *value = json_object_get(field_json(req, "options"), "cas");
    int64_t cas;
    if (value == NULL && (config->cas_required || key->limits.cas_required))
        return fail(req, ERR_INVALID, "check-and-set parameter required for this call");
    if (value == NULL)
        return OK;
    if (!read_cas(value, &cas))
        return fail(req, ERR_INVALID, "error parsing check-and-set parameter");
    if (cas != key->current)
        return fail(req, ERR_INVALID, "check-and-set parameter did not match the current version");
    return OK;
}

static void reply_version(struct request *req, const struct kv_key *key, const struct kv_version *version)
{
    struct buf text = BUF_INIT;
    kv_key_put_version(&text, key, version);
    reply_data_text(req, &text);
}

static int add_and_reply(struct request *req, struct kv_key *key, const struct kv_limits *config, json_t *data)
{
    struct kv_version version;
    int rc = kv_version_add(req, key, config, data, &version);
    if (rc == OK)
        reply_version(req, key, &version);
    return kv_versions_event_if_ok(req, rc, req->operation == OP_PATCH ? KV_EVENT_DATA_PATCH : KV_EVENT_DATA_WRITE,
                                   key);
}

/* `null` counts as given here: it is stored as it is. */
static int given_data(struct request *req, json_t **ret_data)
{
    json_t *data = field_json(req, "data"), *sent = json_object_get(request_data(req), "data");
    if (sent == NULL)
        return fail(req, ERR_INVALID, "no data provided");
    *ret_data = data != NULL ? data : sent;
    return OK;
}

int kv_data_write(struct request *req)
{
    struct kv_limits config;
    struct kv_key key;
    json_t *data;
    int rc = given_data(req, &data);
    if (rc == OK)
        rc = kv_config_load(req, &config);
    if (rc == OK)
        rc = kv_key_load_or_make(req, &key);
    if (rc == OK)
        rc = check_cas(req, &key, &config);
    return rc == OK ? add_and_reply(req, &key, &config, data) : rc;
}

/* RFC 7396: takes over the first, borrows the second; returns the outcome. */
static json_t *merge_patch(json_t *target, json_t *patch)
{
    const char *name;
    json_t *value;
    if (!json_is_object(patch)) {
        json_decref(target);
        return json_incref(patch);
    }
    json_t *merged = json_is_object(target) ? json_copy(target) : json_object();
    json_decref(target);
    json_object_foreach(patch, name, value)
    {
        if (json_is_null(value))
            json_object_del(merged, name);
        else
            json_object_set_new_nocheck(merged, name, merge_patch(json_incref(json_object_get(merged, name)), value));
    }
    return merged;
}

static int patch_version(struct request *req, struct kv_key *key, const struct kv_version *version,
                         const struct kv_limits *config, json_t *patch)
{
    json_t *data;
    int rc = kv_version_load(req, key, version->number, &data);
    if (rc != OK)
        return rc;
    data = merge_patch(data, patch);
    request_own(req, data);
    return add_and_reply(req, key, config, data);
}

int kv_data_patch(struct request *req)
{
    struct kv_limits config;
    const struct kv_version *version = NULL;
    struct kv_key key;
    json_t *patch;
    int rc = given_data(req, &patch);
    if (rc == OK)
        rc = kv_config_load(req, &config);
    if (rc == OK)
        rc = kv_key_load(req, &key);
    if (rc == OK && (version = kv_key_version(&key, key.current)) == NULL)
        rc = ERR_NOTFOUND;
    if (rc == OK)
        rc = check_cas(req, &key, &config);
    if (rc != OK)
        return rc;
    if (!kv_version_is_gone(req, version))
        return patch_version(req, &key, version, &config, patch);
    reply_version(req, &key, version);
    reply_status(req, 404);
    return OK;
}

/* ---- Deleting ---- */

typedef int version_change(struct request *req, const struct kv_key *key, struct kv_version *version,
                           const struct kv_limits *config);

static int mark_deleted(struct request *req, const struct kv_key *key, struct kv_version *version,
                        const struct kv_limits *config)
{
    (void)key, (void)config;
    if (kv_version_is_gone(req, version))
        return OK;
    version->deleted_ns = request_time_ns(req);
    version->deleted_by = kv_attribution_of_caller(req);
    return OK;
}

static int mark_undeleted(struct request *req, const struct kv_key *key, struct kv_version *version,
                          const struct kv_limits *config)
{
    if (version->is_destroyed)
        return OK;
    version->deleted_ns = kv_key_deletion_ns(key, config, request_time_ns(req));
    version->deleted_by = NULL;
    return OK;
}

static int mark_destroyed(struct request *req, const struct kv_key *key, struct kv_version *version,
                          const struct kv_limits *config)
{
    (void)config;
    version->is_destroyed = true;
    return kv_version_erase(req, key, version->number);
}

/* A key, or version, that is not there is no error. */
static int change_versions(struct request *req, const json_t *numbers, version_change *change, enum kv_event event)
{
    struct kv_limits config;
    struct kv_key key;
    int rc = kv_config_load(req, &config);
    if (rc == OK)
        rc = kv_key_load(req, &key);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    for (size_t i = 0; i < json_array_size(numbers) && rc == OK; i++) {
        struct kv_version *version = kv_key_version(&key, json_integer_value(json_array_get(numbers, i)));
        if (version != NULL)
            rc = change(req, &key, version, &config);
    }
    return rc == OK ? kv_versions_event_if_ok(req, kv_key_save(req, &key), event, &key) : rc;
}

static int change_given(struct request *req, const char *complaint, version_change *change, enum kv_event event)
{
    const json_t *numbers = field_json(req, "versions");
    if (json_array_size(numbers) == 0)
        return fail(req, ERR_INVALID, "%s", complaint);
    return change_versions(req, numbers, change, event);
}

int kv_versions_delete(struct request *req)
{
    return change_given(req, "No version number provided", mark_deleted, KV_EVENT_DELETE);
}

int kv_versions_undelete(struct request *req)
{
    return change_given(req, "No version number provided", mark_undeleted, KV_EVENT_UNDELETE);
}

int kv_versions_destroy(struct request *req)
{
    return change_given(req, "no version number provided", mark_destroyed, KV_EVENT_DESTROY);
}

int kv_data_delete(struct request *req)
{
    struct kv_key key;
    int rc = kv_key_load(req, &key);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    const struct kv_version *current = kv_key_version(&key, key.current);
    if (current == NULL || kv_version_is_gone(req, current))
        return OK;
    json_t *numbers = json_pack("[I]", (json_int_t)key.current);
    request_own(req, numbers);
    return change_versions(req, numbers, mark_deleted, KV_EVENT_DATA_DELETE);
}
