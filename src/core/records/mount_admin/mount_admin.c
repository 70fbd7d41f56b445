/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mount_admin.c — changing the table of mounts: what is always there, enable, tune. mount_disable.c disables.
 */
#include <string.h>

#include "base/failpoint.h"
#include "base/json.h"
#include "base/secret.h"
#include "core/context/core_private.h"
#include "core/engine/external.h"
#include "core/engine/internal.h"
#include "core/records/mount_admin/mount_private.h"
#include "core/records/namespace/namespace.h"
#include "core/records/namespace/namespace_rules.h"
#include "core/engine/request.h"

static json_t *new_row(const char *path, const char *type, const char *description)
{
    char uuid[37], accessor[160];
    unsigned char random[4];
    random_uuid(uuid);
    random_bytes(random, sizeof random);
    const char *prefix = strncmp(path, "auth/", 5) == 0 ? "auth_" : "";
    snprintf(accessor, sizeof accessor, "%s%.128s_%02x%02x%02x%02x", prefix, type, random[0], random[1], random[2],
             random[3]);
    return json_pack("{s:s, s:s, s:s, s:s, s:s}", "path", path, "type", type, "uuid", uuid, "accessor", accessor,
                     "description", description);
}

/* Older clients send the type "plugin", and the name apart. */
static int read_plugin_name(struct request *req, const json_t *params, const char **type)
{
    if (strcmp(*type, "plugin") == 0)
        *type = json_str(params, "plugin_name", json_str(json_object_get(params, "config"), "plugin_name", ""));
    return **type != '\0' ? OK : fail(req, ERR_INVALID, "plugin_name must be provided for plugin backend");
}

static int check_new_config(struct request *req, enum engine_kind kind, const json_t *config)
{
    const json_t *flag = json_object_get(config, "force_no_cache");
    if (flag == NULL || json_is_boolean(flag) || json_is_null(flag))
        return OK;
    return fail(req, ERR_INVALID, "unable to convert given %s config information",
                kind == ENGINE_AUTH ? "auth" : "mount");
}

/* The engine's own type for one of its aliases, which may set options.version; any other type as it is. */
static const char *resolve_alias(const struct core *core, const char *type, json_t *options)
{
    for (const struct engine *const *engine = core->options.engines; *engine != NULL; engine++)
        for (const struct type_alias *alias = (*engine)->aliases; alias != NULL && alias->type != NULL; alias++) {
            if (strcmp(alias->type, type) != 0)
                continue;
            if (alias->version != NULL)
                json_object_set_new(options, "version", json_string(alias->version));
            return (*engine)->type;
        }
    return type;
}

/* Only engines that can upgrade their data have versions of it. */
static int check_has_versions(struct request *req, const char *type)
{
    const char *types = "";
    for (const struct engine *const *engine = req->core->options.engines; *engine != NULL; engine++) {
        if ((*engine)->upgrade == NULL)
            continue;
        if (strcmp((*engine)->type, type) == 0)
            return OK;
        types = arena_join(&req->arena, types, types[0] != '\0' ? " or " : "", (*engine)->type, NULL);
    }
    return fail(req, ERR_INVALID, "options.version is only for secrets engines of type %s, not %s", types, type);
}

/* What a new mount runs. */
struct choice {
    const char *type;
    json_t *options;
    json_t *plugin; /* owned by the request; NULL: the engine is built in */
};

static int check_built_in(struct request *req, enum engine_kind kind, const char *type)
{
    if (core_engine(req->core, ENGINE_SYSTEM, type) != NULL)
        return fail(req, ERR_INVALID, "mount type of \"%s\" is not mountable", type);
    if (kind == ENGINE_AUTH && strcmp(type, "token") == 0)
        return fail(req, ERR_INVALID, "token credential backend cannot be instantiated");
    return OK;
}

