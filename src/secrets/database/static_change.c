/* SPDX-License-Identifier: Apache-2.0 */
/*
 * static_change.c — the steps that change the password of a static role (core/engine/rotation.h).
 *
 * Clients get the new password once the database has accepted it, unless their current password is known to still work.
 * In that case the rotation stays unfinished, and clients can read both passwords.
 */
#include "secrets/database/static_change.h"

#include "base/failpoint.h"
#include "base/json.h"
#include "base/log.h"
#include "core/engine/event_outcome.h"
#include "core/engine/timer.h"
#include "secrets/database/key_pair.h"

static const char *username_of(const struct static_change *change)
{
    return database_static_username(change->role, change->is_alternate);
}

/* Whether the role has two users, and clients currently use the one that this change does not touch. */
static bool switches_user(const struct static_change *change)
{
    return change->is_alternate != json_flag(change->role, "uses_alternate", false);
}

static bool must_verify(const json_t *role)
{
    return json_flag(role, "verify_password", database_static_has_two_users(role));
}

static int connect_anew(struct request *req, struct static_change *change)
{
    database_close(&change->database);
    return database_open(req, json_str(change->role, "db_name", ""), change->config, SQL_PRIMARY, &change->database);
}

/* ---- The record ---- */

int static_change_reload(struct request *req, struct static_change *change)
{
    json_t *role;
    int rc = database_static_get(req, change->name, &role);
    change->is_gone =
        rc == ERR_NOTFOUND || (rc == OK && json_int(role, "number", 0) != json_int(change->role, "number", 0));
    if (change->is_gone)
        return fail(req, ERR_INVALID, "unknown role: %s", change->name);
    if (rc == OK)
        change->role = role;
    return rc;
}

static int save_role(struct request *req, const struct static_change *change)
{
    return record_save(req, &database_static_records, change->name, change->role);
}

static void forget_staged(json_t *role)
{
    json_object_del(role, "next_password");
    json_object_del(role, "next_is_alternate");
    json_object_del(role, "next_is_first");
    json_object_del(role, "next_is_shown");
    json_object_del(role, "begun"); /* older versions used this member as a lock */
}

static int insert_unfinished(struct request *req, struct static_change *change)
{
    int rc = static_change_insert(req, change);
    json_object_set_new(change->role, "next_is_first", json_true());
    return rc;
}

/*
 * Stores the new password as "next_password" before the database is changed. A client's request also triggers the
 * role's timer, which waits for the rotation lock and finishes the rotation if the request fails.
 */
static int stage_password(struct request *req, void *arg)
{
    struct static_change *change = arg;
    int rc = change->is_new ? insert_unfinished(req, change) : static_change_reload(req, change);
    if (rc != OK)
        return rc;
    json_object_set_new(change->role, "next_password", json_string(change->attempt.password));
    json_object_set_new(change->role, "next_is_alternate", json_boolean(change->is_alternate));
    return req->is_internal ? save_role(req, change) : database_static_reschedule(req, change->name, change->role);
}

static int remove_new(struct request *req, const struct static_change *change)
{
    int rc = database_static_remove(req, change->name, change->role);
    return rc == OK ? timer_cancel(req, change->role) : rc;
}

/* Undoes stage_password(). A password that an earlier attempt staged is kept, because the database may have it. */
static int discard_password(struct request *req, void *arg)
{
    struct static_change *change = arg;
    int rc = static_change_reload(req, change);
    if (rc != OK || change->attempt.is_resumed)
        return rc;
    if (change->is_new)
        return remove_new(req, change);
    if (change->attempt.displaced != NULL)
        json_object_set_new(change->role, "next_password", json_string(change->attempt.displaced));
    else
        forget_staged(change->role);
    return save_role(req, change);
}

