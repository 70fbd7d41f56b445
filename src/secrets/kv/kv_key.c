/* SPDX-License-Identifier: Apache-2.0 */
/* kv_key.c — a key in storage, and what its versions hold. */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/json_text.h"
#include "base/secret.h"
#include "base/text.h"
#include "core/engine/request.h"
#include "secrets/kv/kv_private.h"

static const char *key_path(struct request *req)
{
    return arena_join(&req->arena, "meta/", capture(req, "path"), NULL);
}

int kv_key_load_at(struct request *req, const char *path, struct arena *arena, struct kv_key *ret_key)
{
    struct buf text = BUF_INIT;
    int rc = mount_get_text(req, path, &text);
    if (rc == OK && kv_record_read(arena, &text, ret_key) != OK)
        rc = fail(req, ERR_CORRUPT, "cannot read from storage: %s", err_default_text(ERR_CORRUPT));
    buf_close(&text);
    const struct kv_version *current = rc == OK ? kv_key_version(ret_key, ret_key->current) : NULL;
    if (current != NULL)
        ret_key->had_deletion_time = current->deleted_ns != 0;
    return rc;
}

int kv_key_load(struct request *req, struct kv_key *ret_key)
{
    if (kv_path_is_dir(capture(req, "path")))
        return ERR_NOTFOUND;
    return kv_key_load_at(req, key_path(req), &req->arena, ret_key);
}

const char *kv_key_new_id(struct request *req)
{
    char id[25];
    random_base62(id, sizeof id - 1);
    return arena_strdup(&req->arena, id);
}

int kv_key_load_or_make(struct request *req, struct kv_key *ret_key)
{
    int rc = kv_key_load(req, ret_key);
    if (rc != ERR_NOTFOUND)
        return rc;
    int64_t now_ns = request_time_ns(req);
    *ret_key =
        (struct kv_key){.arena = &req->arena, .id = kv_key_new_id(req), .created_ns = now_ns, .updated_ns = now_ns};
    return OK;
}

int kv_key_put(struct request *req, const char *path, const struct kv_key *key)
{
    const struct kv_version *current = kv_key_version(key, key->current);
    struct kv_key stored = *key;
    stored.is_scheduled = current != NULL && current->deleted_ns != 0;
    struct buf text = BUF_INIT;
    buf_reserve(&text, 256 + 64 * key->n_versions);
    kv_record_write(&text, &stored);
    int rc = mount_put_text(req, path, &text);
    buf_close(&text);
    return rc;
}

int kv_key_save(struct request *req, const struct kv_key *key)
{
    int rc = kv_key_put(req, key_path(req), key);
    return rc == OK ? kv_schedule_deletion_event(req, key) : rc;
}

int kv_key_exists(struct request *req, bool *ret_exists)
{
    int rc = kv_path_is_dir(capture(req, "path")) ? ERR_NOTFOUND : mount_has(req, key_path(req));
    *ret_exists = rc == OK;
    return rc == ERR_NOTFOUND ? OK : rc;
}

json_t *kv_key_custom(const struct kv_key *key)
{
    return key->custom != NULL ? json_read(key->custom, strlen(key->custom)) : NULL;
}

void kv_key_set_custom(struct kv_key *key, const json_t *custom)
{
    char *text = json_object_size(custom) > 0 ? json_format(custom) : NULL;
    key->custom = text != NULL ? arena_strdup(key->arena, text) : NULL;
    json_text_free(text);
}

/* ---- Versions ---- */

#define NUMBER_SIZE 21

/* By hand, as each read needs it. */
static const char *text_of(int64_t number, char text[NUMBER_SIZE])
{
    char *at = text + NUMBER_SIZE - 1;
    uint64_t rest = (uint64_t)number; /* one below 0 becomes one that no key has */
    *at = '\0';
    do
        *--at = (char)('0' + rest % 10);
    while ((rest /= 10) != 0);
    return at;
}

json_t *kv_time(int64_t wall_ns)
{
    return wall_ns != 0 ? text_time(wall_ns) : json_string("");
}

static json_t *describe(const struct kv_version *version)
{
    return json_pack("{s:o, s:o, s:b}", "created_time", kv_time(version->created_ns), "deletion_time",
                     kv_time(version->deleted_ns), "destroyed", version->is_destroyed);
}

static void add_time(struct buf *out, const char *name, int64_t wall_ns)
{
    char text[40] = "";
    if (wall_ns != 0)
        clock_format_rfc3339(wall_ns, text, sizeof text);
    json_add_text(out, name, text);
}

void kv_key_put_version(struct buf *out, const struct kv_key *key, const struct kv_version *version)
{
    buf_puts(out, "{");
    add_time(out, "created_time", version->created_ns);
    json_put_name(out, "custom_metadata");
    buf_puts(out, key->custom != NULL ? key->custom : "null");
    add_time(out, "deletion_time", version->deleted_ns);
    json_add_bool(out, "destroyed", version->is_destroyed);
    json_add_int(out, "version", version->number);
    buf_puts(out, "}");
}

