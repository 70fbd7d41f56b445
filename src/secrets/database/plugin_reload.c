/* SPDX-License-Identifier: Apache-2.0 */
/* plugin_reload.c — which connections use a plugin, and restarting them. */
#include <string.h>

#include "base/json.h"
#include "core/engine/plugin_lookup.h"
#include "core/engine/request.h"
#include "plugin/host.h"
#include "secrets/database/database_private.h"

static int list_uses_in(struct request *req, const char *dir, json_t *uses)
{
    json_t *names = NULL;
    int rc = mount_list(req, dir, &names);
    for (size_t i = 0; rc == OK && i < json_array_size(names); i++) {
        const char *path = arena_join(&req->arena, dir, json_string_value(json_array_get(names, i)), NULL);
        json_t *config = NULL;
        rc = mount_get(req, path, &config);
        if (database_is_plugin(config))
            plugin_note_use(req, uses, path, PLUGIN_DATABASE, json_str(config, "plugin_name", ""),
                            json_str(config, "plugin_version", ""));
        json_decref(config);
    }
    json_decref(names);
    return rc;
}

/* A deleted connection needs its plugin until its last user is revoked. */
int dbplugin_list_uses(struct request *req, json_t *uses)
{
    int rc = list_uses_in(req, "config/", uses);
    return rc == OK ? list_uses_in(req, "former-config/", uses) : rc;
}

struct reload {
    json_t *names, *uses;
};

static int add_if_named(struct request *req, const char *name, json_t *config, void *arg)
{
    const struct reload *reload = arg;
    const char *plugin = capture(req, "plugin_name");
    if (strcmp(json_str(config, "plugin_name", ""), plugin) != 0)
        return OK;
    json_array_append_new(reload->names, json_string(name));
    if (database_is_plugin(config))
        plugin_note_use(req, reload->uses, arena_join(&req->arena, "config/", name, NULL), PLUGIN_DATABASE, plugin,
                        json_str(config, "plugin_version", ""));
    return OK;
}

int dbplugin_reload(struct request *req)
{
    struct reload reload = {json_array(), json_array()};
    request_own(req, reload.names);
    request_own(req, reload.uses);
    int rc = database_config_each(req, add_if_named, &reload);
    if (rc != OK || (rc = plugin_uses_try(req, reload.uses)) != OK)
        return rc;
    if (json_array_size(reload.uses) > 0)
        plugin_host_reload(request_namespace_id(req), PLUGIN_DATABASE, capture(req, "plugin_name"));
    size_t n = json_array_size(reload.names);
    for (size_t i = 0; i < n; i++)
        database_disconnect(req, json_string_value(json_array_get(reload.names, i)));
    reply_data(req, json_pack("{s:O, s:I}", "connections", reload.names, "count", (json_int_t)n));
    if (n == 0)
        reply_warn(req, "no connection uses this plugin");
    return OK;
}
