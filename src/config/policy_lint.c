/* SPDX-License-Identifier: Apache-2.0 */
#include "config/policy_lint.h"

#include <string.h>

#include "base/arena.h"
#include "base/json.h"
#include "config/hcl.h"
#include "config/hcl_compat.h"

struct rule {
    const char *path;  /* without a leading slash, which the server ignores */
    bool only_lists;   /* the rule grants only list and scan */
    bool is_guard;     /* it denies, or has a control group: the server reads it as it was meant */
    const char *mount; /* NULL if the path is in no known mount */
    bool is_kv2;
};

/* Each check returns why the rule never matches, or NULL. */

static const char *check_quotes(struct arena *arena, const struct rule *rule)
{
    (void)arena;
    return strstr(rule->path, "“") != NULL || strstr(rule->path, "”") != NULL
               ? "the typographic quotes count as part of the path. Use straight ones"
               : NULL;
}

static bool has_inner_star(const struct rule *rule)
{
    const char *star = strchr(rule->path, '*');
    return star != NULL && star[1] != '\0';
}

/* In a rule with a template, an inner '*' stays literal. */
static const char *check_wildcard(struct arena *arena, const struct rule *rule)
{
    (void)arena;
    return has_inner_star(rule) && (!rule->is_guard || strstr(rule->path, "{{") != NULL)
               ? "* is a wildcard only at the end. Use + for one whole segment"
               : NULL;
}

static const char *check_empty_segment(struct arena *arena, const struct rule *rule)
{
    (void)arena;
    return strstr(rule->path, "//") != NULL ? "no request has two slashes in a row" : NULL;
}

static const char *check_api_prefix(struct arena *arena, const struct rule *rule)
{
    if (rule->mount != NULL || strncmp(rule->path, "v1/", 3) != 0)
        return NULL;
    return arena_printf(arena, "policies leave out the v1/ of the URL. Use \"%s\"", rule->path + 3);
}

static bool fits_kv2_route(const char *below)
{
    static const char *const routes[] = {"data/",    "metadata/",          "delete/", "undelete/", "destroy/",
                                         "subkeys/", "detailed-metadata/", "config/"};
    size_t len = strcspn(below, "/*+{");
    bool is_whole_segment = below[len] == '/' || below[len] == '\0';
    for (size_t i = 0; i < sizeof routes / sizeof *routes; i++)
        if (strncmp(below, routes[i], len) == 0 && (len == 0 || !is_whole_segment || routes[i][len] == '/'))
            return true;
    return false;
}

static const char *check_kv2_route(struct arena *arena, const struct rule *rule)
{
    const char *mount = rule->mount, *below = rule->is_kv2 ? rule->path + strlen(mount) : "";
    if (rule->only_lists && strncmp(below, "data/", 5) == 0)
        return arena_printf(arena, "%s is a kv engine of version 2, which lists at \"%smetadata/%s\"", mount, mount,
                            below + 5);
    if (rule->is_guard || fits_kv2_route(below))
        return NULL;
    return arena_printf(
        arena, "%s is a kv engine of version 2. Use \"%sdata/%s\" to read and write, and \"%smetadata/%s\" to list",
        mount, mount, below, mount, below);
}

static const char *(*const checks[])(struct arena *, const struct rule *) = {
    check_quotes, check_wildcard, check_empty_segment, check_api_prefix, check_kv2_route};

static bool only_lists(const struct hcl_item *item)
{
    const struct hcl_item *found = item->body != NULL ? hcl_find(item->body, "capabilities") : NULL;
    const json_t *capabilities = found != NULL ? found->value : NULL;
    size_t n = (size_t)json_list_has(capabilities, "list") + (size_t)json_list_has(capabilities, "scan");
    return n > 0 && n == json_array_size(capabilities);
}

static bool is_guard(const struct hcl_item *item)
{
    json_t *block = item->body != NULL ? hcl_item_json(item) : NULL;
    const json_t *rule = json_map_at(block, item->labels[0]);
    bool guards = json_list_has(json_list_at(rule, "capabilities"), "deny") ||
                  strcmp(json_str(rule, "policy", ""), "deny") == 0 || json_object_get(rule, "control_group") != NULL;
    json_decref(block);
    return guards;
}

