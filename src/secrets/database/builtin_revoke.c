/* SPDX-License-Identifier: Apache-2.0 */
/* builtin_revoke.c — revocation by the built-in drivers: lock out, end the sessions, drop, and report what is left. */
#include <string.h>

#include "core/engine/lease.h"
#include "core/engine/request.h"
#include "secrets/database/database_private.h"

/* Statements that keep the user decide for themselves what it may still do. */
static bool drops_user(struct request *req, const json_t *statements)
{
    const char *text = statements_normalize(statements, &req->arena);
    return statements_are_blank(statements) || statements_contain(statements, "DROP ROLE") ||
           statements_contain(statements, "DROP USER") || strstr(text, ";droprole") != NULL ||
           strstr(text, ";dropuser") != NULL;
}

static int drop_accounts(struct database *database, const struct leased_user *user, struct err *err)
{
    for (size_t i = 0; i < json_array_size(user->accounts); i++) {
        struct sql_user account = accounts_get(user->accounts, i);
        account.owner = user->owner;
        int rc = database->sql->drop_user(database->connection, &account, err);
        if (rc == ERR_EXISTS)
            lease_warn(database->req, 0, "%s", err_text(err));
        else if (rc != OK)
            return rc;
    }
    return OK;
}

static int check_outcome(struct database *database, const struct leased_user *user, struct err *err)
{
    enum sql_user_state state;
    int rc = accounts_state(database, user->accounts, &state, err);
    if (rc == OK && state == SQL_USER_EXISTS && !statements_contain(user->statements, "ACCOUNT LOCK"))
        lease_warn(database->req, 0,
                   "the user %s still exists after the role's revocation_statements, and may work until you drop it",
                   user->name);
    return rc;
}

/* They run even if no account is found: the login may be a row in a table. They need not tolerate that it is gone. */
static int run_statements(struct database *database, const struct leased_user *user, struct err *err)
{
    enum sql_user_state before;
    int rc = accounts_state(database, user->accounts, &before, err);
    if (rc != OK)
        return rc;
    json_t *statements =
        json_pack("[s*]", drops_user(database->req, user->statements) ? database->sql->limit_lock_wait : NULL);
    json_array_extend(statements, (json_t *)user->statements);
    rc = statements_run(database, statements, &(struct statement_values){user->name, "", 0}, err);
    json_decref(statements);
    if (rc == OK)
        return check_outcome(database, user, err);
    if (rc != ERR_UPSTREAM || before != SQL_USER_ABSENT)
        return rc;
    return accounts_are_known(user->accounts) ||
                   database->sql->last_failure(database->connection, user->name) == SQL_NO_SUCH_USER
               ? OK
               : rc;
}

int builtin_drop_user(struct database *database, const struct leased_user *user, struct err *err)
{
    int rc = database_lock(database, err);
    if (rc != OK)
        return rc;
    return statements_are_blank(user->statements) ? drop_accounts(database, user, err)
                                                  : run_statements(database, user, err);
}

/* One account's failure does not spare the others. ERR_NOTFOUND: none of them exists. */
static int lock_accounts(struct database *database, const json_t *accounts, struct err *err)
{
    int result = ERR_NOTFOUND;
    for (size_t i = 0; i < json_array_size(accounts) && result != ERR_TIMEOUT; i++) {
        const struct sql_user account = accounts_get(accounts, i);
        struct err why = {0};
        int rc = database->sql->lock_out(database->connection, &account, &why);
        if (rc != OK && rc != ERR_NOTFOUND)
            result = err_set(err, rc, "%s", err_text(&why));
        else if (result == ERR_NOTFOUND)
            result = rc;
    }
    return result;
}

/* The role's statements may have privileges that locking out lacks, as through a function. */
static int drop_without_lock_out(struct database *database, const struct leased_user *user, struct err *err)
{
    const struct err why = *err;
    int rc = builtin_drop_user(database, user, err);
    if (rc == OK)
        lease_warn(database->req, 0, "open sessions may go on until they disconnect: %s", err_text(&why));
    return rc;
}

int builtin_lock_out(struct database *database, const struct leased_user *user, struct err *err)
{
    if (!drops_user(database->req, user->statements))
        return builtin_drop_user(database, user, err);
    bool has_statements = !statements_are_blank(user->statements);
    int rc = lock_accounts(database, user->accounts, err);
    if (rc == OK)
        lease_needs_cleanup(database->req);
    if (rc == OK || rc == ERR_TIMEOUT)
        return rc;
    if (rc != ERR_NOTFOUND)
        return has_statements ? drop_without_lock_out(database, user, err) : rc;
    if (has_statements)
        return builtin_drop_user(database, user, err);
    if (!accounts_are_known(user->accounts))
        lease_warn(database->req, 0,
                   "the user %s was not found. If the role creates a login of another name, host or kind, that works "
                   "until you remove it: set revocation_statements",
                   user->name);
    return OK;
}
