/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kv_import.c — imports secrets from OpenBao and Vault.
 *
 * Version 1 stores secrets unchanged under their paths. Version 2 has a directory named after the backend's UUID, with:
 *   metadata/<name>        protobuf: a key's metadata, including its plaintext path; <name> is not needed
 *   versions/<3>/<61>      protobuf: a version's data; the name is SHA-256(salt ‖ path ‖ "|" ‖ number) in hex
 *   config, salt
 */
#include <openssl/evp.h>
#include <string.h>

#include "base/protobuf.h"
#include "base/encoding.h"
#include "base/json.h"
#include "base/secret.h"
#include "import/import.h"
#include "secrets/kv/kv_private.h"
#include "import/fields.h"

#define ODD_FORM   "The record has an unknown format."
#define ODD_ADVICE "Read the secret on the old server, and write it here."

/* ---- The source's protobuf records ---- */

/* Since Vault 1.21. */
static const struct protobuf_row attribution_rows[] = {{1, PROTOBUF_TEXT, "actor", NULL},
                                                       {2, PROTOBUF_TEXT, "operation", NULL},
                                                       {3, PROTOBUF_TEXT, "entity_id", NULL},
                                                       {0}};

static const struct protobuf_row version_rows[] = {{1, PROTOBUF_TIME, "created", NULL},
                                                   {2, PROTOBUF_TIME, "deleted", NULL},
                                                   {3, PROTOBUF_BOOL, "destroyed", NULL},
                                                   {4, PROTOBUF_MESSAGE, "created_by", attribution_rows},
                                                   {5, PROTOBUF_MESSAGE, "deleted_by", attribution_rows},
                                                   {0}};

static const struct protobuf_row key_rows[] = {{1, PROTOBUF_TEXT, "path", NULL},
                                               {2, PROTOBUF_MAP, "versions", version_rows},
                                               {3, PROTOBUF_INT, "current", NULL},
                                               {4, PROTOBUF_INT, "oldest", NULL},
                                               {5, PROTOBUF_TIME, "created", NULL},
                                               {6, PROTOBUF_TIME, "updated", NULL},
                                               {7, PROTOBUF_INT, "max_versions", NULL},
                                               {8, PROTOBUF_BOOL, "cas_required", NULL},
                                               {9, PROTOBUF_TIME, "delete_after", NULL},
                                               {10, PROTOBUF_TEXT_MAP, "custom", NULL},
                                               {400, PROTOBUF_BOOL, "metadata_cas_required", NULL},
                                               {401, PROTOBUF_INT, "metadata_version", NULL},
                                               {0}};

/* The ID by which Vault counts clients, and who last changed the key. */
static const struct import_unused key_fields[] = {{attribution_rows, {4}}, {key_rows, {11}}, {0}};

static const struct protobuf_row config_rows[] = {{1, PROTOBUF_INT, "max_versions", NULL},
                                                  {2, PROTOBUF_BOOL, "cas_required", NULL},
                                                  {3, PROTOBUF_TIME, "delete_after", NULL},
                                                  {400, PROTOBUF_BOOL, "metadata_cas_required", NULL},
                                                  {0}};

/* A version's data is read as bytes, and its times are in the key's record too. */
static const struct protobuf_row data_rows[] = {{0}};
static const struct import_unused data_fields[] = {{data_rows, {1, 2, 3}}, {0}};

/* The kv version 2 mount that is being imported. */
struct backend {
    char dir[64];
    struct buf salt;
};

/* ---- Limits ---- */

static void put_limits(const json_t *from, json_t *to)
{
    int64_t after_s = import_seconds(from, "delete_after");
    const struct kv_limits limits = {
        .max_versions = json_int(from, "max_versions", 0),
        .cas_required = json_flag(from, "cas_required", false),
        .metadata_cas_required = json_flag(from, "metadata_cas_required", false),
        .delete_after_s = after_s < 0 ? -1 : after_s,
    };
    kv_limits_write(to, &limits);
}

static int import_config(struct import *import, const struct backend *backend)
{
    struct buf value = BUF_INIT;
    char path[80];
    snprintf(path, sizeof path, "%sconfig", backend->dir);
    int rc = import_get(import, path, &value);
    json_t *config = rc == OK ? protobuf_json(value.data, value.len, config_rows) : NULL;
    if (rc == OK && config == NULL)
        import_leave_out(import, path, ODD_FORM, "Configure the mount again.");
    if (config != NULL)
        import_check_fields(import, "config", value.data, value.len, config_rows, NULL);
    buf_close(&value);
    if (config == NULL)
        return rc == ERR_NOTFOUND ? OK : rc;
    json_t *own = json_object();
    put_limits(config, own);
    json_decref(config);
    return import_put(import, "config", own);
}

/* ---- Versions ---- */

static void version_name(const struct backend *backend, const char *path, const char *number, char ret[160])
{
    struct buf text = BUF_INIT;
    unsigned char digest[32];
    char hex[65];
    buf_put(&text, backend->salt.data, backend->salt.len);
    buf_printf(&text, "%s|%s", path, number);
    if (EVP_Digest(text.data, text.len, digest, NULL, EVP_sha256(), NULL) != 1)
        abort();
    hex_encode(digest, sizeof digest, hex);
    snprintf(ret, 160, "%sversions/%.3s/%s", backend->dir, hex, hex + 3);
    buf_close(&text);
}

