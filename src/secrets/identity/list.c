/* SPDX-License-Identifier: Apache-2.0 */
/*
 * list.c — the lists: with each id goes, in key_info, what a table of them shows.
 */
#include "base/json.h"
#include "core/engine/warning_header.h"
#include "core/records/identity/person.h"
#include "secrets/identity/identity_private.h"

typedef int describe_fn(struct request *req, const json_t *record, json_t *info);

/* "id", "name", and where from; a new reference. */
static int short_alias(struct request *req, enum registry_kind kind, const char *id, json_t **ret_info)
{
    json_t *alias;
    int rc = registry_look(req, kind, id, &alias);
    if (rc != OK)
        return rc;
    *ret_info = json_pack("{s:O, s:O}", "id", json_object_get(alias, "id"), "name", json_object_get(alias, "name"));
    describe_mount(req, alias, *ret_info);
    json_decref(alias);
    return OK;
}

static int describe_entity_shortly(struct request *req, const json_t *entity, json_t *info)
{
    json_t *aliases = json_array(), *id, *alias;
    size_t i;
    int rc = OK;
    json_array_foreach(json_list_at(entity, "aliases"), i, id)
    {
        if (rc == OK)
            rc = short_alias(req, ENTITY_ALIAS, json_string_value(id), &alias);
        if (rc == OK)
            json_array_append_new(aliases, alias);
    }
    if (json_array_size(aliases) > 0)
        json_object_set(info, "aliases", aliases);
    json_decref(aliases);
    if (request_prefers_body(req)) {
        person_add_name(req, json_str(entity, "id", ""), info);
        json_object_set_new(info, "disabled", json_boolean(json_flag(entity, "disabled", false)));
    }
    return rc;
}

static int describe_group_shortly(struct request *req, const json_t *group, json_t *info)
{
    size_t n;
    json_t *alias;
    const char *alias_id = json_str(group, "alias", "");
    int rc = registry_set_count(req, MEMBERS, json_str(group, "id", ""), &n);
    if (rc != OK)
        return rc;
    json_object_set_new(info, "num_member_entities", json_integer((json_int_t)n));
    json_object_set_new(info, "num_parent_groups",
                        json_integer((json_int_t)json_array_size(json_list_at(group, "parents"))));
    rc = alias_id[0] != '\0' ? short_alias(req, GROUP_ALIAS, alias_id, &alias) : OK;
    if (rc == OK && alias_id[0] != '\0')
        json_object_set_new(info, "alias", alias);
    return rc;
}

static int describe_alias_shortly(struct request *req, const json_t *alias, json_t *info)
{
    json_t *metadata = json_object_get(alias, "metadata"), *custom = json_object_get(alias, "custom_metadata");
    json_object_set(info, "canonical_id", json_object_get(alias, "of"));
    json_object_set_new(info, "metadata", metadata != NULL ? json_incref(metadata) : json_null());
    json_object_set_new(info, "custom_metadata", custom != NULL ? json_incref(custom) : json_null());
    json_object_set_new(info, "local", json_boolean(json_flag(alias, "local", false)));
    describe_mount(req, alias, info);
    return OK;
}

static int find(struct request *req, enum registry_kind kind, const char *id, describe_fn *describe, json_t **ret_info)
{
    json_t *record, *info;
    int rc = registry_look(req, kind, id, &record);
    if (rc != OK)
        return rc;
    info = json_pack("{s:O}", "name", json_object_get(record, "name"));
    rc = describe(req, record, info);
    json_decref(record);
    if (rc == OK)
        *ret_info = info;
    else
        json_decref(info);
    return rc;
}

static int find_entity(struct request *req, const char *id, json_t **ret_info)
{
    return find(req, ENTITY, id, describe_entity_shortly, ret_info);
}

static int find_group(struct request *req, const char *id, json_t **ret_info)
{
    return find(req, GROUP, id, describe_group_shortly, ret_info);
}

static int find_alias(struct request *req, const char *id, json_t **ret_info)
{
    return find(req, ENTITY_ALIAS, id, describe_alias_shortly, ret_info);
}

static int find_group_alias(struct request *req, const char *id, json_t **ret_info)
{
    return find(req, GROUP_ALIAS, id, describe_alias_shortly, ret_info);
}

static int list(struct request *req, enum registry_kind kind, name_info *info)
{
    int rc = registry_ids(req, kind, request_names(req));
    return rc == OK ? reply_names(req, info) : rc;
}

static int list_names(struct request *req, enum registry_kind kind)
{
    json_t *names;
    int64_t limit = field_int(req, "limit", 0);
    int rc = registry_names(req, kind, field_str(req, "after", NULL), limit > 0 ? (size_t)limit : 0, &names);
    return rc == OK ? reply_keys(req, names) : rc;
}

int list_entities(struct request *req)
{
    return list(req, ENTITY, find_entity);
}

int list_entity_names(struct request *req)
{
    return list_names(req, ENTITY);
}

int list_aliases(struct request *req)
{
    return list(req, ENTITY_ALIAS, find_alias);
}

int list_groups(struct request *req)
{
    return list(req, GROUP, find_group);
}

int list_group_names(struct request *req)
{
    return list_names(req, GROUP);
}

int list_group_aliases(struct request *req)
{
    return list(req, GROUP_ALIAS, find_group_alias);
}
