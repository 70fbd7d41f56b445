/* SPDX-License-Identifier: Apache-2.0 */
#include "config/control_group.h"

#include <string.h>

#include "base/buf.h"
#include "base/duration.h"
#include "base/json.h"
#include "base/str.h"

#define KEYS(...) ((const char *const[]){__VA_ARGS__, NULL})

static const char *const capability_names[] = {"create", "read", "update",    "patch", "delete",
                                               "list",   "scan", "subscribe", NULL};

/* ---- Values ---- */

/* HCL in JSON may put a single block into a list. */
static json_t *single_block(json_t *value)
{
    return json_array_size(value) == 1 ? json_array_get(value, 0) : value;
}

/* A misspelt key must not loosen the control. */
static int check_keys(json_t *block, const char *name, const char *const *known, struct err *err)
{
    const char *key;
    json_t *value;
    if (!json_is_object(block))
        return err_set(err, ERR_INVALID, "there must be one %s block", name);
    json_object_foreach(block, key, value) {
        if (!str_is_one_of(key, known))
            return err_set(err, ERR_INVALID, "invalid key \"%.64s\" in %s", key, name);
    }
    return OK;
}

static int check_names(const json_t *block, const char *key, struct err *err)
{
    const json_t *list = json_object_get(block, key);
    bool is_valid = list == NULL || json_is_array(list);
    for (size_t i = 0; is_valid && i < json_array_size(list); i++)
        is_valid = json_string_length(json_array_get(list, i)) > 0;
    return is_valid ? OK : err_set(err, ERR_INVALID, "%s must be a list of names", key);
}

/* An absent key gives a duration of 0. */
static int parse_duration(const json_t *group, const char *key, int64_t *ret_ttl_s, struct err *err)
{
    const json_t *value = json_object_get(group, key);
    int64_t ttl_s = json_integer_value(value);
    bool is_valid = value == NULL || json_is_integer(value) ||
                    (json_is_string(value) && duration_parse_s(json_string_value(value), &ttl_s) == OK);
    if (!is_valid || ttl_s < 0 || ttl_s > DURATION_S_MAX)
        return err_set(err, ERR_INVALID, "invalid %s: write it like 3600, \"90m\" or \"4h\"", key);
    *ret_ttl_s = ttl_s;
    return OK;
}

static int parse_ttl(const json_t *group, int64_t *ret_ttl_s, struct err *err)
{
    int64_t ttl_s = 0, max_ttl_s = 0;
    int rc = parse_duration(group, "ttl", &ttl_s, err);
    if (rc != OK || (rc = parse_duration(group, "max_ttl", &max_ttl_s, err)) != OK)
        return rc;
    ttl_s = ttl_s > 0 ? ttl_s : CONTROL_GROUP_TTL_DEFAULT_S;
    *ret_ttl_s = max_ttl_s > 0 && max_ttl_s < ttl_s ? max_ttl_s : ttl_s;
    return OK;
}

/* HCL reads "2" as 2. Anything else is 0. */
static int64_t count_of(const json_t *value)
{
    json_t *number = json_is_string(value) ? json_loads(json_string_value(value), JSON_DECODE_ANY, NULL) : NULL;
    int64_t count = json_integer_value(number != NULL ? number : value);
    json_decref(number);
    return count;
}

/* ---- Controlled capabilities ---- */

/* Vault's manual uses "write". Any operation may use sudo, so controlling sudo controls them all. */
static bool includes_capability(const char *written, const char *capability)
{
    if (strcmp(written, "write") == 0)
        return str_is_one_of(capability, KEYS("create", "update", "patch"));
    return strcmp(written, "sudo") == 0 || strcmp(written, capability) == 0;
}

static int add_controlled(const json_t *block, json_t *capabilities, struct err *err)
{
    const json_t *list = json_list_at(block, "controlled_capabilities");
    int rc = check_names(block, "controlled_capabilities", err);
    for (size_t i = 0; rc == OK && i < json_array_size(list); i++) {
        const char *written = json_string_value(json_array_get(list, i));
        if (!str_is_one_of(written, capability_names) && !str_is_one_of(written, KEYS("write", "sudo")))
            return err_set(err, ERR_INVALID, "invalid capability \"%.64s\" in controlled_capabilities", written);
        for (const char *const *name = capability_names; *name != NULL; name++)
            if (includes_capability(written, *name) && !json_list_has(capabilities, *name))
                json_array_append_new(capabilities, json_string(*name));
    }
    return rc;
}

/* Collects the capabilities that the control group or the factor names, or all capabilities if neither names any. */
static int parse_controlled(const json_t *group, const json_t *block, json_t *capabilities, struct err *err)
{
    int rc = add_controlled(group, capabilities, err);
    if (rc == OK)
        rc = add_controlled(block, capabilities, err);
    if (rc == OK && json_array_size(capabilities) == 0)
        for (const char *const *name = capability_names; *name != NULL; name++)
            json_array_append_new(capabilities, json_string(*name));
    return rc;
}

/* ---- Factors ---- */

