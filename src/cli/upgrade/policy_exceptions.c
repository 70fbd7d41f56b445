/* SPDX-License-Identifier: Apache-2.0 */
/* This program's own matcher decides, with the mounts of the policy's namespace. */
#include "cli/upgrade/policy_exceptions.h"

#include <string.h>

#include "cli/cli.h"
#include "config/hcl_compat.h"

/* Version 1 of kv has neither second paths nor other spellings. */
static void add_mounts(json_t *types, const json_t *table, const char *prefix)
{
    const char *path;
    json_t *entry;
    json_object_foreach((json_t *)table, path, entry) {
        json_t *whole = json_sprintf("%s%s", prefix, path);
        if (!json_str_is(entry, "type", "kv") || json_str_is(json_map_at(entry, "options"), "version", "2"))
            json_object_set_new(types, json_string_value(whole), json_string(json_str(entry, "type", "")));
        json_decref(whole);
    }
}

static json_t *carried_rules(const struct upgrade_record *policy, bool is_beside_wide)
{
    json_t *types = json_object();
    add_mounts(types, upgrade_related(policy, "mounts"), "");
    add_mounts(types, upgrade_related(policy, "auth"), "auth/");
    json_t *rules = cli_hooks->carried_rules(json_str(policy->data, "policy", ""), types, is_beside_wide);
    json_decref(types);
    return rules;
}

json_t *upgrade_own_exceptions(const struct upgrade_record *policy)
{
    return carried_rules(policy, false);
}

json_t *upgrade_guards_against_others(const struct upgrade_record *policy)
{
    json_t *own = carried_rules(policy, false);
    bool is_named = json_array_size(own) > 0;
    json_decref(own);
    return is_named ? json_array() : carried_rules(policy, true);
}

bool upgrade_repeats_guard(const struct upgrade_record *policy)
{
    const char *text = json_str(policy->data, "policy", "");
    return text[strspn(text, " \t\r\n")] == '{' &&
           (strstr(text, "\"deny\"") != NULL || strstr(text, "\"control_group\"") != NULL) &&
           hcl_check_unique_keys(text, strlen(text), &(struct err){0}) != OK;
}
