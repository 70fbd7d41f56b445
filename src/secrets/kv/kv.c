/* SPDX-License-Identifier: Apache-2.0 */
#include "secrets/kv/kv.h"

#include <string.h>

#include "base/json.h"
#include "base/str.h"
#include "core/engine/event.h"
#include "core/engine/request.h"
#include "secrets/kv/kv_private.h"

/* ---- Version 2 ---- */

static const struct field config_fields[] = {
    {"max_versions", FIELD_INT,
     "Versions to keep per key, up to 10000; default 10. Older ones are destroyed. A key's own value takes precedence."},
    {"cas_required", FIELD_BOOL, "Require every write to name the version that it replaces (options.cas)."},
    {"metadata_cas_required", FIELD_BOOL,
     "Require every metadata write to name the metadata version that it replaces (metadata_cas)."},
    {"delete_version_after", FIELD_SIGNED_DURATION,
     "Time after which a version is deleted automatically; 0 sets no limit, a negative value turns deletion off for "
     "all keys."},
    {0},
};

static const struct field data_fields[] = {
    {"path", FIELD_STRING, "Path of the secret."},
    {"version", FIELD_INT, "Version to read; default: the latest.", FIELD_PLAIN},
    {"data", FIELD_KEPT, "The secret, a JSON object.", FIELD_PLAIN},
    {"options", FIELD_MAP,
     "cas: the version that this write replaces, 0 for a new key. The write fails if it is not the latest.",
     FIELD_PLAIN},
    {0},
};

static const struct field read_fields[] = {
    {"path", FIELD_STRING, "Path of the secret."},
    {"version", FIELD_INT, "Version to read; default: the latest.", FIELD_PLAIN},
    {0},
};

static const struct field subkeys_fields[] = {
    {"path", FIELD_STRING, "Path of the secret."},
    {"version", FIELD_INT, "Version to read; default: the latest.", FIELD_PLAIN},
    {"depth", FIELD_INT, "Number of levels to return; 0 for all."},
    {0},
};

static const struct field versions_fields[] = {
    {"path", FIELD_STRING, "Path of the secret."},
    {"versions", FIELD_INTS, "Numbers of the versions."},
    {0},
};

static const struct field metadata_fields[] = {
    {"path", FIELD_STRING, "Path of the secret."},
    {"max_versions", FIELD_INT,
     "Versions to keep, up to 10000. Older ones are destroyed. It takes precedence over the mount's value; 0 uses that."},
    {"cas_required", FIELD_BOOL, "Require every write to name the version that it replaces (options.cas)."},
    {"delete_version_after", FIELD_DURATION,
     "Time after which a version is deleted automatically. The shorter of this value and the mount's applies."},
    {"custom_metadata", FIELD_MAP, "Custom key/value pairs to store with the key, up to 64; not for secrets.",
     FIELD_PLAIN},
    {"metadata_cas", FIELD_INT, "The metadata version that this write replaces, 0 for new metadata.", FIELD_PLAIN},
    {"metadata_cas_required", FIELD_BOOL,
     "Require every metadata write to name the metadata version that it replaces (metadata_cas)."},
    {0},
};

const struct field kv_list_fields[] = {{"path", FIELD_STRING, "Directory to list."}, LIST_FIELDS, {0}};

/* What lies below the root of a mount, and whether clients know it as one of its old places. */
static const struct {
    const char *name;
    bool is_old;
} known_paths[] = {
    {"data", true},     {"metadata", true},          {"delete", true}, {"undelete", true}, {"destroy", true},
    {"subkeys", false}, {"detailed-metadata", false}};

static int find_known_path(const char *first, size_t len)
{
    for (size_t i = 0; i < sizeof known_paths / sizeof known_paths[0]; i++)
        if (strlen(known_paths[i].name) == len && strncmp(known_paths[i].name, first, len) == 0)
            return (int)i;
    return -1;
}

/* Somebody took the mount for one of version 1: say so, as the command line shows it. */
static int refuse_path(struct request *req)
{
    static const char *const verbs[] = {
        [OP_READ] = "get",   [OP_LIST] = "list",   [OP_SCAN] = "scan",     [OP_CREATE] = "put",
        [OP_UPDATE] = "put", [OP_PATCH] = "patch", [OP_DELETE] = "delete",
    };
    size_t len = strcspn(req->mount_relative, "/");
    const char *rest = req->mount_relative + len;
    int known = find_known_path(req->mount_relative, len);
    if (known >= 0 && strcmp(rest, "/") == 0 && req->operation == OP_READ)
        return ERR_NOTFOUND;
    if (known >= 0 ? *rest == '/' : strcmp(req->mount_relative, "config") == 0)
        return fail(req, ERR_UNSUPPORTED, "1 error occurred:\n\t* unsupported operation\n\n");
    if (known >= 0 && known_paths[known].is_old)
        reply_warn(req, "Non-listing operations on the root of a K/V v2 mount are not supported.");
    else
        reply_warn(
            req,
            "Invalid path for a versioned K/V secrets engine. See the API docs for the appropriate API endpoints "
            "to use. If using the Coffer CLI, use 'coffer kv %s' for this operation.",
            verbs[req->operation]);
    reply_data(req, NULL);
    reply_status(req, 404);
    return OK;
}

