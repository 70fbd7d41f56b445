/* SPDX-License-Identifier: Apache-2.0 */
/* mysql_users.c — MariaDB and MySQL: locking users out and dropping them. A user has an account for each host. */
#include <string.h>

#include "base/clock.h"
#include "base/wait.h"
#include "secrets/database/mysql_private.h"

#define SYNTAX_ERROR   1064
#define NO_SUCH_THREAD 1094
#define IS_A_DEFINER   4006
#define DEFINITIONS_FAIL                                                                                               \
    "the events, views, routines and triggers that it is the definer of now fail, and with a trigger so do writes "    \
    "to its table. Give them another DEFINER"

static bool is_mariadb(const struct sql_connection *connection)
{
    return strstr(connection->mysql->server_version, "MariaDB") != NULL;
}

static void add_row(void *rows, const char *value)
{
    json_array_append_new(rows, json_string_nocheck(value != NULL ? value : ""));
}

/* Appends the first value of each row. */
static int select_for(struct sql_connection *connection, const char *text, const char *username, json_t *rows,
                      struct err *err)
{
    struct buf filled = BUF_INIT;
    sql_fill(text, (const struct sql_place[]){{"name", username}, {0}}, sql_put_escaped, &filled);
    int rc = mysql_each_row(connection, buf_str(&filled), add_row, rows, err);
    buf_close(&filled);
    return rc;
}

/* Runs a statement with a value in place of {{it}}. */
static int run_with(struct sql_connection *connection, const char *text, const json_t *value, struct err *err)
{
    struct buf filled = BUF_INIT;
    sql_fill(text, (const struct sql_place[]){{"it", json_string_value(value)}, {0}}, sql_put_as_is, &filled);
    int rc = mysql_run(connection, buf_str(&filled), err);
    buf_close(&filled);
    return rc;
}

/* ---- Accounts ---- */

/* The only index begins with Host. GROUP BY gets a loose index scan, which reads a row per host and not all users. */
#define SELECT_ACCOUNTS(at, name)                                                                                      \
    "SELECT CONCAT(QUOTE(MIN(User)), " at ", QUOTE(Host)) FROM mysql.user WHERE User = " name " GROUP BY Host"
#define PREPARE_ACCOUNTS "PREPARE coffer_accounts FROM '" SELECT_ACCOUNTS("''@''", "?") "'; "
#define EXECUTE_ACCOUNTS "EXECUTE coffer_accounts USING '{{name}}'"

/*
 * MariaDB's mysql.user is a view, and parsing it is most of the query's cost. So a session prepares the query when it
 * runs it a second time. NULL: run it unprepared.
 */
static const char *prepared_listing(struct sql_connection *connection)
{
    enum mysql_listing state = connection->listing;
    if (!is_mariadb(connection) || connection->needs_reset || state == LISTING_UNPREPARABLE)
        return NULL;
    connection->listing = state == LISTING_UNUSED ? LISTING_USED : LISTING_PREPARED;
    if (state == LISTING_USED)
        return PREPARE_ACCOUNTS EXECUTE_ACCOUNTS;
    return state == LISTING_PREPARED ? EXECUTE_ACCOUNTS : NULL;
}

/* An old server, a proxy or max_prepared_stmt_count may refuse the prepared statement. */
static int select_accounts(struct sql_connection *connection, const char *username, json_t *accounts, struct err *err)
{
    const char *prepared = prepared_listing(connection);
    if (prepared != NULL) {
        int rc = select_for(connection, prepared, username, accounts, err);
        if (rc == OK || rc == ERR_TIMEOUT)
            return rc;
        connection->listing = LISTING_UNPREPARABLE;
        json_array_clear(accounts);
    }
    return select_for(connection, SELECT_ACCOUNTS("'@'", "'{{name}}'"), username, accounts, err);
}

