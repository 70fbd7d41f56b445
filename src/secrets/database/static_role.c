/* SPDX-License-Identifier: Apache-2.0 */
/*
 * static_role.c — a user who stays, and whose password is changed every now and then.
 *
 * When the next change is due is kept by a lease, which comes round (lease_come_again()): so the leader does it,
 * whoever that is, and again and again until it has worked. The new password is stored as the next one before it is
 * set: if this node dies in between, the lease finds it there and sets it once more.
 */
#include <string.h>

#include "base/clock.h"
#include "base/failpoint.h"
#include "base/glob.h"
#include "base/json.h"
#include "core/engine/event_outcome.h"
#include "core/engine/lease.h"
#include "core/engine/record.h"
#include "core/engine/request.h"
#include "core/engine/schedule.h"
#include "secrets/database/database_private.h"

#define SETTLED_S (2 * SQL_TIMEOUT_S) /* so long a request may be at work on a change that it has begun */

const struct field database_static_fields[] = {
    {"name", FIELD_STRING, "Name of the role."},
    {"db_name", FIELD_STRING, "Name of the connection to use."},
    {"username", FIELD_LINE, "Name of an existing database user; cannot be changed later."},
    {"rotation_period", FIELD_DURATION, "Time between password changes; at least 5s."},
    {"rotation_schedule", FIELD_STRING,
     "Times of password changes in crontab format, in UTC, instead of rotation_period: \"0 4 * * SAT\"."},
    {"rotation_window", FIELD_DURATION,
     "How late a scheduled password change may still be made, at least 1h; default 0: without limit."},
    {"rotation_statements", FIELD_STRINGS,
     "SQL statements that change the password; default: the database's own command."},
    {"credential_type", FIELD_STRING, "Type of credentials; only password is supported."},
    {"credential_config", FIELD_KV, "password_policy: the password policy for generated passwords."},
    {0},
};

static const struct record_kind role_records = {.dir = "static-roles/"};

int database_static_get(struct request *req, const char *name, json_t **ret_role)
{
    return record_load(req, &role_records, name, ret_role);
}

static int find(struct request *req, json_t **ret_role)
{
    int rc = database_static_get(req, capture(req, "name"), ret_role);
    return rc == ERR_NOTFOUND ? fail(req, ERR_INVALID, "unknown role: %s", capture(req, "name")) : rc;
}

/* ---- Changing the password ---- */

/* To the next one. ERR_INVALID: the database refused it. */
static int set_password(struct request *req, const json_t *config, const json_t *role)
{
    struct database database = {0};
    struct err err = {0};
    int rc = OK;
    if (database_open(req, json_str(role, "db_name", ""), config, &database, &err) != OK)
        rc = fail(req, ERR_UPSTREAM, "%s cannot be reached: %s", json_str(role, "db_name", ""), err_text(&err));
    if (rc == OK)
        rc = database_set_password(req, &database, json_list_at(role, "rotation_statements"),
                                   json_str(role, "username", ""), json_str(role, "next_password", ""));
    database_close(&database);
    return rc;
}

static int check_allowed(struct request *req, const char *name, const json_t *role, json_t **ret_config)
{
    int rc = database_config_get(req, json_str(role, "db_name", ""), ret_config);
    if (rc == OK && !glob_list_fits(json_list_at(*ret_config, "allowed_roles"), name))
        return fail(req, ERR_INVALID, "\"%s\" is not an allowed role", name);
    return rc;
}

/* Commits. */
static int choose_next(struct request *req, const char *name, const json_t *config, json_t *role)
{
    struct buf password = BUF_INIT;
    int rc = database_make_password(req, config, role, &password);
    if (rc == OK) {
        json_object_set_new(role, "next_password", json_string(buf_str(&password)));
        if (!req->is_internal)
            json_object_set_new(role, "begun", json_pack("[I, I]", (json_int_t)req->epoch, request_time_s(req)));
        rc = record_save(req, &role_records, name, role);
    }
    buf_close(&password);
    return rc == OK ? request_commit(req) : rc;
}

/* One that was begun is gone on with; but a database may refuse a password that it has already: then to another one. */
static int change_password(struct request *req, const char *name, const json_t *config, json_t *role)
{
    bool is_begun = json_object_get(role, "next_password") != NULL;
    int rc = is_begun ? set_password(req, config, role) : OK;
    if (is_begun && rc != ERR_INVALID)
        return rc;
    rc = choose_next(req, name, config, role);
    return rc == OK ? set_password(req, config, role) : rc;
}

