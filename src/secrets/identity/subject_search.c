/* SPDX-License-Identifier: Apache-2.0 */
/* subject_search.c — finds a subject by name or ID, and the entities that may be the same person. */
#include <string.h>

#include "base/json.h"
#include "core/records/credential/credential.h"
#include "core/records/token/index_progress.h"
#include "core/records/identity/alias_index.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace_former.h"
#include "core/records/policy/policy.h"
#include "core/records/token/token.h"
#include "core/records/identity/history.h"
#include "secrets/identity/identity_private.h"
#include "secrets/identity/subject.h"
#include "storage/txn/names.h"

#define NAME_BYTES_MAX 8192

/*
 * Adds an entity to the results. `matched` is the metadata through which it was found, or NULL if it matched directly.
 * A direct match replaces an earlier metadata match.
 */
static int add_related(struct request *req, struct related *related, const char *id, const char *reason,
                       const char *matched)
{
    const json_t *earlier = json_object_get(related->found, id);
    bool is_settled = earlier != NULL && (matched != NULL || json_object_get(earlier, "matched") == NULL);
    struct subject other;
    if (json_list_has(related->subject->ids, id) || is_settled)
        return OK;
    int rc = subject_load(req, id, &other);
    if (rc != OK || (matched != NULL && json_object_get(related->found, other.id) != NULL))
        return rc;
    json_t *shown = subject_describe(req, &other);
    json_object_update_new(shown, json_pack("{s:s, s:s*}", "reason", reason, "matched", matched));
    json_object_set(related->found, other.id, shown);
    return OK;
}

static int add_owners(struct request *req, struct related *related, const char *accessor, const char *name,
                      const char *reason, const char *matched)
{
    const char *current;
    json_t *ids;
    int rc = history_owners(req, accessor, name, &ids, &current);
    for (size_t i = 0; rc == OK && i < json_array_size(ids); i++)
        rc = add_related(req, related, text_at(ids, i), reason, matched);
    return rc;
}

/* ---- By name ---- */

struct search {
    struct related *related;
    const json_t *names;
    const json_t *sources; /* name → the metadata that it came from; no entry for an entity or alias name */
    struct acl *acl;
};

static int search_name(struct request *req, const struct search *search, const char *name)
{
    const char *id = NULL, *source = json_str(search->sources, name, NULL);
    struct related *related = search->related;
    int rc = request_in_time(req);
    for (size_t i = 0; rc == OK && i < mount_table_count(req->mounts); i++)
        if (mount_is_auth(mount_table_at(req->mounts, i)))
            rc = add_owners(req, related, mount_table_at(req->mounts, i)->accessor, name, "same_name", source);
    if (rc == OK)
        rc = add_owners(req, related, HISTORY_METADATA, name, "same_name", source != NULL ? source : name);
    if (rc == OK)
        rc = registry_find(req, ENTITY, "", name, &id);
    return rc == OK ? add_related(req, related, id, "same_name", source) : rc == ERR_NOTFOUND ? OK : rc;
}

/* Returns the searched name that equals the text, ignoring case; or NULL. */
static const char *searched_name(const struct search *search, const char *text)
{
    for (size_t i = 0; text != NULL && i < json_array_size(search->names); i++)
        if (strcasecmp(text, text_at(search->names, i)) == 0)
            return text_at(search->names, i);
    return NULL;
}

/* Returns the metadata that matches a searched name, as "key=value", or NULL. */
static const char *searched_metadata(struct request *req, const struct search *search, json_t *metadata)
{
    const char *key;
    json_t *value;
    json_object_foreach(metadata, key, value) {
        if (alias_metadata_counts(metadata, key) && searched_name(search, json_string_value(value)) != NULL)
            return arena_printf(&req->arena, "%s=%s", key, json_string_value(value));
    }
    return NULL;
}

static int compare_alias(struct request *req, const struct search *search, const char *id)
{
    json_t *alias;
    int rc = registry_look(req, ENTITY_ALIAS, id, &alias);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    const char *name = searched_name(search, json_str(alias, "name", NULL));
    const char *matched = name != NULL ? json_str(search->sources, name, NULL)
                                       : searched_metadata(req, search, json_map_at(alias, "metadata"));
    if (name != NULL || matched != NULL)
        rc = add_related(req, search->related, arena_strdup(&req->arena, json_str(alias, "of", "")), "same_name",
                         matched);
    json_decref(alias);
    return rc;
}

