/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/policy/principal.h"

#include <string.h>

#include "base/json.h"
#include "core/engine/policy_source.h"
#include "core/engine/token_params.h"
#include "core/records/identity/holder.h"
#include "core/records/identity/person.h"
#include "core/records/identity/registry.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace_former.h"
#include "core/records/request/request_run.h"
#include "storage/txn/txn.h"

#define RECORDS_PER_PAGE 256

struct walk {
    struct request *req;
    const struct namespace *namespace;
    principal_visitor *visit;
    void *arg;
    const struct mount *mount; /* the auth mount whose roles are being visited */
    const struct policy_source *source;
};

typedef int record_visitor(struct request *page, const struct walk *walk, const char *name);

struct cursor {
    const struct walk *walk;
    int (*read_page)(struct request *page, struct cursor *cursor);
    bool has_more;
    /* For walking a directory: */
    const char *dir, *after;
    json_t *subdirs; /* still to be read, relative to dir; the first one is being read */
    record_visitor *visit_record;
    /* For walking the tokens: */
    char after_token[TOKEN_HASH_SIZE];
    int rc;
};

const char *principal_kind_name(enum principal_kind kind)
{
    static const char *const names[PRINCIPAL_KINDS] = {"group", "entity", "role", "token"};
    return names[kind];
}

static json_t *owned_by_request(struct request *page, json_t *value)
{
    request_own(page, value);
    return value;
}

/* Filling the templates of one principal can take megabytes, which must not add up over a page. */
static int visit_in_scratch_memory(struct request *page, const struct walk *walk, struct principal *principal)
{
    const struct arena arena = page->arena;
    const size_t n_owned = page->n_owned;
    arena_init(&page->arena);
    int rc = walk->visit(page, principal, walk->arg);
    while (page->n_owned > n_owned)
        json_decref(page->owned[--page->n_owned]);
    arena_close(&page->arena);
    page->arena = arena;
    return rc;
}

static int visit_one(struct request *page, const struct walk *walk, struct principal principal)
{
    principal.token.namespace = page->namespace;
    int rc = request_in_time(page);
    if (rc == OK)
        rc = visit_in_scratch_memory(page, walk, &principal);
    return rc == ERR_DENIED ? OK : rc;
}

/* ---- Pages ---- */

static int run_page(struct request *page, void *arg)
{
    struct cursor *cursor = arg;
    page->is_long = true;
    page->started_ms = cursor->walk->req->started_ms;
    page->mount = cursor->walk->mount;
    int rc = mount_table_get(page, &page->mounts);
    return rc == OK ? cursor->read_page(page, cursor) : rc;
}

static int run_pages(struct cursor *cursor)
{
    struct request *req = cursor->walk->req;
    int rc;
    txn_release(req->txn);
    do
        rc = request_run_within(req->core, req->epoch, cursor->walk->namespace->id, run_page, cursor, &req->err);
    while (rc == OK && cursor->has_more);
    return rc;
}

static void advance_cursor(struct cursor *cursor, const json_t *names)
{
    const char *last = json_string_value(json_array_get(names, RECORDS_PER_PAGE - 1));
    cursor->after = last != NULL ? arena_strdup(&cursor->walk->req->arena, last) : NULL;
    if (last == NULL)
        json_array_remove(cursor->subdirs, 0);
    cursor->has_more = json_array_size(cursor->subdirs) > 0;
}

static int read_directory_page(struct request *page, struct cursor *cursor)
{
    const char *subdir = json_string_value(json_array_get(cursor->subdirs, 0));
    const char *dir = arena_join(&page->arena, cursor->dir, subdir, NULL);
    json_t *names = NULL;
    int rc = txn_list_next(page->txn, dir, cursor->after, RECORDS_PER_PAGE, &names);
    for (size_t i = 0; rc == OK && i < json_array_size(names); i++) {
        const char *name = arena_join(&page->arena, subdir, json_string_value(json_array_get(names, i)), NULL);
        if (name[strlen(name) - 1] == '/')
            json_array_append_new(cursor->subdirs, json_string(name));
        else
            rc = cursor->visit_record(page, cursor->walk, name);
    }
    advance_cursor(cursor, names);
    json_decref(names);
    return rc;
}

static int visit_directory(const struct walk *walk, const char *dir, record_visitor *visit_record)
{
    struct cursor cursor = {.walk = walk, .read_page = read_directory_page, .dir = dir, .visit_record = visit_record};
    cursor.subdirs = owned_by_request(walk->req, json_pack("[s]", ""));
    return run_pages(&cursor);
}

/* ---- Groups and entities. They also get the `default` policy, as a login would add it. ---- */

