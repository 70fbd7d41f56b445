/* SPDX-License-Identifier: Apache-2.0 */
/*
 * config_audit.c — the stanzas audit "type" "path" { … }: devices that take entries from the first request on. They
 * become what sys/audit is told of a device.
 */
#include <string.h>

#include "base/json.h"
#include "config/config_blocks.h"
#include "config/config_keys.h"

const struct config_key config_audit_keys[] = {
    {"options", KEY_BLOCK, 0, NULL, NULL,
     "The [options](options.md#audit-devices) of the device, such as `file_path`."},
    {"description", KEY_TEXT, 0, NULL, NULL, "Text that `coffer audit list` shows."},
    {"local", KEY_BOOL, 0, NULL, "`false`", "Shown by `coffer audit list`; has no other effect."},
    {0},
};

/* Returns what is wrong with it, or NULL. */
static const char *add_device(const char *type, const char *path, const json_t *stanza, json_t *devices)
{
    const json_t *options = config_unwrap(json_object_get(stanza, "options"));
    char full[256];
    if (strlen(path) > 200 || path[0] == '\0' || path[0] == '/')
        return "must have a name such as \"file\", and no longer than 200 bytes";
    if (!json_is_object(stanza) || (options != NULL && !json_is_object(options)))
        return "is a block, with one block \"options\" in it";
    snprintf(full, sizeof full, "%s%s", path, path[strlen(path) - 1] == '/' ? "" : "/");
    if (json_object_get(devices, full) != NULL)
        return "is there twice";
    json_t *device = json_pack("{s:s, s:s, s:b, s:o}", "type", type, "description", json_str(stanza, "description", ""),
                               "local", json_flag(stanza, "local", false), "options",
                               options != NULL ? json_deep_copy(options) : json_object());
    json_object_set_new(devices, full, device);
    return NULL;
}

static void warn_of_unknown(const char *file, int line, const json_t *stanza)
{
    const char *key;
    json_t *value;
    json_object_foreach((json_t *)stanza, key, value)
    {
        if (config_find_key(config_audit_keys, key) == NULL)
            config_warn(file, line, "unknown setting \"%.64s\"", key);
    }
}

int config_read_audit(const char *file, const struct hcl_item *item, struct config *config, struct err *err)
{
    json_t *stanza = item->n_labels > 0 ? config_stanza(item) : NULL, *device;
    const char *type = json_object_iter_key(json_object_iter(stanza)), *path;
    const json_t *devices = config_unwrap(json_object_get(stanza, type != NULL ? type : ""));
    int rc = OK;
    if (config->audit == NULL)
        config->audit = json_object();
    if (json_object_size(devices) == 0)
        rc = config_fail(err, file, item->line, "write it as audit \"type\" \"path\" { … }");
    json_object_foreach((json_t *)devices, path, device)
    {
        warn_of_unknown(file, item->line, config_unwrap(device));
        const char *problem = rc == OK ? add_device(type, path, config_unwrap(device), config->audit) : NULL;
        if (problem != NULL)
            rc = config_fail(err, file, item->line, "the audit device \"%.64s\" %s", path, problem);
    }
    json_decref(stanza);
    return rc;
}