/* Adds the IDs of the aliases that may match: all of them, until the index is complete. */
static int list_candidates(struct request *req, const struct search *search, struct names *ids)
{
    bool is_indexed;
    int rc = index_is_complete(req, &is_indexed);
    if (rc == OK && !is_indexed)
        return registry_ids(req, ENTITY_ALIAS, ids);
    for (size_t i = 0; rc == OK && i < json_array_size(search->names); i++)
        rc = alias_index_find(req, text_at(search->names, i), ids);
    return rc;
}

static int search_aliases(struct request *req, const struct search *search)
{
    struct names *ids = names_new(NULL, 0);
    int rc = list_candidates(req, search, ids);
    names_sort(ids);
    for (size_t i = 0; rc == OK && i < names_count(ids); i++)
        rc = compare_alias(req, search, names_at(ids, i));
    names_free(ids);
    return rc;
}

static int search_names(struct request *req, void *arg)
{
    struct search *search = arg;
    int rc = search_aliases(req, search); /* first, because only this can report which metadata key matched */
    for (size_t i = 0; rc == OK && i < json_array_size(search->names); i++)
        rc = search_name(req, search, text_at(search->names, i));
    return rc;
}

/*
 * A request with sudo covers the namespaces below its own. Elsewhere, the caller needs sudo on that namespace's route.
 */
static bool may_search(struct request *req, const struct acl *acl, const struct namespace *namespace)
{
    const char *path = arena_join(&req->arena, namespace->path, "identity/lookup/entities", NULL);
    struct acl_verdict verdict = acl_check(req, acl, OP_UPDATE, path, NULL);
    return namespace_is_within(namespace, req->namespace) ||
           (verdict.allowed && verdict.sudo && namespace->locked_at == NULL);
}

static int search_namespace(struct request *req, struct search *search, const char *path)
{
    const struct namespace *namespace;
    size_t len;
    int rc = namespace_resolve(req, path, &namespace, &len);
    if (rc != OK)
        return rc;
    if (!namespace->is_sealed && may_search(req, search->acl, namespace))
        return credential_in_namespace(req, namespace, search_names, search);
    search->related->is_partial = true;
    return OK;
}

/* Searches only the namespace of the caller's token, and those below it. */
static int search_namespaces(struct request *req, struct related *related, const json_t *names, const json_t *sources)
{
    struct search search = {.related = related, .names = owned(req, json_list_sorted(names)), .sources = sources};
    struct names *paths = names_new(NULL, 0);
    const struct namespace *top = req->token->namespace, *was = namespace_visit(req, top);
    names_add(paths, "");
    int rc = namespace_names(req, true, paths);
    namespace_visit(req, was);
    names_sort(paths);
    if (rc == OK)
        rc = policy_acl(req, req->token, NULL, &search.acl);
    for (size_t i = 0; rc == OK && i < names_count(paths); i++)
        rc = search_namespace(req, &search, arena_join(&req->arena, top->path, names_at(paths, i), NULL));
    acl_unref(search.acl);
    names_free(paths);
    return rc;
}

/*
 * Adds the names that appear only in the login's metadata. The login's "hint" is the "key=value" of the first of them.
 */
static void add_other_names(const json_t *login, json_t *names, json_t *sources)
{
    const json_t *others = json_list_at(login, "other_names");
    for (size_t i = 0; i < json_array_size(others); i++) {
        const char *name = text_at(others, i);
        if (json_list_has(names, name))
            continue;
        json_array_append(names, json_array_get(others, i));
        json_object_set_new(sources, name, json_string(i == 0 ? json_str(login, "hint", name) : name));
    }
}

int related_search(struct request *req, struct related *related)
{
    json_t *names = owned(req, json_array()), *sources = owned(req, json_object()), *login;
    size_t i;
    json_array_append(names, json_object_get(related->subject->entity, "name"));
    json_array_foreach(related->subject->all_logins, i, login) {
        int rc =
            add_owners(req, related, json_str(login, "accessor", ""), json_str(login, "name", ""), "same_login", NULL);
        if (rc != OK)
            return rc;
        json_array_append(names, json_object_get(login, "name"));
    }
    json_array_foreach(related->subject->all_logins, i, login)
        add_other_names(login, names, sources);
    return search_namespaces(req, related, names, sources);
}

