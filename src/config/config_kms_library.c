/* SPDX-License-Identifier: Apache-2.0 */
/*
 * config_kms_library.c — parses the blocks kms_library "pkcs11" { name, library }. Earlier versions ignored them, so a
 * block that cannot be used gets a warning and does not stop the server.
 */
#include "base/json.h"
#include "config/config_blocks.h"

const struct config_key config_kms_library_keys[] = {
    {"name", KEY_TEXT, 0, NULL, NULL, "The name that a config in `sys/external-keys` gives as `lib`. Required."},
    {"library", KEY_TEXT, 0, NULL, NULL, "Path of the PKCS#11 library. Required."},
    {0},
};

static void add_library(const char *file, int line, const json_t *block, struct config *config)
{
    const char *name = json_str(block, "name", ""), *path = json_str(block, "library", "");
    if (name[0] == '\0' || path[0] == '\0') {
        config_warn(file, line, "kms_library is ignored: it needs the type \"pkcs11\", a name and a library");
        return;
    }
    if (config->kms_libraries == NULL)
        config->kms_libraries = json_object();
    json_object_set_new(config->kms_libraries, name, json_string(path));
}

/* The type is a key of the value. JSON may have a list of blocks on either side of it. */
static void add_libraries(const char *file, int line, const json_t *value, bool is_pkcs11, struct config *config)
{
    for (size_t i = 0; i < json_array_size(value); i++)
        add_libraries(file, line, json_array_get(value, i), is_pkcs11, config);
    if (json_is_array(value))
        return;
    if (!is_pkcs11 && json_object_get(value, "pkcs11") != NULL)
        add_libraries(file, line, json_object_get(value, "pkcs11"), true, config);
    else
        add_library(file, line, is_pkcs11 ? value : NULL, config);
}

int config_read_kms_library(const char *file, const struct hcl_item *item, struct config *config, struct err *err)
{
    json_t *value = hcl_item_json(item);
    (void)err;
    add_libraries(file, item->line, value, false, config);
    json_decref(value);
    return OK;
}
