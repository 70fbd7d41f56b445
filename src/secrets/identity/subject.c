/* SPDX-License-Identifier: Apache-2.0 */
#include "secrets/identity/subject.h"

#include <string.h>

#include "base/json.h"
#include "core/records/identity/person.h"
#include "core/records/mount/mount.h"
#include "core/records/policy/principal.h"
#include "core/records/identity/history.h"
#include "secrets/identity/identity_private.h"

#define UUID_LENGTH 36

bool subject_is_id(const char *text)
{
    size_t len = strspn(text, "0123456789abcdef-");
    return len == UUID_LENGTH &&
           (text[len] == '\0' || (text[len + 1] != '\0' && namespace_id_in(text) == text + len + 1));
}

bool subject_is_known(const struct subject *subject)
{
    return subject->entity != NULL || json_array_size(subject->all_logins) > 0 || json_array_size(subject->ids) > 1;
}

bool subject_logins_have(const struct request *req, const json_t *logins, const char *accessor, const char *name)
{
    const struct mount *mount = mount_table_by_accessor(req->mounts, accessor);
    bool ignores_case = mount != NULL && !json_flag(mount->config, CASE_SENSITIVE_ALIAS, false);
    const json_t *login;
    size_t i;
    json_array_foreach(logins, i, login) {
        if (strcmp(json_str(login, "accessor", ""), accessor) == 0 &&
            (ignores_case ? strcasecmp : strcmp)(json_str(login, "name", ""), name) == 0)
            return true;
    }
    return false;
}

static bool has_login(const struct request *req, const json_t *logins, const json_t *login)
{
    return subject_logins_have(req, logins, json_str(login, "accessor", ""), json_str(login, "name", ""));
}

/* ---- One entity, and the entities merged into it ---- */

static int follow_merges(struct request *req, const char *id, const char **ret_id)
{
    json_t *record = NULL;
    int rc = registry_get(req, MERGED, id, &record);
    if (rc == ERR_NOTFOUND)
        rc = history_of_entity(req, id, &record);
    *ret_id = json_str(record, "into", id);
    return rc;
}

static int add_aliases(struct request *req, struct subject *subject)
{
    const json_t *ids = json_list_at(subject->entity, "aliases"), *alias;
    for (size_t i = 0; i < json_array_size(ids); i++) {
        int rc = registry_get_shared(req, ENTITY_ALIAS, text_at(ids, i), &alias);
        if (rc != OK)
            return rc;
        json_array_append(subject->all_logins, history_login_of(req, alias));
    }
    subject->has_aliases = json_array_size(ids) > 0;
    subject->is_revoked = !subject->has_aliases || json_flag(subject->entity, "disabled", false);
    subject->logins = subject->has_aliases ? owned(req, json_copy(subject->all_logins)) : subject->all_logins;
    return OK;
}

static int add_history(struct request *req, struct subject *subject, const char *id)
{
    json_t *history, *login;
    size_t i;
    int rc = history_of_entity(req, id, &history);
    json_array_foreach(json_list_at(history, "logins"), i, login) {
        if (!has_login(req, subject->all_logins, login))
            json_array_append(subject->all_logins, login);
    }
    json_array_extend(subject->ids, json_list_at(history, "merged"));
    bool is_revoked = false;
    if (rc == OK)
        rc = history_is_revoked(req, id, &is_revoked);
    subject->is_revoked &= is_revoked;
    return rc;
}

static int load_entity(struct request *req, const char *id, struct subject *ret)
{
    *ret = (struct subject){.all_logins = owned(req, json_array()), .former_ids = owned(req, json_array())};
    int rc = follow_merges(req, id, &ret->id);
    if (rc == OK)
        rc = registry_get(req, ENTITY, ret->id, &ret->entity);
    if (rc != OK && rc != ERR_NOTFOUND)
        return rc;
    ret->ids = owned(req, json_pack("[s]", ret->id));
    json_array_extend(ret->ids, json_list_at(ret->entity, "merged"));
    rc = add_aliases(req, ret);
    for (size_t i = 0; rc == OK && i < json_array_size(ret->ids); i++)
        rc = add_history(req, ret, text_at(ret->ids, i));
    return rc;
}