json_t *kv_key_describe_versions(const struct kv_key *key)
{
    json_t *data = json_object();
    char text[NUMBER_SIZE];
    for (size_t i = 0; i < key->n_versions; i++)
        json_object_set_new(data, text_of(key->versions[i].number, text), describe(&key->versions[i]));
    return data;
}

void kv_key_describe_attributions(struct request *req, const struct kv_key *key, json_t *versions)
{
    char text[NUMBER_SIZE];
    for (size_t i = 0; i < key->n_versions; i++) {
        json_t *shown = json_object_get(versions, text_of(key->versions[i].number, text));
        json_object_set_new(shown, "created_by", kv_attribution_describe(req, key->versions[i].created_by));
        json_object_set_new(shown, "deleted_by", kv_attribution_describe(req, key->versions[i].deleted_by));
    }
}

bool kv_version_is_gone(const struct request *req, const struct kv_version *version)
{
    return version->is_destroyed || (version->deleted_ns != 0 && version->deleted_ns <= request_time_ns(req));
}

/* The shorter of the mount's and the key's time; either may say never. */
int64_t kv_key_deletion_ns(const struct kv_key *key, const struct kv_limits *config, int64_t now_ns)
{
    int64_t of_key = key->limits.delete_after_s, of_mount = config->delete_after_s;
    if (of_key < 0 || of_mount < 0 || (of_key == 0 && of_mount == 0))
        return 0;
    int64_t seconds = of_key == 0 || (of_mount != 0 && of_mount < of_key) ? of_mount : of_key;
    return clock_later_ns(now_ns, seconds);
}

/* ---- What they hold ---- */

static const char *version_path(struct request *req, const struct kv_key *key, int64_t number)
{
    char text[NUMBER_SIZE];
    return arena_join(&req->arena, "ver/", key->id, "/", text_of(number, text), NULL);
}

static int say_missing(struct request *req, int rc)
{
    return rc == ERR_NOTFOUND ? fail(req, ERR_CORRUPT, "could not find version data") : rc;
}

int kv_version_text(struct request *req, const struct kv_key *key, int64_t number, struct buf *ret_text)
{
    return say_missing(req, mount_get_text(req, version_path(req, key, number), ret_text));
}

int kv_version_load(struct request *req, const struct kv_key *key, int64_t number, json_t **ret_data)
{
    json_t *record;
    int rc = mount_get_exactly(req, version_path(req, key, number), &record);
    if (rc != OK)
        return say_missing(req, rc);
    *ret_data = json_incref(json_object_get(record, "data"));
    json_decref(record);
    return OK;
}

int kv_version_put_text(struct request *req, const struct kv_key *key, int64_t number, const struct buf *text)
{
    return mount_put_text(req, version_path(req, key, number), text);
}

static int save_version(struct request *req, const struct kv_key *key, int64_t number, const json_t *data)
{
    struct buf text = BUF_INIT;
    buf_puts(&text, "{");
    json_add(&text, "data", data);
    buf_puts(&text, "}");
    int rc = kv_version_put_text(req, key, number, &text);
    buf_close(&text);
    return rc;
}

int kv_version_erase(struct request *req, const struct kv_key *key, int64_t number)
{
    return mount_delete(req, version_path(req, key, number));
}

/*
 * How many versions are kept: the key's own number, or else the mount's. OpenBao and some releases keep the larger of
 * the two, so a key that had more than its own number before this write keeps that rule until the number is set again.
 */
static int64_t versions_max(const struct kv_key *key, const struct kv_limits *config)
{
    int64_t own = key->limits.max_versions;
    bool keeps_larger = !key->is_limit_strict && (int64_t)key->n_versions - 1 > own;
    int64_t max = own == 0 || (keeps_larger && config->max_versions > own) ? config->max_versions : own;
    return max > 0 ? max : KV_VERSIONS_DEFAULT;
}

/* Drops, from the newest that is one too many on, what an earlier write has not dropped yet. */
static int prune(struct request *req, struct kv_key *key, const struct kv_limits *config)
{
    int64_t newest = key->current - versions_max(key, config), number = newest;
    int rc = OK;
    if (newest < key->oldest) /* there may be fewer than are allowed now */
        return OK;
    for (; rc == OK && number > 0 && kv_key_version(key, number) != NULL; number--)
        rc = kv_version_erase(req, key, number);
    if (number < newest)
        kv_key_remove_versions(key, kv_key_version(key, number + 1), (size_t)(newest - number));
    key->oldest = newest + 1;
    return rc;
}

/* The new version is written first: then pruning need not look whether the directory has become empty. */
int kv_version_add(struct request *req, struct kv_key *key, const struct kv_limits *config, const json_t *data,
                   struct kv_version *ret_version)
{
    key->updated_ns = request_time_ns(req);
    *ret_version = (struct kv_version){
        .number = ++key->current,
        .created_ns = key->updated_ns,
        .deleted_ns = kv_key_deletion_ns(key, config, key->updated_ns),
        .created_by = kv_attribution_of_caller(req),
    };
    kv_key_set_version(key, ret_version);
    int rc = save_version(req, key, key->current, data);
    if (rc == OK)
        rc = prune(req, key, config);
    return rc == OK ? kv_key_save(req, key) : rc;
}
