/* SPDX-License-Identifier: Apache-2.0 */
/*
 * membership.c — who and what is in a group, as whoever manages it says.
 */
#include <string.h>

#include "base/json.h"
#include "core/records/identity/holder.h"
#include "core/records/identity/member.h"
#include "secrets/identity/identity_private.h"

#define CLEAR_AT_ONCE 200

static int add_child(struct request *req, const char *group_id, json_t *child)
{
    ids_add(child, "parents", group_id);
    int rc = save(req, GROUP, child);
    return rc == OK ? registry_set_add(req, CHILDREN, group_id, json_str(child, "id", "")) : rc;
}

static int remove_child(struct request *req, const char *group_id, json_t *child)
{
    ids_remove(child, "parents", group_id);
    int rc = save(req, GROUP, child);
    return rc == OK ? registry_set_remove(req, CHILDREN, group_id, json_str(child, "id", "")) : rc;
}

/* Has each id that is in one list and not in the other go through fn. */
static int for_each_but(struct request *req, enum registry_kind kind, const json_t *ids, const json_t *others,
                        int (*fn)(struct request *req, const char *group_id, json_t *record), const char *group_id)
{
    json_t *known = json_object(), *record;
    const json_t *id;
    size_t i;
    int rc = OK;
    json_array_foreach(others, i, id)
        json_object_set_new(known, json_string_value(id), json_true());
    json_array_foreach(ids, i, id)
    {
        const char *text = json_string_value(id);
        if (text[0] == '\0' || json_object_get(known, text) != NULL)
            continue;
        json_object_set_new(known, text, json_true());
        rc = registry_get(req, kind, text, &record);
        if (rc == ERR_NOTFOUND)
            rc = fail(req, ERR_INVALID, "invalid %s ID \"%.64s\": a member must exist in the group's own namespace",
                      kind == ENTITY ? "entity" : "member group", text);
        if (rc == OK)
            rc = fn(req, group_id, record);
        if (rc != OK)
            break;
    }
    json_decref(known);
    return rc;
}

static int change_set(struct request *req, enum registry_set set, const json_t *group, const json_t *ids)
{
    const char *group_id = json_str(group, "id", "");
    enum registry_kind kind = set == MEMBERS ? ENTITY : GROUP;
    json_t *before;
    int rc = registry_set_list(req, set, group_id, 0, &before);
    if (rc != OK)
        return rc;
    rc = for_each_but(req, kind, ids, before, set == MEMBERS ? member_join : add_child, group_id);
    if (rc == OK)
        rc = for_each_but(req, kind, before, ids, set == MEMBERS ? member_leave : remove_child, group_id);
    json_decref(before);
    return rc;
}

int set_members(struct request *req, const json_t *group, const json_t *ids)
{
    return change_set(req, MEMBERS, group, ids);
}

/* A group that is above another one cannot be in it, or the two would be above themselves. */
static int check_cycle(struct request *req, const json_t *group, const json_t *ids)
{
    const char *group_id = json_str(group, "id", "");
    /* A stand-in for a member; its ID tells the namespace. */
    json_t *member = json_pack("{s:s, s:[s]}", "id", group_id, "groups", group_id), *self, *above;
    const json_t *id;
    size_t i;
    int rc = holder_groups(req, member, &self, &above);
    json_decref(member);
    if (rc != OK)
        return rc;
    json_array_foreach(ids, i, id)
    {
        const char *text = json_string_value(id);
        if (rc == OK && strcmp(text, group_id) == 0)
            rc = fail(req, ERR_INTERNAL, INSIDE("member group ID \"%s\" is same as the ID of the group"), text);
        if (rc == OK && json_object_get(above, text) != NULL)
            rc = fail(req, ERR_INVALID, "cyclic relationship detected for member group ID \"%s\"", text);
    }
    json_decref(self);
    json_decref(above);
    return rc;
}

int set_children(struct request *req, const json_t *group, const json_t *ids, bool is_new)
{
    int rc = is_new ? OK : check_cycle(req, group, ids);
    return rc == OK ? change_set(req, CHILDREN, group, ids) : rc;
}

static int clear_set(struct request *req, enum registry_set set, const char *group_id, bool *ret_more)
{
    json_t *ids;
    int rc = registry_set_list(req, set, group_id, CLEAR_AT_ONCE, &ids);
    if (rc != OK)
        return rc;
    rc = for_each_but(req, set == MEMBERS ? ENTITY : GROUP, ids, NULL, set == MEMBERS ? member_leave : remove_child,
                      group_id);
    *ret_more = json_array_size(ids) == CLEAR_AT_ONCE;
    json_decref(ids);
    return rc;
}

int clear_group(struct request *req, const char *group_id, bool *ret_more)
{
    int rc = clear_set(req, MEMBERS, group_id, ret_more);
    return rc == OK && !*ret_more ? clear_set(req, CHILDREN, group_id, ret_more) : rc;
}
