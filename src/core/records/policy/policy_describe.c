/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy_describe.c — an ACL in the words of the API.
 */
#include "core/records/policy/policy_private.h"

json_t *capability_list(unsigned capabilities)
{
    static const struct {
        unsigned bit;
        const char *name;
    } names[] = {{CAP_CREATE, "create"}, {CAP_DELETE, "delete"}, {CAP_LIST, "list"},
                 {CAP_READ, "read"},     {CAP_SUDO, "sudo"},     {CAP_UPDATE, "update"},
                 {CAP_PATCH, "patch"},   {CAP_SCAN, "scan"},     {CAP_SUBSCRIBE, "subscribe"}};
    json_t *list = json_array();
    if (capabilities & CAP_ROOT)
        json_array_append_new(list, json_string("root"));
    for (size_t i = 0; i < sizeof names / sizeof names[0] && !(capabilities & (CAP_ROOT | CAP_DENY)); i++)
        if (capabilities & names[i].bit)
            json_array_append_new(list, json_string(names[i].name));
    if (json_array_size(list) == 0)
        json_array_append_new(list, json_string("deny"));
    return list;
}

static json_t *describe_rule(const struct acl_rule *rule)
{
    const struct rule_limits *limits = &rule->limits;
    json_t *data =
        json_pack("{s:o, s:O*, s:O*, s:O*}", "capabilities", capability_list(rule->capabilities), "allowed_parameters",
                  limits->allowed, "denied_parameters", limits->denied, "required_parameters", limits->required);
    if (limits->event_types != NULL)
        json_object_set(data, "subscribe_event_types", limits->event_types);
    if (limits->min_wrap_s > 0)
        json_object_set_new(data, "min_wrapping_ttl", json_integer(limits->min_wrap_s));
    if (limits->max_wrap_s > 0)
        json_object_set_new(data, "max_wrapping_ttl", json_integer(limits->max_wrap_s));
    return data;
}

json_t *acl_describe(const struct acl *acl)
{
    if (acl->is_root)
        return json_pack("{s:b}", "root", 1);
    json_t *exact = json_object(), *prefixes = json_object();
    for (size_t i = 0; i < acl->n_rules; i++) {
        const struct acl_rule *rule = &acl->rules[i];
        if (rule->pattern.kind != RULE_SEGMENTS)
            json_object_set_new(rule->pattern.kind == RULE_EXACT ? exact : prefixes, rule->pattern.text,
                                describe_rule(rule));
    }
    return json_pack("{s:b, s:o, s:o}", "root", 0, "exact_paths", exact, "glob_paths", prefixes);
}
