/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy_values.c — whether the value of a parameter is one that a rule lists.
 *
 * Both sides are converted as the handler converts the parameter, and then taken apart into members: those of a list,
 * the "k=v" of a map of strings, or else the one value. An entry of the rule matches if each of its members fits one of
 * the value's. A value is denied if any entry matches, and allowed if each of its members is in an entry that does.
 * An object is also denied if it contains an entry.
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

static bool fits(const json_t *listed, const json_t *value)
{
    char listed_buffer[64], value_buffer[64];
    const char *listed_text = scalar_text(listed, listed_buffer), *text = scalar_text(value, value_buffer);
    if (listed_text == NULL || text == NULL)
        return json_equal(listed, value);
    return json_is_string(listed) ? glob_fits(listed_text, text) : strcmp(listed_text, text) == 0;
}

/* However a number is written. A new reference. */
static json_t *plain(const json_t *value)
{
    json_t *usable = json_plain(value);
    return usable != NULL ? usable : json_incref((json_t *)value);
}

static bool any_fits(const json_t *patterns, const json_t *value)
{
    for (size_t i = 0; i < json_array_size(patterns); i++)
        if (fits(json_array_get(patterns, i), value))
            return true;
    return false;
}

/* Before any conversion: "*m" is about how a duration is written. */
static bool is_listed_as_sent(const json_t *listed, const json_t *value)
{
    json_t *usable = plain(value);
    bool is_listed = any_fits(listed, usable);
    json_decref(usable);
    return is_listed;
}

/* A string in lower case, without the blanks around it. A new reference. */
static json_t *folded(const json_t *value)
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
 * A new array, never empty: an empty list clears a setting or inherits one, so it counts as "" and has to be allowed
 * like any value. ret_is_single, which may be NULL: it is neither a list nor a map of strings.
 */
static json_t *members_of(const struct field *field, const json_t *value, bool *ret_is_single)
{
    json_t *members = json_array(), *converted = field != NULL ? field_interpret(field->type, value) : NULL;
    json_t *read = plain(converted != NULL ? converted : value);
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

/* Handlers trim and fold many names, those of policies among them. A denial holds in whichever case they are sent. */
static json_t *folded_members_of(const struct field *field, const json_t *value)
{
    json_t *members = members_of(field, value, NULL);
    for (size_t i = 0; field != NULL && i < json_array_size(members); i++)
        json_array_set_new(members, i, folded(json_array_get(members, i)));
    return members;
}

static bool fits_any(const json_t *pattern, const json_t *members)
{
    for (size_t i = 0; i < json_array_size(members); i++)
        if (fits(pattern, json_array_get(members, i)))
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

/* No table gives the type of an object's member. So a denial holds for every type that a handler could read it as. */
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
static bool contains(const json_t *listed, const json_t *value, leaf_matcher *matches);

static bool has_members(const json_t *listed, const json_t *object, leaf_matcher *matches)
{
    const char *name;
    json_t *wanted;
    json_object_foreach((json_t *)listed, name, wanted)
    {
        const json_t *member = json_object_get(object, name);
        if (member == NULL || !contains(wanted, member, matches))
            return false;
    }
    return true;
}

/* Whether the value has all that is listed, at any depth, whatever else it has. */
static bool contains(const json_t *listed, const json_t *value, leaf_matcher *matches)
{
    if (json_is_object(json_array_get(listed, 0))) {
        for (size_t i = 0; i < json_array_size(listed); i++)
            if (!contains(json_array_get(listed, i), value, matches))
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

/* "k=v" and a list of such stand for an object. A new reference. */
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
    if (field == NULL || field->type == FIELD_KEPT) /* secrets: nothing converts them */
        return json_is_object(listed) && contains(listed, value, matches_as_sent);
    if (!has_pairs(field) && field->type != FIELD_MAP && field->type != FIELD_UNTYPED_MAP && field->type != FIELD_ANY)
        return false;
    json_t *merged = field->type != FIELD_ANY && json_is_array(value) ? field_to_map(value) : NULL;
    json_t *entry = as_object(field, listed), *object = merged != NULL ? merged : as_object(field, value);
    bool is_denied = contains(entry, object, matches_as_any_type);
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
