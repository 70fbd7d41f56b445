/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kv_metadata.c — what is known of a key besides its versions.
 */
#include <string.h>

#include "base/buf.h"
#include "base/json.h"
#include "core/engine/approved.h"
#include "core/engine/field.h"
#include "core/engine/request.h"
#include "core/engine/warning_header.h"
#include "secrets/kv/kv_private.h"

/* Of each there may be some kilobytes. */
#define SCAN_DETAILED_MAX 10000

#define CUSTOM_KEYS_MAX  64
#define CUSTOM_KEY_MAX   128
#define CUSTOM_VALUE_MAX 512

/* ---- Reading ---- */

static json_t *describe(const struct kv_key *key)
{
    json_t *data = json_object(), *custom = kv_key_custom(key);
    kv_limits_describe(data, &key->limits);
    json_object_set_new(data, "versions", kv_key_describe_versions(key));
    json_object_set_new(data, "current_version", json_integer(key->current));
    json_object_set_new(data, "oldest_version", json_integer(key->oldest));
    json_object_set_new(data, "created_time", kv_time(key->created_ns));
    json_object_set_new(data, "updated_time", kv_time(key->updated_ns));
    json_object_set_new(data, "current_metadata_version", json_integer(key->metadata_version));
    json_object_set_new(data, "custom_metadata", custom != NULL ? custom : json_null());
    return data;
}

/* Detailed lists name nobody: they need only `list`, which policies grant more widely than `read`. */
int kv_metadata_read(struct request *req)
{
    struct kv_key key;
    int rc = kv_key_load(req, &key);
    if (rc != OK)
        return rc;
    json_t *data = describe(&key);
    kv_key_describe_attributions(req, &key, json_object_get(data, "versions"));
    if (request_prefers_body(req))
        kv_attribution_add_names(req, json_object_get(data, "versions"));
    reply_data(req, data);
    return OK;
}

static const char *dir_of(struct request *req)
{
    const char *path = capture(req, "path");
    return arena_printf(&req->arena, "meta/%s", path != NULL ? path : "");
}

int kv_metadata_list(struct request *req)
{
    return reply_list(req, dir_of(req));
}

int kv_metadata_scan(struct request *req)
{
    return kv_scan_reply(req, dir_of(req));
}

/* Those who have approved the list may have been able to approve this path too. */
static int is_withheld(struct request *req, enum operation operation, const char *path, bool *ret_is_withheld)
{
    bool is_forbidden = false, is_approved = false;
    int rc = request_is_forbidden(req, operation, path, &is_forbidden);
    if (rc == OK && is_forbidden)
        rc = request_approval_covers(req, operation, path, NULL, &is_approved);
    *ret_is_withheld = is_forbidden && !is_approved;
    return rc;
}

/* A list of a folder must not show the metadata that a rule keeps from the caller. */
static int is_hidden(struct request *req, struct arena *arena, const char *key, bool *ret_is_hidden)
{
    int rc = is_withheld(req, OP_READ, arena_join(arena, "metadata/", key, NULL), ret_is_hidden);
    if (rc != OK || *ret_is_hidden)
        return rc;
    return is_withheld(req, req->operation, arena_join(arena, "detailed-metadata/", key, NULL), ret_is_hidden);
}

static int find_info(struct request *req, const char *name, json_t **ret_info)
{
    const char *dir = capture(req, "path");
    struct arena arena; /* a list may have very many keys */
    struct kv_key key;
    bool is_bare = name[strlen(name) - 1] == '/'; /* of a directory nothing is known */
    arena_init(&arena);
    const char *path = arena_join(&arena, dir != NULL ? dir : "", name, NULL);
    int rc = is_bare ? OK : is_hidden(req, &arena, path, &is_bare);
    if (rc == OK && !is_bare)
        rc = kv_key_load_at(req, arena_join(&arena, "meta/", path, NULL), &arena, &key);
    if (rc == OK)
        *ret_info = is_bare ? json_object() : describe(&key);
    arena_close(&arena);
    return rc;
}

static int keep_list_filter(struct request *req)
{
    const char *dir = capture(req, "path");
    return request_lists_names_of(req, arena_join(&req->arena, "metadata/", dir != NULL ? dir : "", NULL));
}