static int show_staged(struct request *req, void *arg)
{
    struct static_change *change = arg;
    int rc = static_change_reload(req, change);
    if (rc != OK || !database_static_is_unfinished(change->role))
        return rc;
    json_object_set_new(change->role, "next_is_shown", json_true());
    return save_role(req, change);
}

static void set_current(struct request *req, struct static_change *change)
{
    json_t *role = change->role, *current = json_object_get(role, "password");
    if (current != NULL && switches_user(change))
        json_object_set(role, "previous_password", current);
    json_object_set_new(role, "password", json_string(change->attempt.password));
    json_object_set_new(role, "uses_alternate", json_boolean(change->is_alternate));
    json_object_set_new(role, "is_unverified", json_boolean(change->attempt.is_unverified));
    json_object_set_new(role, "rotated", json_integer(request_time_s(req)));
    json_object_set_new(role, "skips_trials",
                        json_boolean(change->attempt.skips_trials && change->attempt.is_unverified));
    event_if_ok(req, OK, "database/static-creds-create", "static-creds/", change->name);
}

static int activate_password(struct request *req, void *arg)
{
    struct static_change *change = arg;
    int rc = static_change_reload(req, change);
    if (rc != OK)
        return rc;
    bool is_first = database_static_awaits_first(change->role);
    set_current(req, change);
    forget_staged(change->role);
    rc = save_role(req, change);
    return is_first ? event_if_ok(req, rc, "database/static-role-create", "static-roles/", change->name)
                    : event_if_ok(req, rc, "database/rotate", "rotate-role/", change->name);
}

/* ---- At the database ---- */

static int apply_password(struct request *req, void *arg)
{
    struct static_change *change = arg;
    const char *password = change->attempt.password;
    const json_t *statements = json_list_at(change->role, "rotation_statements");
    int rc = key_pair_is_key(password)
                 ? key_pair_set(req, &change->database, statements, username_of(change), password)
                 : database_set_password(req, &change->database, statements, username_of(change), password);
    change->attempt.is_refused = rc == ERR_INVALID;
    (void)failpoint(change->is_new ? "database.after_static_create" : "database.after_static_rotate");
    return rc;
}

static bool is_unchanged(void *arg)
{
    const struct static_change *change = arg;
    return change->database.is_unchanged && !change->attempt.is_resumed;
}

/*
 * True if passwords should be checked by trial logins. Not if the database refused the change and is behind a pooler: a
 * pooler checks its own copy of the password, so a login through it says nothing about the database.
 */
static bool wants_trials(const struct static_change *change)
{
    if (change->database.is_pooled && change->attempt.is_refused)
        return false;
    return must_verify(change->role) ||
           (json_flag(change->role, "verify_password", true) && !change->attempt.skips_trials);
}

/*
 * True if this rotation would move clients off a user that can still log in. The other user must then be able to log in
 * too.
 */
static bool would_lose_access(struct static_change *change)
{
    struct err refusal = {0};
    return switches_user(change) &&
           database_try_password(&change->database, database_static_username(change->role, !change->is_alternate),
                                 json_str(change->role, "password", ""), &refusal) == PASSWORD_RIGHT &&
           refusal.code == OK;
}

static int try_new(struct request *req, void *arg)
{
    struct static_change *change = arg;
    struct err refusal = {0};
    const char *password = change->attempt.password, *public_key;
    if (key_pair_is_key(password)) /* only parse it: plugins have no standard way to log in with a key */
        return key_pair_public(req, password, &public_key);
    if (!wants_trials(change))
        return ERR_INVALID;
    enum password_verdict verdict = database_try_password(&change->database, username_of(change), password, &refusal);
    change->attempt.is_new_wrong = verdict == PASSWORD_WRONG;
    if (verdict == PASSWORD_RIGHT && (refusal.code == OK || !would_lose_access(change)))
        return OK;
    return fail(req, refusal.code == ERR_DENIED ? ERR_INVALID : refusal.code,
                "cannot log in as %s to verify the password: %s", username_of(change), err_text(&refusal));
}

