/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plugins_register.c — sys/plugins/catalog: adding and removing the plugins of other makers.
 */
#include <string.h>

#include "base/json.h"
#include "core/engine/plugin_lookup.h"
#include "core/engine/request.h"
#include "core/records/namespace/namespace.h"
#include "core/records/plugin/catalog.h"
#include "plugin/host.h"
#include "sys/handlers.h"

#define NAME_LENGTH_MAX 100

static int check_namespace(struct request *req)
{
    if (namespace_is_top(req->namespace))
        return OK;
    return fail(req, ERR_INVALID, "only the root namespace can change the catalog of plugins");
}

/* The plugin of exactly this version; ERR_NOTFOUND without a message. */
static int find_exactly(struct request *req, enum plugin_type type, const char *version, struct plugin_spec *ret_spec)
{
    int rc = plugin_lookup(req, type, capture(req, "name"), version, ret_spec);
    return rc == OK && version[0] == '\0' && ret_spec->version[0] != '\0' ? ERR_NOTFOUND : rc;
}

static int refuse_declared(struct request *req)
{
    return fail(req, ERR_INVALID, "\"%s\" is declared in the server's configuration, and can be changed only there",
                capture(req, "name"));
}

/* ---- Registering ---- */

static const char *sha256_of(struct request *req)
{
    return arena_lower(&req->arena, field_str(req, "sha256", field_str(req, "sha_256", "")));
}

static int check_program(struct request *req)
{
    const char *sha256 = sha256_of(req), *command = field_str(req, "command", "");
    if (sha256[0] == '\0')
        return fail(req, ERR_INVALID, "missing SHA-256 value");
    if (command[0] == '\0')
        return fail(req, ERR_INVALID, "missing command value");
    if (plugin_host_directory() == NULL)
        return fail(req, ERR_INVALID,
                    "external plugins are not supported: plugin_directory is not set in the server's configuration");
    if (field_bool(req, "oci", false) || field_str(req, "oci_image", "")[0] != '\0' ||
        field_bool(req, "download", false))
        return fail(req, ERR_INVALID,
                    "plugins are not downloaded and do not run from images: install the file in plugin_directory");
    if (strlen(sha256) != 64 || strspn(sha256, "0123456789abcdef") != 64)
        return fail(req, ERR_INVALID, "sha256 must be 64 hexadecimal digits");
    return OK;
}

static int check_env(struct request *req)
{
    const json_t *env = field_json(req, "env");
    for (size_t i = 0; i < json_array_size(env); i++) {
        const char *variable = json_string_value(json_array_get(env, i));
        if (variable[0] == '=' || strchr(variable, '=') == NULL)
            return fail(req, ERR_INVALID, "each member of env must be NAME=value");
        if (strncmp(variable, "LD_", 3) == 0)
            return fail(req, ERR_INVALID,
                        "variables of the dynamic linker (LD_…) can be set only in the server's configuration");
    }
    return OK;
}

static int read_identity(struct request *req, enum plugin_type *ret_type, char ret_version[SEMVER_SIZE])
{
    const char *type = capture(req, "type") != NULL ? capture(req, "type") : field_str(req, "type", "");
    if (!plugin_type_parse(type, ret_type) || *ret_type == PLUGIN_KMS)
        return fail(req, ERR_INVALID, "the type of a plugin must be auth, database or secret");
    if (strlen(capture(req, "name")) > NAME_LENGTH_MAX)
        return fail(req, ERR_INVALID, "the name of a plugin has at most %d characters", NAME_LENGTH_MAX);
    if (!semver_normalize(field_str(req, "version", ""), ret_version) || strstr(ret_version, "+builtin") != NULL)
        return fail(req, ERR_INVALID, "version must be a semantic version such as v1.2.3, without \"+builtin\"");
    return OK;
}