static struct rule rule_of(const char *pattern, bool is_list, json_t *mounts)
{
    struct rule rule = {.path = pattern + (pattern[0] == '/'), .only_lists = is_list};
    const char *path;
    json_t *mount;
    json_object_foreach(mounts, path, mount) {
        if (strncmp(rule.path, path, strlen(path)) != 0)
            continue;
        rule.mount = path;
        rule.is_kv2 = strcmp(json_str(mount, "type", ""), "kv") == 0 &&
                      strcmp(json_str(json_map_at(mount, "options"), "version", ""), "2") == 0;
    }
    return rule;
}

static const char *find_mistake(struct arena *arena, struct rule rule)
{
    const char *why = NULL;
    for (size_t i = 0; why == NULL && i < sizeof checks / sizeof *checks; i++)
        why = checks[i](arena, &rule);
    return why;
}

const char *policy_lint_path(struct arena *arena, const char *path, bool is_list, json_t *mounts)
{
    return find_mistake(arena, rule_of(path, is_list, mounts));
}

static bool is_rule(const struct hcl_item *item)
{
    return strcmp(item->key, "path") == 0 && item->n_labels == 1;
}

static bool has_rule_for(const struct hcl_body *root, const char *path)
{
    for (const struct hcl_item *item = root->items; item < root->items + root->n_items; item++)
        if (is_rule(item) && strcmp(item->labels[0] + (item->labels[0][0] == '/'), path) == 0)
            return true;
    return false;
}

/* How a guard is read, if that may be less than its author meant. Otherwise NULL. */
static const char *find_narrow_reading(struct arena *arena, const struct hcl_body *root, const struct rule *rule)
{
    if (has_inner_star(rule))
        return "a * inside a path matches within one segment, like +. Add a rule for each depth";
    const char *contents = arena_join(arena, rule->path, "*", NULL);
    const char *slash = strrchr(rule->path, '/');
    if (slash == NULL || slash[1] != '\0' || rule->only_lists || has_rule_for(root, contents))
        return NULL;
    return arena_printf(arena, "it is for that path itself. What is below it needs a rule for \"%s\"", contents);
}

static void check_rule(const struct hcl_body *root, const struct hcl_item *item, json_t *mounts, json_t *warnings)
{
    struct arena arena;
    arena_init(&arena);
    struct rule rule = rule_of(item->labels[0], only_lists(item), mounts);
    rule.is_guard = is_guard(item);
    const char *why = find_mistake(&arena, rule);
    if (why != NULL)
        json_array_append_new(warnings, json_sprintf("The rule for \"%s\" has no effect: %s.", item->labels[0], why));
    else if (rule.is_guard && (why = find_narrow_reading(&arena, root, &rule)) != NULL)
        json_array_append_new(
            warnings, json_sprintf("The rule for \"%s\" may cover less than you mean: %s.", item->labels[0], why));
    arena_close(&arena);
}

static void check_json_keys(const char *text, json_t *warnings)
{
    struct err err = {0};
    if (hcl_check_unique_keys(text, strlen(text), &err) != OK)
        json_array_append_new(warnings, json_sprintf("In %s. Only its last value grants here, whereas OpenBao would "
                                                     "merge them. Write the key once.",
                                                     err_text(&err)));
}

json_t *policy_lint(const char *text, json_t *mounts)
{
    struct hcl *hcl = NULL;
    struct err err = {0};
    json_t *warnings = json_array();
    if (hcl_parse(text, strlen(text), &hcl, &err) != OK)
        return warnings;
    const struct hcl_body *root = hcl_root(hcl);
    for (const struct hcl_item *item = root->items; item != NULL && item < root->items + root->n_items; item++)
        if (is_rule(item))
            check_rule(root, item, mounts, warnings);
    if (hcl_is_json(hcl))
        check_json_keys(text, warnings);
    hcl_free(hcl);
    return warnings;
}
