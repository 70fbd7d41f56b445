/* SPDX-License-Identifier: Apache-2.0 */
/*
 * builtin_revoke.c — revocation by the built-in drivers.
 *
 *     lock → end sessions → remove (role's statements or driver's) → handle what remains → confirm at the primary
 *
 * If the server refuses a step, the next step still runs. The database is then queried for what remains, and what may
 * still work is noted as a survivor (survivors.c).
 */
#include <string.h>

#include "base/log.h"
#include "core/engine/request.h"
#include "secrets/database/database_private.h"

/*
 * True if the role has revocation statements that drop no user. Such a role may lend privileges to an account that
 * existed before the lease, which must keep its login.
 */
static bool may_keep_login(struct request *req, const json_t *statements)
{
    const char *text = statements_normalize(statements, &req->arena);
    return !statements_are_blank(statements) && !statements_contain(statements, "DROP ROLE", &req->arena) &&
           !statements_contain(statements, "DROP USER", &req->arena) && strstr(text, ";droprole") == NULL &&
           strstr(text, ";dropuser") == NULL;
}

static void log_leftover(const struct database *database, const char *text)
{
    log_warn("database", "%sconfig/%s: %s", request_whole_path(database->req, database->req->mount->path),
             database->name, text);
}

/* Whether a retry would be refused too. */
static bool is_refusal(const struct database *database, int rc)
{
    return rc == ERR_DENIED ||
           (rc == ERR_UPSTREAM && database->sql->last_failure(database->connection, "") != SQL_BUSY);
}

typedef int account_step(struct database *database, const struct sql_user *account, struct err *err);

/* Runs the step for all accounts, even if it fails for some. Returns ERR_NOTFOUND if none of them exists. */
static int each_account(struct database *database, const struct leased_user *user, account_step *step, struct err *err)
{
    int result = ERR_NOTFOUND;
    for (size_t i = 0; i < json_array_size(user->accounts) && result != ERR_TIMEOUT; i++) {
        struct sql_user account = accounts_get(user->accounts, i);
        struct err why = {0};
        account.role = user->role;
        account.keeps_sessions = user->keeps_sessions;
        account.may_lock = account.is_new || !may_keep_login(database->req, user->statements);
        account.is_expected &= !user->may_be_elsewhere;
        account.is_at_replica = builtin_check_mode(database, SQL_READ_ONLY_BY_DEFAULT, NULL) != OK;
        int rc = step(database, &account, &why);
        if (rc != OK && rc != ERR_NOTFOUND)
            result = err_set(err, rc, "%s", err_text(&why));
        else if (result == ERR_NOTFOUND)
            result = rc;
    }
    return result;
}

/* The doubts of the last look at a user's sessions replace earlier ones. */
static int end_sessions(struct database *database, const struct sql_user *account, struct err *err)
{
    if (account->keeps_sessions)
        return OK;
    json_t *doubts = json_object();
    int rc = database->sql->end_sessions(database->connection, account, doubts, err);
    if (rc == ERR_EXISTS)
        log_leftover(database, err_text(err));
    doubts_note(database, account->name, doubts);
    return rc == ERR_EXISTS ? OK : rc;
}

int builtin_recheck_sessions(struct database *database, const json_t *doubts, int64_t doubted_s, struct err *err)
{
    const char *name;
    json_t *ids;
    json_object_foreach((json_t *)doubts, name, ids) {
        const struct sql_user user = {.name = name, .was_locked_out = true, .doubts = ids, .doubted_s = doubted_s};
        int rc = end_sessions(database, &user, err);
        if (rc != OK)
            return rc;
    }
    return OK;
}

/*
 * Ends the account's sessions here and at other nodes, as the user itself if Coffer's login is refused. For is_locked,
 * see nodes_end_sessions().
 */
static int end_all_sessions(struct database *database, const struct sql_user *account, bool is_locked, struct err *err)
{
    int rc = end_sessions(database, account, err);
    bool is_refused = is_refusal(database, rc);
    if (account->keeps_sessions || rc == ERR_TIMEOUT)
        return rc;
    const char *refusal = is_refused ? arena_strdup(&database->req->arena, err_text(err)) : NULL;
    int visited = nodes_end_sessions(database, account, is_locked, refusal, err);
    return visited != OK || is_refused ? visited : rc;
}