static int read_type(struct request *req, enum engine_kind kind, const json_t *params, struct choice *choice)
{
    json_object_update(choice->options, json_object_get(params, "options"));
    const char *type = choice->type = resolve_alias(req->core, choice->type, choice->options);
    int rc = check_built_in(req, kind, type);
    if (rc == OK)
        rc = mount_choose_plugin(req, kind, type, params, &choice->plugin);
    if (rc == OK && choice->plugin == NULL && json_object_get(choice->options, "version") != NULL)
        rc = check_has_versions(req, type);
    return rc == OK ? namespace_check_mount_type(req, kind == ENGINE_AUTH, type) : rc;
}

/* A path that leads into a namespace is that one's. */
static int check_namespaces(struct request *req, const char *path)
{
    const struct namespace *namespace;
    size_t len;
    int rc = namespace_resolve(req, request_whole_path(req, path), &namespace, &len);
    if (rc == OK && !namespace_is_same(namespace, req->namespace))
        return fail(req, ERR_INVALID, "existing mount at %s", namespace->path);
    return rc;
}

static int check_path(struct request *req, const char *path)
{
    bool is_auth = strncmp(path, "auth/", 5) == 0 && path[5] != '\0'; /* then auth/token/ is in the way, no more */
    if ((!is_auth && mount_is_protected(path)) || strncmp(path, "sys/", 4) == 0 || strncmp(path, "cubbyhole/", 10) == 0)
        return fail(req, ERR_INVALID, "cannot mount \"%s\"", path);
    const char *other;
    int rc = mount_in_the_way(req, path, &other);
    if (rc != OK)
        return rc;
    if (other != NULL)
        return fail(req, ERR_INVALID, "path is already in use at %s", other + (is_auth ? 5 : 0));
    return check_namespaces(req, path);
}

static int call_mounted(struct request *req, const json_t *row)
{
    const struct mount *was = req->mount;
    struct mount mount;
    mount_parse(req, row, &mount);
    req->mount = &mount;
    int rc = mount.engine->mounted != NULL ? mount.engine->mounted(req) : OK;
    req->mount = was;
    return rc;
}

/* What the caller says of a new mount besides its type. */
static int fill_row(struct request *req, const json_t *params, const struct choice *choice, json_t *row)
{
    static const char *const flags[] = {"local", "seal_wrap", "external_entropy_access"};
    if (choice->plugin != NULL) {
        json_object_set_new(row, "type", json_string(EXTERNAL_TYPE));
        json_object_set(row, "plugin", choice->plugin);
    }
    if (json_object_size(choice->options) > 0)
        json_object_set(row, "options", choice->options);
    else if (json_is_null(json_object_get(req->data, "options")))
        json_object_set_new(row, "options", json_null());
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++)
        json_object_set_new(row, flags[i], json_boolean(json_flag(params, flags[i], false)));
    return mount_read_settings(req, json_object_get(params, "config"), row, true);
}

static int add_mount(struct request *req, const char *path, const json_t *params, const struct choice *choice)
{
    json_t *row = new_row(path, choice->type, json_str(params, "description", ""));
    request_own(req, row);
    int rc = fill_row(req, params, choice, row);
    if (rc == OK)
        rc = mount_row_add(req, row);
    if (rc != OK)
        return rc;
    return choice->plugin != NULL ? mount_start_plugin(req, row) : call_mounted(req, row);
}

int mount_enable(struct request *req, enum engine_kind kind, const char *path, const char *type, const json_t *params)
{
    if (kind != ENGINE_AUTH && strncmp(path, "auth/", 5) == 0)
        return fail(req, ERR_INVALID, "cannot mount \"%s\"", path);
    struct choice choice = {.type = type, .options = json_object()};
    request_own(req, choice.options);
    if (kind == ENGINE_AUTH)
        path = arena_printf(&req->arena, "auth/%s", path);
    int rc = read_plugin_name(req, params, &choice.type);
    if (rc == OK)
        rc = check_new_config(req, kind, json_object_get(params, "config"));
    if (rc == OK)
        rc = read_type(req, kind, params, &choice);
    if (rc == OK)
        rc = check_path(req, path);
    return rc == OK ? add_mount(req, path, params, &choice) : rc;
}