/* ---- By a credential's origin ---- */

/* Recovers the result of subject_login_name() from the origin's display name, as far as possible. */
static const char *name_in_origin(struct request *req, const struct mount *mount, const json_t *origin)
{
    const char *prefix = token_login_name(req, mount, NULL), *shown = json_str(origin, "display_name", "");
    size_t len = strlen(prefix);
    if (strncmp(shown, prefix, len) != 0)
        return "";
    return shown[len] == '-' ? shown + len + 1 : json_str(origin, "role", "");
}

static bool logs_in_as(const struct subject *subject, const struct mount *mount, const char *name)
{
    const json_t *login;
    size_t i;
    json_array_foreach(subject->all_logins, i, login) {
        if (strcmp(json_str(login, "accessor", ""), mount->accessor) == 0 &&
            strcasecmp(subject_login_name(mount, login), name) == 0)
            return true;
    }
    return false;
}

static int add_by_login(struct request *req, struct related *related, const char *id, const json_t *origin)
{
    const struct mount *mount = mount_table_find(req->mounts, json_str(origin, "path", ""));
    if (mount == NULL || !mount_is_auth(mount) || strcmp(mount->path, "auth/token/") == 0)
        return OK;
    const char *name = name_in_origin(req, mount, origin);
    if (*name == '\0')
        return OK;
    if (logs_in_as(related->subject, mount, name))
        return add_related(req, related, id, "same_login", NULL);
    return json_list_has(related->subject->ids, id)
               ? add_owners(req, related, mount->accessor, name, "same_login", NULL)
               : OK;
}

int related_add_by_origin(struct request *req, struct related *related, const json_t *origin)
{
    const char *id = json_str(origin, "entity", "");
    struct subject other;
    if (*id == '\0' || !namespace_owns_name(req, id))
        return OK;
    int rc = add_by_login(req, related, id, origin);
    if (rc != OK || subject_is_known(related->subject))
        return rc;
    rc = subject_load(req, id, &other); /* two entities that left no history may have been merged */
    return rc == OK && !subject_is_known(&other) ? add_related(req, related, id, "deleted", NULL) : rc;
}

/* ---- The route ---- */

struct lookup {
    const char *name;
    json_t *matches;        /* ID → description */
    struct subject subject; /* the latest match */
    struct related related;
};

static int add_match(struct request *req, struct lookup *lookup, const char *id)
{
    int rc = subject_load(req, id, &lookup->subject);
    if (rc == OK)
        json_object_set(lookup->matches, lookup->subject.id, subject_describe(req, &lookup->subject));
    return rc;
}

/* A deleted user's name means that person until somebody else logs in with it. ids: its owners, oldest first. */
static int match_deleted(struct request *req, struct lookup *lookup, const char *accessor, const json_t *ids)
{
    struct subject last;
    int rc = subject_load(req, text_at(ids, json_array_size(ids) - 1), &last);
    for (size_t i = 0; rc == OK && i < json_array_size(last.all_logins); i++) {
        const json_t *login = json_array_get(last.all_logins, i);
        if (json_flag(login, "deleted", false) && json_str_is(login, "accessor", accessor) &&
            strcasecmp(json_str(login, "name", ""), lookup->name) == 0)
            return add_match(req, lookup, last.id);
    }
    return rc;
}

static int match_current(struct request *req, struct lookup *lookup, const char *accessor)
{
    const char *current;
    json_t *ids;
    int rc = history_owners(req, accessor, lookup->name, &ids, &current);
    if (rc != OK || json_array_size(ids) == 0)
        return rc;
    return current != NULL ? add_match(req, lookup, current) : match_deleted(req, lookup, accessor, ids);
}

/* An entity that now has only other aliases does not match. */
static int match_former(struct request *req, struct lookup *lookup, const char *accessor)
{
    const char *current;
    struct subject last;
    json_t *ids;
    int rc = history_owners(req, accessor, lookup->name, &ids, &current);
    if (rc != OK || json_array_size(ids) == 0)
        return rc;
    rc = subject_load(req, text_at(ids, json_array_size(ids) - 1), &last);
    return rc == OK && subject_logins_have(req, last.logins, accessor, lookup->name) ? add_match(req, lookup, last.id)
                                                                                     : rc;
}