static int lock_account(struct database *database, const struct sql_user *account, struct err *err)
{
    if (!account->may_lock)
        return err_set(err, ERR_UNSUPPORTED, "it may have existed before its lease, so Coffer does not lock it");
    int locked = database->sql->lock_user(database->connection, account, err);
    if (locked != OK && locked != ERR_TIMEOUT)
        (void)end_sessions(database, account, &(struct err){0});
    return locked;
}

static int lock_out_here(struct database *database, const struct sql_user *account, struct err *err)
{
    int locked = lock_account(database, account, err);
    return locked == OK ? end_sessions(database, account, err) : locked;
}

static int lock_out(struct database *database, const struct sql_user *account, struct err *err)
{
    int locked = lock_account(database, account, err);
    return locked == OK ? end_all_sessions(database, account, true, err) : locked;
}

/*
 * On a replica, locks the user out and fails. The primary may have the user too, so the revocation is retried until it
 * reaches the primary.
 */
static int check_primary(struct database *database, const struct leased_user *user, struct err *err)
{
    int rc = builtin_check_mode(database, user->was_read_only ? SQL_READ_ONLY_BY_DEFAULT : SQL_PRIMARY, err);
    struct err why = {0};
    if (rc != OK && each_account(database, user, lock_out_here, &why) == ERR_DENIED)
        return err_wrap(err, "it is not locked out completely (%s)", err_text(&why));
    return rc;
}

/* ---- Accounts and sessions that remain ---- */

/* Ends the sessions of an account that was dropped, or never existed. */
static int settle_sessions(struct database *database, const struct sql_user *account, struct err *err)
{
    return end_all_sessions(database, account, false, err);
}

static int keep_account(struct database *database, const struct sql_user *account, struct err *err)
{
    int rc = database->sql->keep_user != NULL ? database->sql->keep_user(database->connection, account, err) : OK;
    if (!is_refusal(database, rc))
        return rc;
    log_leftover(database, arena_join(&database->req->arena,
                                      "Coffer's login cannot grant privileges on what a revoked user owns: ",
                                      err_text(err), NULL));
    return OK;
}

/*
 * Takes away the account's privileges, so that its sessions on unknown replicas lose their access too. A refusal is no
 * failure, since the lock still holds.
 */
static int strip_account(struct database *database, const struct sql_user *account, struct err *err)
{
    if (database->sql->strip_user == NULL || account->keeps_sessions || !account->may_lock)
        return OK;
    int rc = database->sql->strip_user(database->connection, account, err);
    return is_refusal(database, rc) ? OK : rc;
}

static void note_login(struct database *database, const char *username, const char *why, const char *remedy)
{
    struct arena *arena = &database->req->arena;
    survivors_note(database, "",
                   &(struct survivor){arena_printf(arena, "the login of %s", username), why, remedy, CHECK_REVOCATION});
}

/* An account that is locked already is locked again: an earlier attempt may have locked it only on this server. */
static int settle_remaining(struct database *database, const struct sql_user *account, enum sql_user_state state,
                            struct err *err)
{
    struct err why = {0};
    int locked = lock_account(database, account, &why);
    if (locked == ERR_NOTFOUND)
        return settle_sessions(database, account, err);
    if (locked == ERR_TIMEOUT || locked == ERR_UNAVAILABLE)
        return err_set(err, locked, "%s", err_text(&why));
    int rc = state >= SQL_USER_LOCKED ? keep_account(database, account, err) : OK;
    if (rc == OK && locked != OK && state != SQL_USER_LOCKED) {
        note_login(database, account->name,
                   arena_printf(&database->req->arena, "the user %s after the role's revocation_statements: %s",
                                state == SQL_USER_EXISTS ? "still exists" : "cannot be looked up", err_text(&why)),
                   "Drop or lock the user, and revoke the lease again.");
        return OK;
    }
    if (rc == OK)
        rc = end_all_sessions(database, account, locked == OK, err);
    return rc == OK ? strip_account(database, account, err) : rc;
}

