/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mount_plugin.c — mounts whose engine is a plugin (core/engine/external.h): choosing, starting and tuning it.
 */
#include <string.h>

#include "base/json.h"
#include "base/log.h"
#include "core/context/core.h"
#include "core/engine/external.h"
#include "core/engine/internal.h"
#include "core/engine/plugin_lookup.h"
#include "core/records/mount_admin/mount_private.h"
#include "core/records/request/request_run.h"

int mount_say_no_plugin(struct request *req, const char *name, const char *version)
{
    return fail(req, ERR_NOTFOUND, "plugin not found in the catalog: %s%s%.64s", name,
                version[0] != '\0' ? ", version=" : "", version);
}

static int find_plugin(struct request *req, enum engine_kind kind, const char *name, const char *version,
                       struct external_entry *ret_entry)
{
    const struct external_engines *external = core_options(req->core)->external;
    return external != NULL ? external->find(req, kind, name, version, ret_entry)
                            : mount_say_no_plugin(req, name, version);
}

/* A missing plugin is a mistake in the request, not a path that does not exist. */
static int as_invalid(struct request *req, int rc)
{
    return rc == ERR_NOTFOUND ? (req->err.code = ERR_INVALID) : rc;
}

/* As in Vault, only a plugin without a version hides the built-in engine of the same name. */
int mount_choose_plugin(struct request *req, enum engine_kind kind, const char *name, const json_t *params,
                        json_t **ret_plugin)
{
    const char *in_config = json_str(json_object_get(params, "config"), "plugin_version", "");
    const char *asked = in_config[0] != '\0' ? in_config : json_str(params, "plugin_version", "");
    bool may_be_built_in = in_config[0] == '\0' && core_engine(req->core, kind, name) != NULL;
    struct external_entry entry = {.version = ""};
    int rc = find_plugin(req, kind, name, asked, &entry);
    bool is_meant = rc == OK && (asked[0] != '\0' || entry.version[0] == '\0');
    if (may_be_built_in && !is_meant && (rc == OK || rc == ERR_NOTFOUND)) {
        req->err = (struct err){0};
        *ret_plugin = NULL;
        return OK;
    }
    if (rc != OK)
        return as_invalid(req, rc);
    /*
     * If no version was requested, a mount of a declared plugin stores none. Editing the stanza then upgrades the
     * mount.
     */
    bool follows_stanza = entry.is_declared && asked[0] == '\0';
    *ret_plugin = json_pack("{s:s, s:s}", "name", name, "version", follows_stanza ? "" : entry.version);
    request_own(req, *ret_plugin);
    return OK;
}

static int undo_mount(struct request *req, const struct mount *mount, int rc)
{
    const struct err why = req->err;
    const char *path = mount_listed_path(mount);
    if (request_begin_txn(req) != OK || mount_disable(req, mount->engine->kind, path) != OK)
        log_warn("core", "the mount %s stays, although its plugin did not start: %s", mount->path, err_text(&req->err));
    return fail(req, rc == ERR_UNAVAILABLE ? ERR_INVALID : rc, "%s", err_text(&why));
}

static void warn_of_nodes(struct request *req, const struct mount *mount)
{
    plugin_warn_of_nodes(req, mount_is_auth(mount) ? PLUGIN_AUTH : PLUGIN_SECRET, mount->type,
                         json_str(mount->plugin, "version", ""));
}

/* A plugin uses its storage as it starts, so the row is committed first. */
int mount_start_plugin(struct request *req, const json_t *row)
{
    const struct mount *was = req->mount;
    struct mount mount;
    int rc = request_waits_outside(req);
    if (rc == OK)
        rc = request_commit(req);
    if (rc != OK)
        return rc;
    mount_parse(req, row, &mount);
    req->mount = &mount;
    rc = mount.engine->external->start(req);
    req->mount = was;
    if (rc == OK)
        warn_of_nodes(req, &mount);
    return rc == OK ? OK : undo_mount(req, &mount, rc);
}

int mount_tune_plugin(struct request *req, const struct mount *mount, const char *version, json_t *row)
{
    if (version == NULL || (mount->plugin != NULL && strcmp(version, json_str(mount->plugin, "version", "")) == 0))
        return OK;
    if (version[0] == '\0')
        return fail(req, ERR_INVALID, "version \"\" is not a valid semantic version: malformed version: ");
    struct external_entry entry = {.version = ""};
    int rc = find_plugin(req, mount_is_auth(mount) ? ENGINE_AUTH : ENGINE_SECRET, mount->type, version, &entry);
    if (rc != OK)
        return as_invalid(req, rc);
    if (mount->plugin == NULL)
        return fail(req, ERR_INVALID, "%s runs a built-in engine, whose records a plugin cannot read", mount->path);
    json_object_set_new(json_map_at(row, "plugin"), "version", json_string(entry.version));
    return OK;
}

static bool needs_restart(const struct mount *before, const struct mount *after)
{
    bool has_options = json_object_size(before->options) + json_object_size(after->options) > 0;
    return !json_equal(before->plugin, after->plugin) || (has_options && !json_equal(before->options, after->options));
}

static int try_out(struct request *req, const struct mount *mount)
{
    const struct mount *was = req->mount;
    req->mount = mount;
    int rc = mount->engine->external->try_out(req);
    req->mount = was;
    return rc == ERR_UNAVAILABLE ? (req->err.code = ERR_INVALID) : rc;
}

int mount_switch_plugin(struct request *req, const struct mount *mount, const json_t *row)
{
    struct mount tuned;
    mount_parse(req, row, &tuned);
    if (tuned.engine == NULL || !needs_restart(mount, &tuned))
        return OK;
    int rc = request_waits_outside(req);
    if (rc == OK)
        rc = try_out(req, &tuned);
    if (rc == OK)
        rc = request_commit(req);
    if (rc == OK)
        warn_of_nodes(req, &tuned);
    return rc;
}
