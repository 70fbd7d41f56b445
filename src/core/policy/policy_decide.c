/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy_decide.c — what an ACL says to one request: the capability, then the limits on parameters and wrapping.
 */
#include <string.h>

#include "base/glob.h"
#include "base/json.h"
#include "base/json_text.h"
#include "core/policy/policy_private.h"

unsigned acl_capabilities(const struct acl *acl, const char *path, bool as_list)
{
    if (acl->is_root)
        return CAP_ROOT;
    if (acl->n_closures > 0 && closure_find(acl, path, as_list) != NULL)
        return CAP_DENY;
    const struct acl_rule *rule = matcher_find(&acl->matcher, path, as_list);
    return rule != NULL && rule->capabilities != 0 ? rule->capabilities : CAP_DENY;
}

/* Whether some path that begins with the prefix could fit the pattern. */
static bool pattern_touches(const struct rule_pattern *pattern, const char *prefix)
{
    const char *want = pattern->text, *end = want + pattern->len;
    while (want < end && *prefix != '\0') {
        if (pattern->kind == RULE_SEGMENTS && *want == '+' && (want == pattern->text || want[-1] == '/') &&
            (want + 1 == end || want[1] == '/')) {
            want++;
            prefix += strcspn(prefix, "/");
        } else if (*want++ != *prefix++) {
            return false;
        }
    }
    return *prefix == '\0' || pattern->is_prefix;
}

bool acl_touches(const struct acl *acl, const char *prefix)
{
    if (acl->is_root)
        return true;
    for (size_t i = 0; i < acl->n_rules; i++)
        if ((acl->rules[i].capabilities & ~(unsigned)CAP_DENY) != 0 && pattern_touches(&acl->rules[i].pattern, prefix))
            return true;
    return false;
}

static unsigned capability_for(enum operation operation)
{
    static const unsigned needed[] = {
        [OP_READ] = CAP_READ,     [OP_LIST] = CAP_LIST,    [OP_CREATE] = CAP_CREATE,
        [OP_UPDATE] = CAP_UPDATE, [OP_PATCH] = CAP_PATCH,  [OP_DELETE] = CAP_DELETE,
        [OP_REVOKE] = CAP_UPDATE, [OP_RENEW] = CAP_UPDATE, [OP_SCAN] = CAP_SCAN,
    };
    return (size_t)operation < sizeof needed / sizeof needed[0] ? needed[operation] : 0;
}

/* ---- Parameters ---- */

/* 3600.0 is 3600. */
static void print_real(const json_t *value, char buffer[64])
{
    size_t len = json_real_text(value, buffer);
    if (len > 2 && strcmp(buffer + len - 2, ".0") == 0)
        buffer[len - 2] = '\0';
}