static int match_at_mounts(struct request *req, struct lookup *lookup,
                           int (*match)(struct request *req, struct lookup *lookup, const char *accessor))
{
    const char *wanted = field_str(req, "mount", ""), *with_slash = arena_join(&req->arena, wanted, "/", NULL);
    int rc = OK;
    for (size_t i = 0; rc == OK && i < mount_table_count(req->mounts); i++) {
        const struct mount *mount = mount_table_at(req->mounts, i);
        const char *path = mount_listed_path(mount);
        if (mount_is_auth(mount) && (*wanted == '\0' || strcmp(path, wanted) == 0 || strcmp(path, with_slash) == 0))
            rc = match(req, lookup, mount->accessor);
    }
    return rc;
}

/* A name such as "ann@example.com (oidc/d46a…)" is searched by its first part, and must then match as a whole. */
static int match_person_name(struct request *req, struct lookup *lookup)
{
    const char *end = strstr(lookup->name, " ("), *id;
    const struct subject nobody = {0};
    struct related candidates = {.subject = &nobody, .found = owned(req, json_object())};
    json_t *one;
    if (end == NULL)
        return OK;
    json_t *names = owned(req, json_pack("[s%]", lookup->name, (size_t)(end - lookup->name)));
    int rc = search_names(req, &(struct search){.related = &candidates, .names = names});
    json_object_foreach(candidates.found, id, one) {
        if (rc == OK && json_str_is(one, "person_name", lookup->name))
            rc = add_match(req, lookup, id);
    }
    return rc;
}

static int look_up_name(struct request *req, struct lookup *lookup)
{
    const char *id = NULL;
    int rc = *field_str(req, "mount", "") == '\0' ? registry_find(req, ENTITY, "", lookup->name, &id) : ERR_NOTFOUND;
    if (rc == OK)
        rc = add_match(req, lookup, id);
    if (rc == OK || rc == ERR_NOTFOUND)
        rc = match_at_mounts(req, lookup, match_current);
    if (rc == OK && json_object_size(lookup->matches) == 0)
        rc = match_at_mounts(req, lookup, match_former);
    if (rc == OK && json_object_size(lookup->matches) == 0 && *field_str(req, "mount", "") == '\0')
        rc = match_person_name(req, lookup);
    if (rc != OK)
        return rc;
    if (json_object_size(lookup->matches) == 1)
        return related_search(req, &lookup->related);
    lookup->subject = (struct subject){0};
    return search_namespaces(req, &lookup->related, owned(req, json_pack("[s]", lookup->name)), NULL);
}

static int match_id(struct request *req, void *arg)
{
    struct lookup *lookup = arg;
    return add_match(req, lookup, lookup->name);
}

static int look_up_id(struct request *req, struct lookup *lookup)
{
    const struct namespace *namespace;
    int rc = namespace_find(req, namespace_id_in(namespace_current_name(req, lookup->name)), &namespace);
    if (rc != OK || namespace->is_sealed || !namespace_is_within(namespace, req->namespace))
        return rc == ERR_NOTFOUND || rc == ERR_SEALED ? OK : rc;
    rc = credential_in_namespace(req, namespace, match_id, lookup);
    return rc == OK ? related_search(req, &lookup->related) : rc;
}

int lookup_entities(struct request *req)
{
    struct lookup lookup = {.name = field_str(req, "name", ""), .matches = owned(req, json_object())};
    lookup.related = (struct related){.subject = &lookup.subject, .found = owned(req, json_object())};
    if (*lookup.name == '\0' || strlen(lookup.name) > NAME_BYTES_MAX)
        return fail(req, ERR_INVALID, "name must have 1 to %d bytes", NAME_BYTES_MAX);
    bool is_id = *field_str(req, "mount", "") == '\0' && subject_is_id(lookup.name);
    int rc = request_takes_time(req);
    if (rc == OK)
        rc = (is_id ? look_up_id : look_up_name)(req, &lookup);
    if (rc == OK && is_id && !subject_is_known(&lookup.subject)) /* login names can be UUIDs too */
        rc = search_namespaces(req, &lookup.related, owned(req, json_pack("[s]", lookup.name)), NULL);
    if (rc == OK)
        reply_data(req, json_pack("{s:O, s:O, s:b}", "entities", lookup.matches, "related", lookup.related.found,
                                  "related_partial", lookup.related.is_partial));
    return rc;
}
