/* SPDX-License-Identifier: Apache-2.0 */
/*
 * static_rotate.c — changing the password of a static role (core/engine/rotation.h): when it is created, on request,
 * and when its timer is due. The timer also finishes a rotation that was interrupted.
 */
#include <string.h>

#include "base/failpoint.h"
#include "base/glob.h"
#include "base/json.h"
#include "base/log.h"
#include "core/engine/event_outcome.h"
#include "core/engine/lease.h"
#include "core/engine/rotation.h"
#include "core/engine/schedule.h"
#include "core/engine/settings.h"
#include "core/engine/static_index.h"
#include "secrets/database/key_pair.h"
#include "secrets/database/rotate.h"

#define RECHECK_S 60

struct change {
    const char *name;
    json_t *role, *config;
    const char *logins[2]; /* in the order of locking; the second is "" for a single user */
    rotation_step *locked; /* what runs with the locks */
    struct database database;
    const char *password;
    bool is_new, is_alternate, is_resumed, is_unverified;
};

static bool has_two_users(const json_t *role)
{
    return database_static_username(role, true)[0] != '\0';
}

static bool is_unfinished(const json_t *role)
{
    return json_object_get(role, "next_password") != NULL;
}

static const char *username_of(const struct change *change)
{
    return database_static_username(change->role, change->is_alternate);
}

static int reload(struct request *req, struct change *change)
{
    json_t *role;
    int rc = database_static_get(req, change->name, &role);
    if (rc == ERR_NOTFOUND || (rc == OK && json_int(role, "number", 0) != json_int(change->role, "number", 0)))
        return fail(req, ERR_INVALID, "unknown role: %s", change->name);
    if (rc == OK)
        change->role = role;
    return rc;
}

/* ---- The timer ---- */

static json_t *timer_data(const char *name, const json_t *role)
{
    return json_pack("{s:s, s:I}", "static_role", name, "number", json_int(role, "number", 0));
}

static struct lease_terms timer_terms(const struct request *req, const json_t *role)
{
    int64_t left_s = schedule_is_on(role) ? schedule_left_s(req, role) : 0;
    return (struct lease_terms){.place = json_str(role, "db_name", ""),
                                .ttl_s = left_s > 0 ? left_s : 1, /* 0 would mean the mount's default */
                                .comes_round = true};
}

int database_static_reschedule(struct request *req, const char *name, json_t *role)
{
    const struct lease_terms terms = timer_terms(req, role);
    int rc = lease_look_again(req, &terms, timer_data(name, role), role);
    return rc == OK ? record_save(req, &database_static_records, name, role) : rc;
}

/* ---- Locking ---- */

static int find_logins(struct request *req, struct change *change)
{
    int rc = database_config_get(req, json_str(change->role, "db_name", ""), &change->config);
    if (rc != OK)
        return rc;
    if (!glob_list_fits(json_list_at(change->config, "allowed_roles"), change->name))
        return fail(req, ERR_INVALID, "\"%s\" is not an allowed role", change->name);
    const char *one = database_login(req, change->config, database_static_username(change->role, false));
    const char *other = has_two_users(change->role)
                            ? database_login(req, change->config, database_static_username(change->role, true))
                            : "";
    change->logins[0] = strcmp(one, other) > 0 ? one : other;
    change->logins[1] = strcmp(one, other) > 0 ? other : one;
    return OK;
}

static int run_locked(struct request *req, void *arg)
{
    struct change *change = arg;
    const char *first = change->logins[0], *second = change->logins[1];
    int rc = change->is_new ? OK : reload(req, change);
    if (rc == OK)
        rc = find_logins(req, change);
    if (rc == OK && (strcmp(first, change->logins[0]) != 0 || strcmp(second, change->logins[1]) != 0))
        return ERR_CONFLICT;
    if (rc == OK)
        rc = change->locked(req, change);
    database_close(&change->database);
    return rc;
}

static int lock_second(struct request *req, void *arg)
{
    const struct change *change = arg;
    return change->logins[1][0] != '\0' ? rotation_with_lock(req, change->logins[1], run_locked, arg)
                                        : run_locked(req, arg);
}