static void settle(struct request *req, const char *name, json_t *role)
{
    event_if_ok(req, OK, "database/static-creds-create", "static-creds/", name);
    json_object_set(role, "password", json_object_get(role, "next_password"));
    json_object_set_new(role, "rotated", json_integer(request_time_s(req)));
    json_object_del(role, "next_password");
    json_object_del(role, "begun");
}

/* Somebody may have written the role anew meanwhile, or deleted it: ret_role is what there is of it then. */
static int rotate(struct request *req, const char *name, json_t **ret_role)
{
    json_t *role = *ret_role, *config;
    int rc = check_allowed(req, name, role, &config);
    if (rc == OK)
        rc = change_password(req, name, config, role);
    event_if_failed(req, rc, "database/static-creds-create", "static-creds/", name);
    event_if_failed(req, rc, "database/rotate", "rotate-role/", name);
    (void)failpoint("database.after_static_rotate");
    if (rc == OK)
        rc = database_static_get(req, name, ret_role);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? fail(req, ERR_INVALID, "unknown role: %s", name) : rc;
    if (json_equal(json_object_get(role, "next_password"), json_object_get(*ret_role, "next_password")))
        settle(req, name, *ret_role);
    return event_if_ok(req, record_save(req, &role_records, name, *ret_role), "database/rotate", "rotate-role/", name);
}

/* By a client's request on this node, which will settle it. One of a former leader will not. */
static bool is_being_changed(const struct request *req, const json_t *role)
{
    const json_t *begun = json_list_at(role, "begun");
    return begun != NULL && (uint64_t)json_integer_value(json_array_get(begun, 0)) == req->epoch &&
           request_time_s(req) < json_integer_value(json_array_get(begun, 1)) + SETTLED_S;
}

/*
 * When the lease has come round. A role that is gone, with its mount or alone, or was made anew with a lease of its
 * own, needs it no more.
 */
int database_static_revoke(struct request *req, const json_t *data)
{
    const char *name = json_str(data, "static_role", "");
    json_t *role;
    int rc = database_static_get(req, name, &role);
    if (rc == ERR_NOTFOUND || req->mount->is_disabled)
        return OK;
    if (rc != OK || json_int(role, "number", 0) != json_int(data, "number", 0))
        return rc;
    if (is_being_changed(req, role)) {
        lease_come_again(req, SETTLED_S);
        return OK;
    }
    if (schedule_left_s(req, role) == 0 || json_object_get(role, "next_password") != NULL)
        rc = rotate(req, name, &role);
    if (rc == OK)
        lease_come_again(req, schedule_left_s(req, role));
    return rc;
}

/* What the lease says to database_static_revoke(). */
static json_t *lease_data(const char *name, const json_t *role)
{
    return json_pack("{s:s, s:I}", "static_role", name, "number", json_int(role, "number", 0));
}

static struct lease_terms terms_of(const struct request *req, const json_t *role)
{
    return (struct lease_terms){
        .place = json_str(role, "db_name", ""), .ttl_s = schedule_left_s(req, role), .comes_round = true};
}

/* The lease may have been put off for longer than the passwords last now. Stores the role. */
static int look_again(struct request *req, const char *name, json_t *role)
{
    const struct lease_terms terms = terms_of(req, role);
    int rc = lease_look_again(req, &terms, lease_data(name, role), role);
    return rc == OK ? record_save(req, &role_records, name, role) : rc;
}

/* ---- The API ---- */

int database_static_exists(struct request *req, bool *ret_exists)
{
    return record_exists(req, &role_records, ret_exists);
}

static int take_given(struct request *req, json_t *role, bool is_new)
{
    const char *username = field_str(req, "username", json_str(role, "username", ""));
    if (!is_new && strcmp(username, json_str(role, "username", "")) != 0)
        return fail(req, ERR_INVALID, "cannot update static account username");
    database_take_given(req, database_static_fields, role);
    if (json_str(role, "db_name", "")[0] == '\0')
        return fail(req, ERR_INVALID, "database name is required");
    if (username[0] == '\0')
        return fail(req, ERR_INVALID, "username is a required field to create a static account");
    int rc = schedule_take(req, role);
    if (rc != OK)
        return rc;
    if (!schedule_is_set(role))
        return fail(req, ERR_INVALID,
                    is_new && !field_given(req, "rotation_period")
                        ? "rotation_period is required to create static accounts"
                        : "rotation_period must be 5 seconds or more");
    if (strcmp(json_str(role, "credential_type", ""), "password") != 0)
        return fail(req, ERR_INVALID, "invalid credential_type \"%.32s\"", json_str(role, "credential_type", ""));
    return OK;
}

