/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/upgrade/policy.h"

#include <string.h>

#include "config/hcl.h"

json_t *upgrade_policy_rules(const struct upgrade_record *policy)
{
    const char *text = json_str(policy->data, "policy", "");
    json_t *rules = json_array();
    struct hcl *hcl;
    if (hcl_parse(text, strlen(text), &hcl, &(struct err){0}) != OK)
        return rules;
    for (size_t i = 0; i < hcl_root(hcl)->n_items; i++) {
        const struct hcl_item *item = &hcl_root(hcl)->items[i];
        if (item->n_labels == 0)
            continue;
        json_t *rule = hcl_item_json(&(struct hcl_item){.value = item->value, .body = item->body});
        json_object_set_new(rule, "path", json_string(item->labels[0]));
        json_array_append_new(rules, rule);
    }
    hcl_free(hcl);
    return rules;
}

static bool pattern_matches(const char *pattern, const char *path)
{
    for (; *pattern != '\0' && strcmp(pattern, "*") != 0; pattern++) {
        if (*pattern == '+')
            path += strcspn(path, "/");
        else if (*pattern != *path++)
            return false;
    }
    return *pattern == '*' || *path == '\0';
}

/* Higher for a more specific rule; -1 if it does not match. */
static int rank_of(const json_t *rule, const char *path)
{
    const char *pattern = json_str(rule, "path", "");
    return pattern_matches(pattern, path) ? (int)strcspn(pattern, "+*") + (strcmp(pattern, path) == 0) : -1;
}

bool upgrade_policy_grants(const struct upgrade_record *policy, const char *capability, const char *path)
{
    json_t *rules = upgrade_policy_rules(policy), *granted = json_array(), *rule;
    int best = 0;
    size_t i;
    json_array_foreach(rules, i, rule) {
        int rank = rank_of(rule, path);
        if (rank < best)
            continue;
        if (rank > best)
            json_array_clear(granted);
        best = rank;
        json_array_extend(granted, json_list_at(rule, "capabilities"));
    }
    bool is_granted = json_list_has(granted, capability) && !json_list_has(granted, "deny");
    json_decref(granted);
    json_decref(rules);
    return is_granted;
}