/* What every cluster has. The table of one that an older version made may lack some of it. */
static const struct {
    const char *path;
    enum engine_kind kind;
    const char *type;
    bool is_local;
    const char *header; /* that it is given of a request; or NULL */
} always[] = {{"sys/", ENGINE_SYSTEM, "system", false, NULL},
              {"cubbyhole/", ENGINE_SYSTEM, "cubbyhole", true, NULL},
              {"identity/", ENGINE_SYSTEM, "identity", false, "Authorization"},
              {"auth/token/", ENGINE_AUTH, "token", false, NULL}};

static int add_if_missing(struct request *req, size_t i)
{
    const struct engine *engine = core_engine(req->core, always[i].kind, always[i].type);
    json_t *row;
    if (strcmp(always[i].type, "system") != 0 && strcmp(always[i].type, "token") != 0 && failpoint("mount.as_of_old"))
        return OK; /* what an older version made, for a test of the upgrade */
    int rc = mount_row_load(req, always[i].path, &row);
    if (rc != OK || row != NULL || engine == NULL)
        return rc;
    row = new_row(always[i].path, engine->type, engine->description);
    request_own(req, row);
    if (always[i].is_local)
        json_object_set_new(row, "local", json_true());
    if (always[i].header != NULL)
        json_object_set_new(row, "config", json_pack("{s:[s]}", "passthrough_request_headers", always[i].header));
    return mount_row_add(req, row);
}

int mount_init(struct request *req)
{
    int rc = OK;
    for (size_t i = 0; rc == OK && i < sizeof always / sizeof always[0]; i++)
        rc = add_if_missing(req, i);
    return rc;
}

/* What is each token's own is as it is; only how it is audited may be said. */
static int check_tune(struct request *req, const struct mount *mount, const json_t *params)
{
    const char *name;
    json_t *value;
    bool is_auth = strncmp(mount->path, "auth/", 5) == 0;
    if (!is_auth && json_object_get(params, "token_type") != NULL)
        return fail(req, ERR_INVALID, "'token_type' can only be modified on auth mounts");
    if (strcmp(mount->path, "auth/token/") == 0 && json_object_get(params, "token_type") != NULL)
        return fail(req, ERR_INVALID, "'token_type' cannot be set for 'token' or 'ns_token' auth mounts");
    if (is_auth || !mount_is_protected(mount->path))
        return OK;
    json_object_foreach((json_t *)params, name, value)
    {
        if (strncmp(name, "audit_non_hmac_", 15) != 0 && strcmp(name, "path") != 0)
            return fail(req, ERR_INVALID, "cannot tune parameter %s of %s", name, mount->path);
    }
    return OK;
}

int mount_tune(struct request *req, const struct mount *mount, const json_t *params)
{
    json_t *row;
    int rc = check_tune(req, mount, params);
    if (rc == OK)
        rc = mount_row_load(req, mount->path, &row);
    if (rc != OK)
        return rc;
    if (row == NULL)
        return fail(req, ERR_INVALID, "no mount at %s", mount->path);
    if (json_is_string(json_object_get(params, "description")))
        json_object_set(row, "description", json_object_get(params, "description"));
    rc = mount_tune_plugin(req, mount, json_str(params, "plugin_version", NULL), row);
    if (rc == OK)
        rc = mount_tune_options(req, mount, json_map_at(params, "options"), row);
    if (rc == OK)
        rc = mount_read_settings(req, params, row, false);
    if (rc == OK)
        rc = mount_row_replace(req, mount->path, row);
    return rc == OK && mount->plugin != NULL ? mount_switch_plugin(req, mount, row) : rc;
}
