/* SPDX-License-Identifier: Apache-2.0 */
/*
 * builtin_revoke.c — revocation by the built-in drivers.
 *
 *     lock out → remove, by the role's statements or the driver's → settle what is left → confirm at the primary
 *
 * What is left is read from the database, whatever the statements say.
 */
#include <string.h>

#include "core/engine/lease.h"
#include "core/engine/request.h"
#include "secrets/database/database_private.h"

/* A role may let its logins outlive their lease, and a lock-out before its statements would overrule that. */
static bool may_keep_login(struct request *req, const json_t *statements)
{
    const char *text = statements_normalize(statements, &req->arena);
    return !statements_are_blank(statements) && !statements_contain(statements, "DROP ROLE") &&
           !statements_contain(statements, "DROP USER") && strstr(text, ";droprole") == NULL &&
           strstr(text, ";dropuser") == NULL;
}

typedef int account_step(struct database *database, const struct sql_user *account, struct err *err);

/* One account's failure does not spare the others. ERR_NOTFOUND: none of them exists. */
static int each_account(struct database *database, const struct leased_user *user, account_step *step, struct err *err)
{
    int result = ERR_NOTFOUND;
    for (size_t i = 0; i < json_array_size(user->accounts) && result != ERR_TIMEOUT; i++) {
        struct sql_user account = accounts_get(user->accounts, i);
        struct err why = {0};
        account.owner = user->owner;
        int rc = step(database, &account, &why);
        if (rc != OK && rc != ERR_NOTFOUND)
            result = err_set(err, rc, "%s", err_text(&why));
        else if (result == ERR_NOTFOUND)
            result = rc;
    }
    return result;
}

static int lock_out(struct database *database, const struct sql_user *account, struct err *err)
{
    return database->sql->lock_out(database->connection, account, err);
}

/* ---- What is left ---- */

/* A retry cannot make up for a missing privilege, so the lease ends all the same. */
static int warn_if_denied(struct database *database, int rc, const char *effect, const struct err *err)
{
    if (rc == ERR_DENIED)
        lease_warn(database->req, 0, "%s: %s", effect, err_text(err));
    return rc == ERR_DENIED ? OK : rc;
}

static int end_sessions(struct database *database, const struct sql_user *account, struct err *err)
{
    int rc = database->sql->end_sessions(database->connection, account, err);
    return warn_if_denied(database, rc, "open sessions may go on until they disconnect", err);
}

static int keep(struct database *database, const struct sql_user *account, struct err *err)
{
    int rc = database->sql->keep_user != NULL ? database->sql->keep_user(database->connection, account, err) : OK;
    return warn_if_denied(database, rc, "Coffer's login cannot grant privileges on what a revoked user owns", err);
}

static int settle(struct database *database, const struct sql_user *account, struct err *err)
{
    enum sql_user_state state;
    int rc = database->sql->inspect_user(database->connection, account, &state, err);
    if (rc == OK && state >= SQL_USER_LOCKED)
        rc = keep(database, account, err);
    if (rc != OK || state == SQL_USER_ABSENT || state == SQL_USER_LOCKED)
        return rc == OK ? end_sessions(database, account, err) : rc;
    lease_warn(database->req, 0,
               "the user %s %s after the role's revocation_statements, and may work until you drop it, as may its "
               "open sessions",
               account->name, state == SQL_USER_EXISTS ? "still exists" : "cannot be looked up");
    return OK;
}

/* ---- Removing ---- */

static int drop(struct database *database, const struct sql_user *account, struct err *err)
{
    int dropped = database->sql->drop_user(database->connection, account, err);
    const char *warning = dropped == ERR_EXISTS ? err_text(err) : database->sql->last_warning(database->connection);
    if (warning[0] != '\0')
        lease_warn(database->req, 0, "%s", warning);
    if (dropped == ERR_EXISTS)
        database->why_kept = arena_strdup(&database->req->arena, warning);
    if (dropped != OK && dropped != ERR_NOTFOUND)
        return dropped == ERR_EXISTS ? keep(database, account, err) : dropped;
    int rc = end_sessions(database, account, err);
    return rc == OK ? dropped : rc;
}

/* For statements that have failed while no account exists: they need not tolerate that the user is gone. */
static bool was_dropped_before(struct database *database, const struct leased_user *user, const struct err *err)
{
    enum sql_failure failure = database->sql->last_failure(database->connection, user->name);
    if (accounts_are_known(user->accounts) || failure == SQL_NO_SUCH_USER)
        return true;
    if (failure != SQL_RAISED || accounts_were_missing(user->accounts))
        return false;
    lease_warn(database->req, 0, "the user %s was not found, and counts as revoked. The revocation_statements said: %s",
               user->name, err_text(err));
    return true;
}

/* They run even if no account is found: the login may be a row in a table. */
static int run_statements(struct database *database, const struct leased_user *user, struct err *err)
{
    enum sql_user_state before;
    int rc = accounts_state(database, user->accounts, &before, err);
    if (rc != OK)
        return rc;
    json_t *statements =
        json_pack("[s*]", may_keep_login(database->req, user->statements) ? NULL : database->sql->limit_lock_wait);
    json_array_extend(statements, (json_t *)user->statements);
    const struct sql_user first = accounts_get(user->accounts, 0);
    rc = statements_run_to_revoke(database, statements, user->name, &first, err);
    json_decref(statements);
    if (rc == ERR_UPSTREAM && before == SQL_USER_ABSENT && was_dropped_before(database, user, err))
        rc = OK;
    return rc == OK ? each_account(database, user, settle, err) : rc;
}

/* Until a retry succeeds, the user must neither work nor hold up other roles. */
static int contain(struct database *database, const struct sql_user *account, struct err *err)
{
    int rc = lock_out(database, account, err);
    return rc == OK ? keep(database, account, err) : rc;
}

/* ERR_NOTFOUND: the driver found no account to drop. */
static int remove_user(struct database *database, const struct leased_user *user, struct err *err)
{
    int rc = database_lock(database, err);
    if (rc != OK)
        return rc;
    rc = statements_are_blank(user->statements) ? each_account(database, user, drop, err)
                                                : run_statements(database, user, err);
    if (rc == ERR_UPSTREAM || rc == ERR_DENIED)
        (void)each_account(database, user, contain, NULL);
    if (rc != OK && rc != ERR_NOTFOUND)
        return rc;
    int confirmed = database->sql->check_primary(database->connection, err); /* there may have been a switchover */
    return confirmed == OK ? rc : confirmed;
}

int builtin_drop_user(struct database *database, const struct leased_user *user, struct err *err)
{
    int rc = remove_user(database, user, err);
    return rc == ERR_NOTFOUND ? OK : rc;
}

/* Without a lock-out, the removal cannot wait for the second stage. It may have the privileges that this one lacks. */
int builtin_lock_out(struct database *database, const struct leased_user *user, struct err *err)
{
    int rc =
        may_keep_login(database->req, user->statements) ? ERR_UNSUPPORTED : each_account(database, user, lock_out, err);
    if (rc == OK)
        lease_needs_cleanup(database->req);
    else if (rc != ERR_TIMEOUT)
        rc = remove_user(database, user, err);
    if (rc == ERR_NOTFOUND && !accounts_are_known(user->accounts))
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
    int rc = each_account(database, &user, lock_out, err);
    if (rc != ERR_TIMEOUT)
        rc = builtin_drop_user(database, &user, err);
    return rc == OK && database->why_kept != NULL ? err_set(err, ERR_EXISTS, "%s", database->why_kept) : rc;
}
