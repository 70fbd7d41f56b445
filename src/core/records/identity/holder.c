/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/identity/holder.h"

#include <string.h>

#include "base/json.h"
#include "core/records/identity/login_alias.h"
#include "core/records/identity/registry.h"
#include "core/engine/template.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "core/engine/request.h"
#include "core/records/namespace/namespace_former.h"
#include "core/records/types/token.h"
#include "core/engine/denial.h"

static int find(struct request *req, const char *id, const json_t **ret_entity)
{
    const json_t *merged;
    int rc = registry_get_shared(req, ENTITY, id, ret_entity);
    if (rc == ERR_NOTFOUND)
        rc = registry_get_shared(req, MERGED, id, &merged);
    else
        return rc;
    return rc == OK ? registry_get_shared(req, ENTITY, json_str(merged, "into", ""), ret_entity) : rc;
}

int holder_find(struct request *req, const char *id, const json_t **ret_entity)
{
    const struct namespace *was = namespace_visit_of(req, namespace_current_name(req, id));
    int rc = find(req, id, ret_entity);
    namespace_visit(req, was);
    return rc;
}

/* ERR_DENIED when it is not there, or disabled. */
static int check(struct request *req, const char *id, const json_t **ret_entity)
{
    int rc = holder_find(req, id, ret_entity);
    if (rc == ERR_NOTFOUND || (rc == OK && json_flag(*ret_entity, "disabled", false)))
        return fail(req, ERR_DENIED, "permission denied");
    return rc;
}

/* ---- Logging in ---- */

static int make_holder(struct request *req, const struct mount *mount, const char *alias, const json_t *metadata,
                       const char **ret_id)
{
    json_t *entity = registry_new(req, ENTITY, NULL), *entry = registry_new(req, ENTITY_ALIAS, alias);
    json_object_set(entry, "of", json_object_get(entity, "id"));
    json_object_set_new(entry, "accessor", json_string(mount->accessor));
    json_object_set_new(entry, "local", json_boolean(mount->local));
    if (metadata != NULL)
        json_object_set(entry, "metadata", (json_t *)metadata);
    json_object_set_new(entity, "aliases", json_pack("[O]", json_object_get(entry, "id")));
    int rc = registry_put(req, ENTITY, entity);
    if (rc == OK)
        rc = registry_put(req, ENTITY_ALIAS, entry);
    *ret_id = json_str(entity, "id", "");
    return rc;
}

static bool has_metadata(const json_t *entry, const json_t *metadata)
{
    const json_t *had = json_object_get(entry, "metadata");
    return json_object_size(had) + json_object_size(metadata) == 0 || json_equal(had, metadata);
}

static int take_metadata(struct request *req, const json_t *found, const json_t *metadata)
{
    json_t *entry = json_copy((json_t *)found);
    request_own(req, entry);
    if (metadata != NULL)
        json_object_set(entry, "metadata", (json_t *)metadata);
    else
        json_object_del(entry, "metadata");
    json_object_set_new(entry, "updated", json_integer(request_time_ns(req)));
    return registry_put(req, ENTITY_ALIAS, entry);
}

int holder_login(struct request *req, const struct mount *mount, const char *alias, const json_t *metadata,
                 const char **ret_id)
{
    const char *alias_id;
    const json_t *entry, *entity;
    int rc = registry_find(req, ENTITY_ALIAS, mount->accessor, alias, &alias_id);
    if (rc == ERR_NOTFOUND)
        return make_holder(req, mount, alias, metadata, ret_id);
    if (rc == OK)
        rc = registry_get_shared(req, ENTITY_ALIAS, alias_id, &entry);
    if (rc == OK && !has_metadata(entry, metadata))
        rc = take_metadata(req, entry, metadata);
    if (rc != OK)
        return rc;
    *ret_id = json_str(entry, "of", "");
    rc = check(req, *ret_id, &entity);
    return rc == ERR_DENIED ? request_deny(req, "entity_disabled") : rc;
}

/* ---- What an entity may do ---- */

/* Adds the groups that are named, but those that `others` has. parents: where to note the groups above them. */
static int add_groups(struct request *req, const json_t *ids, const json_t *others, json_t *groups, json_t *parents)
{
    const json_t *id, *group;
    size_t i;
    json_array_foreach(ids, i, id) /* which may be the parents, and grow */
    {
        const char *text = json_string_value(id);
        if (json_object_get(groups, text) != NULL || json_object_get(others, text) != NULL)
            continue;
        int rc = registry_get_shared(req, GROUP, text, &group);
        if (rc != OK)
            return rc;
        json_object_set(groups, text, (json_t *)group);
        json_array_extend(parents, json_list_at(group, "parents"));
    }
    return OK;
}