static int create_now(struct request *req, const char *name, const json_t *config, json_t *role)
{
    int rc =
        event_if_failed(req, set_password(req, config, role), "database/static-creds-create", "static-creds/", name);
    if (rc != OK) {
        struct err said = req->err;
        (void)!lease_cancel(req);
        req->err = said;
        return rc;
    }
    settle(req, name, role);
    rc = event_if_ok(req, record_save(req, &role_records, name, role), "database/static-role-create", "static-roles/",
                     name);
    if (rc == OK)
        rc = lease_activate(req);
    lease_hide(req); /* nobody else has to know of it */
    return rc;
}

int database_static_take_over(struct request *req, const char *name, json_t *role)
{
    json_object_set_new(role, "number", json_integer(request_time_ns(req)));
    struct lease_terms terms = terms_of(req, role);
    if (terms.ttl_s <= 0) /* it is due, but 0 would mean the mount's default */
        terms.ttl_s = 1;
    int rc = lease_begin_rounds(req, &terms, lease_data(name, role), role);
    if (rc == OK)
        rc = record_save(req, &role_records, name, role);
    if (rc == OK)
        rc = lease_activate_at_once(req);
    lease_hide(req); /* nobody else has to know of it */
    return rc;
}

/* The role is there once its password is known: what a dying node leaves of it is a lease that finds none. */
static int create(struct request *req, const char *name, json_t *role)
{
    struct buf password = BUF_INIT;
    json_t *config;
    json_object_set_new(role, "number", json_integer(request_time_ns(req)));
    json_object_set_new(role, "rotated", json_integer(request_time_s(req))); /* as it will be, for the lease */
    int rc = check_allowed(req, name, role, &config);
    if (rc == OK)
        rc = database_check_owners(req, config, json_str(role, "username", ""));
    if (rc == OK)
        rc = database_make_password(req, config, role, &password);
    if (rc == OK) {
        json_object_set_new(role, "next_password", json_string(buf_str(&password)));
        const struct lease_terms terms = terms_of(req, role);
        rc = lease_begin_rounds(req, &terms, lease_data(name, role), role);
    }
    buf_close(&password);
    if (rc == OK)
        rc = request_commit(req);
    return rc == OK ? create_now(req, name, config, role) : rc;
}

int database_static_write(struct request *req)
{
    const char *name = capture(req, "name");
    json_t *role;
    int rc = database_static_get(req, name, &role);
    bool is_new = rc == ERR_NOTFOUND;
    if (rc != OK && !is_new)
        return rc;
    if (is_new) {
        role = json_pack("{s:[], s:s}", "rotation_statements", "credential_type", "password");
        request_own(req, role);
    }
    rc = take_given(req, role, is_new);
    if (rc != OK)
        return rc;
    if (is_new)
        return create(req, name, role);
    return event_if_ok(req, look_again(req, name, role), "database/static-role-update", "static-roles/", name);
}

static json_t *time_text(const json_t *role)
{
    char text[40];
    clock_format_rfc3339(json_int(role, "rotated", 0) * 1000000000, text, sizeof text);
    return json_string(text);
}

int database_static_read(struct request *req)
{
    static const char *const names[] = {"db_name", "username", "rotation_statements", "credential_type",
                                        "credential_config"};
    json_t *role, *data = json_object();
    request_own(req, data);
    int rc = database_static_get(req, capture(req, "name"), &role);
    if (rc != OK)
        return rc;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (json_object_get(role, names[i]) != NULL)
            json_object_set(data, names[i], json_object_get(role, names[i]));
    schedule_show(role, data);
    json_object_set_new(data, "last_vault_rotation", time_text(role));
    reply_data(req, json_incref(data));
    return OK;
}

int database_static_list(struct request *req)
{
    return record_list(req, &role_records, NULL);
}

int database_static_delete(struct request *req)
{
    return event_if_ok(req, record_delete(req, &role_records), "database/static-role-delete", "static-roles/",
                       capture(req, "name"));
}

int database_static_creds(struct request *req)
{
    json_t *role;
    int rc = find(req, &role);
    if (rc != OK)
        return rc;
    json_t *data = json_pack("{s:O, s:O, s:I, s:o}", "username", json_object_get(role, "username"), "password",
                             json_object_get(role, "password"), "ttl", schedule_left_s(req, role),
                             "last_vault_rotation", time_text(role));
    schedule_show(role, data);
    reply_data(req, data);
    return OK;
}

int database_static_rotate(struct request *req)
{
    json_t *role;
    int rc = find(req, &role);
    if (rc == OK)
        rc = look_again(req, capture(req, "name"), role); /* if this node dies meanwhile */
    return rc == OK ? rotate(req, capture(req, "name"), &role) : rc;
}
