/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy_values.c — matches a parameter's value against the values that a rule allows or denies.
 *
 * Both sides are converted in the way that the handler converts the parameter, and then split into members: the
 * elements of a list, the "k=v" pairs of a string map, or else the single value. An entry of the rule matches if each
 * of its members matches a member of the value. A value is denied if any entry matches. It is allowed if each of its
 * members is covered by a matching entry. An object is also denied if it contains an entry.
 */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/glob.h"
#include "base/json.h"
#include "base/json_text.h"
#include "core/records/policy/policy_private.h"
#include "core/engine/field.h"

/* ---- Single values ---- */

/* Drops a trailing ".0", so that 3600.0 equals 3600. */
static void print_real(const json_t *value, char buffer[64])
{
    size_t len = json_real_text(value, buffer);
    if (len > 2 && strcmp(buffer + len - 2, ".0") == 0)
        buffer[len - 2] = '\0';
}

/* Returns the text of a string, number or boolean, since clients use them interchangeably. NULL for other types. */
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

static bool value_matches(const json_t *listed, const json_t *value)
{
    char listed_buffer[64], value_buffer[64];
    const char *listed_text = scalar_text(listed, listed_buffer), *text = scalar_text(value, value_buffer);
    if (listed_text == NULL || text == NULL)
        return json_equal(listed, value);
    return json_is_string(listed) ? glob_fits(listed_text, text) : strcmp(listed_text, text) == 0;
}

/* Normalizes the representation of numbers. Returns a new reference. */
static json_t *normalized_value(const json_t *value)
{
    json_t *usable = json_plain(value);
    return usable != NULL ? usable : json_incref((json_t *)value);
}

static bool any_fits(const json_t *patterns, const json_t *value)
{
    for (size_t i = 0; i < json_array_size(patterns); i++)
        if (value_matches(json_array_get(patterns, i), value))
            return true;
    return false;
}

/* Matches the value before conversion, because a pattern such as "*m" refers to how a duration is written. */
static bool is_listed_as_sent(const json_t *listed, const json_t *value)
{
    json_t *usable = normalized_value(value);
    bool is_listed = any_fits(listed, usable);
    json_decref(usable);
    return is_listed;
}

/* Lowercases and trims a string; other values are unchanged. Returns a new reference. */
static json_t *folded_value(const json_t *value)
{
    if (!json_is_string(value))
        return json_incref((json_t *)value);
    char *copy = must_have(strdup(json_string_value(value))), *start = copy, *end = copy;
    for (; *end != '\0'; end++)
        *end = (char)tolower((unsigned char)*end);
    while (start < end && isspace((unsigned char)*start))
        start++;
    while (start < end && isspace((unsigned char)end[-1]))
        end--;
    json_t *text = json_stringn_nocheck(start, (size_t)(end - start));
    free(copy);
    return text;
}

/* ---- Members ---- */

static bool has_pairs(const struct field *field)
{
    return field != NULL && (field->type == FIELD_KV || field->type == FIELD_KV_TEXT);
}

static void add_pairs(json_t *members, json_t *map)
{
    const char *key;
    json_t *value;
    json_object_foreach(map, key, value)
        json_array_append_new(members, json_sprintf("%s=%s", key, json_string_value(value)));
}

/*
 * Returns a new array, which is never empty: an empty list clears or inherits a setting, so it counts as "" and must be
 * allowed like any other value. *ret_is_single (optional) is true if the value is neither a list nor a string map.
 */
static json_t *members_of(const struct field *field, const json_t *value, bool *ret_is_single)
{
    json_t *members = json_array(), *converted = field != NULL ? field_interpret(field->type, value) : NULL;
    json_t *read = normalized_value(converted != NULL ? converted : value);
    bool is_map = converted != NULL && has_pairs(field), is_single = !is_map && !json_is_array(read);
    if (is_single)
        json_array_append(members, read);
    else if (is_map)
        add_pairs(members, read);
    else
        json_array_extend(members, read);
    if (json_array_size(members) == 0)
        json_array_append_new(members, json_string(""));
    if (ret_is_single != NULL)
        *ret_is_single = is_single;
    json_decref(read);
    json_decref(converted);
    return members;
}

/* Handlers trim and lowercase many names, including policy names, so a denial must apply to every such spelling. */
static json_t *folded_members_of(const struct field *field, const json_t *value)
{
    json_t *members = members_of(field, value, NULL);
    for (size_t i = 0; field != NULL && i < json_array_size(members); i++)
        json_array_set_new(members, i, folded_value(json_array_get(members, i)));
    return members;
}

static bool fits_any(const json_t *pattern, const json_t *members)
{
    for (size_t i = 0; i < json_array_size(members); i++)
        if (value_matches(pattern, json_array_get(members, i)))
            return true;
    return false;
}

