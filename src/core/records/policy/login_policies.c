/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/policy/login_policies.h"

#include <string.h>
#include <strings.h>

#include "base/json.h"
#include "core/engine/credential_index.h"
#include "core/engine/policy_source.h"
#include "core/records/identity/registry.h"
#include "core/records/mount/mount.h"
#include "core/records/policy/principal.h"
#include "core/records/token/index_progress.h"
#include "core/records/token/token_private.h"
#include "storage/txn/txn.h"

#define TOKENS_MAX 50 /* that are read for one entity */

/* A search for policies in one policy_source of a mount. */
struct search {
    const struct mount *mount;
    const struct policy_source *source;
    const char *alias; /* leaves out the records that are for another alias; or NULL */
    bool only_own;     /* also leaves out those that do not name the alias */
    json_t *found;     /* a record's name → its policies */
};

enum owner { OWNER_UNKNOWN, OWNER_ALIAS, OWNER_ANOTHER };

static enum owner owner_named(const char *name, const char *alias)
{
    return strcasecmp(name, alias) == 0 ? OWNER_ALIAS : OWNER_ANOTHER;
}

/* A JWT role is for certain users if it binds the claim that becomes the alias. */
static enum owner owner_of_role(const json_t *role, const char *alias)
{
    const char *claim = json_str(role, "user_claim", ""), *subject = json_str(role, "bound_subject", "");
    if (strcmp(claim, "sub") == 0 && subject[0] != '\0')
        return owner_named(subject, alias);
    const json_t *bound = json_object_get(json_map_at(role, "bound_claims"), claim);
    if (bound == NULL || claim[0] == '/')
        return OWNER_UNKNOWN;
    enum owner owner = json_str_is(role, "bound_claims_type", "glob") ? OWNER_UNKNOWN : OWNER_ANOTHER;
    for (size_t i = 0; i < (json_is_array(bound) ? json_array_size(bound) : 1); i++) {
        const char *user = json_string_value(json_is_array(bound) ? json_array_get(bound, i) : bound);
        if (user == NULL)
            owner = OWNER_UNKNOWN;
        else if (strcasecmp(user, alias) == 0)
            return OWNER_ALIAS;
    }
    return owner;
}

static enum owner owner_of(const struct search *search, const char *name, const json_t *record)
{
    const struct policy_source *source = search->source;
    if (search->alias == NULL || source->name_is_alias || name[0] == '\0') /* a mount's one record is for all logins */
        return OWNER_ALIAS;
    if (source->alias_member != NULL)
        return owner_named(json_str(record, source->alias_member, ""), search->alias);
    if (source->base != NULL && !source->is_group &&
        strcasecmp(name, search->alias) == 0) /* a user of LDAP or GitHub */
        return OWNER_ALIAS;
    return owner_of_role(record, search->alias);
}

/* No index shows batch tokens, and a role that requires groups asks that its tokens never lose their restrictions. */
static bool always_counts(const struct mount *mount, const json_t *role)
{
    return json_str_is(role, "token_type", "batch") ||
           strstr(json_str(mount->config, "token_type", ""), "batch") != NULL ||
           json_flag(role, "requires_groups", false);
}

static bool is_wanted(const struct search *search, const char *name, const json_t *record)
{
    enum owner owner = owner_of(search, name, record);
    return owner == OWNER_ALIAS ||
           (owner == OWNER_UNKNOWN && (!search->only_own || always_counts(search->mount, record)));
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
    if (!is_dir && is_wanted(search, name, value))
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
        rc = at->is_group ? read_records(req, &(struct search){req->mount, at, .found = groups}, "") : OK;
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

static int add_of_alias(struct request *req, const json_t *alias, bool only_own, json_t *names)
{
    const struct mount *mount = mount_table_by_accessor(req->mounts, json_str(alias, "accessor", ""));
    const struct policy_source *at = mount != NULL && mount->engine != NULL ? mount->engine->policy_sources : NULL;
    int rc = OK;
    for (; rc == OK && at != NULL && at->storage != NULL; at++)
        rc = add_of_source(req, (struct search){mount, at, json_str(alias, "name", ""), only_own, NULL}, names);
    return rc;
}

int login_policies_of_entity(struct request *req, const json_t *entity, bool only_own, json_t *names)
{
    const json_t *ids = json_list_at(entity, "aliases"), *alias;
    int rc = OK;
    for (size_t i = 0; rc == OK && i < json_array_size(ids); i++)
        if ((rc = registry_get_shared(req, ENTITY_ALIAS, json_string_value(json_array_get(ids, i)), &alias)) == OK)
            rc = add_of_alias(req, alias, only_own, names);
    return rc;
}

static int add_of_token(struct request *req, const char *hash, json_t *names)
{
    json_t *token;
    int rc = txn_get(req->txn, token_record_path(req, hash), &token);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    json_array_extend(names, json_list_at(token, "policies"));
    json_decref(token);
    return OK;
}

int login_policies_of_tokens(struct request *req, const json_t *entity, json_t **ret_names)
{
    const char *dir = arena_join(&req->arena, TOKEN_HOLDER_DIR, json_str(entity, "id", ""), "/", NULL);
    json_t *hashes;
    bool is_complete = false;
    int rc = index_is_complete(req, &is_complete);
    *ret_names = NULL;
    if (rc != OK || !is_complete || (rc = txn_list_some(req->txn, dir, TOKENS_MAX + 1, &hashes)) != OK)
        return rc;
    request_own(req, hashes);
    if (json_array_size(hashes) > TOKENS_MAX || json_array_size(json_list_at(entity, "merged")) > 0)
        return OK;
    request_own(req, *ret_names = json_array());
    for (size_t i = 0; rc == OK && i < json_array_size(hashes); i++)
        rc = add_of_token(req, json_string_value(json_array_get(hashes, i)), *ret_names);
    return rc;
}
