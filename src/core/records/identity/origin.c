/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/identity/origin.h"

#include <string.h>

#include "base/json.h"
#include "base/str.h"
#include "core/engine/credential_store.h"
#include "core/records/identity/holder.h"
#include "core/records/identity/person.h"
#include "core/records/namespace/namespace.h"
#include "core/records/namespace/namespace_former.h"
#include "core/records/types/token.h"
#include "storage/txn/txn.h"

#define CREATORS_MAX       8
#define SECRET_ID_CREATORS "secret_id_creators"
#define ORPHANED           "orphaned"

static const char *entity_of(const json_t *origin)
{
    return json_str(origin, "entity", "");
}

static json_t *creator_of(const json_t *origin)
{
    return json_map_at(origin, "created_by");
}

/* ---- Recording ---- */

static void set_text(json_t *origin, const char *name, const char *text)
{
    if (*text != '\0')
        json_object_set_new(origin, name, json_string(text));
}

json_t *origin_of_token(const json_t *record, const char *hash)
{
    static const char *const copied[] = {"entity",     "generation", "display_name", "path",
                                         "created_by", "stamp",      ORPHANED,       SECRET_ID_CREATORS};
    const json_t *meta = json_map_at(record, "meta");
    const char *role = json_str(record, "role", "");
    json_t *origin = json_object();
    for (size_t i = 0; i < sizeof copied / sizeof copied[0]; i++)
        json_object_set(origin, copied[i], json_object_get(record, copied[i]));
    set_text(origin, "role", *role != '\0' ? role : json_str(meta, "role", json_str(meta, "role_name", "")));
    set_text(origin, "namespace", namespace_id_in(hash));
    return origin;
}

/*
 * Limits a chain of creators to CREATORS_MAX. A full chain drops its latest creator, not its earliest, so that nobody
 * can hide by creating a long series of tokens.
 */
static json_t *bounded_chain(json_t *creator)
{
    size_t n = 0;
    for (const json_t *at = creator; at != NULL; at = creator_of(at))
        n++;
    return n < CREATORS_MAX ? creator : creator_of(creator);
}

/* A token without an entity acts for its creator, so a chain of orphan tokens cannot hide who started it. */
static json_t *acting_origin(const struct token *token)
{
    if (*token->entity_id == '\0' && creator_of(token->record) != NULL)
        return json_incref(creator_of(token->record));
    json_t *origin = origin_of_token(token->record, token->hash);
    json_object_set(origin, "created_by", bounded_chain(creator_of(origin)));
    return origin;
}

json_t *origin_creator(struct request *req, const char *entity_id)
{
    const struct token *token = req->token;
    if (*token->entity_id == '\0' || (entity_id != NULL && strcmp(entity_id, token->entity_id) == 0))
        return creator_of(token->record);
    json_t *origin = acting_origin(token);
    request_own(req, origin);
    return origin;
}

void origin_set_creator(const struct request *req, json_t *created_by, bool is_orphan, json_t *record)
{
    if (created_by == NULL)
        return;
    bool is_inherited = created_by == creator_of(req->token->record);
    json_object_set(record, "created_by", created_by);
    if (is_orphan || (is_inherited && json_flag(req->token->record, ORPHANED, false)))
        json_object_set_new(record, ORPHANED, json_true());
}

void credential_set_creator(const struct request *req, json_t *record)
{
    if (req->token != NULL)
        json_object_set_new(record, "created_by", acting_origin(req->token));
}

void credential_copy_creator(const json_t *from, json_t *record)
{
    json_object_set(record, "created_by", creator_of(from));
}

static void add_creator(json_t *ids, json_t *id)
{
    if (json_string_length(id) > 0 && json_array_size(ids) < CREATORS_MAX && !json_list_has(ids, json_string_value(id)))
        json_array_append(ids, id);
}

/*
 * Adds the earliest creators first. The list is bounded, and a long chain of later creators must not displace the
 * original one.
 */
static void add_creators(json_t *ids, const json_t *origin)
{
    if (origin == NULL)
        return;
    const json_t *earlier = json_list_at(origin, SECRET_ID_CREATORS);
    add_creators(ids, creator_of(origin));
    for (size_t i = 0; i < json_array_size(earlier); i++)
        add_creator(ids, json_array_get(earlier, i));
    add_creator(ids, json_object_get(origin, "entity"));
}