static bool entry_matches(const json_t *entry, const json_t *members)
{
    for (size_t i = 0; i < json_array_size(entry); i++)
        if (!fits_any(json_array_get(entry, i), members))
            return false;
    return json_array_size(entry) <= json_array_size(members);
}

static bool matches_as(const struct field *field, const json_t *listed, const json_t *value)
{
    json_t *entry = folded_members_of(field, listed), *members = folded_members_of(field, value);
    bool matches = entry_matches(entry, members);
    json_decref(entry);
    json_decref(members);
    return matches;
}

/* ---- Inside objects ---- */

/* The types of an object's members are not declared. So a denial applies to every type that a handler could read. */
static bool matches_as_any_type(const json_t *listed, const json_t *value)
{
    static const enum field_type types[] = {FIELD_LIST, FIELD_BOOL, FIELD_INTS, FIELD_SIGNED_DURATION};
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++)
        if (matches_as(&(struct field){.type = types[i]}, listed, value))
            return true;
    return false;
}

static bool matches_as_sent(const json_t *listed, const json_t *value)
{
    return matches_as(NULL, listed, value);
}

typedef bool leaf_matcher(const json_t *listed, const json_t *value);
static bool value_contains(const json_t *listed, const json_t *value, leaf_matcher *matches);

static bool has_members(const json_t *listed, const json_t *object, leaf_matcher *matches)
{
    const char *name;
    json_t *wanted;
    json_object_foreach((json_t *)listed, name, wanted) {
        const json_t *member = json_object_get(object, name);
        if (member == NULL || !value_contains(wanted, member, matches))
            return false;
    }
    return true;
}

/* Whether the value contains everything in `listed`, at any depth. Additional members are ignored. */
static bool value_contains(const json_t *listed, const json_t *value, leaf_matcher *matches)
{
    if (json_is_object(json_array_get(listed, 0))) {
        for (size_t i = 0; i < json_array_size(listed); i++)
            if (!value_contains(json_array_get(listed, i), value, matches))
                return false;
        return true;
    }
    if (json_object_size(listed) == 0)
        return matches(listed, value);
    for (size_t i = 0; i < json_array_size(value); i++)
        if (has_members(listed, json_array_get(value, i), matches))
            return true;
    return has_members(listed, value, matches);
}

/* Converts "k=v", or a list of such strings, to an object. Returns a new reference. */
static json_t *as_object(const struct field *field, const json_t *value)
{
    bool has_objects = json_is_object(value) || json_is_object(json_array_get(value, 0));
    json_t *object = has_objects ? NULL : field_interpret(has_pairs(field) ? field->type : FIELD_KV, value);
    if (json_object_size(object) > 0)
        return object;
    json_decref(object);
    return json_incref((json_t *)value);
}

static bool is_denied_inside(const json_t *listed, const struct field *field, const json_t *value)
{
    if (field == NULL || field->type == FIELD_KEPT) /* secret data, which handlers never convert */
        return json_is_object(listed) && value_contains(listed, value, matches_as_sent);
    if (!has_pairs(field) && field->type != FIELD_MAP && field->type != FIELD_ANY)
        return false;
    json_t *merged = field->type != FIELD_ANY && json_is_array(value) ? field_to_map(value) : NULL;
    json_t *entry = as_object(field, listed), *object = merged != NULL ? merged : as_object(field, value);
    bool is_denied = value_contains(entry, object, matches_as_any_type);
    json_decref(entry);
    json_decref(object);
    return is_denied;
}

/* ---- Whole values ---- */

bool value_is_denied(const json_t *listed, const struct field *field, const json_t *value)
{
    json_t *members = folded_members_of(field, value);
    bool is_denied = is_listed_as_sent(listed, value);
    for (size_t i = 0; i < json_array_size(listed) && !is_denied; i++) {
        json_t *entry = folded_members_of(field, json_array_get(listed, i));
        is_denied = entry_matches(entry, members) || is_denied_inside(json_array_get(listed, i), field, value);
        json_decref(entry);
    }
    json_decref(members);
    return is_denied;
}

/* The members of all entries that match. A new array. */
static json_t *matching_patterns(const json_t *listed, const struct field *field, const json_t *members)
{
    json_t *patterns = json_array();
    for (size_t i = 0; i < json_array_size(listed); i++) {
        json_t *entry = members_of(field, json_array_get(listed, i), NULL);
        if (entry_matches(entry, members))
            json_array_extend(patterns, entry);
        json_decref(entry);
    }
    return patterns;
}

bool value_is_allowed(const json_t *listed, const struct field *field, const json_t *value)
{
    bool is_single, is_allowed = true;
    json_t *members = members_of(field, value, &is_single), *patterns = matching_patterns(listed, field, members);
    for (size_t i = 0; i < json_array_size(members) && is_allowed; i++)
        is_allowed = any_fits(patterns, json_array_get(members, i));
    json_decref(patterns);
    json_decref(members);
    return is_allowed || (is_single && is_listed_as_sent(listed, value));
}
