/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mount.c — the table of mounts: from its record to what requests are routed by. mount_admin.c changes it.
 */
#include "core/records/mount/mount.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "core/context/core_private.h"
#include "core/engine/internal.h"
#include "core/records/mount/mount_cache.h"
#include "core/records/mount/mount_private.h"
#include "core/records/namespace/namespace.h"
#include "core/engine/request.h"

struct mount_table {
    atomic_int refs;
    json_t *record;   /* what the mounts' texts lie in */
    size_t n, n_here; /* those that are elsewhere come last */
    struct mount mounts[];
};

static int by_path(const void *a, const void *b)
{
    return strcmp(((const struct mount *)a)->path, ((const struct mount *)b)->path);
}

static int by_place(const void *a, const void *b)
{
    int order = ((const struct mount *)a)->is_elsewhere - ((const struct mount *)b)->is_elsewhere;
    return order != 0 ? order : by_path(a, b);
}

static const struct engine *engine_of(const struct core *core, const char *path, const char *type)
{
    enum engine_kind kind = strncmp(path, "auth/", 5) == 0 ? ENGINE_AUTH : ENGINE_SECRET;
    const struct engine *engine = core_engine(core, kind, type);
    return engine != NULL ? engine : core_engine(core, ENGINE_SYSTEM, type);
}

static void read_mount(const struct core *core, const json_t *row, struct mount *ret)
{
    *ret = (struct mount){
        .path = json_str(row, "path", ""),
        .type = json_str(row, "type", ""),
        .uuid = json_str(row, "uuid", ""),
        .accessor = json_str(row, "accessor", ""),
        .description = json_str(row, "description", ""),
        .default_lease_ttl_s = json_int(row, "default_lease_ttl", 0),
        .max_lease_ttl_s = json_int(row, "max_lease_ttl", 0),
        .options = json_map_at(row, "options"),
        .has_null_options = json_is_null(json_object_get(row, "options")),
        .config = json_map_at(row, "config"),
        .local = json_flag(row, "local", false),
        .seal_wrap = json_flag(row, "seal_wrap", false),
        .has_outer_entropy = json_flag(row, "external_entropy_access", false),
        .is_tainted = json_flag(row, "tainted", false),
        .is_disabled = json_flag(row, "tainted", false) && json_object_get(row, "move") == NULL,
        .is_upgrading = json_flag(row, "upgrading", false),
        .is_elsewhere = mount_row_is_elsewhere(row),
    };
    ret->engine = engine_of(core, ret->path, ret->type);
}

/* A row that is the same has the same text; this need not be read again. */
static bool copy_mount(const struct mount_table *before, const json_t *row, struct mount *ret)
{
    const struct mount key = {.path = json_str(row, "path", "")};
    const struct mount *found =
        before != NULL ? bsearch(&key, before->mounts, before->n_here, sizeof key, by_path) : NULL;
    if (found == NULL || found->path != key.path)
        return false;
    *ret = *found;
    return true;
}

struct mount_table *mount_table_of(const struct request *req, json_t *record, const struct mount_table *before)
{
    json_t *rows = json_list_at(record, "mounts"), *row;
    size_t n = json_array_size(rows), i;
    struct mount_table *table = must_have(calloc(1, sizeof *table + n * sizeof table->mounts[0]));
    table->record = record;
    table->n = n;
    atomic_init(&table->refs, 1);
    json_array_foreach(rows, i, row)
    {
        if (!copy_mount(before, row, &table->mounts[i]))
            read_mount(req->core, row, &table->mounts[i]);
        table->mounts[i].is_below = !namespace_is_top(req->namespace);
        table->n_here += !table->mounts[i].is_elsewhere;
    }
    qsort(table->mounts, n, sizeof table->mounts[0], by_place);
    return table;
}

const json_t *mount_table_record(const struct mount_table *table)
{
    return table->record;
}

struct mount_table *mount_table_ref(struct mount_table *table)
{
    atomic_fetch_add(&table->refs, 1);
    return table;
}

void mount_table_unref(struct mount_table *table)
{
    if (table == NULL || atomic_fetch_sub(&table->refs, 1) > 1)
        return;
    json_decref(table->record);
    free(table);
}

