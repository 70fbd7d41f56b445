/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy.c — reads the text of a policy.
 */
#include "core/records/policy/policy_private.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/duration.h"
#include "base/json.h"
#include "base/template.h"
#include "config/control_group.h"
#include "config/hcl.h"
#include "config/hcl_compat.h"

static const struct {
    const char *name;
    unsigned capabilities;
} capability_names[] = {
    {"create", CAP_CREATE},
    {"read", CAP_READ},
    {"update", CAP_UPDATE},
    {"delete", CAP_DELETE},
    {"list", CAP_LIST},
    {"patch", CAP_PATCH},
    {"sudo", CAP_SUDO},
    {"deny", CAP_DENY},
    {"scan", CAP_SCAN},
    {"subscribe", CAP_SUBSCRIBE},
    /* For reading from snapshots, which there are no paths for. */
    {"recover", 0},
};

/* The one word of the oldest policies. */
static const struct {
    const char *name;
    unsigned capabilities;
} old_names[] = {
    {"deny", CAP_DENY},
    {"read", CAP_READ | CAP_LIST},
    {"write", CAP_CREATE | CAP_READ | CAP_UPDATE | CAP_DELETE | CAP_LIST},
    {"sudo", CAP_CREATE | CAP_READ | CAP_UPDATE | CAP_DELETE | CAP_LIST | CAP_SUDO},
};

#define NAMES_FILTER "list_scan_response_keys_filter_path"

#define N(array) (sizeof(array) / sizeof((array)[0]))

const char *capability_name(unsigned capabilities)
{
    size_t i = 0;
    while (capability_names[i].capabilities != (capabilities & -capabilities))
        i++;
    return capability_names[i].name;
}

static int read_capabilities(struct rule *rule, json_t *value, struct err *err)
{
    const json_t *item;
    size_t i;
    if (!json_is_array(value))
        return err_set(err, ERR_INVALID, "capabilities must be a list");
    json_array_foreach(value, i, item) {
        const char *name = json_string_value(item);
        size_t k = 0;
        while (k < N(capability_names) && (name == NULL || strcmp(name, capability_names[k].name) != 0))
            k++;
        if (k == N(capability_names))
            return err_set(err, ERR_INVALID, "invalid capability \"%.64s\"", name != NULL ? name : "");
        rule->capabilities |= capability_names[k].capabilities;
    }
    return OK;
}

static int read_old_policy(struct rule *rule, json_t *value, struct err *err)
{
    const char *name = json_string_value(value);
    for (size_t i = 0; name != NULL && i < N(old_names); i++) {
        if (strcmp(name, old_names[i].name) == 0) {
            rule->capabilities |= old_names[i].capabilities;
            return OK;
        }
    }
    return err_set(err, ERR_INVALID, "invalid policy \"%.64s\"", name != NULL ? name : "");
}

bool policy_fold_name(const char *name, char ret_folded[PARAMETER_NAME_MAX + 1])
{
    size_t len = strlen(name);
    if (len > PARAMETER_NAME_MAX)
        return false;
    for (size_t i = 0; i <= len; i++)
        ret_folded[i] = (char)tolower((unsigned char)name[i]);
    return true;
}

static int read_parameters(json_t **slot, const char *key, json_t *value, struct err *err)
{
    char folded[PARAMETER_NAME_MAX + 1];
    const char *name;
    json_t *values;
    if (!json_is_object(value))
        return err_set(err, ERR_INVALID, "%s must be a map of lists", key);
    if (*slot == NULL)
        *slot = json_object();
    json_object_foreach(value, name, values) {
        if (!json_is_array(values))
            return err_set(err, ERR_INVALID, "%s must be a map of lists", key);
        if (!policy_fold_name(name, folded))
            return err_set(err, ERR_INVALID, "a name in %s is longer than %d bytes", key, PARAMETER_NAME_MAX);
        json_object_set(*slot, folded, values);
    }
    return OK;
}

static int read_allowed(struct rule *rule, json_t *value, struct err *err)
{
    return read_parameters(&rule->limits.allowed, "allowed_parameters", value, err);
}

static int read_denied(struct rule *rule, json_t *value, struct err *err)
{
    return read_parameters(&rule->limits.denied, "denied_parameters", value, err);
}

static int read_required(struct rule *rule, json_t *value, struct err *err)
{
    char folded[PARAMETER_NAME_MAX + 1];
    const json_t *item;
    size_t i;
    if (!json_is_array(value))
        return err_set(err, ERR_INVALID, "required_parameters must be a list");
    if (rule->limits.required == NULL)
        rule->limits.required = json_array();
    json_array_foreach(value, i, item) {
        if (!json_is_string(item) || !policy_fold_name(json_string_value(item), folded))
            return err_set(err, ERR_INVALID, "required_parameters must be a list of names");
        json_array_append_new(rule->limits.required, json_string(folded));
    }
    return OK;
}