static int visit_group(struct request *page, const struct walk *walk, const char *id)
{
    const json_t *group;
    json_t *policies = NULL;
    int rc = registry_get_shared(page, GROUP, id, &group);
    if (rc == OK)
        rc = holder_group_policies(page, id, &policies);
    if (rc != OK)
        return rc;
    json_t *all = (json_t *)token_all_policies(page, owned_by_request(page, json_pack("[s]", "default")), policies);
    const struct token token = {.entity_id = "", .policies = all};
    return visit_one(page, walk, (struct principal){PRINCIPAL_GROUP, json_str(group, "name", ""), id, token});
}

static int visit_entity(struct request *page, const struct walk *walk, const char *id)
{
    const json_t *entity;
    int rc = registry_get_shared(page, ENTITY, id, &entity);
    if (rc != OK)
        return rc;
    const struct token token = {.entity_id = id, .policies = owned_by_request(page, json_pack("[s]", "default"))};
    return visit_one(page, walk, (struct principal){PRINCIPAL_ENTITY, json_str(entity, "name", ""), id, token});
}

/* ---- Roles ---- */

json_t *principal_role_policies(struct request *page, const char *member, const json_t *role, const json_t *base)
{
    json_t *names = owned_by_request(page, json_array());
    char *commas = arena_strdup(&page->arena, json_str(role, member, ""));
    while (commas != NULL)
        json_array_append_new(names, json_string(strsep(&commas, ",")));
    json_array_extend(names, json_list_at(role, member));
    json_array_extend(names, json_list_at(base, "token_policies"));
    if (!json_flag(base != NULL ? base : role, "token_no_default_policy", false))
        json_array_append_new(names, json_string("default"));
    return owned_by_request(page, token_policies_clean(names));
}

json_t *principal_source_policies(struct request *req, const struct policy_source *source, const json_t *record)
{
    return principal_role_policies(req, source->member != NULL ? source->member : "token_policies", record, NULL);
}

/* Sets *entity_id only if the role belongs to a single, existing entity. */
static int find_role_entity(struct request *page, const struct policy_source *source, const char *name,
                            const json_t *role, const char **entity_id)
{
    const char *alias_id;
    const json_t *alias;
    if (source->alias_member != NULL)
        name = json_str(role, source->alias_member, "");
    else if (!source->name_is_alias)
        return OK;
    int rc = registry_find(page, ENTITY_ALIAS, page->mount->accessor, name, &alias_id);
    if (rc == OK)
        rc = registry_get_shared(page, ENTITY_ALIAS, alias_id, &alias);
    if (rc == OK)
        *entity_id = json_str(alias, "of", "");
    return rc == ERR_NOTFOUND ? OK : rc;
}

static int visit_role(struct request *page, const struct walk *walk, const char *name)
{
    const struct policy_source *source = walk->source;
    struct token token = {.entity_id = ""};
    json_t *role = NULL, *base = NULL;
    int rc = mount_get(page, arena_join(&page->arena, source->storage, name, NULL), &role);
    if (rc == OK)
        rc = find_role_entity(page, source, name, owned_by_request(page, role), &token.entity_id);
    if (rc == OK && source->base != NULL)
        rc = mount_get_settings(page, source->base, "{}", &base);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    token.policies =
        principal_role_policies(page, source->member != NULL ? source->member : "token_policies", role, base);
    const char *path = arena_join(&page->arena, walk->mount->path, source->route, name, NULL);
    return visit_one(page, walk, (struct principal){PRINCIPAL_ROLE, path, NULL, token});
}

static int read_single_role(struct request *page, struct cursor *cursor)
{
    return visit_role(page, cursor->walk, "");
}

static int visit_source(const struct walk *walk)
{
    const char *path = arena_join(&walk->req->arena, "logical/", walk->mount->uuid, "/", walk->source->storage, NULL);
    if (path[strlen(path) - 1] == '/')
        return visit_directory(walk, path, visit_role);
    return run_pages(&(struct cursor){.walk = walk, .read_page = read_single_role});
}

static const struct policy_source *sources_of(const struct mount *mount)
{
    return mount->engine != NULL ? mount->engine->policy_sources : NULL;
}

static int visit_mount(struct walk walk, const struct mount *mount, json_t *unknown)
{
    int rc = OK;
    walk.mount = mount;
    walk.source = sources_of(mount);
    if (walk.source == NULL)
        json_array_append_new(unknown,
                              json_sprintf("The roles of the plugin at %s%s.", walk.namespace->path, mount->path));
    for (; rc == OK && walk.source != NULL && walk.source->storage != NULL; walk.source++)
        rc = visit_source(&walk);
    return rc;
}

static int visit_roles(const struct walk *walk, json_t *unknown)
{
    struct mount_table *mounts = NULL;
    const struct namespace *was = namespace_visit(walk->req, walk->namespace);
    int rc = mount_table_get(walk->req, &mounts);
    namespace_visit(walk->req, was);
    for (size_t i = 0; rc == OK && i < mount_table_count(mounts); i++)
        if (mount_is_auth(mount_table_at(mounts, i)))
            rc = visit_mount(*walk, mount_table_at(mounts, i), unknown);
    mount_table_unref(mounts);
    return rc;
}

