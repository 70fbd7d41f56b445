/* SPDX-License-Identifier: Apache-2.0 */
/*
 * entity.c — writing, reading and deleting entities; and what groups have in common with them.
 */
#include <ctype.h>
#include <string.h>

#include "base/format.h"
#include "base/json.h"
#include "core/engine/room.h"
#include "core/engine/router.h"
#include "core/records/mfa/mfa.h"
#include "core/engine/token_params.h"
#include "core/engine/warning_header.h"
#include "core/records/credential/entity_sweep.h"
#include "core/records/identity/history.h"
#include "secrets/identity/identity_private.h"

#define METADATA_MAX       64
#define METADATA_KEY_MAX   128
#define METADATA_VALUE_MAX 512

/* ---- What groups have in common with them ---- */

static int refuse_pair(struct request *req, const char *what, const char *key, const char *value, const char *why)
{
    return fail(req, ERR_INTERNAL,
                INSIDE("invalid %s metadata: failed to load metadata pair (\"%.128s\", \"%.128s\"): %s"), what, key,
                value, why);
}

static int check_pair(struct request *req, const char *what, const char *key, const char *value)
{
    if (key[0] == '\0')
        return refuse_pair(req, what, key, value, "key cannot be blank");
    for (const char *at = key; *at != '\0'; at++)
        if (!isalnum((unsigned char)*at) && strchr("=/+_-", *at) == NULL)
            return refuse_pair(req, what, key, value, "key contains invalid characters");
    if (strlen(key) > METADATA_KEY_MAX)
        return refuse_pair(req, what, key, value, "key is too long (limit: 128 characters)");
    if (strncmp(key, "vault-", 6) == 0)
        return refuse_pair(req, what, key, value, "key prefix \"vault-\" is reserved for internal use");
    if (strlen(value) > METADATA_VALUE_MAX)
        return refuse_pair(req, what, key, value, "value is too long (limit: 512 characters)");
    return OK;
}

static int check_metadata(struct request *req, const char *what, const json_t *metadata)
{
    const char *key;
    json_t *value;
    if (json_object_size(metadata) > METADATA_MAX)
        return fail(req, ERR_INTERNAL,
                    INSIDE("invalid %s metadata: metadata cannot contain more than %d key/value pairs"), what,
                    METADATA_MAX);
    json_object_foreach((json_t *)metadata, key, value) {
        int rc = check_pair(req, what, key, json_string_value(value));
        if (rc != OK)
            return rc;
    }
    return OK;
}

/* What is empty is as if it had never been given. Takes over the reference. */
static void keep(json_t *record, const char *name, json_t *value)
{
    if (json_array_size(value) + json_object_size(value) > 0)
        json_object_set(record, name, value);
    else
        json_object_del(record, name);
    json_decref(value);
}

int take_rights(struct request *req, const char *what, json_t *record)
{
    if (field_given(req, "policies"))
        keep(record, "policies", token_policies_clean(field_json(req, "policies")));
    if (json_list_has(json_list_at(record, "policies"), "root"))
        return fail(req, ERR_INVALID, "policies cannot contain root");
    if (field_given(req, "metadata"))
        keep(record, "metadata", json_incref(field_json(req, "metadata")));
    return check_metadata(req, what, json_map_at(record, "metadata"));
}

const char *display_name(struct request *req)
{
    return capture(req, "name") != NULL ? capture_as_sent(req, "name") : field_str(req, "name", "");
}

int find_by_name(struct request *req, enum registry_kind kind, const char *name, json_t **ret_record)
{
    const char *id;
    int rc = registry_find(req, kind, "", name, &id);
    return rc == OK ? registry_get(req, kind, id, ret_record) : rc;
}

int save(struct request *req, enum registry_kind kind, json_t *record)
{
    json_object_set_new(record, "updated", json_integer(request_time_ns(req)));
    if (kind == GROUP)
        json_object_set_new(record, "index", json_integer(json_int(record, "index", 0) + 1));
    return registry_put(req, kind, record);
}

/* ---- Writing ---- */

/* The one that is to be written: by its id, or else by its name; NULL when it is to be made. */
static int find_written(struct request *req, const char *id, const char *name, json_t **ret_entity)
{
    json_t *by_id = NULL, *by_name = NULL;
    int rc = id[0] != '\0' ? registry_get(req, ENTITY, id, &by_id) : OK;
    if (rc == ERR_NOTFOUND)
        return fail(req, ERR_INVALID, "entity not found from id");
    if (rc == OK && name[0] != '\0')
        rc = find_by_name(req, ENTITY, name, &by_name);
    if (rc != OK && rc != ERR_NOTFOUND)
        return rc;
    if (by_id != NULL && by_name != NULL && strcmp(json_str(by_id, "id", ""), json_str(by_name, "id", "")) != 0)
        return fail(req, ERR_INVALID, "entity name is already in use");
    if (by_id != NULL && by_name == NULL && capture(req, "name") != NULL) /* who may write this name, may not any id */
        return fail(req, ERR_INVALID, "the id in the body is another entity's than the name in the path");
    *ret_entity = by_id != NULL ? by_id : by_name;
    return OK;
}