static int read_ttl(int64_t *slot, const char *key, const json_t *value, struct err *err)
{
    if (json_is_integer(value)) {
        *slot = json_integer_value(value);
        return OK;
    }
    if (!json_is_string(value) || duration_parse_s(json_string_value(value), slot) != OK)
        return err_set(err, ERR_INVALID, "error parsing %s: time: invalid duration \"%.64s\"", key,
                       json_is_string(value) ? json_string_value(value) : "");
    return OK;
}

static int read_min_wrap(struct rule *rule, json_t *value, struct err *err)
{
    return read_ttl(&rule->limits.min_wrap_s, "min_wrapping_ttl", value, err);
}

static int read_max_wrap(struct rule *rule, json_t *value, struct err *err)
{
    return read_ttl(&rule->limits.max_wrap_s, "max_wrapping_ttl", value, err);
}

static int read_names_filter(struct rule *rule, json_t *value, struct err *err)
{
    if (!json_is_string(value))
        return err_set(err, ERR_INVALID, NAMES_FILTER " must be a string");
    json_decref(rule->limits.names_filter);
    rule->limits.names_filter = json_string_length(value) > 0 ? json_incref(value) : NULL;
    return OK;
}

/* A number, also in a string. */
static bool read_count(const json_t *value, int64_t *ret_count)
{
    const char *text = json_string_value(value);
    size_t len = json_string_length(value);
    if (text != NULL && (len == 0 || len > 18 || strspn(text, "0123456789") != len))
        return false;
    *ret_count = text != NULL ? strtoll(text, NULL, 10) : json_integer_value(value);
    return (text != NULL || json_is_integer(value)) && *ret_count >= 0;
}

static int read_page_limit(struct rule *rule, json_t *value, struct err *err)
{
    return read_count(value, &rule->limits.page_limit)
               ? OK
               : err_set(err, ERR_INVALID, "pagination_limit must be a number that is not negative");
}

/* Seconds since 1970, or RFC 3339. */
static int read_expiration(struct rule *rule, json_t *value, struct err *err)
{
    int64_t seconds, ns = -1;
    if (json_is_string(value) && json_string_length(value) == 0)
        return OK;
    if (read_count(value, &seconds))
        ns = clock_ns_of_s(seconds);
    else if (json_is_string(value))
        ns = clock_parse_rfc3339(json_string_value(value));
    if (ns == -1)
        return err_set(err, ERR_INVALID,
                       "invalid expiration time: it is written 2030-01-31T12:00:00Z, or in seconds since 1970");
    rule->expires_ns = ns > 0 ? ns : 1; /* 0 would be never */
    return OK;
}

/* Earlier versions stored policies with any value here, and those must still parse: what is no pattern fits no type. */
static int read_event_types(struct rule *rule, json_t *value, struct err *err)
{
    (void)err;
    if (rule->limits.event_types == NULL)
        rule->limits.event_types = json_array();
    if (json_is_array(value))
        json_array_extend(rule->limits.event_types, value);
    else
        json_array_append(rule->limits.event_types, value);
    return OK;
}

static int read_control_group(struct rule *rule, json_t *value, struct err *err)
{
    if (rule->limits.factors == NULL)
        rule->limits.factors = json_array();
    size_t first = json_array_size(rule->limits.factors);
    int rc = control_group_parse(value, rule->limits.factors, err);
    for (size_t i = first; i < json_array_size(rule->limits.factors); i++) {
        const json_t *names = json_list_at(json_array_get(rule->limits.factors, i), "capabilities");
        for (size_t k = 0; k < N(capability_names); k++)
            if (json_list_has(names, capability_names[k].name))
                rule->limits.controlled |= capability_names[k].capabilities;
    }
    return rc;
}

/* Allows nothing by itself, so that it may be passed over. */
static int read_nothing(struct rule *rule, json_t *value, struct err *err)
{
    (void)rule;
    (void)value;
    (void)err;
    return OK;
}

