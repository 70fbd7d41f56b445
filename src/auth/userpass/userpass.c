/* SPDX-License-Identifier: Apache-2.0 */
/*
 * userpass.c — users: "user/<name>", {"hash", "former_hashes", the parameters of tokens}. Names are lower case,
 * whatever was written.
 */
#include "auth/userpass/userpass.h"

#include <string.h>

#include "crypto/bcrypt.h"
#include "base/json.h"
#include "core/engine/record.h"
#include "core/engine/token_params.h"
#include "core/engine/policy_source.h"
#include "core/engine/user_logins.h"

#define FORMER_HASHES_MAX 5

/* ---- Users ---- */

static const char *user_name(struct request *req)
{
    return capture(req, "username");
}

static const struct record_kind user_records;

/* {"hashes", "entity"} of a deleted user who had logged in, until the name is used again. */
static const struct record_kind deleted_records = {.dir = "deleted/", .capture = "username", .ignores_case = true};

/* ERR_NOTFOUND without a sentence. */
static int load_user(struct request *req, const char *name, json_t **ret_user)
{
    return record_load(req, &user_records, name, ret_user);
}

static int prepare_hashing(struct request *req)
{
    struct err err = {0};
    return bcrypt_load(&err) == OK ? request_takes_time(req) : fail_with(req, &err);
}

static int hash_password(struct request *req, json_t *user, const char *password)
{
    char hash[BCRYPT_HASH_SIZE];
    int rc = prepare_hashing(req);
    if (rc != OK)
        return rc;
    /* A new salt would end the user's logins. */
    const char *stored = json_str(user, "hash", NULL);
    if (stored != NULL && strlen(password) <= BCRYPT_PASSWORD_MAX && bcrypt_fits(password, stored))
        return OK;
    rc = bcrypt_hash(password, hash);
    if (rc == ERR_INVALID)
        return fail(req, ERR_INTERNAL, "1 error occurred:\n\t* bcrypt: password length exceeds 72 bytes\n\n");
    if (rc != OK)
        return fail(req, rc, "the password could not be hashed");
    json_object_set_new(user, "hash", json_string(hash));
    return OK;
}

/* is_required: one of the two must be there. */
static int take_password(struct request *req, json_t *user, bool is_required)
{
    const char *password = field_str(req, "password", ""), *hash = field_str(req, "password_hash", "");
    if (password[0] != '\0' && hash[0] != '\0')
        return fail(req, ERR_INVALID, "only one of password or password_hash may be provided");
    if (password[0] != '\0')
        return hash_password(req, user, password);
    if (hash[0] == '\0')
        return is_required ? fail(req, ERR_INVALID, "must provide either password or password_hash") : OK;
    if (!bcrypt_is_hash(hash))
        return fail(req, ERR_INVALID, "password_hash is not a valid bcrypt hash");
    if (bcrypt_cost(hash) > BCRYPT_COST_MAX)
        return fail(req, ERR_INVALID, "bcrypt cost of %d exceeds maximum cost of %d", bcrypt_cost(hash),
                    BCRYPT_COST_MAX);
    json_object_set_new(user, "hash", json_string(hash));
    return OK;
}

/* Keeps the latest hashes for check_newcomer(), and always the first: the tool that created the user may have it. */
static void remember_hash(json_t *user, const char *hash)
{
    if (json_list_at(user, "former_hashes") == NULL)
        json_object_set_new(user, "former_hashes", json_array());
    json_t *hashes = json_list_at(user, "former_hashes");
    json_array_append_new(hashes, json_string(hash));
    if (json_array_size(hashes) > FORMER_HASHES_MAX)
        json_array_remove(hashes, 1);
}

/* Tools write the same password again at every run, and that ends nothing. */
static int end_former_password(struct request *req, json_t *user, const char *former_hash)
{
    if (json_str_is(user, "hash", former_hash))
        return OK;
    remember_hash(user, former_hash);
    return field_bool(req, "keep_tokens", false) ? OK : user_end_other_logins(req, user_name(req));
}

static bool fits_one_of(const char *password, const json_t *hashes)
{
    for (size_t i = 0; i < json_array_size(hashes); i++)
        if (bcrypt_fits(password, json_string_value(json_array_get(hashes, i))))
            return true;
    return false;
}

/* Two hashes with different salts cannot be compared, so only a plain password shows that it is another one. */
static int check_other_password(struct request *req, const json_t *deleted)
{
    const char *password = field_str(req, "password", "");
    if (password[0] != '\0' && !fits_one_of(password, json_list_at(deleted, "hashes")))
        return OK;
    return fail(req, ERR_INVALID, "a user of this name was deleted, and its entity %s is revoked or disabled. %s",
                json_str(deleted, "entity", ""),
                password[0] != '\0' ? "It had this password: choose another one" : "Give a new password, not a hash");
}