int holder_groups(struct request *req, const json_t *entity, json_t **ret_direct, json_t **ret_inherited)
{
    json_t *direct = json_object(), *inherited = json_object(), *parents = json_array();
    const struct namespace *was = namespace_visit_of(req, namespace_current_name(req, json_str(entity, "id", "")));
    int rc = add_groups(req, json_list_at(entity, "groups"), NULL, direct, parents);
    if (rc == OK)
        rc = add_groups(req, parents, direct, inherited, parents);
    namespace_visit(req, was);
    json_decref(parents);
    if (rc == OK) {
        *ret_direct = direct;
        *ret_inherited = inherited;
        return OK;
    }
    json_decref(direct);
    json_decref(inherited);
    return rc == ERR_NOTFOUND ? fail(req, ERR_CORRUPT, "an entity is in a group that is not there") : rc;
}

int holder_all_groups(struct request *req, const json_t *entity, json_t **ret_groups)
{
    json_t *groups, *inherited;
    int rc = holder_groups(req, entity, &groups, &inherited);
    if (rc != OK)
        return rc;
    json_object_update(groups, inherited);
    json_decref(inherited);
    request_own(req, groups);
    *ret_groups = groups;
    return OK;
}

/* Whatever a record says: nobody is root by who he is. */
static void add_policies(json_t *all, const json_t *record)
{
    const json_t *name;
    size_t i;
    json_array_foreach(json_list_at(record, "policies"), i, name) {
        if (strcmp(json_string_value(name), "root") != 0)
            json_array_append(all, (json_t *)name);
    }
}

int holder_record_policies(struct request *req, const json_t *entity, json_t **ret_policies)
{
    json_t *groups = NULL, *group;
    const char *id;
    *ret_policies = NULL;
    if (json_array_size(json_list_at(entity, "groups")) + json_array_size(json_list_at(entity, "policies")) == 0)
        return OK;
    json_t *all = json_array();
    int rc = json_array_size(json_list_at(entity, "groups")) > 0 ? holder_all_groups(req, entity, &groups) : OK;
    add_policies(all, entity);
    json_object_foreach(groups, id, group)
        add_policies(all, group);
    if (rc == OK && json_array_size(all) > 0) {
        *ret_policies = json_list_sorted(all);
        request_own(req, *ret_policies);
    }
    json_decref(all);
    return rc;
}

int holder_group_policies(struct request *req, const char *group_id, json_t **ret_policies)
{
    json_t *member = json_pack("{s:s, s:[s]}", "id", group_id, "groups", group_id);
    request_own(req, member);
    return holder_record_policies(req, member, ret_policies);
}

int holder_policies(struct request *req, const char *entity_id, json_t **ret_policies)
{
    const json_t *entity;
    *ret_policies = NULL;
    bool may_have_any = entity_id[0] != '\0' && namespace_owns_name(req, entity_id);
    int rc = may_have_any ? holder_find(req, entity_id, &entity) : ERR_NOTFOUND;
    return rc == ERR_NOTFOUND ? OK : rc != OK ? rc : holder_record_policies(req, entity, ret_policies);
}

int holder_rights(struct request *req, const char *entity_id, json_t **ret_policies)
{
    const json_t *entity;
    *ret_policies = NULL;
    if (entity_id[0] == '\0')
        return OK;
    int rc = check(req, entity_id, &entity);
    return rc == OK && namespace_owns_name(req, entity_id) ? holder_record_policies(req, entity, ret_policies) : rc;
}

/* ---- What templates stand for ---- */

/* What is behind a prefix, or NULL. */
static const char *behind(const char *text, const char *prefix)
{
    size_t len = strlen(prefix);
    return strncmp(text, prefix, len) == 0 ? text + len : NULL;
}

/* "id", "name", "metadata", "metadata.<key>", and so of custom_metadata; NULL when the record has none. */
static const json_t *value_of(const json_t *record, const char *name)
{
    static const char *const maps[] = {"metadata", "custom_metadata"};
    if (strcmp(name, "id") == 0 || strcmp(name, "name") == 0)
        return json_object_get(record, name);
    for (size_t i = 0; i < sizeof maps / sizeof maps[0]; i++) {
        const char *key = behind(name, maps[i]);
        if (key != NULL && (key[0] == '\0' || key[0] == '.'))
            return key[0] == '\0' ? json_object_get(record, maps[i])
                                  : json_object_get(json_object_get(record, maps[i]), key + 1);
    }
    return NULL;
}

/* The alias as that login left it. */
static const json_t *alias_of_login(struct request *req, const json_t *alias, struct login_alias login)
{
    if (login.accessor == NULL || !json_str_is(alias, "accessor", login.accessor))
        return alias;
    json_t *own = json_copy((json_t *)alias);
    request_own(req, own);
    json_object_del(own, "metadata");
    json_object_set(own, "metadata", login.metadata);
    return own;
}

