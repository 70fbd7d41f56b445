/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/identity/person.h"

#include <string.h>

#include "base/json.h"
#include "base/str.h"
#include "core/engine/policy_source.h"
#include "core/records/identity/alias_index.h"
#include "core/records/identity/holder.h"
#include "core/records/identity/registry.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "core/records/namespace/namespace_former.h"
#include "storage/txn/names.h"

#define GENERATED_PREFIX "entity_"
#define CLAIM_MAX        80 /* bytes; a longer claim could push the mount out of view */

struct alias_at_mount {
    const json_t *alias;
    const struct mount *mount;
    const struct mount_table *mounts;
};

bool alias_is_public(const struct mount *mount)
{
    const struct policy_source *source = mount->engine != NULL ? mount->engine->policy_sources : NULL;
    return source != NULL && source->alias_member == NULL;
}

static bool is_generated(const char *name)
{
    if (!str_starts_with(name, GENERATED_PREFIX))
        return false;
    const char *suffix = name + strlen(GENERATED_PREFIX);
    return strspn(suffix, "0123456789abcdef") >= 8;
}

/* ---- Text that a person may have chosen ---- */

/*
 * Returns the length in bytes of a control character, or of one that is invisible or reorders text (U+061C, U+2000 to
 * U+207F). Returns 0 for any other character.
 */
static size_t invisible_length(const unsigned char *at)
{
    if (at[0] < ' ' || at[0] == 0x7f)
        return 1;
    if ((at[0] == 0xc2 && at[1] < 0xa0) || (at[0] == 0xd8 && at[1] == 0x9c))
        return 2;
    return at[0] == 0xe2 && (at[1] == 0x80 || at[1] == 0x81) ? 3 : 0;
}

/* Replaces invisible characters and the separators with "?". The text is valid UTF-8. */
static const char *masked(struct request *req, const char *text, const char *separators)
{
    char *copy = arena_strdup(&req->arena, text), *to = copy;
    while (*text != '\0') {
        size_t len = strchr(separators, *text) != NULL ? 1 : invisible_length((const unsigned char *)text);
        *to++ = len > 0 ? '?' : *text;
        text += len > 0 ? len : 1;
    }
    *to = '\0';
    return copy;
}

/* ---- Whether somebody else has a name. A record that cannot be read counts as somebody else's ---- */

static bool is_entity_name(struct request *req, const char *name)
{
    const char *id;
    return registry_find(req, ENTITY, "", name, &id) != ERR_NOTFOUND;
}

/* accessor: only an alias at this mount counts. */
static bool is_alias_of_other(struct request *req, const struct alias_at_mount *login, const char *id,
                              const char *accessor)
{
    const json_t *other;
    if (registry_get_shared(req, ENTITY_ALIAS, id, &other) != OK)
        return true;
    return json_str_is(other, "accessor", accessor) && !json_str_is(other, "of", json_str(login->alias, "of", ""));
}

static bool names_are_assigned(const struct mount *mount)
{
    return alias_is_public(mount) && mount->engine->policy_sources->name_is_alias;
}

static bool is_user_name_taken(struct request *req, const struct alias_at_mount *login, const char *name)
{
    bool is_taken = is_entity_name(req, name);
    for (size_t i = 0; !is_taken && i < mount_table_count(login->mounts); i++) {
        const struct mount *mount = mount_table_at(login->mounts, i);
        const char *id = NULL;
        if (mount == login->mount || !names_are_assigned(mount))
            continue;
        int rc = registry_find(req, ENTITY_ALIAS, mount->accessor, name, &id);
        is_taken = rc == OK ? is_alias_of_other(req, login, id, mount->accessor) : rc != ERR_NOTFOUND;
    }
    return is_taken;
}