/* A tool that still has a leaver in its configuration would create them again, with a new, unrevoked entity. */
static int check_newcomer(struct request *req)
{
    json_t *deleted;
    bool is_blocked = false;
    int rc = record_load(req, &deleted_records, user_name(req), &deleted);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    rc = user_is_blocked(req, json_str(deleted, "entity", ""), &is_blocked);
    if (rc == OK && is_blocked)
        rc = check_other_password(req, deleted);
    const char *path = arena_join(&req->arena, deleted_records.dir, arena_lower(&req->arena, user_name(req)), NULL);
    return rc == OK ? mount_delete(req, path) : rc;
}

static int check_user(struct request *req, json_t *user, const json_t *stored)
{
    const char *hash = json_str(stored, "hash", "");
    int rc = token_params_check(req, user);
    if (rc == OK)
        rc = take_password(req, user, stored == NULL);
    if (rc == OK && !json_str_is(user, "hash", hash)) /* tools write the same password again */
        rc = login_check_recent(req, user_name(req));
    if (rc != OK)
        return rc;
    return stored == NULL ? check_newcomer(req) : end_former_password(req, user, hash);
}

static int retire(struct request *req, const json_t *user)
{
    const char *entity_id;
    int rc = user_retire(req, user_name(req), &entity_id);
    if (rc != OK || entity_id == NULL)
        return rc;
    json_t *record = json_pack("{s:[s], s:s}", "hashes", json_str(user, "hash", ""), "entity", entity_id);
    json_array_extend(json_list_at(record, "hashes"), json_list_at(user, "former_hashes"));
    request_own(req, record);
    return record_save(req, &deleted_records, user_name(req), record);
}

static int deleting_user(struct request *req)
{
    json_t *user = NULL;
    bool exists = false;
    int rc = record_route_exists(req, &exists);
    if (rc == OK && exists)
        rc = load_user(req, user_name(req), &user);
    if (exists && (rc == OK || rc == ERR_CORRUPT)) /* a damaged user can be deleted too */
        rc = retire(req, user);
    return rc;
}

static int load_for_write(struct request *req, json_t **ret_user)
{
    int rc = load_user(req, user_name(req), ret_user);
    return rc == ERR_NOTFOUND ? fail(req, ERR_INTERNAL, "1 error occurred:\n\t* username does not exist\n\n") : rc;
}

static int password_write(struct request *req)
{
    json_t *user = NULL;
    int rc = load_for_write(req, &user);
    const char *hash = arena_strdup(&req->arena, json_str(user, "hash", ""));
    if (rc == OK)
        rc = login_check_recent(req, user_name(req));
    if (rc == OK)
        rc = take_password(req, user, true);
    if (rc == OK)
        rc = end_former_password(req, user, hash);
    return rc == OK ? record_save(req, &user_records, user_name(req), user) : rc;
}

static int policies_write(struct request *req)
{
    json_t *user = NULL;
    int rc = load_for_write(req, &user);
    return rc == OK ? record_write(req, &user_records, user, false) : rc;
}

/* ---- Logging in ---- */

/* The start of a bcrypt hash, up to the end of its salt: new with each password, and of no use for guessing it. */
static const char *salt_of(struct request *req, const json_t *user)
{
    return arena_printf(&req->arena, "%.29s", json_str(user, "hash", ""));
}

static void grant(struct request *req, const char *name, const json_t *user)
{
    json_t *policies = token_params_policies(user);
    token_params_grant(req, user);
    req->auth.display_name = name;
    req->auth.alias = name;
    req->auth.path = arena_join(&req->arena, "login/", name, NULL);
    req->auth.metadata = json_pack("{s:s}", "username", name);
    req->auth.internal =
        json_pack("{s:s, s:o, s:s}", "username", name, "policies", policies, "salt", salt_of(req, user));
}

/* The answer, its time, and being locked out are the same for a user who is not there. */
static int login(struct request *req)
{
    const char *name = user_name(req), *password = field_str(req, "password", "");
    json_t *user = NULL;
    if (password[0] == '\0')
        return fail(req, ERR_INTERNAL, "missing password");
    int rc = prepare_hashing(req);
    if (rc != OK)
        return rc;
    rc = load_user(req, name, &user);
    bool exists = rc == OK;
    if (rc == OK || rc == ERR_NOTFOUND)
        rc = login_as(req, name, exists);
    if (rc != OK)
        return rc;
    if (!bcrypt_fits(password, exists ? json_str(user, "hash", "") : NULL))
        return login_refuse(req, ERR_INVALID, "invalid username or password");
    grant(req, name, user);
    return OK;
}

