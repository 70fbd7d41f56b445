/* SPDX-License-Identifier: Apache-2.0 */
/* This program's own matcher decides, with the mounts of the policy's namespace and of those below it. */
#include "cli/upgrade/policy_exceptions.h"

#include <string.h>

#include "base/arena.h"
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

/* Adds the mounts of a namespace, and of those in it that the policy names. */
static void add_namespace(json_t *types, const struct upgrade_record *policy, const char *below)
{
    const json_t *children = json_list_at(upgrade_related_below(policy, below, "namespaces/"), "keys"), *child;
    struct arena arena;
    size_t i;
    arena_init(&arena);
    add_mounts(types, upgrade_related_below(policy, below, "mounts"), below);
    add_mounts(types, upgrade_related_below(policy, below, "auth"), arena_join(&arena, below, "auth/", NULL));
    json_array_foreach(children, i, child) {
        const char *path = json_is_string(child) ? arena_join(&arena, below, json_string_value(child), NULL) : below;
        if (strlen(path) > strlen(below) && strstr(json_str(policy->data, "policy", ""), path) != NULL)
            add_namespace(types, policy, path);
    }
    arena_close(&arena);
}

static json_t *carried_rules(const struct upgrade_record *policy, bool is_beside_wide)
{
    json_t *types = json_object();
    add_namespace(types, policy, "");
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