static struct plugin_spec spec_of(struct request *req, enum plugin_type type, const char *version)
{
    json_t *entry =
        json_pack("{s:s, s:s, s:s, s:O?, s:O?}", "version", version, "command", field_str(req, "command", ""), "sha256",
                  sha256_of(req), "args", field_json(req, "args"), "env", field_json(req, "env"));
    json_t *record = catalog_record(type, capture(req, "name"), entry);
    json_decref(entry);
    request_own(req, record);
    return plugin_spec_of(record);
}

/* A version that the plugin tells must be the given one, or becomes the entry's. */
static int try_out(struct request *req, enum plugin_type type, char version[SEMVER_SIZE])
{
    struct err err = {0};
    char told[SEMVER_SIZE];
    int rc = request_still_leading(req);
    if (rc != OK)
        return rc;
    rc = plugin_inspect(spec_of(req, type, version), req->epoch, told, &err);
    if (rc != OK)
        return fail(req, rc == ERR_NOTLEADER ? rc : ERR_INVALID, "%s", err_text(&err));
    if (told[0] == '\0' || strstr(told, "+builtin") != NULL)
        return OK;
    if (version[0] != '\0' && semver_compare(version, told) != 0)
        return fail(req, ERR_INVALID,
                    "plugin version mismatch: %s reported version (%s) did not match requested version (%s)",
                    capture(req, "name"), told, version);
    if (version[0] == '\0')
        memcpy(version, told, SEMVER_SIZE);
    return OK;
}

static int store(struct request *req, enum plugin_type type, const char *version)
{
    struct plugin_spec existing;
    int rc = find_exactly(req, type, version, &existing);
    if (rc == OK && existing.is_declared)
        return refuse_declared(req);
    return rc == OK || rc == ERR_NOTFOUND ? catalog_put(req, spec_of(req, type, version)) : rc;
}

int sys_plugins_register(struct request *req)
{
    enum plugin_type type = PLUGIN_SECRET;
    char version[SEMVER_SIZE];
    int rc = check_program(req);
    if (rc == OK)
        rc = check_namespace(req);
    if (rc == OK)
        rc = check_env(req);
    if (rc == OK)
        rc = read_identity(req, &type, version);
    if (rc == OK)
        rc = try_out(req, type, version);
    return rc == OK ? store(req, type, version) : rc;
}

/* ---- Deregistering ---- */

static int remove_entry(struct request *req, struct plugin_spec spec)
{
    int rc = spec.is_declared ? refuse_declared(req) : check_namespace(req);
    if (rc == OK)
        rc = catalog_delete(req, spec);
    if (rc == OK)
        rc = request_commit(req);
    if (rc == OK)
        plugin_host_reload(NULL, capture(req, "name"));
    return rc;
}

/* What is not there is gone already. */
static int answer_absent(struct request *req, bool has_versions)
{
    const char *name = capture(req, "name");
    if (sys_plugin_is_built_in(req, capture(req, "type"), name, field_str(req, "version", "")))
        return fail(req, ERR_INVALID, "\"%s\" is built in and cannot be removed from the catalog", name);
    if (capture(req, "type") == NULL || has_versions)
        reply_data(req, NULL);
    if (capture(req, "type") == NULL)
        reply_warn(req, "Deprecated API endpoint, cannot deregister plugin from catalog for \"%s\"", name);
    else if (has_versions)
        reply_warn(req, "Nothing was removed: name a version of \"%s\"", name);
    return OK;
}

int sys_plugins_deregister(struct request *req)
{
    struct plugin_spec spec = {0};
    enum plugin_type type;
    if (capture(req, "type") == NULL || !plugin_type_parse(capture(req, "type"), &type))
        return answer_absent(req, false);
    int rc = find_exactly(req, type, field_str(req, "version", ""), &spec);
    if (rc == ERR_NOTFOUND)
        return answer_absent(req, spec.record != NULL);
    return rc == OK ? remove_entry(req, spec) : rc;
}