void credential_note_login(struct request *req, const json_t *record)
{
    json_t *ids = json_array();
    add_creators(ids, creator_of(record));
    if (json_array_size(ids) > 0)
        json_object_set(req->auth.internal, SECRET_ID_CREATORS, ids);
    json_decref(ids);
}

/* Tokens issued by 2.3.0 or earlier lack this member, so a search by their secret ID's creator does not find them. */
void origin_set_secret_id_creators(const struct request *req, const json_t *internal, json_t *record)
{
    bool has_creator = req->token != NULL && str_starts_with(json_str(record, "path", ""), "auth/token/create");
    json_object_set(record, SECRET_ID_CREATORS,
                    json_list_at(has_creator ? req->token->record : internal, SECRET_ID_CREATORS));
}

/* ---- Generations ---- */

static const char *revocation_path(struct request *req, const char *entity_id)
{
    const char *root = namespace_root_of(req, namespace_current_name(req, entity_id));
    return arena_join(&req->arena, root, "identity/revocation/", entity_id, NULL);
}

/* Sets *ret_revocation to NULL if the entity was never revoked, which is the usual case. */
static int load_revocation(struct request *req, const char *entity_id, json_t **ret_revocation)
{
    *ret_revocation = NULL;
    int rc =
        *entity_id != '\0' ? txn_get_shared(req->txn, revocation_path(req, entity_id), ret_revocation) : ERR_NOTFOUND;
    if (rc == OK)
        request_own(req, *ret_revocation);
    return rc == ERR_NOTFOUND ? OK : rc;
}

int origin_get_revocation(struct request *req, const char *entity_id, json_t **ret_revocation)
{
    json_t *shared;
    int rc = load_revocation(req, entity_id, &shared);
    if (rc != OK)
        return rc;
    *ret_revocation = shared != NULL ? json_copy(shared) : json_object();
    request_own(req, *ret_revocation);
    return OK;
}

int origin_revoke(struct request *req, const char *entity_id, bool with_created, json_t **ret_revocation)
{
    int rc = origin_get_revocation(req, entity_id, ret_revocation);
    if (rc != OK)
        return rc;
    json_int_t next = json_int(*ret_revocation, "held", 0) + 1;
    json_object_set_new(*ret_revocation, "held", json_integer(next));
    if (with_created)
        json_object_set_new(*ret_revocation, "created", json_integer(next));
    return txn_put(req->txn, revocation_path(req, entity_id), *ret_revocation);
}

int origin_set_generation(struct request *req, json_t *record)
{
    json_t *revocation;
    int rc = load_revocation(req, entity_of(record), &revocation);
    if (revocation != NULL)
        json_object_set(record, "generation", json_object_get(revocation, "held"));
    return rc;
}

int origin_count_revocations(struct request *req, const json_t *internal, int64_t *ret_n)
{
    const json_t *ids = json_list_at(internal, SECRET_ID_CREATORS);
    int rc = OK;
    *ret_n = 0;
    for (size_t i = 0; rc == OK && i < json_array_size(ids); i++) {
        json_t *revocation;
        rc = load_revocation(req, json_string_value(json_array_get(ids, i)), &revocation);
        *ret_n += json_int(revocation, "held", 0);
    }
    return rc;
}

/* scope: "held" or "created". */
static bool is_revoked(const json_t *origin, const json_t *revocation, const char *scope)
{
    return json_int(origin, "generation", 0) < json_int(revocation, scope, 0);
}

int origin_check(struct request *req, const json_t *origin)
{
    for (const json_t *at = origin; at != NULL; at = creator_of(at)) {
        json_t *revocation;
        int rc = load_revocation(req, entity_of(at), &revocation);
        if (rc != OK)
            return rc;
        if (revocation != NULL && is_revoked(at, revocation, at == origin ? "held" : "created"))
            return fail(req, ERR_DENIED, "permission denied");
    }
    return OK;
}

/* A stored record is an origin without an entity of its own. */
int credential_check_creator(struct request *req, const json_t *record)
{
    return origin_check(req, record);
}

