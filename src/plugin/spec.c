/* SPDX-License-Identifier: Apache-2.0 */
#include "plugin/spec.h"

#include <assert.h>
#include <string.h>

#include "base/json.h"
#include "base/semver.h"

const char *const plugin_type_names[PLUGIN_TYPES] = {
    [PLUGIN_AUTH] = "auth", [PLUGIN_DATABASE] = "database", [PLUGIN_SECRET] = "secret", [PLUGIN_KMS] = "kms"};

bool plugin_type_parse(const char *name, enum plugin_type *ret_type)
{
    for (enum plugin_type type = 0; type < PLUGIN_TYPES; type++) {
        if (strcmp(name, plugin_type_names[type]) == 0) {
            *ret_type = type;
            return true;
        }
    }
    return false;
}

struct plugin_spec plugin_spec_of(json_t *record)
{
    struct plugin_spec spec = {.name = json_str(record, "name", ""),
                               .version = json_str(record, "version", ""),
                               .sha256 = json_str(record, "sha256", ""),
                               .is_declared = json_flag(record, "declarative", false),
                               .record = record};
    bool has_type = plugin_type_parse(json_str(record, "type", ""), &spec.type);
    assert(has_type);
    return spec;
}

int plugin_requests_max(struct plugin_spec spec)
{
    return (int)json_int(spec.record, "max_concurrent_requests", PLUGIN_REQUESTS_DEFAULT);
}

static bool is_preferred(const char *version, const char *other)
{
    return other[0] != '\0' && (version[0] == '\0' || semver_compare(version, other) > 0);
}

bool plugin_choose(const json_t *records, enum plugin_type type, const char *name, const char *version,
                   struct plugin_spec *ret_spec)
{
    char wanted[SEMVER_SIZE];
    bool is_found = false;
    if (!semver_normalize(version, wanted))
        return false;
    for (size_t i = 0; i < json_array_size(records); i++) {
        struct plugin_spec spec = plugin_spec_of(json_array_get(records, i));
        if (spec.type != type || strcmp(spec.name, name) != 0)
            continue;
        if (wanted[0] != '\0' && strcmp(spec.version, wanted) != 0)
            continue;
        if (!is_found || is_preferred(spec.version, ret_spec->version))
            *ret_spec = spec;
        is_found = true;
    }
    return is_found;
}

bool plugin_choose_successor(enum plugin_type type, const char *name, const char *version, struct plugin_spec *ret_spec)
{
    char former[SEMVER_SIZE];
    return semver_normalize(version, former) && plugin_choose(plugin_declared(), type, name, "", ret_spec) &&
           ret_spec->version[0] != '\0' && semver_compare(ret_spec->version, former) > 0;
}