static const struct {
    const char *key;
    int (*read)(struct rule *rule, json_t *value, struct err *err);
} rule_keys[] = {
    {"capabilities", read_capabilities},         {"policy", read_old_policy},
    {"allowed_parameters", read_allowed},        {"denied_parameters", read_denied},
    {"required_parameters", read_required},      {"min_wrapping_ttl", read_min_wrap},
    {"max_wrapping_ttl", read_max_wrap},         {NAMES_FILTER, read_names_filter},
    {"pagination_limit", read_page_limit},       {"expiration", read_expiration},
    {"subscribe_event_types", read_event_types}, {"comment", read_nothing},
    {"control_group", read_control_group},
};

/* They narrow what a rule allows, so that to pass over them would allow more than was meant. */
static const char *const unsupported_keys[] = {"mfa_methods"};

/* Where something stands, as far as it is known: not in JSON. */
static const char *place_of(const struct hcl_item *item, char buffer[32])
{
    buffer[0] = '\0';
    if (item->line > 0)
        snprintf(buffer, 32, " on line %d", item->line);
    return buffer;
}

static int invalid_key(const struct hcl_item *item, struct err *err)
{
    char place[32];
    for (size_t i = 0; i < N(unsupported_keys); i++)
        if (strcmp(item->key, unsupported_keys[i]) == 0)
            return err_set(err, ERR_INVALID, "key \"%s\"%s is not supported", item->key, place_of(item, place));
    return err_set(err, ERR_INVALID, "1 error occurred:\n\t* invalid key \"%.64s\"%s\n\n", item->key,
                   place_of(item, place));
}

static int read_rule_item(struct rule *rule, const struct hcl_item *item, struct err *err)
{
    for (size_t i = 0; i < N(rule_keys); i++) {
        if (strcmp(item->key, rule_keys[i].key) != 0)
            continue;
        json_t *value = hcl_item_json(item);
        int rc = rule_keys[i].read(rule, value, err);
        json_decref(value);
        return rc;
    }
    return invalid_key(item, err);
}

/* A template that is not closed would be taken for a name. */
static bool braces_are_balanced(const char *path)
{
    int open = 0;
    for (const char *at = path; *at != '\0' && open >= 0 && open <= 1; at++) {
        if (at[0] == '{' && at[1] == '{')
            open++, at++;
        else if (at[0] == '}' && at[1] == '}')
            open--, at++;
    }
    return open == 0;
}

/*
 * A '+' that begins a segment makes a pattern one of segments and is its first wildcard, also where it is not the
 * whole segment and so stands only for itself: Vault's order of rules is defined so.
 */
void pattern_find_wildcards(struct rule_pattern *pattern)
{
    const char *text = pattern->text;
    pattern->first_wild = pattern->len;
    pattern->n_plus = 0;
    pattern->kind = pattern->is_prefix ? RULE_PREFIX : RULE_EXACT;
    if (!pattern->has_globs && strstr(text, "/+") == NULL && strncmp(text, "+/", 2) != 0 && strcmp(text, "+") != 0)
        return;
    pattern->kind = RULE_SEGMENTS;
    pattern->first_wild = strcspn(text, pattern->has_globs ? "+*" : "+");
    for (size_t i = 0; i < pattern->len; i++)
        pattern->n_plus += text[i] == '+' && (i == 0 || text[i - 1] == '/') && (text[i + 1] == '/' || text[i + 1] == 0);
}

int policy_read_pattern(struct arena *arena, const char *path, struct rule_pattern *pattern, struct err *err)
{
    *pattern = (struct rule_pattern){0};
    if (strstr(path, "+*") != NULL)
        return err_set(err, ERR_INVALID, "invalid use of wildcards ('+*' is forbidden)");
    if (!braces_are_balanced(path))
        return err_set(err, ERR_INVALID, "failed to validate policy templating: unbalanced templating characters");
    path += path[0] == '/';
    pattern->len = strlen(path);
    pattern->is_prefix = pattern->len > 0 && path[pattern->len - 1] == '*';
    pattern->len -= pattern->is_prefix;
    pattern->text = arena_strndup(arena, path, pattern->len);
    pattern_find_wildcards(pattern);
    return OK;
}

int policy_path_of_name(const char *names_filter, const char *path, const char *name, struct arena *arena,
                        const char **ret_path, struct err *err)
{
    const struct template_field fields[] = {{"key", name}, {"path", path}, {0}};
    int rc = template_render(names_filter, fields, arena, ret_path, err);
    if (rc == OK && (*ret_path)[0] == '/')
        ++*ret_path;
    return rc;
}

