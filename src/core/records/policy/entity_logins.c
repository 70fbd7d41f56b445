/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/policy/entity_logins.h"

#include "base/json.h"
#include "core/records/identity/holder.h"
#include "core/records/identity/registry.h"
#include "core/records/mount/mount.h"
#include "core/records/policy/principal.h"
#include "storage/txn/txn.h"

/* Returns the name of the source's record that the alias logs in through, or "" if that is not recorded. */
static const char *record_name(const struct policy_source *source, const json_t *alias)
{
    const json_t *metadata = json_map_at(alias, "metadata");
    if (source->role_metadata != NULL)
        return json_str(metadata, source->role_metadata, "");
    if (source->alias_member != NULL)
        return json_str(metadata, "role_name", "");
    if (source->name_is_alias)
        return json_str(alias, "name", "");
    bool is_user_mapping = source->base != NULL && !source->is_group;
    return is_user_mapping ? json_str(metadata, "name", json_str(alias, "name", "")) : "";
}

/* Reads a record of an auth mount, which the request then owns. Sets *record to NULL if it does not exist. */
static int load(struct request *req, const struct mount *mount, const char *dir, const char *name, json_t **record)
{
    int rc = txn_get(req->txn, arena_join(&req->arena, "logical/", mount->uuid, "/", dir, name, NULL), record);
    if (rc == OK)
        request_own(req, *record);
    else
        *record = NULL;
    return rc == ERR_NOTFOUND || rc == ERR_INVALID ? OK : rc; /* an alias's name need not be a valid path */
}

static int add_login(struct request *req, const struct mount *mount, const struct policy_source *source,
                     const char *name, json_t *known)
{
    json_t *role, *base = NULL;
    int rc = load(req, mount, source->storage, name, &role);
    if (rc == OK && role == NULL)
        rc = load(req, mount, source->storage, name = arena_lower(&req->arena, name), &role);
    if (rc == OK && source->base != NULL)
        rc = load(req, mount, source->base, "", &base);
    if (rc != OK || (role == NULL && base == NULL))
        return rc;
    const char *member = source->member != NULL ? source->member : "token_policies";
    const char *path = arena_join(&req->arena, mount->path, role != NULL ? source->route : source->base,
                                  role != NULL ? name : "", NULL);
    json_array_append_new(
        known, json_pack("{s:s, s:O}", "path", path, "policies", principal_role_policies(req, member, role, base)));
    return OK;
}

static int add_alias(struct request *req, const json_t *alias, const struct entity_logins *logins)
{
    const struct mount *mount = mount_table_by_accessor(req->mounts, json_str(alias, "accessor", ""));
    if (mount == NULL)
        return OK;
    const struct policy_source *source = mount->engine != NULL ? mount->engine->policy_sources : NULL;
    if (source == NULL || (!source->name_is_alias && source->alias_member == NULL))
        json_array_append_new(logins->uncertain, json_string(mount->path));
    int rc = OK;
    for (; rc == OK && source != NULL && source->storage != NULL; source++)
        if (*record_name(source, alias) != '\0')
            rc = add_login(req, mount, source, record_name(source, alias), logins->known);
    return rc;
}

int entity_logins_load(struct request *req, const char *entity_id, struct entity_logins *ret_logins)
{
    const struct entity_logins logins = {json_array(), json_array()};
    const json_t *entity = NULL, *alias;
    request_own(req, logins.known);
    request_own(req, logins.uncertain);
    int rc = holder_find(req, entity_id, &entity);
    const json_t *ids = json_list_at(entity, "aliases");
    for (size_t i = 0; rc == OK && i < json_array_size(ids); i++)
        if ((rc = registry_get_shared(req, ENTITY_ALIAS, json_string_value(json_array_get(ids, i)), &alias)) == OK)
            rc = add_alias(req, alias, &logins);
    if (rc == OK)
        *ret_logins = logins;
    return rc;
}