/*
 * True if the old password still works. If the old password is unknown and the change was refused, an arbitrary one is
 * tried, which shows whether the database checks passwords at all. If the new password was rejected and the old one is
 * not confirmed, the logins may be reaching another account, a directory or a pooler. Optional trial logins are then
 * turned off, because they could lock somebody out.
 */
static bool old_works(struct request *req, void *arg)
{
    struct static_change *change = arg;
    const char *password = json_str(change->role, switches_user(change) ? "previous_password" : "password",
                                    change->attempt.is_refused ? req->mount->uuid : NULL);
    bool works =
        password != NULL && !key_pair_is_key(password) && wants_trials(change) && !change->database.is_pooled &&
        database_try_password(&change->database, username_of(change), password, &(struct err){0}) == PASSWORD_RIGHT;
    change->attempt.skips_trials |= !works && change->attempt.is_new_wrong;
    return works;
}

/*
 * Decides whether clients get a new password that could not be verified. The old one is not known to work, so they do,
 * unless the role requires verification and has a second user whose password they can keep using.
 */
static bool allows_unverified(struct request *req, void *arg)
{
    struct static_change *change = arg;
    if (switches_user(change) && must_verify(change->role))
        return false;
    if (!json_flag(change->role, "is_unverified", false) && json_flag(change->role, "verify_password", true))
        log_warn("database", "%sstatic-roles/%s: %s", request_whole_path(req, req->mount->path), change->name,
                 err_text(&req->err));
    change->attempt.is_unverified = true;
    change->attempt.why_unverified = req->err;
    return true;
}

/* ---- Rotating ---- */

/*
 * Runs the rotation. A new private key is never discarded on the basis of a trial login, because Coffer cannot log in
 * with keys. It stays staged until the database accepts a key, unless a plugin refuses a new role, which is then
 * removed.
 */
static int run_steps(struct request *req, struct static_change *change)
{
    static const struct rotation_steps of_key = {
        .stage = stage_password, .apply = apply_password, .try_new = try_new, .activate = activate_password};
    static const struct rotation_steps of_password = {stage_password,    apply_password, try_new,
                                                      activate_password, old_works,      discard_password,
                                                      allows_unverified, is_unchanged};
    int rc = rotation_run(req, key_pair_is_key(change->attempt.password) ? &of_key : &of_password, change);
    if (rc == OK)
        return OK;
    /* A plugin does not say why it refuses. For a new role, the usual reason is that there is no such user. */
    bool is_void = change->is_new && change->attempt.is_refused && database_is_plugin(change->config);
    const struct err cause = req->err;
    (void)!rotation_transact(req, is_void ? discard_password : show_staged, change);
    req->err = cause;
    if (is_void || change->is_gone || !database_static_is_unfinished(change->role))
        return rc;
    return fail(req, rc, "%.400s. The server retries this rotation by itself", err_text(&cause));
}

static int choose_password(struct request *req, struct static_change *change)
{
    struct buf password = BUF_INIT;
    int rc = database_make_secret(req, change->config, change->role, &password);
    change->attempt.password = arena_strdup(&req->arena, buf_str(&password));
    buf_close(&password);
    return rc;
}

/*
 * Resumes a rotation, but skips the statements if the staged password already works. Running MySQL's RETAIN CURRENT
 * PASSWORD a second time would discard the password that applications are using.
 */
static int run_steps_unless_applied(struct request *req, struct static_change *change)
{
    const struct sql_driver *sql = change->database.sql;
    struct err err = {0};
    if (sql != NULL && sql->check_none_pending != NULL &&
        sql->check_none_pending(change->database.connection, &err) != OK)
        return fail(req, ERR_UPSTREAM, "%s", err_text(&err));
    if (!key_pair_is_key(change->attempt.password) && try_new(req, change) == OK)
        return rotation_transact(req, activate_password, change);
    int rc = connect_anew(req, change);
    return rc == OK ? run_steps(req, change) : rc;
}