static int import_version(struct import *import, const struct backend *backend, const json_t *key, const char *id,
                          const char *number)
{
    char name[160], own[64];
    struct buf value = BUF_INIT;
    struct protobuf_field data = {0};
    version_name(backend, json_str(key, "path", ""), number, name);
    int rc = import_get(import, name, &value);
    if (rc != OK) {
        buf_close(&value);
        return rc == ERR_NOTFOUND ? OK : rc;
    }
    json_t *secret = protobuf_find(value.data, value.len, 1, &data) ? json_read_exactly(data.data, data.len) : NULL;
    if (secret != NULL)
        import_check_fields(import, "data", value.data, value.len, data_rows, data_fields);
    buf_close(&value);
    if (secret == NULL) {
        import_leave_out(import, json_str(key, "path", ""), ODD_FORM, ODD_ADVICE);
        return OK;
    }
    import_count(import, "versions");
    snprintf(own, sizeof own, "ver/%s/%s", id, number);
    return import_put(import, own, json_pack("{s:o}", "data", secret));
}

static json_t *new_attribution(struct import *import, const json_t *version, const char *name)
{
    const char *text = kv_attribution_of_import(import_request(import), json_map_at(version, name));
    return text != NULL ? json_read(text, strlen(text)) : NULL;
}

/* As in kv_record.h. */
static json_t *new_version(struct import *import, const json_t *version)
{
    json_t *creator = new_attribution(import, version, "created_by");
    json_t *deleter = new_attribution(import, version, "deleted_by");
    return json_pack("[I, I, b, o*, o*]", (json_int_t)json_int(version, "created", 0),
                     (json_int_t)json_int(version, "deleted", 0), json_flag(version, "destroyed", false),
                     creator == NULL && deleter != NULL ? json_null() : creator, deleter);
}

/* The source may still list versions whose data it deleted because of max_versions. */
static int import_versions(struct import *import, const struct backend *backend, const json_t *key, json_t *own)
{
    json_t *versions = json_object(), *version;
    const char *number;
    int rc = OK;
    json_object_set_new(own, "versions", versions);
    json_object_foreach(json_map_at(key, "versions"), number, version) {
        bool is_destroyed = json_flag(version, "destroyed", false);
        json_object_set_new(versions, number, new_version(import, version));
        if (rc == OK && !is_destroyed)
            rc = import_version(import, backend, key, json_str(own, "id", ""), number);
        if (rc == OK)
            rc = import_put_aside(import);
    }
    return rc;
}

/* ---- Keys ---- */

static json_t *new_key(const json_t *key)
{
    char id[25];
    random_base62(id, sizeof id - 1);
    json_t *own = json_pack(
        "{s:s, s:I, s:I, s:I, s:I, s:I}", "id", id, "current", (json_int_t)json_int(key, "current", 0), "oldest",
        (json_int_t)json_int(key, "oldest", 0), "created", (json_int_t)json_int(key, "created", 0), "updated",
        (json_int_t)json_int(key, "updated", 0), "metadata_version", (json_int_t)json_int(key, "metadata_version", 0));
    if (json_object_get(key, "custom") != NULL)
        json_object_set(own, "custom", json_object_get(key, "custom"));
    put_limits(key, own);
    return own;
}

static int import_key(struct import *import, const char *name, const struct buf *value, void *arg)
{
    json_t *key = protobuf_json(value->data, value->len, key_rows);
    const char *path = json_str(key, "path", "");
    if (*path == '\0' || kv_path_is_dir(path)) {
        import_leave_out(import, name, ODD_FORM, ODD_ADVICE);
        json_decref(key);
        return OK;
    }
    json_t *own = new_key(key);
    import_check_fields(import, "metadata", value->data, value->len, key_rows, key_fields);
    import_count(import, "secrets");
    int rc = import_versions(import, arg, key, own);
    const char *own_path = import_path(import, "meta/", path);
    json_decref(key);
    if (rc == OK)
        return import_put(import, own_path, own);
    json_decref(own);
    return rc;
}

/* ---- Mounts ---- */

static int import_v1(struct import *import, const char *name, json_t *value, void *arg)
{
    (void)arg;
    import_count(import, "secrets");
    return import_put(import, import_path(import, "v1/", name), json_incref(value));
}

static int import_v2(struct import *import)
{
    struct backend backend = {.salt = BUF_INIT};
    char path[80];
    snprintf(backend.dir, sizeof backend.dir, "%s/", json_str(import_mount(import), "backend_aware_uuid", ""));
    snprintf(path, sizeof path, "%ssalt", backend.dir);
    int rc = import_config(import, &backend);
    if (rc == OK)
        rc = import_get(import, path, &backend.salt);
    snprintf(path, sizeof path, "%smetadata/", backend.dir);
    if (rc == OK)
        rc = import_each(import, path, import_key, &backend);
    /* "policy/" and "archive/" hold the key for the names in metadata/. */
    static const char *const unused[] = {"policy/", "archive/", "upgrading"};
    for (size_t i = 0; i < sizeof unused / sizeof unused[0]; i++) {
        snprintf(path, sizeof path, "%s%s", backend.dir, unused[i]);
        import_drop(import, path);
    }
    buf_close(&backend.salt);
    return rc == ERR_NOTFOUND ? OK : rc; /* no salt means that no secret was ever written */
}

static int import_records(struct import *import)
{
    const char *version = json_str(json_map_at(import_mount(import), "options"), "version", "1");
    return strcmp(version, "2") == 0 ? import_v2(import) : import_each_json(import, "", import_v1, NULL);
}

const struct importer kv_importer = {.records = import_records};