/* It must tell names apart. */
static int check_names_filter(struct arena *arena, const struct rule *rule, struct err *err)
{
    const char *filter = json_string_value(rule->limits.names_filter), *one = NULL, *other = NULL;
    if (filter == NULL)
        return OK;
    if ((rule->capabilities & CAP_LIST) == 0)
        return err_set(err, ERR_INVALID, NAMES_FILTER " needs to be used on a path with the list capability");
    int rc = policy_path_of_name(filter, rule->pattern.text, "SvtGXpRw0c", arena, &one, err);
    if (rc == OK)
        rc = policy_path_of_name(filter, rule->pattern.text, "k4JzMqd7Yb", arena, &other, err);
    if (rc != OK)
        return err_wrap(err, "unable to compile template for " NAMES_FILTER);
    return strcmp(one, other) != 0
               ? OK
               : err_set(err, ERR_INVALID, NAMES_FILTER " resulted in same path for two different keys");
}

static bool is_named_by_default(const char *path)
{
    const char *at = policy_default_text;
    size_t len = strlen(path);
    while ((at = strstr(at, "\npath \"")) != NULL) {
        at += strlen("\npath \"");
        if (strncmp(at, path, len) == 0 && at[len] == '"')
            return true;
    }
    return false;
}

static int read_rule(struct arena *arena, const struct hcl_item *item, struct rule *rule, struct err *err)
{
    int rc = policy_read_pattern(arena, item->labels[0], &rule->pattern, err);
    for (size_t i = 0; rc == OK && i < item->body->n_items; i++)
        rc = read_rule_item(rule, &item->body->items[i], err);
    if (rc != OK)
        return rc;
    rule->is_usual = is_named_by_default(item->labels[0]);
    if (rule->capabilities & CAP_DENY)
        rule->capabilities = CAP_DENY;
    if (rule->limits.max_wrap_s > 0 && rule->limits.max_wrap_s < rule->limits.min_wrap_s)
        return err_set(err, ERR_INVALID, "max_wrapping_ttl cannot be less than min_wrapping_ttl");
    return check_names_filter(arena, rule, err);
}

static int read_items(struct policy *policy, const struct hcl_body *body, struct err *err)
{
    char place[32];
    policy->rules = arena_alloc(&policy->arena, (body->n_items + 1) * sizeof *policy->rules);
    for (size_t i = 0; i < body->n_items; i++) {
        const struct hcl_item *item = &body->items[i];
        if (strcmp(item->key, "name") == 0 && item->value != NULL)
            continue;
        if (strcmp(item->key, "path") != 0)
            return invalid_key(item, err);
        if (item->body == NULL || item->n_labels != 1)
            return err_set(err, ERR_INVALID, "a path must be written as path \"name\" { ... }%s",
                           place_of(item, place));
        if (read_rule(&policy->arena, item, &policy->rules[policy->n_rules++], err) != OK)
            return err_wrap(err, "path \"%.128s\"", item->labels[0]);
    }
    return OK;
}

/* A rule that is no valid guard is left out: it was never read before, so it must not invalidate a stored policy. */
static void add_if_guard(struct policy *policy, const struct hcl_item *item)
{
    struct rule rule = {0};
    bool is_rule = strcmp(item->key, "path") == 0 && item->body != NULL && item->n_labels == 1 &&
                   read_rule(&policy->arena, item, &rule, &(struct err){0}) == OK;
    rule.is_shadowed = rule.capabilities != CAP_DENY;
    if (is_rule && (rule.capabilities == CAP_DENY || rule.limits.controlled != 0))
        policy->rules[policy->n_rules++] = rule;
    else
        rule_limits_close(&rule.limits);
}

/* Of two equal keys in JSON the last one counts, but a denial or control group in the earlier one holds too. */
static int read_repeated_keys(struct policy *policy, const char *text, size_t len, struct err *err)
{
    struct hcl *hcl;
    if (policy_has_control_group(policy)) /* which of its factors were meant is not known */
        return hcl_check_unique_keys(text, len, err);
    if (hcl_check_unique_keys(text, len, &(struct err){0}) == OK ||
        hcl_parse_joined(text, len, &hcl, &(struct err){0}) != OK)
        return OK;
    const struct hcl_body *body = hcl_root(hcl);
    struct rule *rules = arena_alloc(&policy->arena, (policy->n_rules + body->n_items + 1) * sizeof *rules);
    policy->rules = memcpy(rules, policy->rules, policy->n_rules * sizeof *rules);
    for (size_t i = 0; i < body->n_items; i++)
        add_if_guard(policy, &body->items[i]);
    hcl_free(hcl);
    return OK;
}