static int with_locks(struct request *req, struct change *change, rotation_step *locked)
{
    change->locked = locked;
    int rc = find_logins(req, change);
    return rc == OK ? rotation_with_lock(req, change->logins[0], lock_second, change) : rc;
}

/* ---- The steps ---- */

static int connect_anew(struct request *req, struct change *change)
{
    database_close(&change->database);
    return database_open_to_rotate(req, json_str(change->role, "db_name", ""), change->config, &change->database);
}

static int choose_password(struct request *req, struct change *change)
{
    struct buf password = BUF_INIT;
    int rc = database_make_secret(req, change->config, change->role, &password);
    change->password = arena_strdup(&req->arena, buf_str(&password));
    buf_close(&password);
    return rc;
}

/* A client's request wakes the timer, which waits for the lock, and takes over if the request fails. */
static int stage(struct request *req, void *arg)
{
    struct change *change = arg;
    int rc = reload(req, change);
    if (rc != OK)
        return rc;
    json_object_set_new(change->role, "next_password", json_string(change->password));
    json_object_set_new(change->role, "next_is_alternate", json_boolean(change->is_alternate));
    return req->is_internal ? record_save(req, &database_static_records, change->name, change->role)
                            : database_static_reschedule(req, change->name, change->role);
}

static int apply(struct request *req, void *arg)
{
    struct change *change = arg;
    const json_t *statements = json_list_at(change->role, "rotation_statements");
    int rc = key_pair_is_key(change->password)
                 ? key_pair_set(req, &change->database, statements, username_of(change), change->password)
                 : database_set_password(req, &change->database, statements, username_of(change), change->password);
    if (!change->is_new)
        (void)failpoint("database.after_static_rotate");
    return rc;
}

static int try_new(struct request *req, void *arg)
{
    struct change *change = arg;
    struct err err = {0};
    const char *public_key;
    if (key_pair_is_key(change->password)) /* only parsed: plugins have no common setting for logging in with a key */
        return key_pair_public(req, change->password, &public_key);
    int rc = database_try_password(&change->database, username_of(change), change->password, &err);
    return rc == OK ? OK
                    : fail(req, rc == ERR_DENIED ? ERR_INVALID : rc, "cannot log in as %s to verify the password: %s",
                           username_of(change), err_text(&err));
}

/* If the old one is not known, any other shows whether the database checks passwords from here at all. */
static bool old_works(struct request *req, void *arg)
{
    struct change *change = arg;
    struct err err = {0};
    bool is_current = change->is_alternate == json_flag(change->role, "uses_alternate", false);
    const char *password = json_str(change->role, is_current ? "password" : "previous_password", req->mount->uuid);
    return !key_pair_is_key(password) &&
           database_try_password(&change->database, username_of(change), password, &err) == OK;
}

/* Many users may log in only from their application's hosts. */
static bool allows_unverified(struct request *req, void *arg)
{
    struct change *change = arg;
    if (json_flag(change->role, "verify_password", has_two_users(change->role)))
        return false;
    if (!json_flag(change->role, "is_unverified", false))
        log_warn("database", "%sstatic-roles/%s: %s", request_whole_path(req, req->mount->path), change->name,
                 err_text(&req->err));
    change->is_unverified = true;
    return true;
}

static int save_finished(struct request *req, struct change *change)
{
    json_object_del(change->role, "next_password");
    json_object_del(change->role, "next_is_alternate");
    json_object_del(change->role, "begun"); /* older versions' lock */
    return record_save(req, &database_static_records, change->name, change->role);
}

static int discard(struct request *req, void *arg)
{
    struct change *change = arg;
    if (change->is_new || change->is_resumed)
        return OK;
    int rc = reload(req, change);
    return rc == OK ? save_finished(req, change) : rc;
}

static void set_current(struct request *req, struct change *change)
{
    json_t *role = change->role, *current = json_object_get(role, "password");
    if (current != NULL && change->is_alternate != json_flag(role, "uses_alternate", false))
        json_object_set(role, "previous_password", current);
    json_object_set_new(role, "password", json_string(change->password));
    json_object_set_new(role, "uses_alternate", json_boolean(change->is_alternate));
    json_object_set_new(role, "is_unverified", json_boolean(change->is_unverified));
    json_object_set_new(role, "rotated", json_integer(request_time_s(req)));
    event_if_ok(req, OK, "database/static-creds-create", "static-creds/", change->name);
}