/* ERR_DENIED is expected of some logins, and no reason to close the connection. */
static int list_accounts(struct sql_connection *connection, const char *username, json_t *accounts, struct err *err)
{
    bool had_failed = connection->has_failed;
    int rc = select_accounts(connection, username, accounts, err);
    if (rc == OK || rc == ERR_DENIED)
        connection->has_failed = had_failed;
    return rc;
}

int mysql_find_user(struct sql_connection *connection, const char *username, enum sql_user_state *ret_state,
                    struct err *err)
{
    json_t *accounts = json_array();
    int rc = list_accounts(connection, username, accounts, err);
    *ret_state = rc != OK ? SQL_USER_UNKNOWN : json_array_size(accounts) > 0 ? SQL_USER_EXISTS : SQL_USER_ABSENT;
    json_decref(accounts);
    return rc == ERR_DENIED ? OK : rc;
}

static void add_account(json_t *accounts, const struct sql_user *user)
{
    const struct sql_place places[] = {{"name", user->name}, {"host", user->host}, {0}};
    struct buf account = BUF_INIT;
    sql_fill("'{{name}}'@'{{host}}'", places, sql_put_escaped, &account);
    add_row(accounts, buf_str(&account));
    buf_close(&account);
}

/* ERR_NOTFOUND: there is none. */
static int run_for_accounts(struct sql_connection *connection, const char *text, const struct sql_user *user,
                            struct err *err)
{
    json_t *accounts = json_array();
    int rc = list_accounts(connection, user->name, accounts, err);
    bool is_unlisted = rc == ERR_DENIED;
    if (is_unlisted)
        add_account(accounts, user);
    if (rc == OK || is_unlisted)
        rc = json_array_size(accounts) > 0 ? OK : ERR_NOTFOUND;
    for (size_t i = 0; rc == OK && i < json_array_size(accounts); i++)
        rc = run_with(connection, text, json_array_get(accounts, i), err);
    json_decref(accounts);
    return rc == ERR_UPSTREAM && is_unlisted && connection->failure == SQL_NO_SUCH_USER ? ERR_NOTFOUND : rc;
}

/* MariaDB's view mysql.user does not show locks. A login that may not read them learns nothing. */
static int find_lock(struct sql_connection *connection, const char *username, enum sql_user_state *state,
                     struct err *err)
{
    const char *query = is_mariadb(connection)
                            ? "SELECT 1 FROM mysql.global_priv WHERE User = '{{name}}' AND "
                              "NOT JSON_CONTAINS(Priv, '{\"account_locked\": true}')"
                            : "SELECT 1 FROM mysql.user WHERE User = '{{name}}' AND account_locked <> 'Y'";
    json_t *unlocked = json_array();
    int rc = select_for(connection, query, username, unlocked, err);
    if (rc == OK && json_array_size(unlocked) == 0)
        *state = SQL_USER_LOCKED;
    json_decref(unlocked);
    return rc == ERR_TIMEOUT ? rc : OK;
}

/* For a login that may not list accounts: this statement changes nothing, and fails if there is none. */
static int probe_account(struct sql_connection *connection, const struct sql_user *user, enum sql_user_state *state,
                         struct err *err)
{
    int rc = run_for_accounts(connection, "ALTER USER {{it}}", user, err);
    if (rc == OK || rc == ERR_NOTFOUND)
        *state = rc == OK ? SQL_USER_EXISTS : SQL_USER_ABSENT;
    return rc == ERR_TIMEOUT ? rc : OK;
}

int mysql_inspect_user(struct sql_connection *connection, const struct sql_user *user, enum sql_user_state *ret_state,
                       struct err *err)
{
    int rc = mysql_find_user(connection, user->name, ret_state, err);
    if (rc == OK && *ret_state == SQL_USER_EXISTS)
        return find_lock(connection, user->name, ret_state, err);
    return rc == OK && *ret_state == SQL_USER_UNKNOWN ? probe_account(connection, user, ret_state, err) : rc;
}

/* ---- Sessions ---- */

