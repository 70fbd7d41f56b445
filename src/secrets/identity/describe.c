/* SPDX-License-Identifier: Apache-2.0 */
/*
 * describe.c — entities, groups and aliases as clients know them.
 */

#include "base/json.h"
#include "base/text.h"
#include "core/engine/warning_header.h"
#include "core/records/identity/holder.h"
#include "core/records/identity/person.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "secrets/identity/identity_private.h"

void describe_mount(const struct request *req, const json_t *alias, json_t *data)
{
    const char *accessor = json_str(alias, "accessor", "");
    const struct mount *mount = mount_table_by_accessor(req->mounts, accessor);
    json_object_set_new(data, "mount_accessor", json_string(accessor));
    if (mount == NULL)
        return;
    json_object_set_new(data, "mount_type", json_string(mount->type));
    json_object_set_new(data, "mount_path", json_string(mount->path));
}

static json_t *or_null(const json_t *record, const char *name)
{
    json_t *value = json_object_get(record, name);
    return value != NULL ? json_incref(value) : json_null();
}

static json_t *or_empty(const json_t *record, const char *name)
{
    json_t *value = json_object_get(record, name);
    return value != NULL ? json_incref(value) : json_array();
}

static json_t *common(const json_t *record)
{
    return json_pack("{s:o, s:o, s:o, s:o, s:o}", "id", or_null(record, "id"), "name", or_null(record, "name"),
                     "metadata", or_null(record, "metadata"), "creation_time",
                     text_time(json_int(record, "created", 0)), "last_update_time",
                     text_time(json_int(record, "updated", 0)));
}

static json_t *alias_data(struct request *req, const json_t *alias)
{
    json_t *data = common(alias);
    json_object_set_new(data, "canonical_id", or_null(alias, "of"));
    json_object_set_new(data, "merged_from_canonical_ids", or_null(alias, "merged"));
    describe_mount(req, alias, data);
    return data;
}

/* What an alias of a group has not. */
static void add_own(const json_t *alias, json_t *data)
{
    json_object_set_new(data, "local", json_boolean(json_flag(alias, "local", false)));
    json_object_set_new(data, "custom_metadata", or_null(alias, "custom_metadata"));
}

int describe_alias(struct request *req, const json_t *alias)
{
    json_t *data = alias_data(req, alias);
    add_own(alias, data);
    json_object_set_new(data, "namespace_id", json_string(req->namespace->id));
    reply_data(req, data);
    return OK;
}

/* ---- Entities ---- */

static int add_aliases(struct request *req, const json_t *entity, json_t *data)
{
    json_t *aliases = json_array(), *id;
    const json_t *alias;
    size_t i;
    json_object_set_new(data, "aliases", aliases);
    json_array_foreach(json_list_at(entity, "aliases"), i, id)
    {
        int rc = registry_get_shared(req, ENTITY_ALIAS, json_string_value(id), &alias);
        if (rc != OK)
            return rc;
        json_t *shown = alias_data(req, alias);
        add_own(alias, shown);
        json_array_append_new(aliases, shown);
    }
    return OK;
}

static json_t *keys_of(json_t *object)
{
    json_t *keys = json_array(), *value;
    const char *key;
    json_object_foreach(object, key, value)
        json_array_append_new(keys, json_string(key));
    json_decref(object);
    return keys;
}

static int add_groups(struct request *req, const json_t *entity, json_t *data)
{
    json_t *direct, *inherited;
    int rc = holder_groups(req, entity, &direct, &inherited);
    if (rc != OK)
        return rc;
    direct = keys_of(direct);
    inherited = keys_of(inherited);
    json_t *all = json_copy(direct);
    json_array_extend(all, inherited);
    json_object_set_new(data, "direct_group_ids", direct);
    json_object_set_new(data, "inherited_group_ids", inherited);
    json_object_set_new(data, "group_ids", all);
    return OK;
}

int describe_entity(struct request *req, const json_t *entity)
{
    json_t *data = common(entity);
    json_object_set_new(data, "policies", or_empty(entity, "policies"));
    json_object_set_new(data, "disabled", json_boolean(json_flag(entity, "disabled", false)));
    json_object_set_new(data, "merged_entity_ids", or_null(entity, "merged"));
    json_object_set_new(data, "namespace_id", json_string(req->namespace->id));
    if (request_prefers_body(req))
        person_add_name(req, json_str(entity, "id", ""), data);
    reply_data(req, data);
    int rc = add_aliases(req, entity, data);
    return rc == OK ? add_groups(req, entity, data) : rc;
}

/* ---- Groups ---- */

static int add_alias(struct request *req, const json_t *group, json_t *data)
{
    const json_t *alias;
    const char *id = json_str(group, "alias", "");
    int rc = id[0] != '\0' ? registry_get_shared(req, GROUP_ALIAS, id, &alias) : ERR_NOTFOUND;
    json_object_set_new(data, "alias", rc == OK ? alias_data(req, alias) : json_object());
    return rc == ERR_NOTFOUND ? OK : rc;
}

static int add_set(struct request *req, enum registry_set set, const json_t *group, const char *name, json_t *data)
{
    json_t *ids;
    int rc = registry_set_list(req, set, json_str(group, "id", ""), 0, &ids);
    if (rc != OK)
        return rc;
    json_object_set_new(data, name, json_array_size(ids) > 0 ? json_incref(ids) : json_null());
    json_decref(ids);
    return OK;
}

int describe_group(struct request *req, const json_t *group)
{
    json_t *data = common(group);
    json_object_set_new(data, "policies", or_null(group, "policies"));
    json_object_set_new(data, "parent_group_ids", or_null(group, "parents"));
    json_object_set_new(data, "type", or_null(group, "type"));
    json_object_set_new(data, "modify_index", or_null(group, "index"));
    json_object_set_new(data, "namespace_id", json_string(req->namespace->id));
    reply_data(req, data);
    int rc = add_alias(req, group, data);
    if (rc == OK)
        rc = add_set(req, MEMBERS, group, "member_entity_ids", data);
    return rc == OK ? add_set(req, CHILDREN, group, "member_group_ids", data) : rc;
}
