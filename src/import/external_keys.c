/* SPDX-License-Identifier: Apache-2.0 */
/* external_keys.c — imports OpenBao's sys/external-keys. No device is called: each node tests the keys afterwards. */
#include <string.h>

#include "base/json.h"
#include "core/records/external_key/store.h"
#include "import/import_private.h"

#define OLD_CONFIGS "sys/external-keys/configs/"
#define OLD_KEYS    "sys/external-keys/keys/"

/* Reports why the settings are refused, which is in the request's error. */
static int leave_out(struct import *import, const char *path, const char *advice)
{
    struct request *req = import_request(import);
    import_leave_out(import, path, arena_printf(&req->arena, "It does not work here: %s.", err_text(&req->err)),
                     advice);
    req->err = (struct err){0};
    return OK;
}

/* OpenBao stores settings as they were sent, so a slot may be a number. Returns an object that the request owns. */
static json_t *convert_settings(struct import *import, const json_t *record, const char *const *names)
{
    json_t *settings = json_object(), *old = json_map_at(record, "values");
    struct buf known = BUF_INIT;
    for (; *names != NULL; names++) {
        json_t *value = json_object_get(old, *names);
        buf_printf(&known, "%s ", *names);
        if (json_is_integer(value))
            json_object_set_new(settings, *names, json_sprintf("%lld", json_integer_value(value)));
        else if (json_is_string(value) || json_is_boolean(value))
            json_object_set_new(settings, *names, json_plain(value));
    }
    import_check_members(import, "sys/external-keys", old, buf_str(&known));
    buf_close(&known);
    request_own(import_request(import), settings);
    return settings;
}

static int import_config(struct import *import, const char *name, json_t *value, void *arg)
{
    struct request *req = import_request(import);
    const char *old_path = import_path(import, OLD_CONFIGS, name), *library;
    (void)arg;
    if (!json_str_is(value, "plugin", provider_pkcs11.name)) {
        import_leave_out(import, old_path, "Coffer has only the providers pkcs11 and awskms for external keys.",
                         "If one of them reaches the same keys, create a config and keys with the same names.");
        return OK;
    }
    json_t *settings = convert_settings(import, value, provider_pkcs11.config_settings);
    if (provider_pkcs11.check_config(settings, &req->err) != OK)
        return leave_out(import, old_path, "Create the config and its keys again, with the same names.");
    if (pkcs11_find_library(namespace_host_access(req), json_str(settings, "lib", ""), &library, &req->err) != OK)
        leave_out(import, old_path, "The config is imported. Add the setting on every node, and restart it.");
    import_count(import, "external key configs");
    return import_put_core(import, import_path(import, EXTERNAL_CONFIGS_DIR, name),
                           json_pack("{s:s, s:O}", "plugin", provider_pkcs11.name, "values", settings));
}

/* OpenBao's grants are paths. One for a path without a mount is dropped. */
static json_t *convert_grants(const struct import *import, const json_t *record)
{
    json_t *grants = json_object(), *value;
    const char *path;
    json_object_foreach(json_map_at(record, "grants"), path, value) {
        const char *uuid = json_str(json_object_get(import->mounts, path), "uuid", NULL);
        if (uuid != NULL)
            json_object_set_new(grants, uuid, json_true());
    }
    return grants;
}

/* name: "config/key". */
static int import_key(struct import *import, const char *name, json_t *value, void *arg)
{
    struct request *req = import_request(import);
    const char *old_path = import_path(import, OLD_KEYS, name);
    struct external_key config;
    (void)arg;
    int rc = external_key_find(req, arena_strndup(&req->arena, name, strcspn(name, "/")), NULL, &config);
    if (rc != OK)
        return rc == ERR_INVALID ? leave_out(import, old_path, "Create its config and the key again.") : rc;
    import_check_members(import, "sys/external-keys", value, "values grants");
    json_t *settings = convert_settings(import, value, provider_pkcs11.key_settings);
    if (provider_pkcs11.check_key(settings, &req->err) != OK)
        return leave_out(import, old_path, "External keys can only sign, for pki. Create such a key again.");
    import_count(import, "external keys");
    return import_put_core(import, import_path(import, EXTERNAL_KEYS_DIR, name),
                           json_pack("{s:O, s:o}", "values", settings, "grants", convert_grants(import, value)));
}

int import_external_keys(struct import *import)
{
    int rc = import_each_json(import, OLD_CONFIGS, import_config, NULL);
    return rc == OK ? import_each_json(import, OLD_KEYS, import_key, NULL) : rc;
}