/* The text of a string, number or boolean: clients may send any of them for another. NULL for what is none. */
static const char *scalar_text(const json_t *value, char buffer[64])
{
    if (json_is_string(value))
        return json_string_value(value);
    if (json_is_boolean(value))
        return json_is_true(value) ? "true" : "false";
    if (json_is_integer(value))
        snprintf(buffer, 64, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
    else if (json_is_real(value))
        print_real(value, buffer);
    else
        return NULL;
    return buffer;
}

static bool usable_fits(const json_t *listed, const json_t *value)
{
    char listed_buffer[64], value_buffer[64];
    const char *listed_text = scalar_text(listed, listed_buffer), *text = scalar_text(value, value_buffer);
    if (listed_text == NULL || text == NULL)
        return json_equal(listed, value);
    return json_is_string(listed) ? glob_fits(listed_text, text) : strcmp(listed_text, text) == 0;
}

/* However a number is written. */
static bool value_fits(const json_t *listed, const json_t *value)
{
    json_t *usable = json_plain(value);
    bool fits = usable_fits(listed, usable != NULL ? usable : value);
    json_decref(usable);
    return fits;
}

static bool list_has(const json_t *list, const json_t *value)
{
    const json_t *listed;
    size_t i;
    json_array_foreach(list, i, listed) if (value_fits(listed, value)) return true;
    return json_array_size(list) == 0;
}

/* What is listed for a parameter; NULL when nothing is. */
static const json_t *listed_for(const json_t *map, const char *name)
{
    char folded[PARAMETER_NAME_MAX + 1];
    return policy_fold_name(name, folded) ? json_object_get(map, folded) : NULL;
}

static bool has_required(const struct rule_limits *limits, const json_t *body)
{
    const json_t *name;
    size_t i;
    json_array_foreach(limits->required, i,
                       name) if (json_object_get(body, json_string_value(name)) == NULL) return false;
    return true;
}

static bool parameters_allowed(const struct rule_limits *limits, json_t *body)
{
    const char *name;
    json_t *value;
    if (!has_required(limits, body))
        return false;
    if (json_object_size(body) > 0 && json_object_get(limits->denied, "*") != NULL)
        return false;
    bool any_name = json_object_size(limits->allowed) == 0 || json_object_get(limits->allowed, "*") != NULL;
    json_object_foreach(body, name, value)
    {
        const json_t *denied = listed_for(limits->denied, name), *allowed = listed_for(limits->allowed, name);
        if (denied != NULL && list_has(denied, value))
            return false;
        if (allowed != NULL ? !list_has(allowed, value) : !any_name)
            return false;
    }
    return true;
}

static bool wrapping_allowed(const struct rule_limits *limits, int64_t wrap_ttl_s)
{
    if (limits->max_wrap_s > 0 && (wrap_ttl_s <= 0 || wrap_ttl_s > limits->max_wrap_s))
        return false;
    return limits->min_wrap_s <= 0 || wrap_ttl_s >= limits->min_wrap_s;
}

static bool limits_allow(const struct rule_limits *limits, enum operation operation, const json_t *body,
                         int64_t wrap_ttl_s)
{
    bool has_parameters =
        operation == OP_READ || operation == OP_CREATE || operation == OP_UPDATE || operation == OP_PATCH;
    if (!wrapping_allowed(limits, wrap_ttl_s))
        return false;
    return !has_parameters || parameters_allowed(limits, (json_t *)body);
}

static const char *granter(const struct acl_rule *rule, unsigned capability)
{
    for (size_t i = 0; i < rule->n_grants; i++)
        if (rule->grants[i].capabilities & capability)
            return rule->grants[i].policy;
    return NULL;
}

struct acl_verdict acl_check_wrapped(const struct acl *acl, enum operation operation, const char *path,
                                     const json_t *body, int64_t wrap_ttl_s)
{
    if (acl->is_root)
        return (struct acl_verdict){.allowed = true, .sudo = true, .granted_by = "root"};
    if (operation == OP_HELP)
        return (struct acl_verdict){.allowed = true};
    const struct acl_closure *closure =
        acl->n_closures > 0 ? closure_find(acl, path, operation_lists(operation)) : NULL;
    if (closure != NULL)
        return (struct acl_verdict){.granted_by = closure->policy};
    const struct acl_rule *rule = matcher_find(&acl->matcher, path, operation_lists(operation));
    unsigned needed = capability_for(operation);
    struct acl_verdict verdict = {0};
    if (rule == NULL)
        return verdict;
    verdict.sudo = (rule->capabilities & CAP_SUDO) != 0;
    verdict.allowed = (rule->capabilities & needed) != 0 && limits_allow(&rule->limits, operation, body, wrap_ttl_s);
    verdict.granted_by = granter(rule, verdict.allowed ? needed : CAP_DENY);
    if (operation_lists(operation))
        verdict.names_filter = json_string_value(rule->limits.names_filter);
    return verdict;
}

struct acl_verdict acl_check(const struct acl *acl, enum operation operation, const char *path, const json_t *body)
{
    return acl_check_wrapped(acl, operation, path, body, 0);
}