static int parse_identity(json_t *identity, json_t *factor, struct err *err)
{
    int64_t approvals = count_of(json_object_get(identity, "approvals"));
    int rc = check_keys(identity, "identity", KEYS("group_names", "group_ids", "approvals"), err);
    if (rc != OK || (rc = check_names(identity, "group_names", err)) != OK ||
        (rc = check_names(identity, "group_ids", err)) != OK)
        return rc;
    json_t *names = json_list_sorted(json_list_at(identity, "group_names"));
    json_t *ids = json_list_sorted(json_list_at(identity, "group_ids"));
    json_object_update_new(factor, json_pack("{s:o, s:o, s:I}", "group_names", names, "group_ids", ids, "approvals",
                                             (json_int_t)approvals));
    if (json_array_size(names) + json_array_size(ids) == 0)
        return err_set(err, ERR_INVALID, "identity needs group_names or group_ids");
    if (approvals < 1 || approvals > CONTROL_GROUP_APPROVALS_MAX)
        return err_set(err, ERR_INVALID, "approvals must be a number from 1 to %d", CONTROL_GROUP_APPROVALS_MAX);
    return OK;
}

struct parser {
    const json_t *group;
    int64_t ttl_s;
    json_t *factors;
    struct err *err;
};

static int parse_factor(const struct parser *parser, const char *name, json_t *block)
{
    struct err *err = parser->err;
    json_t *factor = json_pack("{s:s, s:[], s:I, s:b}", "name", name, "capabilities", "ttl", (json_int_t)parser->ttl_s,
                               "self_auth_allowed", json_flag(parser->group, "self_auth_allowed", false));
    if (factor == NULL)
        return err_set(err, ERR_INVALID, "the name of a factor must be UTF-8");
    json_array_append_new(parser->factors, factor);
    int rc = check_keys(block, "factor", KEYS("identity", "controlled_capabilities"), err);
    if (rc == OK)
        rc = parse_controlled(parser->group, block, json_list_at(factor, "capabilities"), err);
    if (rc == OK)
        rc = parse_identity(single_block(json_object_get(block, "identity")), factor, err);
    return rc == OK ? OK : err_wrap(err, "factor \"%.64s\"", name);
}

/* value: an object that maps names to blocks, or a list of such objects. */
static int parse_factors(const struct parser *parser, json_t *value)
{
    const char *name;
    json_t *block;
    int rc = OK;
    if (json_object_size(value) + json_array_size(value) == 0 || json_object_get(value, "identity") != NULL)
        return err_set(parser->err, ERR_INVALID, "there must be a block factor \"name\" { ... }");
    for (size_t i = 0; rc == OK && i < json_array_size(value); i++)
        rc = parse_factors(parser, json_array_get(value, i));
    json_object_foreach(value, name, block) {
        if (rc == OK)
            rc = parse_factor(parser, name, single_block(block));
    }
    return rc;
}

int control_group_parse(json_t *value, json_t *factors, struct err *err)
{
    json_t *group = single_block(value);
    const json_t *self = json_object_get(group, "self_auth_allowed");
    struct parser parser = {.group = group, .factors = factors, .err = err};
    int rc = check_keys(group, "control_group",
                        KEYS("factor", "ttl", "max_ttl", "controlled_capabilities", "self_auth_allowed"), err);
    if (rc != OK)
        return rc;
    if (self != NULL && !json_is_boolean(self))
        rc = err_set(err, ERR_INVALID, "self_auth_allowed must be true or false");
    if (rc == OK)
        rc = parse_ttl(group, &parser.ttl_s, err);
    if (rc == OK)
        rc = parse_factors(&parser, json_object_get(group, "factor"));
    return rc == OK ? OK : err_wrap(err, "control_group");
}

/* ---- Using them ---- */

/* Returns false if an equal value was added before. */
static bool add_to_set(json_t *set, const json_t *value)
{
    size_t size = json_object_size(set);
    char *text = json_format(value);
    json_object_set_new(set, text, json_true());
    json_text_free(text);
    return json_object_size(set) > size;
}

json_t *control_group_select(const json_t *factors, const char *capability)
{
    json_t *selected = json_array(), *seen = json_object(), *factor;
    size_t i;
    json_array_foreach(factors, i, factor) {
        if (json_list_has(json_list_at(factor, "capabilities"), capability) && add_to_set(seen, factor))
            json_array_append(selected, factor);
    }
    json_decref(seen);
    return selected;
}

static void put_groups(struct buf *text, const json_t *factor)
{
    const json_t *names = json_list_at(factor, "group_names"), *ids = json_list_at(factor, "group_ids");
    size_t n_names = json_array_size(names);
    for (size_t i = 0; i < n_names + json_array_size(ids); i++) {
        const json_t *group = i < n_names ? json_array_get(names, i) : json_array_get(ids, i - n_names);
        buf_printf(text, "%s%s", i > 0 ? " or " : "", json_is_string(group) ? json_string_value(group) : "");
    }
}

const char *control_group_describe(struct arena *arena, const json_t *factors)
{
    struct buf text = BUF_INIT;
    for (size_t i = 0; i < json_array_size(factors); i++) {
        const json_t *factor = json_array_get(factors, i);
        buf_printf(&text, "%s%lld of ", i > 0 ? ", and " : "", (long long)json_int(factor, "approvals", 0));
        put_groups(&text, factor);
    }
    const char *copy = arena_strdup(arena, buf_str(&text));
    buf_close(&text);
    return copy;
}