/* A pattern of a namespace, as the top writes it. */
static void put_below(struct policy *policy, const char *namespace_path)
{
    for (size_t i = 0; namespace_path[0] != '\0' && i < policy->n_rules; i++) {
        struct rule_pattern *pattern = &policy->rules[i].pattern;
        pattern->text = arena_join(&policy->arena, namespace_path, pattern->text, NULL);
        pattern->len += strlen(namespace_path);
        pattern_find_wildcards(pattern);
    }
}

bool policy_has_control_group(const struct policy *policy)
{
    for (size_t i = 0; i < policy->n_rules; i++)
        if (policy->rules[i].limits.factors != NULL)
            return true;
    return false;
}

int policy_parse(const char *name, const char *text, size_t len, struct policy **ret_policy, struct err *err)
{
    return policy_parse_within("", name, text, len, ret_policy, err);
}

int policy_parse_within(const char *namespace_path, const char *name, const char *text, size_t len,
                        struct policy **ret_policy, struct err *err)
{
    struct err own = {0};
    struct hcl *hcl;
    if (err == NULL)
        err = &own;
    int rc = hcl_parse(text, len, &hcl, err);
    if (rc != OK)
        return rc;
    struct policy *policy = must_have(calloc(1, sizeof *policy));
    arena_init(&policy->arena);
    atomic_init(&policy->refs, 1);
    policy->name = arena_strdup(&policy->arena, name);
    rc = read_items(policy, hcl_root(hcl), err);
    if (rc == OK && hcl_is_json(hcl))
        rc = read_repeated_keys(policy, text, len, err);
    hcl_free(hcl);
    put_below(policy, namespace_path);
    if (rc == OK)
        *ret_policy = policy;
    else
        policy_unref(policy);
    return rc;
}

struct policy *policy_ref(struct policy *policy)
{
    atomic_fetch_add_explicit(&policy->refs, 1, memory_order_relaxed);
    return policy;
}

void rule_limits_close(struct rule_limits *limits)
{
    json_decref(limits->allowed);
    json_decref(limits->denied);
    json_decref(limits->required);
    json_decref(limits->names_filter);
    json_decref(limits->event_types);
    json_decref(limits->factors);
    *limits = (struct rule_limits){0};
}

void policy_unref(struct policy *policy)
{
    if (policy == NULL || atomic_fetch_sub_explicit(&policy->refs, 1, memory_order_acq_rel) != 1)
        return;
    for (size_t i = 0; i < policy->n_rules; i++)
        rule_limits_close(&policy->rules[i].limits);
    arena_close(&policy->arena);
    free(policy);
}

const char policy_default_text[] =
    "# Every token has this policy, unless it was created without it. It lets a token manage itself.\n"
    "path \"auth/token/lookup-self\" {\n    capabilities = [\"read\"]\n}\n"
    "path \"auth/token/renew-self\" {\n    capabilities = [\"update\"]\n}\n"
    "path \"auth/token/revoke-self\" {\n    capabilities = [\"update\"]\n}\n"
    "path \"sys/capabilities-self\" {\n    capabilities = [\"update\"]\n}\n\n"
    "# Read its own entity.\n"
    "path \"identity/entity/id/{{identity.entity.id}}\" {\n    capabilities = [\"read\"]\n}\n"
    "path \"identity/entity/name/{{identity.entity.name}}\" {\n    capabilities = [\"read\"]\n}\n\n"
    "# Show the web UI what the token may do.\n"
    "path \"sys/internal/ui/resultant-acl\" {\n    capabilities = [\"read\"]\n}\n\n"
    "# Look up and renew leases by their ID.\n"
    "path \"sys/renew\" {\n    capabilities = [\"update\"]\n}\n"
    "path \"sys/leases/renew\" {\n    capabilities = [\"update\"]\n}\n"
    "path \"sys/leases/lookup\" {\n    capabilities = [\"update\"]\n}\n\n"
    "# Use its own private storage.\n"
    "path \"cubbyhole/*\" {\n    capabilities = [\"create\", \"read\", \"update\", \"delete\", \"list\"]\n}\n\n"
    "# Wrap and unwrap responses, and use tools that need no secret.\n"
    "path \"sys/wrapping/wrap\" {\n    capabilities = [\"update\"]\n}\n"
    "path \"sys/wrapping/lookup\" {\n    capabilities = [\"update\"]\n}\n"
    "path \"sys/wrapping/unwrap\" {\n    capabilities = [\"update\"]\n}\n"
    "path \"sys/tools/hash\" {\n    capabilities = [\"update\"]\n}\n"
    "path \"sys/tools/hash/*\" {\n    capabilities = [\"update\"]\n}\n"
    "path \"identity/oidc/provider/+/authorize\" {\n    capabilities = [\"read\", \"update\"]\n}\n";