int kv_metadata_list_detailed(struct request *req)
{
    int rc = keep_list_filter(req);
    if (rc == OK)
        rc = mount_names(req, dir_of(req), request_names(req));
    return rc == OK ? reply_names(req, find_info) : rc;
}

int kv_metadata_scan_detailed(struct request *req)
{
    json_t *keys, *key, *one, *info = json_object();
    size_t i;
    request_own(req, info);
    int rc = keep_list_filter(req);
    if (rc != OK || (rc = kv_scan(req, dir_of(req), SCAN_DETAILED_MAX, &keys)) != OK)
        return rc;
    json_array_foreach(keys, i, key)
    {
        rc = find_info(req, json_string_value(key), &one);
        if (rc != OK)
            break;
        json_object_set_new(info, json_string_value(key), one);
    }
    if (rc == OK)
        reply_data(req, i > 0 ? json_pack("{s:O, s:O}", "keys", keys, "key_info", info) : json_object());
    return rc;
}

/* ---- Texts that the key carries ---- */

struct complaints {
    struct buf text;
    int n;
};

static void complain(struct complaints *complaints, const char *what, const char *name, const char *rest)
{
    buf_printf(&complaints->text, "\t* custom_metadata validation failed: %s%s%s\n", what, name, rest);
    complaints->n++;
}

static bool is_printable(const char *text)
{
    for (; *text != '\0'; text++)
        if ((unsigned char)*text < ' ' || *text == 0x7f)
            return false;
    return true;
}

static void check_pair(struct request *req, struct complaints *complaints, const char *name, const char *value)
{
    size_t name_len = strlen(name), value_len = strlen(value);
    if (name_len == 0 || name_len > CUSTOM_KEY_MAX)
        complain(complaints, "length of key \"", name,
                 arena_printf(&req->arena, "\" is %zu but must be 0 < len(key) <= %d", name_len, CUSTOM_KEY_MAX));
    if (value_len == 0 || value_len > CUSTOM_VALUE_MAX)
        complain(complaints, "length of value for key \"", name,
                 arena_printf(&req->arena, "\" is %zu but must be 0 < len(value) <= %d", value_len, CUSTOM_VALUE_MAX));
    if (!is_printable(name))
        complain(complaints, "a key", "", " contains unprintable characters");
    if (!is_printable(value))
        complain(complaints, "value for key \"", is_printable(name) ? name : "", "\" contains unprintable characters");
}

static int check_custom(struct request *req, const json_t *custom)
{
    struct complaints complaints = {.text = BUF_INIT};
    const char *name;
    json_t *value;
    size_t n = json_object_size(custom);
    if (n > CUSTOM_KEYS_MAX) {
        complain(&complaints, "payload must contain at most 64 keys, provided ", "",
                 arena_printf(&req->arena, "%zu", n));
    } else {
        json_object_foreach((json_t *)custom, name, value)
            check_pair(req, &complaints, name, json_string_value(value));
    }
    int rc = complaints.n == 0 ? OK
                               : fail(req, ERR_INVALID, "%d error%s occurred:\n%s\n", complaints.n,
                                      complaints.n == 1 ? "" : "s", buf_str(&complaints.text));
    buf_close(&complaints.text);
    return rc;
}

/* Changes custom by what was given; null takes away. ERR_INVALID. */
static int merge_custom(struct request *req, json_t *custom, json_t *given)
{
    const char *name;
    json_t *value;
    json_object_foreach(given, name, value)
    {
        json_t *text = json_is_null(value) ? NULL : field_to_text(value);
        if (text == NULL && !json_is_null(value))
            return fail(req, ERR_INVALID, "custom_metadata validation failed: a value is not a string");
        if (text != NULL)
            json_object_set_new(custom, name, text);
        else
            json_object_del(custom, name);
    }
    return check_custom(req, custom);
}

/* is_patch: what is there already stays unless it is named. */
static int take_custom(struct request *req, struct kv_key *key, bool is_patch)
{
    json_t *sent = json_object_get(request_data(req), "custom_metadata");
    if (sent == NULL)
        return OK;
    if (json_is_null(sent)) {
        key->custom = NULL;
        return OK;
    }
    sent = must_have(field_to_map(sent)); /* unlike the converted field, it has numbers as they were written */
    request_own(req, sent);
    json_t *custom = is_patch && key->custom != NULL ? kv_key_custom(key) : json_object();
    int rc = merge_custom(req, custom, sent);
    kv_key_set_custom(key, custom);
    json_decref(custom);
    return rc;
}

