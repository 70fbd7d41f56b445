/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plugins.c — sys/plugins: what is built in. Nothing else can be loaded.
 */
#include <stdlib.h>
#include <string.h>

#include "core/context/core.h"
#include "core/records/mount/mount.h"
#include "core/engine/request.h"
#include "sys/handlers.h"

const struct field sys_plugin_fields[] = {
    {"type", FIELD_STRING, "The type of the plugin: auth, database or secret."},
    {"name", FIELD_STRING, "The name of the plugin."},
    {"version", FIELD_STRING, "The version of the plugin."},
    {"sha256", FIELD_STRING, "The SHA-256 hash of an external plugin's executable."},
    {"sha_256", FIELD_STRING, "The former name of sha256."},
    {"command", FIELD_STRING, "The plugin's executable."},
    {"args", FIELD_STRINGS, "The arguments of the executable."},
    {"env", FIELD_STRINGS, "The environment variables of the executable."},
    {"oci", FIELD_BOOL, "Whether the plugin is a container image."},
    {0},
};

const struct field sys_plugin_reload_fields[] = {
    {"plugin", FIELD_STRING, "The name of a plugin, to reload all its mounts."},
    {"mounts", FIELD_LIST, "The paths of mounts to reload, instead of plugin."},
    {"scope", FIELD_STRING, "Has no effect."},
    {0},
};

#define VERSION "v" COFFER_VERSION "+builtin.coffer"

static const char *type_of(const struct engine *engine)
{
    static const char *const always[] = {"token", "cubbyhole", "identity"};
    for (size_t i = 0; i < sizeof always / sizeof always[0]; i++)
        if (strcmp(engine->type, always[i]) == 0)
            return NULL; /* nobody's to mount */
    return engine->kind == ENGINE_SYSTEM ? NULL : engine->kind == ENGINE_AUTH ? "auth" : "secret";
}

struct plugin {
    const char *type, *name;
};

/* What the engine of that name takes for plugin_name. */
static const struct plugin databases[] = {
    {"database", "mariadb-database-plugin"},   {"database", "mysql-aurora-database-plugin"},
    {"database", "mysql-database-plugin"},     {"database", "mysql-legacy-database-plugin"},
    {"database", "mysql-rds-database-plugin"}, {"database", "postgresql-database-plugin"},
};
#define N_DATABASES (sizeof databases / sizeof databases[0])

static int compare_rows(const void *a, const void *b)
{
    const struct plugin *one = a, *other = b;
    int by_type = strcmp(one->type, other->type);
    return by_type != 0 ? by_type : strcmp(one->name, other->name);
}

/* What can be mounted, and databases, by type and name; one without a name ends them. Of the arena. */
static const struct plugin *catalog(struct request *req)
{
    const struct engine *const *engines = core_options(req->core)->engines;
    size_t n = 0, n_rows = 0;
    while (engines[n] != NULL)
        n++;
    struct plugin *rows = arena_alloc(&req->arena, (n + N_DATABASES + 1) * sizeof *rows);
    for (size_t i = 0; i < n; i++)
        if (type_of(engines[i]) != NULL)
            rows[n_rows++] = (struct plugin){type_of(engines[i]), engines[i]->type};
    for (size_t i = 0; i < N_DATABASES; i++)
        rows[n_rows++] = databases[i];
    rows[n_rows] = (struct plugin){0};
    qsort(rows, n_rows, sizeof *rows, compare_rows);
    return rows;
}

int sys_plugins_catalog(struct request *req)
{
    json_t *data = json_pack("{s:[], s:[], s:[], s:[]}", "auth", "database", "secret", "detailed");
    for (const struct plugin *row = catalog(req); row->name != NULL; row++) {
        json_array_append_new(json_object_get(data, row->type), json_string(row->name));
        json_array_append_new(json_object_get(data, "detailed"),
                              json_pack("{s:b, s:s, s:s, s:s, s:s}", "builtin", true, "deprecation_status", "supported",
                                        "name", row->name, "type", row->type, "version", VERSION));
    }
    reply_data(req, data);
    return OK;
}

static bool is_type(const char *type)
{
    return strcmp(type, "auth") == 0 || strcmp(type, "database") == 0 || strcmp(type, "secret") == 0;
}

int sys_plugins_list(struct request *req)
{
    const char *type = capture(req, "type");
    json_t *keys = json_array();
    if (!is_type(type)) {
        json_decref(keys);
        return fail(req, ERR_UNSUPPORTED, "1 error occurred:\n\t* unsupported operation\n\n");
    }
    for (const struct plugin *row = catalog(req); row->name != NULL; row++)
        if (strcmp(row->type, type) == 0)
            json_array_append_new(keys, json_string(row->name));
    return reply_keys(req, keys);
}