static int settle_account(struct database *database, const struct sql_user *account, struct err *err)
{
    enum sql_user_state state;
    int rc = database->sql->inspect_user(database->connection, account, &state, err);
    if (rc != OK)
        return rc;
    return state == SQL_USER_ABSENT ? settle_sessions(database, account, err)
                                    : settle_remaining(database, account, state, err);
}

/* ---- Removing ---- */

/*
 * Locks the user again, since a replica that missed the lock may have been promoted. A user that cannot be locked must
 * be dropped, or the revocation fails.
 */
static int lock_and_drop(struct database *database, const struct sql_user *account, struct err *err)
{
    struct err why = {0};
    int locked = database->sql->lock_user(database->connection, account, &why);
    if (locked != ERR_NOTFOUND && locked != ERR_TIMEOUT && locked != ERR_UNAVAILABLE) {
        int dropped = database->sql->drop_user(database->connection, account, err);
        if (locked == OK || dropped == OK || dropped == ERR_NOTFOUND)
            return dropped;
    }
    return err_set(err, locked, "%s", err_text(&why));
}

static int drop_account(struct database *database, const struct sql_user *given, struct err *err)
{
    struct sql_user account = *given;
    account.was_locked_out = true;
    int dropped = lock_and_drop(database, &account, err);
    account.is_expected |= dropped == OK;
    if (dropped == OK && database->sql->last_warning(database->connection)[0] != '\0')
        log_leftover(database, database->sql->last_warning(database->connection));
    if (dropped == ERR_EXISTS) {
        database->why_kept = arena_strdup(&database->req->arena, err_text(err));
        log_leftover(database, database->why_kept);
        if ((dropped = keep_account(database, &account, err)) == OK)
            dropped = strip_account(database, &account, err);
    }
    int rc = dropped == OK || dropped == ERR_NOTFOUND ? settle_sessions(database, &account, err) : OK;
    return rc == OK ? dropped : rc;
}

/*
 * Call it when the revocation statements failed and no account existed beforehand. Returns true if the user counts as
 * already dropped, so that the statements need not tolerate a missing user.
 */
static bool was_dropped_before(struct database *database, const struct leased_user *user, const struct err *err)
{
    enum sql_failure failure = database->sql->last_failure(database->connection, user->name);
    if (failure == SQL_READ_ONLY || accounts_prove_absence(user->accounts))
        return failure != SQL_READ_ONLY;
    bool is_likely =
        !accounts_were_missing(user->accounts) && (failure == SQL_RAISED || accounts_are_named(user->accounts));
    if (failure != SQL_NO_SUCH_USER && !is_likely)
        return false;
    log_leftover(database,
                 arena_printf(&database->req->arena,
                              "the user %s was not found, and counts as revoked. The revocation_statements said: %s",
                              user->name, err_text(err)));
    return true;
}

/* The statements run even if no account is found, because the login may be a row in a table. */
static int run_statements(struct database *database, const struct leased_user *user, struct err *err)
{
    enum sql_user_state before;
    int rc = accounts_state(database, user->accounts, true, &before, err);
    if (rc != OK)
        return rc;
    json_t *statements =
        json_pack("[s*]", may_keep_login(database->req, user->statements) ? NULL : database->sql->limit_lock_wait);
    json_array_extend(statements, (json_t *)user->statements);
    const struct sql_user first = accounts_get(user->accounts, 0);
    rc = statements_run_to_revoke(database, statements, user->name, &first, err);
    json_decref(statements);
    if (rc == OK && before == SQL_USER_ABSENT && !accounts_prove_absence(user->accounts))
        log_leftover(database, "a user was not found, so Coffer cannot check what the revocation_statements have done");
    if (rc == ERR_UPSTREAM && before == SQL_USER_ABSENT && was_dropped_before(database, user, err))
        rc = OK;
    return rc == OK ? each_account(database, user, settle_account, err) : rc;
}

/* Locks the user out after a failed removal, so that it can neither log in nor block other roles until the retry. */
static int lock_out_until_retry(struct database *database, const struct sql_user *account, struct err *err)
{
    int rc = lock_out_here(database, account, err);
    return rc == ERR_NOTFOUND || rc == ERR_TIMEOUT ? rc : keep_account(database, account, err);
}