/*
 * Trial logins resume when the role is written, or when the user name can reach only one account. That is always so in
 * a database whose accounts have no hosts.
 */
static bool still_skips_trials(const struct static_change *change)
{
    const struct sql_driver *sql = change->database.sql;
    if (!json_flag(change->role, "skips_trials", false))
        return false;
    return sql == NULL || (sql->has_hosts && !sql->has_one_account(change->database.connection, username_of(change)));
}

/* Connects before staging, so that an unreachable database leaves no unfinished rotation. */
static int attempt_rotation(struct request *req, struct static_change *change, bool resumes)
{
    const char *staged = json_str(change->role, "next_password", NULL);
    change->attempt = (struct static_attempt){.password = staged, .displaced = staged, .is_resumed = resumes};
    int rc = resumes ? OK : choose_password(req, change);
    if (rc != OK || (rc = connect_anew(req, change)) != OK)
        return rc;
    change->attempt.skips_trials = still_skips_trials(change);
    return resumes && statements_contain(json_list_at(change->role, "rotation_statements"), "RETAIN", &req->arena)
               ? run_steps_unless_applied(req, change)
               : run_steps(req, change);
}

static bool is_alternate_next(const json_t *role)
{
    return database_static_is_unfinished(role)
               ? json_flag(role, "next_is_alternate", false)
               : database_static_has_two_users(role) && !json_flag(role, "uses_alternate", false);
}

/*
 * An unfinished rotation is resumed with its staged password, because the interrupted statement may still take effect.
 * A second rotation, with a fresh password, follows in two cases: the database refuses to set the same password twice,
 * or a client asked for this rotation and clients could already read the staged password.
 */
int static_change_rotate(struct request *req, void *arg)
{
    struct static_change *change = arg;
    change->is_alternate = !change->is_new && is_alternate_next(change->role);
    if (!database_static_is_unfinished(change->role))
        return attempt_rotation(req, change, false);
    bool wants_unseen = !req->is_internal && json_flag(change->role, "next_is_shown", false);
    int rc = attempt_rotation(req, change, true);
    return (rc == OK ? wants_unseen : change->attempt.is_refused) ? attempt_rotation(req, change, false) : rc;
}

int static_change_repair(struct request *req, void *arg)
{
    struct static_change *change = arg;
    change->is_alternate = is_alternate_next(change->role);
    if (switches_user(change))
        return OK;
    int rc = connect_anew(req, change);
    if (rc != OK)
        return rc;
    change->attempt.skips_trials = still_skips_trials(change);
    return old_works(req, change) ? OK : static_change_rotate(req, change);
}

int static_change_check_verified(struct request *req, const struct static_change *change)
{
    const struct err *why = &change->attempt.why_unverified;
    if (why->code == OK || !must_verify(change->role))
        return OK;
    return fail(req, why->code,
                "%.300s. The database has accepted it, so static-creds returns it. Set verify_password=false if this "
                "user cannot log in from the server",
                err_text(why));
}

/* ---- Adopting ---- */

static int insert_adopted(struct request *req, void *arg)
{
    struct static_change *change = arg;
    if (change->attempt.password != NULL)
        set_current(req, change);
    return event_if_ok(req, static_change_insert(req, change), "database/static-role-create", "static-roles/",
                       change->name);
}

int static_change_adopt(struct request *req, void *arg)
{
    struct static_change *change = arg;
    const char *given = field_str(req, "password", "");
    int rc = OK;
    change->attempt.password = given[0] != '\0' ? given : NULL;
    change->attempt.is_unverified = !json_flag(change->role, "verify_password", true);
    if (given[0] != '\0' && !change->attempt.is_unverified && (rc = connect_anew(req, change)) == OK)
        rc = try_new(req, change);
    return rc == OK ? rotation_transact(req, insert_adopted, change) : rc;
}
