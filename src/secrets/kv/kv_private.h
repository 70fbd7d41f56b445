/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kv_private.h — what the files of this engine share.
 *
 * Version 2 keeps, below the mount:
 *   config               the mount's limits
 *   meta/<path>          a key: its versions, its limits, and an id of its own
 *   ver/<id>/<number>    {"data": …}: what a version holds
 * so that a read costs two records, and the data of old versions none. Version 1 keeps v1/<path>.
 */
#ifndef COFFER_SECRETS_KV_KV_PRIVATE_H
#define COFFER_SECRETS_KV_KV_PRIVATE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/engine/engine.h"
#include "secrets/kv/kv_record.h"

#define KV_VERSIONS_DEFAULT 10
#define KV_VERSIONS_MAX     10000

extern const struct route kv_v1_routes[];
extern const struct route kv_v2_routes[];
extern const struct route kv_upgrading_routes[];
extern const struct field kv_list_fields[];

/* Converts some of what version 1 has left: engine.h. */
int kv_upgrade(struct request *req, bool *ret_more);
/* Fails as every request does meanwhile. */
int kv_refuse_upgrading(struct request *req);
extern const struct importer kv_importer;

bool kv_is_versioned(const struct mount *mount);
/* The engine's move(). */
int kv_move(struct request *req, const struct mount_path *from, const struct mount_path *to);

/*
 * The keys below a directory of the storage, however deep; an empty array when there are none. It belongs to the
 * request. With `after` or `limit`, only that page, sorted. ERR_INVALID, said, when that takes more than max names.
 */
int kv_scan(struct request *req, const char *root, size_t max, json_t **ret_keys) MUST_CHECK;
/* Answers with them. */
int kv_scan_reply(struct request *req, const char *root);

/* Whether a path can only be listed: there is no secret of that name. */
bool kv_path_is_dir(const char *path);

/* ---- The mount's limits (kv_config.c); a key has such ones too ---- */

int kv_config_load(struct request *req, struct kv_limits *ret_config) MUST_CHECK;
int kv_config_read(struct request *req);
int kv_config_write(struct request *req);
void kv_limits_write(json_t *record, const struct kv_limits *limits);
/* Adds them to an answer. */
void kv_limits_describe(json_t *data, const struct kv_limits *limits);
/* Takes over what the caller gave. ERR_INVALID. */
int kv_limits_take_fields(struct request *req, struct kv_limits *limits) MUST_CHECK;

/* ---- A key (kv_key.c) ---- */

/* The key that the path names. ERR_NOTFOUND without a sentence. */
int kv_key_load(struct request *req, struct kv_key *ret_key) MUST_CHECK;
/* The same by the path of its record, into an arena of the caller's. */
int kv_key_load_at(struct request *req, const char *path, struct arena *arena, struct kv_key *ret_key) MUST_CHECK;
/* Random; owned by the request. */
const char *kv_key_new_id(struct request *req);
/* The key that the path names, or a new one without versions. */
int kv_key_load_or_make(struct request *req, struct kv_key *ret_key) MUST_CHECK;
int kv_key_save(struct request *req, const struct kv_key *key) MUST_CHECK;
/* Stores only its record, at this path. The caller must schedule the deletion event. */
int kv_key_put(struct request *req, const char *path, const struct kv_key *key) MUST_CHECK;
int kv_key_exists(struct request *req, bool *ret_exists);
/* The custom metadata: a new reference, or NULL if there is none. */
json_t *kv_key_custom(const struct kv_key *key);
void kv_key_set_custom(struct kv_key *key, const json_t *custom);
/* Writes Vault's metadata of a version. */
void kv_key_put_version(struct buf *out, const struct kv_key *key, const struct kv_version *version);
/* "1": {created_time, deletion_time, destroyed}, …: a new reference. */
json_t *kv_key_describe_versions(const struct kv_key *key);
/* Adds created_by and deleted_by to each of those. */
void kv_key_describe_attributions(struct request *req, const struct kv_key *key, json_t *versions);
/* When a version that is made or undeleted now ends by itself; 0: never. */
int64_t kv_key_deletion_ns(const struct kv_key *key, const struct kv_limits *config, int64_t now_ns);
bool kv_version_is_gone(const struct request *req, const struct kv_version *version);
/* RFC 3339, "" for 0: a new reference. */
json_t *kv_time(int64_t wall_ns);

