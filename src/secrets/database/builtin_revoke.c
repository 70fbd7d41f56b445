/* SPDX-License-Identifier: Apache-2.0 */
/*
 * builtin_revoke.c — revocation by the built-in drivers.
 *
 *     lock → end sessions → remove (role's statements or driver's) → handle what remains → confirm at the primary
 *
 * If the server refuses a step, the next step still runs. The database is then queried for what remains.
 */
#include <string.h>

#include "core/engine/lease.h"
#include "core/engine/request.h"
#include "secrets/database/database_private.h"

/*
 * True if the role has revocation statements that drop no user, and so may deliberately leave the login working. Such a
 * user must not be locked before the statements run.
 */
static bool may_keep_login(struct request *req, const json_t *statements)
{
    const char *text = statements_normalize(statements, &req->arena);
    return !statements_are_blank(statements) && !statements_contain(statements, "DROP ROLE", &req->arena) &&
           !statements_contain(statements, "DROP USER", &req->arena) && strstr(text, ";droprole") == NULL &&
           strstr(text, ";dropuser") == NULL;
}

typedef int account_step(struct database *database, const struct sql_user *account, struct err *err);

/* Runs the step for all accounts, even if it fails for some. Returns ERR_NOTFOUND if none of them exists. */
static int each_account(struct database *database, const struct leased_user *user, account_step *step, struct err *err)
{
    int result = ERR_NOTFOUND;
    for (size_t i = 0; i < json_array_size(user->accounts) && result != ERR_TIMEOUT; i++) {
        struct sql_user account = accounts_get(user->accounts, i);
        struct err why = {0};
        account.owner = user->owner;
        account.keeps_sessions = user->keeps_sessions;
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
        lease_warn(database->req, 0, "%s", err_text(err));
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

static int lock_out(struct database *database, const struct sql_user *account, struct err *err)
{
    int locked = database->sql->lock_user(database->connection, account, err);
    if (locked != OK && locked != ERR_TIMEOUT)
        (void)end_sessions(database, account, &(struct err){0});
    return locked == OK ? end_sessions(database, account, err) : locked;
}

/*
 * On a replica, locks the user out and fails. The primary may have the user too, so the revocation is retried until it
 * reaches the primary.
 */
static int check_primary(struct database *database, const struct leased_user *user, struct err *err)
{
    int rc = builtin_check_mode(database, user->was_read_only ? SQL_READ_ONLY_BY_DEFAULT : SQL_PRIMARY, err);
    struct err why = {0};
    if (rc != OK && each_account(database, user, lock_out, &why) == ERR_DENIED)
        return err_wrap(err, "it is not locked out completely (%s)", err_text(&why));
    return rc;
}

/* ---- Accounts and sessions that remain ---- */

/* Turns a refusal into a warning: a retry would be refused too, so the lease ends anyway. */
static int warn_if_refused(struct database *database, int rc, const char *effect, const struct err *err)
{
    if (rc != ERR_DENIED && (rc != ERR_UPSTREAM || database->sql->last_failure(database->connection, "") == SQL_BUSY))
        return rc;
    lease_warn(database->req, 0, "%s: %s", effect, err_text(err));
    return OK;
}

static int settle_sessions(struct database *database, const struct sql_user *account, struct err *err)
{
    return warn_if_refused(database, end_sessions(database, account, err),
                           "open sessions may go on until they disconnect", err);
}

static int keep_account(struct database *database, const struct sql_user *account, struct err *err)
{
    int rc = database->sql->keep_user != NULL ? database->sql->keep_user(database->connection, account, err) : OK;
    return warn_if_refused(database, rc, "Coffer's login cannot grant privileges on what a revoked user owns", err);
}

static int settle_account(struct database *database, const struct sql_user *account, struct err *err)
{
    enum sql_user_state state;
    int rc = database->sql->inspect_user(database->connection, account, &state, err);
    /* Lock again: an earlier attempt may have locked it only on this server. */
    if (rc == OK && state == SQL_USER_LOCKED)
        (void)database->sql->lock_user(database->connection, account, &(struct err){0});
    if (rc == OK && state >= SQL_USER_LOCKED)
        rc = keep_account(database, account, err);
    if (rc != OK || state == SQL_USER_ABSENT || state == SQL_USER_LOCKED)
        return rc == OK ? settle_sessions(database, account, err) : rc;
    lease_warn(database->req, 0,
               "the user %s %s after the role's revocation_statements, and may work until you drop it, as may its "
               "open sessions",
               account->name, state == SQL_USER_EXISTS ? "still exists" : "cannot be looked up");
    return OK;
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
    if (dropped == OK && database->sql->last_warning(database->connection)[0] != '\0')
        lease_warn(database->req, 0, "%s", database->sql->last_warning(database->connection));
    if (dropped == ERR_EXISTS) {
        database->why_kept = arena_strdup(&database->req->arena, err_text(err));
        lease_warn(database->req, 0, "%s", database->why_kept);
        dropped = keep_account(database, &account, err);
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
    lease_warn(database->req, 0, "the user %s was not found, and counts as revoked. The revocation_statements said: %s",
               user->name, err_text(err));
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
        lease_warn(database->req, 0, "a user was not found, so its login may outlive the revocation_statements");
    if (rc == ERR_UPSTREAM && before == SQL_USER_ABSENT && was_dropped_before(database, user, err))
        rc = OK;
    return rc == OK ? each_account(database, user, settle_account, err) : rc;
}

/* Locks the user out after a failed removal, so that it can neither log in nor block other roles until the retry. */
static int lock_out_until_retry(struct database *database, const struct sql_user *account, struct err *err)
{
    int rc = lock_out(database, account, err);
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

/*
 * The first stage of a revocation: locks the user out, and sets *ret_needs_drop so that the second stage drops it. If
 * the lock-out is skipped or refused, removes the user right away, which may need fewer privileges.
 */
int builtin_lock_out(struct database *database, const struct leased_user *user, bool *ret_needs_drop, struct err *err)
{
    int rc = check_primary(database, user, err);
    if (rc != OK)
        return rc;
    rc =
        may_keep_login(database->req, user->statements) ? ERR_UNSUPPORTED : each_account(database, user, lock_out, err);
    *ret_needs_drop = rc == OK;
    if (rc != OK && rc != ERR_TIMEOUT && rc != ERR_UNAVAILABLE)
        rc = remove_user(database, user, err);
    if (rc == ERR_NOTFOUND && !accounts_prove_absence(user->accounts))
        lease_warn(database->req, 0,
                   "the user %s was not found. If the role creates a login of another name, host or kind, that works "
                   "until you remove it: set revocation_statements",
                   user->name);
    return rc == ERR_NOTFOUND ? OK : rc;
}

int builtin_drop_orphan(struct database *database, const char *name, const char *owner, struct err *err)
{
    const struct leased_user user = {.name = name, .accounts = accounts_find(database, NULL, name), .owner = owner};
    database->why_kept = NULL;
    database->doubts = NULL;
    int rc = each_account(database, &user, lock_out, err);
    if (rc != ERR_TIMEOUT)
        rc = builtin_drop_user(database, &user, err);
    doubts_give_up(database->req, database->doubts);
    return rc == OK && database->why_kept != NULL ? err_set(err, ERR_EXISTS, "%s", database->why_kept) : rc;
}
