/* SPDX-License-Identifier: Apache-2.0 */
#include "sys/leases_groups.h"

#include <string.h>

#include "base/json.h"

#define HOLDERS_MAX 4

static const char *path_of(struct arena *arena, const json_t *row)
{
    const char *id = json_str(row, "lease_id", ""), *slash = strrchr(id, '/');
    return arena_strndup(arena, id, slash != NULL ? (size_t)(slash + 1 - id) : 0);
}

/* A name, followed by the role of the login: all applications of a method have the same display name. */
static const char *with_role(struct arena *arena, const json_t *row, const char *name)
{
    const json_t *meta = json_object_get(row, "meta");
    const char *role = json_str(meta, "role_name", json_str(meta, "role", ""));
    return strstr(name, role) != NULL ? name : arena_join(arena, name, *name != '\0' ? " " : "", role, NULL);
}

static const char *holder_of(struct arena *arena, const json_t *row)
{
    return with_role(arena, row, json_str(row, "person_name", json_str(row, "display_name", "")));
}

/* ---- Filtering ---- */

static bool has_words(struct arena *arena, const char *text, const char *words)
{
    char *rest = arena_strdup(arena, words);
    for (const char *word; (word = strsep(&rest, " \t")) != NULL;)
        if (strcasestr(text, word) == NULL)
            return false;
    return true;
}

bool lease_row_matches(struct arena *arena, json_t *row, const char *filter)
{
    const char *holder = holder_of(arena, row), *login = json_str(row, "display_name", "");
    if (strcmp(filter, holder) == 0 || strcmp(filter, with_role(arena, row, login)) == 0 ||
        strcmp(filter, json_str(row, "lease_id", "")) == 0 || json_list_has(json_object_get(row, "names"), filter)) {
        json_object_set_new(row, "exact", json_true());
        return true;
    }
    const char *text =
        arena_join(arena, path_of(arena, row), " ", json_str(row, "role", ""), " ", holder, " ", login, NULL);
    return has_words(arena, text, filter);
}

/* ---- Grouping ---- */

/* mark: the name of a flag that sets the group apart; or NULL. */
static json_t *group_at(json_t *groups, const char *key, const char *path, const char *role, const char *mark)
{
    json_t *group = json_object_get(groups, key);
    if (group != NULL)
        return group;
    group = json_pack("{s:s, s:s, s:i, s:i, s:[]}", "path", path, "role", role, "count", 0, "failing", 0, "holders");
    if (mark != NULL)
        json_object_set_new(group, mark, json_true());
    json_object_set_new(groups, key, group);
    return group;
}

static void add_to(json_t *group, const char *name, size_t n)
{
    json_integer_set(json_object_get(group, name), json_int(group, name, 0) + (json_int_t)n);
}

void lease_groups_add(struct arena *arena, json_t *groups, const json_t *row)
{
    const char *path = path_of(arena, row), *role = json_str(row, "role", ""), *holder = holder_of(arena, row);
    bool is_exact = json_flag(row, "exact", false);
    const char *key = arena_join(arena, path, is_exact ? "\n=" : "\n~", role, NULL);
    json_t *group = group_at(groups, key, path, role, is_exact ? "exact" : NULL);
    json_t *holders = json_object_get(group, "holders");
    add_to(group, "count", 1);
    add_to(group, "failing", strcmp(json_str(row, "state", ""), "failing") == 0);
    if (*holder != '\0' && json_array_size(holders) < HOLDERS_MAX && !json_list_has(holders, holder))
        json_array_append_new(holders, json_string(holder));
}

void lease_groups_add_unread(json_t *groups, const char *path, size_t n)
{
    add_to(group_at(groups, path, path, "", "unread"), "count", n);
}

json_t *lease_groups_list(json_t *groups)
{
    const char *key;
    json_t *list = json_array(), *group;
    json_object_foreach(groups, key, group)
        json_array_append(list, group);
    return list;
}