/* ---- What a version holds ---- */

int kv_version_load(struct request *req, const struct kv_key *key, int64_t number, json_t **ret_data) MUST_CHECK;
/* Appends {"data": …}, as it is stored and as it is answered. */
int kv_version_text(struct request *req, const struct kv_key *key, int64_t number, struct buf *ret_text) MUST_CHECK;
/* Stores such a text. */
int kv_version_put_text(struct request *req, const struct kv_key *key, int64_t number,
                        const struct buf *text) MUST_CHECK;
/* Adds a version to the key, drops those that are too many, and writes all of it. */
int kv_version_add(struct request *req, struct kv_key *key, const struct kv_limits *config, const json_t *data,
                   struct kv_version *ret_version) MUST_CHECK;
int kv_version_erase(struct request *req, const struct kv_key *key, int64_t number) MUST_CHECK;

/* Deletes the key that the path names, with all its versions. */
int kv_key_erase(struct request *req, const struct kv_key *key) MUST_CHECK;

/* ---- Who created or deleted a version (kv_attribution.c) ---- */

/* As the record has it; owned by the request. NULL if there is no caller. */
const char *kv_attribution_of_caller(struct request *req);
/* The same for Vault's {"actor", "operation", "entity_id"}, which may be NULL. */
const char *kv_attribution_of_import(struct request *req, const json_t *source);
/* In Vault's shape; a new reference. JSON's null for NULL, or if the caller may not learn the name. */
json_t *kv_attribution_describe(struct request *req, const char *attribution);
/* Adds "person_name" to the attributions of described versions, where the caller may learn it. */
void kv_attribution_add_names(struct request *req, json_t *versions);

/* ---- Events (kv_event.c) ---- */

enum kv_event {
    KV_EVENT_V1_WRITE,
    KV_EVENT_V1_DELETE,
    KV_EVENT_DATA_WRITE,
    KV_EVENT_DATA_PATCH,
    KV_EVENT_DATA_DELETE,
    KV_EVENT_DELETE,
    KV_EVENT_UNDELETE,
    KV_EVENT_DESTROY,
    KV_EVENT_METADATA_WRITE,
    KV_EVENT_METADATA_PATCH,
    KV_EVENT_METADATA_DELETE,
    KV_EVENT_CONFIG_WRITE,
};

/* The event for when delete_version_after deletes the current version. The first also cancels an outdated one. */
int kv_schedule_deletion_event(struct request *req, const struct kv_key *key) MUST_CHECK;
int kv_cancel_deletion_event(struct request *req, const struct kv_key *key) MUST_CHECK;
extern const struct event_backfill kv_event_backfill;
/* If rc is OK, adds the event for the key that the path names. Returns rc. */
int kv_event_if_ok(struct request *req, int rc, enum kv_event event) MUST_CHECK;
/* The same for an event that tells the key's versions. */
int kv_versions_event_if_ok(struct request *req, int rc, enum kv_event event, const struct kv_key *key) MUST_CHECK;

/* ---- Handlers ---- */

int kv_data_read(struct request *req);
int kv_data_write(struct request *req);
int kv_data_patch(struct request *req);
int kv_data_delete(struct request *req);
int kv_subkeys_read(struct request *req);
int kv_versions_delete(struct request *req);
int kv_versions_undelete(struct request *req);
int kv_versions_destroy(struct request *req);
int kv_metadata_read(struct request *req);
int kv_metadata_write(struct request *req);
int kv_metadata_patch(struct request *req);
int kv_metadata_delete(struct request *req);
int kv_metadata_list(struct request *req);
int kv_metadata_list_detailed(struct request *req);
int kv_metadata_scan(struct request *req);
int kv_metadata_scan_detailed(struct request *req);

#endif