/* Amazon RDS has a procedure in place of the privilege. A session that has just ended by itself is no failure. */
static int kill_session(struct sql_connection *connection, const json_t *id, struct err *err)
{
    int rc = run_with(connection, "KILL {{it}}", id, err);
    bool is_denied = rc == ERR_DENIED;
    if (is_denied)
        rc = run_with(connection, "CALL mysql.rds_kill({{it}})", id, err);
    if (rc == OK || my.mysql_errno(connection->mysql) == NO_SUCH_THREAD)
        return OK;
    return is_denied && rc != ERR_TIMEOUT
               ? err_set(err, ERR_DENIED, "an open session needs CONNECTION ADMIN to be ended")
               : rc;
}

/* ERR_NOTFOUND: there were none. */
static int kill_sessions(struct sql_connection *connection, const char *username, struct err *err)
{
    json_t *ids = json_array();
    int rc =
        select_for(connection, "SELECT id FROM information_schema.processlist WHERE CAST(user AS BINARY) = '{{name}}'",
                   username, ids, err);
    if (rc == OK && json_array_size(ids) == 0)
        rc = ERR_NOTFOUND;
    for (size_t i = 0; rc == OK && i < json_array_size(ids); i++)
        rc = kill_session(connection, json_array_get(ids, i), err);
    json_decref(ids);
    return rc;
}

/*
 * MariaDB's KILL USER is several times cheaper than reading processlist. Returns whether it found no session. A proxy
 * may answer a KILL itself, so only the server's count proves that.
 */
static bool kill_user_finds_none(struct sql_connection *connection, const char *username)
{
    if (!is_mariadb(connection))
        return false;
    json_t *rows = json_array();
    int rc = select_for(connection, "KILL USER '{{name}}'; SELECT ROW_COUNT()", username, rows, NULL);
    const char *count = json_string_value(json_array_get(rows, 0));
    bool is_none = rc == OK && count != NULL && strcmp(count, "0") == 0;
    json_decref(rows);
    return is_none;
}

/* Without PROCESS, processlist silently omits other users' sessions, whereas innodb_trx gives an error. */
int mysql_end_sessions(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    if (connection->sees_sessions && kill_user_finds_none(connection, user->name))
        return OK;
    int64_t until_ms = clock_steady_ms() + SQL_SESSION_END_MS;
    int rc = mysql_run(connection, "SELECT 1 FROM information_schema.innodb_trx LIMIT 1", err);
    connection->sees_sessions = rc == OK;
    if (rc == ERR_DENIED)
        return err_set(err, rc, "open sessions cannot be looked for without PROCESS");
    while ((rc = kill_sessions(connection, user->name, err)) == OK) {
        if (clock_steady_ms() >= until_ms)
            return err_set(err, ERR_UPSTREAM, "a session has not ended yet");
        wait_pause(SQL_SESSION_POLL_MS);
    }
    return rc == ERR_NOTFOUND ? OK : rc;
}

/* ---- Revoking ---- */

/* MySQL before 5.7 and MariaDB before 10.4 cannot lock. Sessions outlive their account. */
static int lock_out(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    int locked = run_for_accounts(connection, "ALTER USER {{it}} ACCOUNT LOCK", user, err);
    if (locked == ERR_UPSTREAM && my.mysql_errno(connection->mysql) == SYNTAX_ERROR)
        locked = run_for_accounts(connection, "DROP USER {{it}}", user, err);
    if (locked != OK && locked != ERR_NOTFOUND)
        return locked;
    int rc = mysql_end_sessions(connection, user, err);
    return rc == OK ? locked : rc;
}

int mysql_lock_out(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    int rc = lock_out(connection, user, err);
    mysql_definers_invalidate();
    return rc;
}

static int keep_definer(const struct sql_user *user, struct err *err)
{
    return err_set(err, ERR_EXISTS,
                   "the user %s is locked out but not dropped: it is the definer of views or stored programs. Give "
                   "them another DEFINER, and then drop it. Events that Coffer's login may not see run on until then",
                   user->name);
}