/* Returns ERR_NOTFOUND if the driver found no account to drop. */
static int remove_user(struct database *database, const struct leased_user *user, struct err *err)
{
    int rc = database_lock(database, err);
    if (rc != OK)
        return rc;
    rc = statements_are_blank(user->statements) ? each_account(database, user, drop_account, err)
                                                : run_statements(database, user, err);
    if (rc == ERR_UPSTREAM || rc == ERR_DENIED)
        (void)each_account(database, user, lock_out_until_retry, NULL);
    if (rc != OK && rc != ERR_NOTFOUND)
        return rc;
    int confirmed = builtin_find_mode(database, err); /* there may have been a switchover */
    return confirmed == OK && (confirmed = check_primary(database, user, err)) == OK ? rc : confirmed;
}

int builtin_drop_user(struct database *database, const struct leased_user *user, struct err *err)
{
    int rc = check_primary(database, user, err);
    if (rc == OK)
        rc = remove_user(database, user, err);
    return rc == ERR_NOTFOUND ? OK : rc;
}

/* Only a user that was not found right after its creation either is known to have a login that Coffer cannot see. */
static void report_missing(struct database *database, const struct leased_user *user)
{
    if (accounts_were_missing(user->accounts))
        note_login(database, user->name,
                   "the user was not found, so the role creates a login of another name, host or kind",
                   "Set revocation_statements in the role, and revoke the lease again.");
    else if (!accounts_prove_absence(user->accounts))
        log_leftover(database, arena_printf(&database->req->arena, "the user %s was not found, and counts as revoked",
                                            user->name));
}

/*
 * The first stage of a revocation: locks the user out, and sets *ret_needs_drop so that the second stage drops it. If
 * the lock-out is skipped, refused or incomplete, removes the user right away, which may need fewer privileges. It also
 * does so if Coffer's login may not end sessions, since the second stage could not tell that they have ended.
 */
int builtin_lock_out(struct database *database, const struct leased_user *user, bool *ret_needs_drop, struct err *err)
{
    int rc = check_primary(database, user, err);
    if (rc != OK)
        return rc;
    database->is_locking_out = true;
    rc = each_account(database, user, lock_out, err);
    *ret_needs_drop = rc == OK && !database->lacks_kill && json_object_size(database->survivors) == 0;
    if (!*ret_needs_drop && rc != ERR_TIMEOUT && rc != ERR_UNAVAILABLE)
        rc = remove_user(database, user, err);
    if (rc == ERR_NOTFOUND)
        report_missing(database, user);
    return rc == ERR_NOTFOUND ? OK : rc;
}

int builtin_check_revoked(struct database *database, const struct leased_user *user, struct err *err)
{
    enum sql_user_state state;
    int rc = accounts_state(database, user->accounts, true, &state, err);
    if (rc != OK)
        return rc;
    bool is_gone =
        state == SQL_USER_ABSENT && (accounts_are_named(user->accounts) || accounts_prove_absence(user->accounts));
    bool is_locked_replica = state == SQL_USER_LOCKED && builtin_check_mode(database, SQL_PRIMARY, NULL) != OK;
    return is_gone || is_locked_replica ? each_account(database, user, settle_sessions, err) : ERR_EXISTS;
}

int builtin_drop_orphan(struct database *database, const char *name, const json_t *role, struct err *err)
{
    const struct leased_user user = {.name = name, .accounts = accounts_find(database, NULL, name), .role = role};
    json_object_set_new(json_array_get(user.accounts, 0), "is_new", json_true()); /* an earlier lease created it */
    database->why_kept = NULL;
    database->doubts = database->survivors = NULL;
    database->is_locking_out = true;
    int rc = each_account(database, &user, lock_out, err);
    if (rc != ERR_TIMEOUT)
        rc = builtin_drop_user(database, &user, err);
    const struct survivor left = survivors_first(database);
    if (left.what != NULL)
        reply_warn(database->req, "%s may still work: %s. %s", left.what, left.why, left.remedy);
    return rc == OK && database->why_kept != NULL ? err_set(err, ERR_EXISTS, "%s", database->why_kept) : rc;
}