static int activate(struct request *req, void *arg)
{
    struct change *change = arg;
    int rc = reload(req, change);
    if (rc != OK)
        return rc;
    set_current(req, change);
    return event_if_ok(req, save_finished(req, change), "database/rotate", "rotate-role/", change->name);
}

/* Without a login to tell what a refusal has left, a key stays staged until the database accepts one. */
static int run_steps(struct request *req, struct rotation_steps steps, struct change *change)
{
    if (key_pair_is_key(change->password)) {
        steps.old_works = NULL;
        steps.discard = NULL;
    }
    return rotation_run(req, &steps, change);
}

/* ---- Rotating ---- */

/* It connects first, so that a database that is down leaves nothing to finish. */
static int attempt(struct request *req, struct change *change, bool resumes)
{
    static const struct rotation_steps steps = {stage, apply, try_new, activate, old_works, discard, allows_unverified};
    change->is_resumed = resumes;
    change->password = json_str(change->role, "next_password", "");
    int rc = resumes ? OK : choose_password(req, change);
    if (rc == OK)
        rc = connect_anew(req, change);
    return rc == OK ? run_steps(req, steps, change) : rc;
}

static bool is_alternate_next(const json_t *role)
{
    return is_unfinished(role) ? json_flag(role, "next_is_alternate", false)
                               : has_two_users(role) && !json_flag(role, "uses_alternate", false);
}

/* A database may refuse a password that it was given before; then it gets another. */
static int rotate(struct request *req, void *arg)
{
    struct change *change = arg;
    change->is_alternate = is_alternate_next(change->role);
    int rc = attempt(req, change, is_unfinished(change->role));
    return rc == ERR_INVALID && change->is_resumed ? attempt(req, change, false) : rc;
}

static int report(struct request *req, const char *name, int rc)
{
    event_if_failed(req, rc, "database/static-creds-create", "static-creds/", name);
    return event_if_failed(req, rc, "database/rotate", "rotate-role/", name);
}

static int change_for_client(struct request *req, struct change *change, rotation_step *locked)
{
    int rc = with_locks(req, change, locked);
    const char *warning = database_static_warning(change->role);
    if (rc == OK && warning != NULL)
        settings_warn(req, "%s", warning);
    return rc;
}

int database_static_rotate(struct request *req)
{
    struct change change = {.name = capture(req, "name")};
    int rc = database_static_get(req, change.name, &change.role);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? fail(req, ERR_INVALID, "unknown role: %s", change.name) : rc;
    return report(req, change.name, change_for_client(req, &change, rotate));
}

/* At a time when the password must not change, a rotation is finished only if the old password is gone already. */
static int finish(struct request *req, struct change *change)
{
    if (schedule_is_on(change->role) && json_int(change->role, "rotation_window", 0) == 0)
        return rotate(req, change);
    change->is_alternate = is_alternate_next(change->role);
    if (change->is_alternate != json_flag(change->role, "uses_alternate", false))
        return OK; /* clients get the other user */
    int rc = connect_anew(req, change);
    return rc != OK || old_works(req, change) ? rc : rotate(req, change);
}

static int rotate_if_due(struct request *req, void *arg)
{
    struct change *change = arg;
    if (schedule_timer_s(req, change->role) == 0)
        return rotate(req, change);
    return is_unfinished(change->role) ? finish(req, change) : OK;
}

/* The timer ends if its role is gone, or was created again with another timer. */
int database_static_revoke(struct request *req, const json_t *data)
{
    struct change change = {.name = json_str(data, "static_role", "")};
    int rc = database_static_get(req, change.name, &change.role);
    if (rc == ERR_NOTFOUND || req->mount->is_disabled)
        return OK;
    if (rc != OK || json_int(change.role, "number", 0) != json_int(data, "number", 0))
        return rc;
    bool is_due = schedule_timer_s(req, change.role) == 0;
    if (is_due && !is_unfinished(change.role) && rotation_is_held(req))
        return OK;
    if (is_due || is_unfinished(change.role))
        rc = report(req, change.name, with_locks(req, &change, rotate_if_due));
    int64_t left_s = schedule_timer_s(req, change.role);
    if (rc == OK) /* an interrupted statement may still take effect */
        lease_come_again(req, is_unfinished(change.role) && left_s > RECHECK_S ? RECHECK_S : left_s);
    return rc;
}