/* Without access to role_edges: all that Coffer's login can have granted. */
static int list_roles(struct sql_connection *connection, const char *username, json_t *roles, struct err *err)
{
    int rc = select_for(
        connection,
        "SELECT CONCAT(QUOTE(from_user), '@', QUOTE(from_host)) FROM mysql.role_edges WHERE to_user = '{{name}}'",
        username, roles, err);
    if (rc != ERR_DENIED)
        return rc;
    return select_for(connection,
                      "SELECT CONCAT(QUOTE(role_name), '@', QUOTE(role_host)) FROM information_schema.applicable_roles "
                      "WHERE is_grantable = 'YES'",
                      username, roles, err);
}

/* REVOKE ALL leaves roles, and an event runs with those too. */
static int revoke_everything(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    json_t *roles = json_array();
    struct buf text = BUF_INIT;
    buf_puts(&text, "REVOKE ALL PRIVILEGES, GRANT OPTION FROM {{it}}; SET DEFAULT ROLE NONE TO {{it}}");
    int rc = list_roles(connection, user->name, roles, err);
    for (size_t i = 0; i < json_array_size(roles); i++) {
        const char *role = json_string_value(json_array_get(roles, i));
        if (!sql_has_place(role, "it")) /* it would be filled in, and end the quoted name */
            buf_printf(&text, "; REVOKE %s FROM {{it}}", role);
    }
    if (rc == OK)
        rc = run_for_accounts(connection, buf_str(&text), user, err);
    buf_close(&text);
    json_decref(roles);
    return rc;
}

/* MySQL refuses to drop a definer, and names events before other objects, even those that Coffer's login cannot see. */
static int drop_or_revoke(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    int rc = run_for_accounts(connection, "DROP USER {{it}}", user, err);
    if (rc != ERR_UPSTREAM || my.mysql_errno(connection->mysql) != IS_A_DEFINER)
        return rc;
    if (strstr(my.mysql_error(connection->mysql), "definer account in an event") == NULL)
        return keep_definer(user, err);
    rc = revoke_everything(connection, user, err);
    return rc == OK
               ? err_set(err, ERR_EXISTS,
                         "the user %s is locked out but not dropped, and has lost its privileges: " DEFINITIONS_FAIL,
                         user->name)
               : rc;
}

/* Views and routines break without their definer. But its events would run on by themselves, and must not. */
static int drop_locked(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    enum mysql_defines kind;
    int rc = mysql_definers_find(connection, user->name, &kind, err);
    if (rc != OK || kind == MYSQL_DEFINES_OBJECTS)
        return rc == OK ? keep_definer(user, err) : rc;
    rc = drop_or_revoke(connection, user, err);
    if (rc == OK && kind == MYSQL_DEFINES_EVENTS)
        err_set(&connection->warning, ERR_EXISTS, "the user %s was dropped to stop its events: " DEFINITIONS_FAIL,
                user->name);
    return rc;
}

static int drop_or_lock_out(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    struct err why = {0};
    int dropped = drop_locked(connection, user, &why);
    if (dropped == OK || dropped == ERR_NOTFOUND)
        return dropped;
    int rc = dropped == ERR_TIMEOUT ? OK : lock_out(connection, user, err);
    return rc == OK ? err_set(err, dropped, "%s", err_text(&why)) : rc;
}

/*
 * A replica that missed the lock-out may have been promoted. So it is repeated before a listing of definers, which can
 * time out, and for a user that stays. If sessions may not be ended, dropping at least takes their table privileges.
 */
int mysql_drop_user(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    connection->warning = (struct err){0};
    int rc = mysql_definers_are_current(connection) ? OK : lock_out(connection, user, err);
    return rc == OK || rc == ERR_DENIED ? drop_or_lock_out(connection, user, err) : rc;
}