const struct route kv_v2_routes[] = {
    {"config", OP_READ, kv_config_read, ROUTE_CONFIG, "Read the mount's configuration.", config_fields, NULL},
    {"config", OP_UPDATE, kv_config_write, 0, "Configure the mount.", config_fields, NULL},
    {"data/*path", OP_READ, kv_data_read, ROUTE_IMPLIED, "Read a version of a secret.", read_fields, NULL},
    {"data/*path", OP_UPDATE, kv_data_write, 0, "Write a new version of a secret.", data_fields, kv_key_exists,
     .loss = "The new version takes the place of all keys of the latest one."},
    {"data/*path", OP_PATCH, kv_data_patch, 0, "Write a new version by merging changes into the latest one.",
     data_fields, NULL},
    {"data/*path", OP_DELETE, kv_data_delete, 0, "Delete the latest version; it can be undeleted.", data_fields,
     .second_path_of = "delete/*path"},
    {"subkeys/*path", OP_READ, kv_subkeys_read, 0, "Read the key names in a secret, without the values.",
     subkeys_fields, NULL},
    {"delete/*path", OP_UPDATE, kv_versions_delete, ROUTE_FREES, "Delete versions; they can be undeleted.",
     versions_fields, .second_path_of = "DELETE data/*path",
     .loss = "These versions cannot be read until they are undeleted."},
    {"undelete/*path", OP_UPDATE, kv_versions_undelete, 0, "Undelete versions.", versions_fields,
     .second_path_of = "data/*path"},
    {"destroy/*path", OP_UPDATE, kv_versions_destroy, ROUTE_FREES, "Destroy versions permanently.", versions_fields,
     .second_path_of = "DELETE data/*path delete/*path",
     .loss = "The values of these versions are lost for good.", .is_grave = true},
    {"metadata/", OP_LIST, kv_metadata_list, 0, "List the keys.", kv_list_fields, NULL},
    {"metadata/*path", OP_LIST, kv_metadata_list, 0, "List the keys in a directory.", kv_list_fields, NULL},
    {"metadata/", OP_SCAN, kv_metadata_scan, ROUTE_BLOCKS, "List all keys, including those in subdirectories.",
     kv_list_fields, NULL},
    {"metadata/*path", OP_SCAN, kv_metadata_scan, ROUTE_BLOCKS, "List all keys in a directory and its subdirectories.",
     kv_list_fields, NULL},
    {"metadata/*path", OP_READ, kv_metadata_read, 0, "Read a key's metadata.", metadata_fields, NULL},
    /* max_versions and delete_version_after remove versions. */
    {"metadata/*path", OP_UPDATE, kv_metadata_write, 0, "Set a key's metadata.", metadata_fields, kv_key_exists,
     .second_path_of = "data/*path"},
    {"metadata/*path", OP_PATCH, kv_metadata_patch, 0, "Change part of a key's metadata.", metadata_fields,
     .second_path_of = "data/*path"},
    {"metadata/*path", OP_DELETE, kv_metadata_delete, 0, "Delete a key and all its versions permanently.",
     metadata_fields, .second_path_of = "data/*path delete/*path destroy/*path",
     .loss = "The secret is lost for good, with all its versions.", .is_grave = true},
    {"detailed-metadata/", OP_LIST, kv_metadata_list_detailed, 0, "List the keys with their metadata.", kv_list_fields,
     NULL},
    {"detailed-metadata/*path", OP_LIST, kv_metadata_list_detailed, 0,
     "List the keys in a directory with their metadata.", kv_list_fields, .second_path_of = "metadata/*path"},
    {"detailed-metadata/", OP_SCAN, kv_metadata_scan_detailed, ROUTE_BLOCKS,
     "List all keys with their metadata, including those in subdirectories.", kv_list_fields, NULL},
    {"detailed-metadata/*path", OP_SCAN, kv_metadata_scan_detailed, ROUTE_BLOCKS,
     "List all keys in a directory and its subdirectories with their metadata.", kv_list_fields,
     .second_path_of = "metadata/*path"},
    {"", OP_LIST, refuse_path, 0, NULL, NULL, NULL},
    {"", OP_SCAN, refuse_path, 0, NULL, NULL, NULL},
    {"", OP_READ, refuse_path, 0, NULL, NULL, NULL},
    {"", OP_UPDATE, refuse_path, 0, NULL, NULL, NULL},
    {"", OP_PATCH, refuse_path, 0, NULL, NULL, NULL},
    {"", OP_DELETE, refuse_path, 0, NULL, NULL, NULL},
    {"*path", OP_LIST, refuse_path, 0, NULL, NULL, NULL},
    {"*path", OP_SCAN, refuse_path, 0, NULL, NULL, NULL},
    {"*path", OP_READ, refuse_path, 0, NULL, NULL, NULL},
    {"*path", OP_UPDATE, refuse_path, 0, NULL, NULL, NULL},
    {"*path", OP_PATCH, refuse_path, 0, NULL, NULL, NULL},
    {"*path", OP_DELETE, refuse_path, 0, NULL, NULL, NULL},
    {0},
};