int mount_table_get(struct request *req, struct mount_table **ret_table)
{
    unsigned char tag[BARRIER_TAG_SIZE], unwritten[BARRIER_TAG_SIZE];
    int rc = txn_tag(req->txn, MOUNT_RECORD, tag);
    if (rc != OK)
        return rc;
    struct mount_table *table = mount_cache_get(req->core->mount_cache, req->namespace, tag);
    if (table == NULL) {
        json_t *record;
        struct mount_table *before = mount_cache_latest(req->core->mount_cache, req->namespace);
        rc = mount_record_read(req, before != NULL ? before->record : NULL, &record);
        if (rc == OK)
            table = mount_table_of(req, record, before);
        mount_table_unref(before);
        if (rc != OK)
            return rc == ERR_NOTFOUND ? fail(req, ERR_CORRUPT, "the table of mounts is missing") : rc;
        /* A transaction's own writes have no tag yet. */
        memset(unwritten, 0xff, sizeof unwritten);
        if (memcmp(tag, unwritten, sizeof tag) != 0)
            mount_cache_put(req->core->mount_cache, req->namespace, tag, table);
    }
    *ret_table = table;
    return OK;
}

const struct mount *mount_table_find(const struct mount_table *table, const char *path)
{
    char prefix[REQUEST_PATH_MAX + 1];
    size_t len = strlen(path);
    if (len + 1 > REQUEST_PATH_MAX)
        return NULL;
    snprintf(prefix, sizeof prefix, "%s/", path); /* "secret" alone is the mount's too */
    len++;
    while (len > 0) {
        if (prefix[len - 1] == '/') {
            prefix[len] = '\0';
            const struct mount key = {.path = prefix};
            const struct mount *found = bsearch(&key, table->mounts, table->n_here, sizeof key, by_path);
            if (found != NULL)
                return found;
        }
        len--;
    }
    return NULL;
}

const struct mount *mount_table_at(const struct mount_table *table, size_t i)
{
    return &table->mounts[i];
}

size_t mount_table_count(const struct mount_table *table)
{
    return table->n_here;
}

const struct mount *mount_table_by_uuid(const struct mount_table *table, const char *uuid)
{
    for (size_t i = 0; table != NULL && i < table->n; i++)
        if (strcmp(table->mounts[i].uuid, uuid) == 0)
            return &table->mounts[i];
    return NULL;
}

const struct mount *mount_table_by_accessor(const struct mount_table *table, const char *accessor)
{
    for (size_t i = 0; table != NULL && i < table->n_here; i++)
        if (strcmp(table->mounts[i].accessor, accessor) == 0)
            return &table->mounts[i];
    return NULL;
}

static json_t *config_info(const struct mount *mount)
{
    json_t *config = mount->config != NULL ? json_deep_copy(mount->config) : json_object();
    json_object_set_new(config, "default_lease_ttl", json_integer(mount->default_lease_ttl_s));
    json_object_set_new(config, "max_lease_ttl", json_integer(mount->max_lease_ttl_s));
    if (json_object_get(config, "force_no_cache") == NULL)
        json_object_set_new(config, "force_no_cache", json_false());
    if (strncmp(mount->path, "auth/", 5) == 0 && json_object_get(config, "token_type") == NULL)
        json_object_set_new(config, "token_type", json_string("default-service"));
    return config;
}

bool mount_is_auth(const struct mount *mount)
{
    return strncmp(mount->path, "auth/", 5) == 0;
}

const char *mount_listed_path(const struct mount *mount)
{
    return mount_is_auth(mount) ? mount->path + 5 : mount->path;
}

json_t *mount_info(const struct mount *mount)
{
    bool is_protected = mount_is_protected(mount->path); /* what is always there has neither options nor an end */
    bool is_null = mount->has_null_options || is_protected;
    json_t *options = mount->options != NULL ? json_incref(mount->options) : is_null ? json_null() : json_object();
    json_t *info =
        json_pack("{s:s, s:s, s:s, s:b, s:b, s:b, s:o, s:s, s:s, s:s, s:s, s:o}", "type", mount_shown_type(mount),
                  "description", mount->description, "accessor", mount->accessor, "local", mount->local, "seal_wrap",
                  mount->seal_wrap, "external_entropy_access", mount->has_outer_entropy, "options", options, "uuid",
                  mount->uuid, "plugin_version", "", "running_plugin_version", "v" COFFER_VERSION "+builtin.coffer",
                  "running_sha256", "", "config", config_info(mount));
    if (!is_protected)
        json_object_set_new(info, "deprecation_status", json_string("supported"));
    return info;
}