/* "<accessor>.name" */
static int alias_value(struct request *req, const json_t *entity, struct login_alias login, const char *name,
                       const json_t **ret_value)
{
    const json_t *alias;
    size_t len = strcspn(name, ".");
    const struct namespace *was = namespace_visit_of(req, namespace_current_name(req, json_str(entity, "id", "")));
    int rc = registry_alias_at(req, entity, arena_strndup(&req->arena, name, len), &alias);
    namespace_visit(req, was);
    if (rc == OK && alias != NULL && name[len] == '.')
        *ret_value = value_of(alias_of_login(req, alias, login), name + len + 1);
    return rc;
}

/*
 * "ids.<id>.name", "names.<name>.metadata.<key>": of a group that the entity is in. A name ends at the first dot; an ID
 * has one of its own in a namespace.
 */
static int group_value(struct request *req, const json_t *entity, const char *name, const json_t **ret_value)
{
    json_t *groups, *group;
    const char *id, *by_id = behind(name, "ids."), *by_name = behind(name, "names.");
    const char *which = by_id != NULL ? by_id : by_name;
    if (which == NULL)
        return OK;
    int rc = holder_all_groups(req, entity, &groups);
    if (rc != OK)
        return rc;
    json_object_foreach(groups, id, group) {
        const char *own = json_str(group, by_id != NULL ? "id" : "name", "");
        size_t len = by_id != NULL ? strlen(own) : strcspn(which, ".");
        if (strlen(own) == len && strncmp(own, which, len) == 0 && which[len] == '.')
            *ret_value = value_of(group, which + len + 1);
    }
    return OK;
}

/* "names" or "ids" of all groups. */
static int group_list(struct request *req, const json_t *entity, const char *name, const json_t **ret_value)
{
    json_t *groups, *group, *list;
    const char *id;
    bool by_name = strcmp(name, "names") == 0;
    if (!by_name && strcmp(name, "ids") != 0)
        return OK;
    int rc = holder_all_groups(req, entity, &groups);
    if (rc != OK)
        return rc;
    list = json_array();
    request_own(req, list);
    json_object_foreach(groups, id, group)
        json_array_append(list, json_object_get(group, by_name ? "name" : "id"));
    *ret_value = list;
    return OK;
}

static int entity_value(struct request *req, const json_t *entity, struct login_alias login, const char *name,
                        const json_t **ret_value)
{
    if (behind(name, "aliases.") != NULL)
        return alias_value(req, entity, login, behind(name, "aliases."), ret_value);
    if (behind(name, "groups.") != NULL)
        return group_list(req, entity, behind(name, "groups."), ret_value);
    *ret_value = value_of(entity, name);
    return OK;
}

struct template_subject holder_subject(const struct token *token)
{
    return (struct template_subject){token->entity_id, login_alias_read(token->record)};
}

int holder_value(struct request *req, struct template_subject subject, const char *name, const json_t **ret_value)
{
    const json_t *entity;
    const char *of_entity = behind(name, "identity.entity."), *of_groups = behind(name, "identity.groups.");
    *ret_value = NULL;
    int rc = subject.entity_id[0] != '\0' ? holder_find(req, subject.entity_id, &entity) : ERR_NOTFOUND;
    if (rc == OK && of_groups != NULL)
        rc = group_value(req, entity, of_groups, ret_value);
    else if (rc == OK && of_entity != NULL)
        rc = entity_value(req, entity, subject.login, of_entity, ret_value);
    return rc == ERR_NOTFOUND ? OK : rc;
}

struct asker {
    struct request *req;
    const char *unwanted;
};

static int value_of_asker(void *arg, const char *name, const char **ret_text)
{
    const struct asker *asker = arg;
    const json_t *value;
    int rc = holder_value(asker->req, holder_subject(asker->req->token), name, &value);
    const char *text = rc == OK ? json_string_value(value) : NULL;
    if (text != NULL && text[0] != '\0' && strpbrk(text, asker->unwanted) == NULL)
        *ret_text = text;
    return rc;
}

int holder_fill(struct request *req, const char *text, const char *unwanted, const char **ret_filled)
{
    struct asker asker = {req, unwanted};
    return template_fill(&req->arena, text, value_of_asker, &asker, ret_filled);
}

static int any_value_of_asker(void *arg, const char *name, const char **ret_text)
{
    struct request *req = arg;
    const json_t *value;
    int rc = holder_value(req, holder_subject(req->token), name, &value);
    *ret_text = rc == OK ? json_string_value(value) : NULL;
    return rc;
}

int holder_has_values(struct request *req, const char *text, bool *ret_has)
{
    const char *filled;
    int rc = template_fill(&req->arena, text, any_value_of_asker, req, &filled);
    if (rc == OK)
        *ret_has = filled != NULL;
    return rc;
}

int holder_has_alias(struct request *req, const char *alias, bool *ret_has)
{
    const char *id;
    int rc = registry_find(req, ENTITY_ALIAS, req->mount->accessor, alias, &id);
    *ret_has = rc == OK;
    return rc == ERR_NOTFOUND ? OK : rc;
}