/* ---- The engine ---- */

/* An empty or missing version is 1. A value that is none of both was refused when the mount was made. */
bool kv_is_versioned(const struct mount *mount)
{
    return strcmp(json_str(mount->options, "version", "1"), "2") == 0;
}

static const struct route *routes_of(const struct request *req)
{
    if (req->mount->is_upgrading)
        return kv_upgrading_routes;
    return kv_is_versioned(req->mount) ? kv_v2_routes : kv_v1_routes;
}

static const struct route *routes_of_event(const char *type)
{
    return str_starts_with(type, "kv-v2/") ? kv_v2_routes : kv_v1_routes;
}

static int mounted(struct request *req)
{
    const char *version = json_str(req->mount->options, "version", "1");
    if (version[0] != '\0' && strcmp(version, "1") != 0 && strcmp(version, "2") != 0)
        return fail(req, ERR_INVALID, "version must be 1 or 2, not \"%.16s\"", version);
    return OK;
}

/* While a mount is upgraded it has some of both versions. */
static int count(struct request *req, size_t *ret_n)
{
    size_t n_old, n_new;
    int rc = mount_count_below(req, "v1/", &n_old);
    if (rc == OK)
        rc = mount_count_below(req, "meta/", &n_new);
    if (rc == OK)
        *ret_n = n_old + n_new;
    return rc;
}

static int find_key(struct request *req, const char *key, struct key_presence *ret_presence)
{
    bool is_versioned = kv_is_versioned(req->mount);
    const char *record = arena_join(&req->arena, is_versioned ? "meta/" : "v1/", key, NULL);
    json_t *names;
    int found = mount_has(req, record);
    if (found != OK && found != ERR_NOTFOUND)
        return found;
    int rc = mount_list_some(req, arena_join(&req->arena, record, "/", NULL), 1, &names);
    if (rc != OK)
        return rc;
    *ret_presence = (struct key_presence){.path = arena_join(&req->arena, is_versioned ? "metadata/" : "", key, NULL),
                                          .is_secret = found == OK,
                                          .is_folder = json_array_size(names) > 0};
    json_decref(names);
    return OK;
}

bool kv_path_is_dir(const char *path)
{
    return path[0] == '\0' || path[strlen(path) - 1] == '/';
}

static const struct type_alias aliases[] = {{"kv-v1", "1"}, {"kv-v2", "2"}, {"generic", NULL}, {0}};

static const struct unsupported unsupported[] = {
    {"*metadata/*", PARAMETERS("exclude_deleted"), "detailed-metadata lists the keys with their deletion times", NULL},
    {0},
};

static const struct event_effect event_effects[] = {
    {"kv-v2/delete", "delete/", "data/"},
    {"kv-v2/undelete", "undelete/", "data/"},
    {"kv-v2/destroy", "destroy/", "data/"},
    {"kv-v2/metadata-write", "metadata/", "data/"},
    {"kv-v2/metadata-patch", "metadata/", "data/"},
    {"kv-v2/metadata-delete", "metadata/", "data/"},
    {0},
};

const struct engine kv_engine = {
    .type = "kv",
    .kind = ENGINE_SECRET,
    .event_effects = event_effects,
    .event_backfill = &kv_event_backfill,
    .description = "key/value secret storage",
    .routes = kv_v2_routes,
    .routes_of = routes_of,
    .routes_of_event = routes_of_event,
    .secret_field = "data",
    .mounted = mounted,
    .upgrade = kv_upgrade,
    .move = kv_move,
    .find_key = find_key,
    .count = count,
    .import = &kv_importer,
    .aliases = aliases,
    .unsupported = unsupported,
};
