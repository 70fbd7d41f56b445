/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/policy/login_policies.h"

#include <string.h>
#include <strings.h>

#include "base/json.h"
#include "core/engine/policy_source.h"
#include "core/records/identity/registry.h"
#include "core/records/mount/mount.h"
#include "core/records/policy/policy_escape.h"
#include "core/records/policy/principal.h"
#include "storage/txn/txn.h"

/* A reading of a mount's records. */
struct search {
    const struct mount *mount;
    const struct policy_source *source;
    const char *alias; /* leaves out the records that are for another alias; or NULL */
    json_t *found;     /* a record's name → its policies */
};

/* A JWT role is for certain users if it binds the claim that becomes the alias. */
static bool binds_another_user(const json_t *role, const char *alias)
{
    const char *claim = json_str(role, "user_claim", ""), *subject = json_str(role, "bound_subject", "");
    if (strcmp(claim, "sub") == 0 && subject[0] != '\0')
        return strcasecmp(subject, alias) != 0;
    const json_t *bound = json_object_get(json_map_at(role, "bound_claims"), claim);
    if (bound == NULL || claim[0] == '/' || json_str_is(role, "bound_claims_type", "glob"))
        return false;
    for (size_t i = 0; i < (json_is_array(bound) ? json_array_size(bound) : 1); i++) {
        const char *user = json_string_value(json_is_array(bound) ? json_array_get(bound, i) : bound);
        if (user == NULL || strcasecmp(user, alias) == 0)
            return false;
    }
    return true;
}

static bool is_for_another(const struct search *search, const json_t *record)
{
    if (search->alias == NULL)
        return false;
    const char *member = search->source->alias_member;
    return member != NULL ? strcasecmp(json_str(record, member, ""), search->alias) != 0
                          : binds_another_user(record, search->alias);
}

static const char *path_of(struct request *req, const struct search *search, const char *name)
{
    return arena_join(&req->arena, "logical/", search->mount->uuid, "/", search->source->storage, name, NULL);
}

/* Reads the record with this name, or all records below it if it is a directory. */
static int read_records(struct request *req, const struct search *search, const char *name)
{
    const char *path = path_of(req, search, name);
    bool is_dir = path[strlen(path) - 1] == '/';
    json_t *value = NULL;
    int rc = is_dir ? txn_list(req->txn, path, NULL, 0, &value) : txn_get(req->txn, path, &value);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    request_own(req, value);
    if (!is_dir && !is_for_another(search, value))
        json_object_set(search->found, name, principal_source_policies(req, search->source, value));
    for (size_t i = 0; rc == OK && i < json_array_size(value); i++)
        rc =
            read_records(req, search, arena_join(&req->arena, name, json_string_value(json_array_get(value, i)), NULL));
    return rc;
}

int login_policies_of_groups(struct request *req, json_t *groups)
{
    int rc = OK;
    for (const struct policy_source *at = req->mount->engine->policy_sources; rc == OK && at->storage != NULL; at++)
        rc = at->is_group ? read_records(req, &(struct search){req->mount, at, NULL, groups}, "") : OK;
    return rc;
}

static int add_of_source(struct request *req, struct search search, json_t *names)
{
    const char *name;
    json_t *policies;
    search.found = json_object();
    int rc = read_records(req, &search, search.source->name_is_alias ? arena_lower(&req->arena, search.alias) : "");
    json_object_foreach(search.found, name, policies)
        json_array_extend(names, policies);
    json_decref(search.found);
    return rc;
}

static int add_of_alias(struct request *req, const json_t *alias, json_t *names)
{
    const struct mount *mount = mount_table_by_accessor(req->mounts, json_str(alias, "accessor", ""));
    const struct policy_source *at = mount != NULL && mount->engine != NULL ? mount->engine->policy_sources : NULL;
    int rc = OK;
    for (; rc == OK && at != NULL && at->storage != NULL; at++)
        rc = add_of_source(req, (struct search){mount, at, json_str(alias, "name", ""), NULL}, names);
    return rc;
}

int login_policies_of_entity(struct request *req, const json_t *entity, json_t *names)
{
    const json_t *ids = json_list_at(entity, "aliases"), *alias;
    int rc = OK;
    for (size_t i = 0; rc == OK && i < json_array_size(ids); i++)
        if ((rc = registry_get_shared(req, ENTITY_ALIAS, json_string_value(json_array_get(ids, i)), &alias)) == OK)
            rc = add_of_alias(req, alias, names);
    return rc;
}

/* Moves the policies of the roles that a holder of `policy` may use from `roles` to `names`. */
static int add_usable_roles(struct request *req, const char *policy, json_t *roles, json_t *names)
{
    const char *role;
    json_t *policies;
    void *next;
    struct acl *acl;
    int rc = policy_acl_of(req, policy, &acl);
    if (rc != OK)
        return rc;
    json_object_foreach_safe(roles, next, role, policies) {
        const char *path = request_whole_path(req, arena_join(&req->arena, "auth/token/create/", role, NULL));
        if (acl_some_rule_grants(acl, path, CAP_CREATE | CAP_UPDATE)) {
            json_array_extend(names, policies);
            json_object_del(roles, role);
        }
    }
    acl_unref(acl);
    return OK;
}

int login_policies_of_children(struct request *req, json_t *names)
{
    const struct mount *mount = mount_table_find(req->mounts, "auth/token/");
    json_t *roles = json_object();
    int rc = read_records(req, &(struct search){mount, mount->engine->policy_sources, NULL, roles}, "");
    for (size_t i = 0; rc == OK && i < json_array_size(names) && json_object_size(roles) > 0; i++) /* names grows */
        rc = add_usable_roles(req, json_string_value(json_array_get(names, i)), roles, names);
    json_decref(roles);
    return rc;
}