/* ---- Creating. The role is stored last: an interrupted request leaves only a timer that finds no role. ---- */

static int begin_timer(struct request *req, void *arg)
{
    struct change *change = arg;
    json_object_set_new(change->role, "number", json_integer(request_time_ns(req)));
    const struct lease_terms terms = timer_terms(req, change->role);
    return lease_begin_rounds(req, &terms, timer_data(change->name, change->role), change->role);
}

static int insert(struct request *req, const char *name, const json_t *role)
{
    int rc = record_save(req, &database_static_records, name, role);
    if (rc == OK)
        rc = static_index_add(req, database_static_users, name, role);
    return rc == OK ? lease_activate_at_once(req) : rc;
}

/* if_exists: ERR_CONFLICT while the request can still start over, as an update. */
static int check_new(struct request *req, const struct change *change, int if_exists)
{
    int rc = mount_has(req, record_path(req, &database_static_records, change->name));
    if (rc == OK)
        return fail(req, if_exists, "another request has just created this role");
    return rc == ERR_NOTFOUND ? database_check_role_users(req, change->config, change->name, change->role) : rc;
}

static int activate_new(struct request *req, void *arg)
{
    struct change *change = arg;
    int rc = check_new(req, change, ERR_UNAVAILABLE);
    if (rc != OK)
        return rc;
    if (change->password != NULL)
        set_current(req, change);
    return event_if_ok(req, insert(req, change->name, change->role), "database/static-role-create", "static-roles/",
                       change->name);
}

static int set_first_password(struct request *req, struct change *change)
{
    static const struct rotation_steps steps = {begin_timer, apply,   try_new,          activate_new,
                                                old_works,   discard, allows_unverified};
    int rc = choose_password(req, change);
    if (rc == OK)
        rc = connect_anew(req, change);
    if (rc == OK)
        rc = run_steps(req, steps, change);
    return event_if_failed(req, rc, "database/static-creds-create", "static-creds/", change->name);
}

static int adopt_password(struct request *req, struct change *change)
{
    const char *given = field_str(req, "password", "");
    int rc = OK;
    change->password = given[0] != '\0' ? given : NULL;
    change->is_unverified = !json_flag(change->role, "verify_password", true);
    if (change->password != NULL && !change->is_unverified && (rc = connect_anew(req, change)) == OK)
        rc = try_new(req, change);
    if (rc == OK)
        rc = rotation_transact(req, begin_timer, change);
    return rc == OK ? rotation_transact(req, activate_new, change) : rc;
}

static int create(struct request *req, void *arg)
{
    struct change *change = arg;
    int rc = check_new(req, change, ERR_CONFLICT);
    if (rc == OK)
        rc = static_index_build(req, database_static_users);
    if (rc != OK)
        return rc;
    return json_flag(change->role, "skip_import_rotation", false) ? adopt_password(req, change)
                                                                  : set_first_password(req, change);
}

int database_static_create(struct request *req, const char *name, json_t *role)
{
    struct change change = {.name = name, .role = role, .is_new = true};
    json_object_set_new(role, "rotated", json_integer(request_time_s(req)));
    int rc = change_for_client(req, &change, create);
    const struct err cause = req->err;
    bool is_pending;
    if (rc != OK && json_object_get(role, "lease") != NULL && lease_is_pending(req, &is_pending) == OK && is_pending)
        (void)!lease_cancel(req);
    req->err = cause;
    lease_hide(req);
    return rc;
}

int database_static_take_over(struct request *req, const char *name, json_t *role)
{
    int rc = begin_timer(req, &(struct change){.name = name, .role = role});
    if (rc == OK)
        rc = insert(req, name, role);
    lease_hide(req);
    return rc;
}