static int renew(struct request *req, const json_t *data, struct renew_terms *renewal)
{
    json_t *user;
    int rc = load_user(req, json_str(data, "username", ""), &user);
    if (rc == ERR_NOTFOUND)
        return fail(req, ERR_INTERNAL, "the user does not exist any more, not renewing");
    if (rc != OK)
        return rc;
    const char *salt = salt_of(req, user);
    if (strcmp(json_str(data, "salt", salt), salt) != 0) /* tokens of earlier versions have none */
        return fail(req, ERR_DENIED, "the password has changed, not renewing");
    token_params_limits(user, renewal);
    return token_params_check_renewal(req, token_params_policies(user), json_object_get(data, "policies"));
}

/* ---- Routes ---- */

#define NAME                                                                                                           \
    {                                                                                                                  \
        "username", FIELD_STRING, "The username."                                                                      \
    }
#define PASSWORD_FIELDS                                                                                                \
    {"password", FIELD_STRING, "The password, at most 72 bytes.",                                                      \
     .flags = FIELD_PLAIN | FIELD_SENSITIVE | FIELD_UNSTORED},                                                         \
        {"password_hash", FIELD_STRING, "The bcrypt hash of the password, instead of password.",                       \
         .flags = FIELD_PLAIN | FIELD_SENSITIVE | FIELD_UNSTORED},                                                     \
    {                                                                                                                  \
        "keep_tokens", FIELD_BOOL,                                                                                     \
            "Whether the tokens of earlier logins stay valid, without renewals, if this request changes the "          \
            "password.",                                                                                               \
            .flags = FIELD_UNSTORED                                                                                    \
    }
#define POLICIES TOKEN_OLD_POLICIES_FIELD

static const struct field user_fields[] = {
    NAME,
    PASSWORD_FIELDS,
    POLICIES,
    TOKEN_OLD_FIELD("ttl", FIELD_DURATION),
    TOKEN_OLD_FIELD("max_ttl", FIELD_DURATION),
    TOKEN_OLD_FIELD("bound_cidrs", FIELD_LIST),
    TOKEN_PARAM_FIELDS,
    {0},
};

static const struct record_kind user_records = {
    .dir = "user/",
    .capture = "username",
    .ignores_case = true,
    .fields = user_fields,
    .check = check_user,
    .show = token_params_show,
    .deleting = deleting_user,
};

static const struct field password_fields[] = {NAME, PASSWORD_FIELDS, {0}};
static const struct field policies_fields[] = {
    NAME, POLICIES, {"token_policies", FIELD_LIST, "The policies of the user's tokens."}, {0}};
static const struct field login_fields[] = {
    NAME, {"password", FIELD_STRING, "The user's password.", .flags = FIELD_SENSITIVE}, {0}};

#define USER "users/:username"

static const struct route userpass_routes[] = {
    {"login/:username", OP_UPDATE, login, ROUTE_UNAUTH | ROUTE_LOGIN | ROUTE_FOLDS, "Log in.", login_fields, NULL},
    {"users/", OP_LIST, record_route_list, 0, "List the users.", list_fields, .records = &user_records},
    {USER, OP_READ, record_route_read, ROUTE_FOLDS | ROUTE_CONFIG, "Read a user, without the password.", user_fields,
     .records = &user_records},
    {USER, OP_UPDATE, record_route_write, ROUTE_FOLDS, "Create or update a user.", user_fields, record_route_exists,
     &user_records, .second_path_of = USER "/password " USER "/policies"},
    {USER, OP_DELETE, record_route_delete, ROUTE_FOLDS,
     "Delete a user and its alias, and revoke the tokens of its logins.", user_fields, .records = &user_records},
    {USER "/password", OP_UPDATE, password_write, ROUTE_FOLDS | ROUTE_FREES,
     "Set a user's password, and revoke the tokens of its other logins.", password_fields, .second_path_of = USER,
     .loss = "The old password stops working."},
    {USER "/policies", OP_UPDATE, policies_write, ROUTE_FOLDS, "Set a user's policies.", policies_fields,
     .second_path_of = USER},
    {0},
};

const struct engine userpass_engine = {
    .type = "userpass",
    .kind = ENGINE_AUTH,
    .policy_sources = POLICY_SOURCES({.storage = "user/", .route = "users/", .name_is_alias = true}),
    .description = "",
    .routes = userpass_routes,
    .renew = renew,
    .ignores_case = true,
    .import = &userpass_importer,
    .lockout = LOCKOUT_LOWER_CASE,
};