static bool is_claim_taken(struct request *req, const struct alias_at_mount *login, const char *claim)
{
    struct names *ids = names_new(NULL, 0);
    bool is_taken = is_entity_name(req, claim) || alias_index_find(req, claim, ids) != OK;
    names_sort(ids);
    for (size_t i = 0; !is_taken && i < names_count(ids); i++)
        is_taken = is_alias_of_other(req, login, names_at(ids, i), login->mount->accessor);
    names_free(ids);
    return is_taken;
}

/* ---- The name ---- */

/* Returns the most telling claim in the alias's metadata, or NULL if it adds nothing or could mislead. */
static const char *claim_of(struct request *req, const struct alias_at_mount *login)
{
    static const char *const keys[] = {
        "email", "mail", "upn", "preferred_username", "username", "name", "service_account_name"};
    const json_t *metadata = json_map_at(login->alias, "metadata");
    const char *claim = "";
    for (size_t i = 0; *claim == '\0' && i < sizeof keys / sizeof *keys; i++)
        claim = json_str(metadata, keys[i], "");
    if (*claim == '\0' || json_str_is(login->alias, "name", claim) || strlen(claim) > CLAIM_MAX)
        return NULL;
    bool has_idle_blanks = claim[0] == ' ' || claim[strlen(claim) - 1] == ' ' || strstr(claim, "  ") != NULL;
    bool is_plain = !has_idle_blanks && strcmp(masked(req, claim, "(),"), claim) == 0;
    return is_plain && !is_claim_taken(req, login, claim) ? claim : NULL;
}

/* Returns the name in one of the forms in person.h, or NULL if the login has nothing that may be shown. */
static const char *login_name(struct request *req, const struct alias_at_mount *login)
{
    const char *path = mount_listed_path(login->mount), *name = json_str(login->alias, "name", "");
    bool is_public = alias_is_public(login->mount);
    if (names_are_assigned(login->mount) && !is_user_name_taken(req, login, name))
        return masked(req, name, "(),");
    const char *claim = is_public ? claim_of(req, login) : NULL;
    if (claim != NULL)
        return arena_printf(&req->arena, "%s (%s%s)", claim, path, masked(req, name, "()"));
    if (!is_public)
        name = json_str(json_map_at(login->alias, "metadata"), "role_name", "");
    if (*name == '\0')
        return NULL;
    return arena_printf(&req->arena, "%s (%.*s)", masked(req, name, "(),"), (int)strlen(path) - 1, path);
}

/* Returns the name of the entity's first login that has one, or NULL. The request must be in the entity's namespace. */
static const char *first_login_name(struct request *req, const json_t *entity)
{
    const json_t *ids = json_list_at(entity, "aliases");
    struct mount_table *mounts = NULL;
    const char *name = NULL;
    int rc = mount_table_get(req, &mounts);
    for (size_t i = 0; rc == OK && name == NULL && i < json_array_size(ids); i++) {
        struct alias_at_mount login = {.mounts = mounts};
        rc = registry_get_shared(req, ENTITY_ALIAS, json_string_value(json_array_get(ids, i)), &login.alias);
        login.mount = rc == OK ? mount_table_by_accessor(mounts, json_str(login.alias, "accessor", "")) : NULL;
        name = login.mount != NULL ? login_name(req, &login) : NULL;
    }
    mount_table_unref(mounts);
    return name;
}

const char *person_name(struct request *req, const char *entity_id)
{
    const json_t *entity;
    if (*entity_id == '\0' || holder_find(req, entity_id, &entity) != OK)
        return NULL;
    const char *name = json_str(entity, "name", "");
    if (!is_generated(name))
        return name;
    const struct namespace *was = namespace_visit_of(req, namespace_current_name(req, entity_id));
    const char *of_login = first_login_name(req, entity);
    namespace_visit(req, was);
    return of_login != NULL ? of_login : name;
}

void person_add_name(struct request *req, const char *entity_id, json_t *object)
{
    const char *name = person_name(req, entity_id);
    if (name != NULL)
        json_object_set_new(object, "person_name", json_string(name));
}