/* ---- Writing ---- */

static int check_metadata_cas(struct request *req, const struct kv_key *key, const struct kv_limits *config)
{
    int64_t current = key->metadata_version;
    bool is_new = key->current == 0 && current == 0;
    if (!field_given(req, "metadata_cas")) {
        if (config->metadata_cas_required || key->limits.metadata_cas_required)
            return fail(req, ERR_INVALID, "metadata check-and-set parameter required for this call");
        return OK;
    }
    int64_t cas = field_int(req, "metadata_cas", 0);
    if (is_new && cas != 0)
        return fail(req, ERR_INVALID, "metadata_cas must be 0 when creating new metadata");
    if (cas != current)
        return fail(req, ERR_INVALID, "metadata check-and-set parameter does not match the current version");
    return OK;
}

static bool changes_something(struct request *req)
{
    static const char *const names[] = {"max_versions", "cas_required", "delete_version_after",
                                        "metadata_cas_required"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (field_given(req, names[i]))
            return true;
    return json_object_get(request_data(req), "custom_metadata") != NULL; /* null takes them all away */
}

static void warn_of_mandate(struct request *req, const char *name, bool is_mandated)
{
    if (!is_mandated || field_bool(req, name, true))
        return;
    reply_data(req, NULL);
    reply_warn(req, "\"%s\" set to false, but is mandated by backend config. This value will be ignored.", name);
}

/* Metadata that is written back as it was read, with all its limits, must not begin to destroy versions. */
static bool sets_max_versions(struct request *req, const struct kv_key *key)
{
    bool has_all_limits = field_given(req, "cas_required") && field_given(req, "metadata_cas_required") &&
                          field_given(req, "delete_version_after");
    return field_given(req, "max_versions") &&
           !(has_all_limits && field_int(req, "max_versions", 0) == key->limits.max_versions);
}

static int change_key(struct request *req, struct kv_key *key, bool is_patch)
{
    struct kv_limits config, limits = key->limits;
    int rc = kv_config_load(req, &config);
    if (rc != OK)
        return rc;
    rc = kv_limits_take_fields(req, &limits);
    if (rc == OK)
        rc = take_custom(req, key, is_patch);
    if (rc == OK)
        rc = check_metadata_cas(req, key, &config);
    if (rc != OK)
        return rc;
    warn_of_mandate(req, "cas_required", config.cas_required);
    warn_of_mandate(req, "metadata_cas_required", config.metadata_cas_required);
    key->is_limit_strict |= sets_max_versions(req, key);
    key->limits = limits;
    key->updated_ns = request_time_ns(req);
    key->metadata_version++;
    return kv_event_if_ok(req, kv_key_save(req, key), is_patch ? KV_EVENT_METADATA_PATCH : KV_EVENT_METADATA_WRITE);
}

int kv_metadata_write(struct request *req)
{
    struct kv_key key;
    if (!changes_something(req))
        return OK;
    int rc = kv_key_load_or_make(req, &key);
    return rc == OK ? change_key(req, &key, false) : rc;
}

int kv_metadata_patch(struct request *req)
{
    struct kv_key key;
    int rc = kv_key_load(req, &key);
    if (rc != OK || !changes_something(req))
        return rc;
    return change_key(req, &key, true);
}

int kv_key_erase(struct request *req, const struct kv_key *key)
{
    int rc = kv_cancel_deletion_event(req, key);
    for (size_t i = 0; i < key->n_versions && rc == OK; i++)
        rc = kv_version_erase(req, key, key->versions[i].number);
    return rc == OK ? mount_delete(req, arena_printf(&req->arena, "meta/%s", capture(req, "path"))) : rc;
}

int kv_metadata_delete(struct request *req)
{
    struct kv_key key;
    int rc = kv_key_load(req, &key);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    return kv_event_if_ok(req, kv_key_erase(req, &key), KV_EVENT_METADATA_DELETE);
}