static bool only_disables(const struct request *req)
{
    return field_bool(req, "disabled", false) && !field_given(req, "metadata") && !field_given(req, "policies");
}

int entity_write(struct request *req)
{
    const char *name = field_str(req, "name", "");
    json_t *entity = NULL;
    int rc = find_written(req, field_str(req, "id", ""), name, &entity);
    if (rc != OK)
        return rc;
    bool is_new = entity == NULL;
    if (is_new)
        entity = registry_new(req, ENTITY, display_name(req));
    else if (name[0] != '\0')
        json_object_set_new(entity, "name", json_string(display_name(req)));
    if (!is_new && only_disables(req))
        request_takes_access_away(req);
    if (field_given(req, "disabled"))
        json_object_set_new(entity, "disabled", json_boolean(field_bool(req, "disabled", false)));
    rc = take_rights(req, "entity", entity);
    if (rc == OK && !field_bool(req, "disabled", true))
        rc = history_set_revoked(req, json_str(entity, "id", ""), false);
    if (rc == OK)
        rc = is_new ? registry_put(req, ENTITY, entity) : save(req, ENTITY, entity);
    if (rc == OK && is_new)
        reply_data(req, json_pack("{s:O, s:O, s:n}", "id", json_object_get(entity, "id"), "name",
                                  json_object_get(entity, "name"), "aliases"));
    return rc;
}

/* ---- Reading ---- */

int entity_read(struct request *req)
{
    const json_t *entity;
    int rc = registry_get_shared(req, ENTITY, field_str(req, "id", ""), &entity);
    return rc == OK ? describe_entity(req, entity) : rc;
}

int entity_read_named(struct request *req)
{
    json_t *entity;
    int rc = find_by_name(req, ENTITY, field_str(req, "name", ""), &entity);
    return rc == OK ? describe_entity(req, entity) : rc;
}

/* ---- Deleting ---- */

static int delete_aliases(struct request *req, const json_t *entity)
{
    const json_t *id, *alias;
    size_t i;
    json_array_foreach(json_list_at(entity, "aliases"), i, id) {
        int rc = registry_get_shared(req, ENTITY_ALIAS, json_string_value(id), &alias);
        if (rc == OK)
            rc = alias_remove(req, alias);
        if (rc != OK)
            return rc;
    }
    return OK;
}

static int forget_merged(struct request *req, const json_t *entity)
{
    const json_t *id;
    size_t i;
    int rc = OK;
    json_array_foreach(json_list_at(entity, "merged"), i, id) {
        json_t *merged = json_pack("{s:O}", "id", id);
        if (rc == OK)
            rc = registry_delete(req, MERGED, merged);
        json_decref(merged);
    }
    return rc;
}

/* With all that refers to it: its tokens are nobody's from then on, and so worth nothing. */
static int remove_entity(struct request *req, const json_t *entity)
{
    const json_t *group;
    size_t i;
    int rc = delete_aliases(req, entity);
    if (rc == OK)
        rc = history_add_entity(req, entity);
    if (rc == OK)
        rc = forget_merged(req, entity);
    if (rc == OK)
        rc = mfa_keys_put(req, json_str(entity, "id", ""), NULL);
    json_array_foreach(json_list_at(entity, "groups"), i, group) {
        if (rc == OK)
            rc = registry_set_remove(req, MEMBERS, json_string_value(group), json_str(entity, "id", ""));
    }
    return rc == OK ? registry_delete(req, ENTITY, entity) : rc;
}

/* Adds the IDs under which the entity's credentials were issued to `deleted`. */
static int delete_one(struct request *req, const char *id, json_t *deleted)
{
    const json_t *entity;
    int rc = registry_get_shared(req, ENTITY, id, &entity);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    json_array_append(deleted, json_object_get(entity, "id"));
    json_array_extend(deleted, json_list_at(entity, "merged"));
    return remove_entity(req, entity);
}

static int delete_all(struct request *req, const json_t *ids)
{
    json_t *deleted = owned(req, json_array());
    int rc = OK;
    for (size_t i = 0; rc == OK && i < json_array_size(ids); i++)
        rc = delete_one(req, text_at(ids, i), deleted);
    if (rc != OK || json_array_size(deleted) == 0)
        return rc;
    if (request_format(req) >= FORMAT_2_7)
        return entity_sweep_deleted(req, deleted);
    reply_warn_in_header(req, "the entity's leases stay, because not all nodes run 2.7.0 yet. To end them, run "
                              "coffer entity revoke with its ID");
    return OK;
}

static int delete_by_id(struct request *req, const char *id)
{
    return delete_all(req, owned(req, json_pack("[s]", id)));
}

int entity_delete(struct request *req)
{
    return delete_by_id(req, field_str(req, "id", ""));
}

int entity_delete_named(struct request *req)
{
    const char *id;
    int rc = registry_find(req, ENTITY, "", field_str(req, "name", ""), &id);
    return rc == OK ? delete_by_id(req, id) : rc == ERR_NOTFOUND ? OK : rc;
}

int entity_delete_many(struct request *req)
{
    const json_t *ids = field_json(req, "entity_ids");
    if (json_array_size(ids) == 0)
        return fail(req, ERR_INVALID, "missing entity ids to delete");
    return delete_all(req, ids);
}