static int add_revocation(struct request *req, const char *entity_id, json_t *revocations)
{
    json_t *revocation;
    int rc = load_revocation(req, entity_id, &revocation);
    if (revocation != NULL)
        json_object_set(revocations, entity_id, revocation);
    return rc;
}

int origin_match_creators(struct request *req, const json_t *origin, struct origin_match *ret_match)
{
    json_t *revocations = json_object();
    int rc = OK;
    request_own(req, revocations);
    for (const json_t *at = creator_of(origin); rc == OK && at != NULL; at = creator_of(at)) {
        const json_t *ids = json_list_at(at, SECRET_ID_CREATORS);
        rc = add_revocation(req, entity_of(at), revocations);
        for (size_t i = 0; rc == OK && i < json_array_size(ids); i++)
            rc = add_revocation(req, json_string_value(json_array_get(ids, i)), revocations);
    }
    if (rc == OK)
        *ret_match = origin_match(origin, revocations);
    return rc;
}

void origin_put_key(const json_t *origin, struct buf *key)
{
    const int64_t end = -1;
    for (; origin != NULL; origin = creator_of(origin)) {
        const int64_t generation = json_int(origin, "generation", 0);
        buf_put(key, &generation, sizeof generation);
        buf_put_block(key, entity_of(origin), strlen(entity_of(origin)));
    }
    buf_put(key, &end, sizeof end);
}

static bool has_their_secret_id(const json_t *origin, const json_t *revocations)
{
    const json_t *ids = json_list_at(origin, SECRET_ID_CREATORS);
    for (size_t i = 0; i < json_array_size(ids); i++)
        if (json_object_get(revocations, json_string_value(json_array_get(ids, i))) != NULL)
            return true;
    return creator_of(origin) != NULL && has_their_secret_id(creator_of(origin), revocations);
}

struct origin_match origin_match(const json_t *origin, const json_t *revocations)
{
    const json_t *revocation = json_object_get(revocations, entity_of(origin));
    struct origin_match match = {.is_held = revocation != NULL, .is_revoked = is_revoked(origin, revocation, "held")};
    bool is_orphaned = json_flag(origin, ORPHANED, false);
    for (const json_t *creator = creator_of(origin); creator != NULL; creator = creator_of(creator)) {
        revocation = json_object_get(revocations, entity_of(creator));
        match.is_created |= revocation != NULL;
        match.is_revoked |= is_revoked(creator, revocation, "created");
        match.is_creator_revoked |= is_revoked(creator, revocation, "held");
        match.is_ancestor_revoked |= match.is_creator_revoked && !is_orphaned;
        is_orphaned |= json_flag(creator, ORPHANED, false);
    }
    match.has_their_secret_id = has_their_secret_id(origin, revocations);
    return match;
}

/* ---- Showing ---- */

/* Returns NULL if the namespace does not exist, or is outside the namespace tree of the caller's token. */
static const struct namespace *visible_namespace(struct request *req, const char *id)
{
    const struct namespace *namespace;
    return namespace_find(req, id, &namespace) == OK && namespace_is_within(namespace, req->token->namespace)
               ? namespace
               : NULL;
}

/* A merged entity is shown as the entity that it was merged into. A deleted entity has no name. */
static void describe_entity(struct request *req, const char *id, json_t *shown)
{
    const struct namespace *namespace = visible_namespace(req, namespace_id_in(namespace_current_name(req, id)));
    const json_t *entity;
    if (*id == '\0' || namespace == NULL)
        return;
    if (holder_find(req, id, &entity) != OK)
        entity = NULL;
    json_object_update_new(shown, json_pack("{s:s, s:s, s:s}", "entity_id", json_str(entity, "id", id), "entity_name",
                                            json_str(entity, "name", ""), "entity_namespace", namespace->path));
    person_add_name(req, id, shown);
}

json_t *origin_describe(struct request *req, const json_t *origin)
{
    if (json_object_get(origin, "path") == NULL || visible_namespace(req, json_str(origin, "namespace", "")) == NULL)
        return NULL;
    json_t *shown = json_pack("{s:s, s:s, s:s}", "display_name", json_str(origin, "display_name", ""), "login_path",
                              json_str(origin, "path", ""), "role", json_str(origin, "role", ""));
    describe_entity(req, entity_of(origin), shown);
    return shown;
}