static bool is_our_version(const char *version)
{
    return version[0] == '\0' || strcmp(version + (version[0] == 'v'), &VERSION[1]) == 0;
}

/* type: NULL for any. */
static bool has_plugin(struct request *req, const char *type, const char *name)
{
    const struct plugin *row = catalog(req);
    while (row->name != NULL && ((type != NULL && strcmp(row->type, type) != 0) || strcmp(row->name, name) != 0))
        row++;
    return row->name != NULL;
}

int sys_plugins_read(struct request *req)
{
    const char *name = capture(req, "name");
    if (!has_plugin(req, capture(req, "type"), name) || !is_our_version(field_str(req, "version", "")))
        return ERR_NOTFOUND;
    reply_data(req, json_pack("{s:n, s:b, s:s, s:b, s:s, s:s, s:b, s:s, s:s}", "args", "builtin", true, "command", "",
                              "declarative", false, "deprecation_status", "supported", "name", name, "oci", false,
                              "sha256", "", "version", VERSION));
    return OK;
}

int sys_plugins_read_untyped(struct request *req)
{
    reply_data(req, NULL);
    reply_warn(req, "Deprecated API endpoint, cannot read plugin information from catalog for \"%s\"",
               capture(req, "name"));
    return OK;
}

/* ---- Plugins of other makers ---- */

int sys_plugins_register(struct request *req)
{
    if (field_str(req, "sha256", field_str(req, "sha_256", ""))[0] == '\0')
        return fail(req, ERR_INVALID, "missing SHA-256 value");
    if (field_str(req, "command", "")[0] == '\0')
        return fail(req, ERR_INVALID, "missing command value");
    return fail(req, ERR_INVALID, "external plugins are not supported: all engines are built in");
}

/* What is not there is gone already. */
int sys_plugins_deregister(struct request *req)
{
    const char *name = capture(req, "name");
    if (has_plugin(req, capture(req, "type"), name) && is_our_version(field_str(req, "version", "")))
        return fail(req, ERR_INVALID, "\"%s\" is built in and cannot be removed from the catalog", name);
    if (capture(req, "type") == NULL) {
        reply_data(req, NULL);
        reply_warn(req, "Deprecated API endpoint, cannot deregister plugin from catalog for \"%s\"", name);
    }
    return OK;
}

/* ---- Reloading: an engine that is built in has no process, and keeps nothing between requests ---- */

/* As it is for OpenBao, a path below a mount is that mount; so the first of "a/,b/", which `bao` sends as one, is. */
static int check_mounts(struct request *req, const json_t *paths)
{
    const json_t *path;
    size_t i;
    json_array_foreach(paths, i, path)
    {
        const char *text = json_string_value(path);
        size_t len = strlen(text);
        text = arena_join(&req->arena, text, len > 0 && text[len - 1] == '/' ? NULL : "/", NULL);
        const struct mount *mount = mount_table_find(req->mounts, text);
        if (mount == NULL)
            return fail(req, ERR_INVALID, "1 error occurred:\n\t* cannot fetch mount entry on \"%s\"\n\n", text);
        if (mount->engine == NULL || type_of(mount->engine) == NULL)
            return fail(req, ERR_INVALID,
                        "1 error occurred:\n\t* cannot reload plugin on \"%s\": singleton plugin cannot be reloaded: "
                        "\"%s\"\n\n",
                        text, mount->type);
    }
    return OK;
}

int sys_plugins_reload(struct request *req)
{
    const char *plugin = field_str(req, "plugin", "");
    const json_t *mounts = field_json(req, "mounts");
    bool has_mounts = json_array_size(mounts) > 0;
    if (plugin[0] != '\0' && has_mounts)
        return fail(req, ERR_INVALID, "plugin and mounts cannot be set at the same time");
    if (plugin[0] == '\0' && !has_mounts)
        return fail(req, ERR_INVALID, "plugin or mounts must be provided");
    if (plugin[0] != '\0' && !has_plugin(req, NULL, plugin))
        return fail(req, ERR_INVALID, "plugin not found in the catalog: \"%s\"", plugin);
    int rc = check_mounts(req, mounts);
    if (rc == OK)
        reply_data(req, json_pack("{s:s}", "reload_id", req->id));
    return rc;
}