/* ---- Its predecessors ---- */

static int add_if_predecessor(struct request *req, struct subject *subject, const char *id)
{
    struct subject other;
    int rc = load_entity(req, id, &other);
    if (rc != OK || other.has_aliases)
        return rc;
    for (size_t i = 0; i < json_array_size(other.all_logins); i++) {
        const json_t *login = json_array_get(other.all_logins, i);
        if (json_flag(login, "deleted", false) || !has_login(req, subject->logins, login))
            return OK;
    }
    json_array_extend(subject->ids, other.ids);
    json_array_extend(subject->former_ids, other.ids);
    subject->is_revoked &= other.is_revoked;
    return OK;
}

static int add_predecessors(struct request *req, struct subject *subject, const json_t *login)
{
    const char *current;
    json_t *ids;
    int rc = history_owners(req, json_str(login, "accessor", ""), json_str(login, "name", ""), &ids, &current);
    for (size_t i = 0; rc == OK && i < json_array_size(ids); i++)
        if (!json_list_has(subject->ids, text_at(ids, i)))
            rc = add_if_predecessor(req, subject, text_at(ids, i));
    return rc;
}

int subject_load(struct request *req, const char *id, struct subject *ret)
{
    int rc = load_entity(req, id, ret);
    /*
     * Look for earlier entities of the same person, unless this entity has no alias and several former logins. Those
     * logins may have belonged to different people, and been removed for that reason.
     */
    bool is_one_person = ret->has_aliases || json_array_size(ret->logins) == 1;
    for (size_t i = 0; rc == OK && is_one_person && i < json_array_size(ret->logins); i++)
        rc = add_predecessors(req, ret, json_array_get(ret->logins, i));
    return rc;
}

/* ---- Describing ---- */

const char *subject_login_name(const struct mount *mount, const json_t *login)
{
    return json_str(login, alias_is_public(mount) ? "name" : "role", "");
}

/*
 * Returns the login's name, followed by its hint (such as an email address), since a DN or subject ID is hard to
 * recognize. The hint does not replace the name: a shared login, such as a CI project's, carries the email address of
 * whoever used it last.
 */
static const char *readable_name(struct request *req, const struct mount *mount, const json_t *login)
{
    const char *name = subject_login_name(mount, login), *hint = json_str(login, "hint", NULL);
    bool helps =
        hint != NULL && alias_is_public(mount) && strcmp(text_at(json_list_at(login, "other_names"), 0), name) != 0;
    return helps ? arena_printf(&req->arena, "%s (%s)", name, hint) : name;
}

/* Returns NULL if the login's mount is gone. */
static json_t *describe_login(struct request *req, const json_t *login, bool is_former)
{
    const struct mount *mount = mount_table_by_accessor(req->mounts, json_str(login, "accessor", ""));
    if (mount == NULL)
        return NULL;
    const char *name = subject_login_name(mount, login);
    return json_pack("{s:s, s:s, s:s, s:s, s:s, s:b}", "mount", mount->path, "type", mount->type, "name", name, "label",
                     readable_name(req, mount, login), "display_name",
                     *name != '\0' ? token_login_name(req, mount, name) : "", "former", is_former);
}

json_t *subject_describe(struct request *req, const struct subject *subject)
{
    json_t *logins = json_array();
    for (size_t i = 0; i < json_array_size(subject->logins); i++)
        json_array_append_new(logins, describe_login(req, json_array_get(subject->logins, i), !subject->has_aliases));
    return owned(req,
                 json_pack("{s:s, s:s, s:s*, s:s, s:O, s:O, s:o, s:b}", "entity_id", subject->id, "entity_name",
                           json_str(subject->entity, "name", ""), "person_name", person_name(req, subject->id),
                           "entity_namespace", req->namespace->path, "entity_ids", subject->ids, "former_entity_ids",
                           subject->former_ids, "logins", logins, "entity_revoked", subject->is_revoked));
}