static int add_login_policies(struct request *page, const json_t *alias, json_t *lists)
{
    const struct mount *mount = mount_table_by_accessor(page->mounts, json_str(alias, "accessor", ""));
    const struct policy_source *source = mount != NULL ? sources_of(mount) : NULL;
    if (source == NULL || source->role_metadata == NULL)
        return OK;
    const char *name = arena_lower(&page->arena, json_str(json_map_at(alias, "metadata"), source->role_metadata, ""));
    const char *path = arena_join(&page->arena, "logical/", mount->uuid, "/", source->storage, name, NULL);
    json_t *role;
    int rc = *name != '\0' ? txn_get(page->txn, path, &role) : ERR_NOTFOUND;
    if (rc == OK)
        json_array_append(lists, principal_role_policies(page, "token_policies", owned_by_request(page, role), NULL));
    return rc == ERR_NOTFOUND ? OK : rc;
}

int principal_login_policies(struct request *page, const struct principal *entity, json_t **ret_lists)
{
    const json_t *record = NULL, *alias;
    int rc = registry_get_shared(page, ENTITY, entity->id, &record);
    const json_t *ids = json_list_at(record, "aliases");
    *ret_lists = owned_by_request(page, json_array());
    for (size_t i = 0; rc == OK && i < json_array_size(ids); i++)
        if ((rc = registry_get_shared(page, ENTITY_ALIAS, json_string_value(json_array_get(ids, i)), &alias)) == OK)
            rc = add_login_policies(page, alias, *ret_lists);
    return rc;
}

/* ---- Tokens ---- */

static void visit_token(struct request *page, const struct token *token, void *arg)
{
    struct cursor *cursor = arg;
    const struct principal principal = {PRINCIPAL_TOKEN, token->display_name, token->accessor, *token};
    if (cursor->rc == OK)
        cursor->rc = visit_one(page, cursor->walk, principal);
}

static int read_token_page(struct request *page, struct cursor *cursor)
{
    int rc = token_visit_some(page, cursor->after_token, &cursor->has_more, visit_token, cursor);
    return rc == OK ? cursor->rc : rc;
}

int principals_visit(struct request *req, const struct namespace *namespace, principal_visitor *visit, void *arg,
                     json_t *unknown)
{
    const struct walk walk = {.req = req, .namespace = namespace, .visit = visit, .arg = arg};
    int rc = visit_directory(&walk, "identity/group/id/", visit_group);
    if (rc == OK)
        rc = visit_directory(&walk, "identity/entity/id/", visit_entity);
    if (rc == OK)
        rc = visit_roles(&walk, unknown);
    return rc == OK ? run_pages(&(struct cursor){.walk = &walk, .read_page = read_token_page}) : rc;
}

int principal_check_alive(struct request *page, const struct principal *principal)
{
    struct token *token;
    return principal->kind == PRINCIPAL_TOKEN ? token_lookup_hash(page, principal->token.hash, &token) : OK;
}

/* ---- Describing ---- */

/* Returns a name such as "userpass/ann", or NULL if the alias or its mount is gone. */
static json_t *login_name(struct request *page, const char *alias_id)
{
    const json_t *alias;
    if (registry_get_shared(page, ENTITY_ALIAS, alias_id, &alias) != OK)
        return NULL;
    const struct mount *mount = mount_table_by_accessor(page->mounts, json_str(alias, "accessor", ""));
    if (mount == NULL)
        return NULL;
    bool is_public = alias_is_public(mount);
    const char *role = json_str(json_map_at(alias, "metadata"), "role_name", "");
    return json_sprintf("%s%s", mount_listed_path(mount), is_public ? json_str(alias, "name", "") : role);
}

/* Lists an entity's logins, because the generated name of an entity that a login created means nothing to a reader. */
static json_t *logins_of(struct request *page, const char *entity_id)
{
    const json_t *entity;
    json_t *logins = json_array();
    const json_t *ids = holder_find(page, entity_id, &entity) == OK ? json_list_at(entity, "aliases") : NULL;
    for (size_t i = 0; i < json_array_size(ids); i++)
        json_array_append_new(logins, login_name(page, json_string_value(json_array_get(ids, i))));
    return logins;
}

json_t *principal_describe(struct request *page, const struct principal *principal)
{
    json_t *data = json_pack("{s:s, s:o*, s:s*}", "type", principal_kind_name(principal->kind), "name",
                             json_string(principal->name), "id", principal->id);
    if (principal->kind == PRINCIPAL_ENTITY)
        json_object_set_new(data, "logins", logins_of(page, principal->id));
    else if (principal->token.entity_id[0] != '\0' && namespace_owns_name(page, principal->token.entity_id))
        json_object_set_new(data, "entity_id", json_string(principal->token.entity_id));
    person_add_name(page, principal->kind == PRINCIPAL_ENTITY ? principal->id : json_str(data, "entity_id", ""), data);
    return data;
}
