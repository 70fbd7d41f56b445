/* SPDX-License-Identifier: Apache-2.0 */
/* postgresql.c — PostgreSQL: statements and users. */
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/secret.h"
#include "secrets/database/postgresql_private.h"

#define INSUFFICIENT_PRIVILEGE "42501"
#define SERIALIZATION_FAILURE  "40001"
#define DEADLOCK_DETECTED      "40P01"
#define CONFLICT_PAUSE_US_MAX  20000

/* ---- Statements ---- */

int postgresql_say(const char *text, int code, struct err *err)
{
    return err_set(err, code, "%.*s", (int)strcspn(text, "\n"), text);
}

/* Whether there is a next result to get; the loss of the connection is one, too. */
static bool await_result(PGconn *pg, int64_t until_ms)
{
    while (pq.PQisBusy(pg)) {
        int64_t left_ms = until_ms - clock_steady_ms();
        struct pollfd pollfd = {.fd = pq.PQsocket(pg), .events = POLLIN};
        if (left_ms <= 0)
            return false;
        if (poll(&pollfd, 1, (int)left_ms) > 0 && !pq.PQconsumeInput(pg))
            return true;
    }
    return true;
}

/* Then the database waits for rows, or sends them: there is no end of results before. */
static bool is_copying(const PGresult *result)
{
    ExecStatusType status = pq.PQresultStatus(result);
    return status == PGRES_COPY_IN || status == PGRES_COPY_OUT || status == PGRES_COPY_BOTH;
}

/* Which right is missing stands in the detail alone. */
static int say_denied(const PGresult *result, const char *why, struct err *err)
{
    const char *detail = pq.PQresultErrorField(result, PG_DIAG_MESSAGE_DETAIL);
    return err_set(err, ERR_DENIED, "%s%s%s", why, detail != NULL ? ": " : "", detail != NULL ? detail : "");
}

/* Rolled back because of another transaction. A race in the catalogs has no code, but its text is never translated. */
static bool is_conflict(const char *state, const char *why)
{
    return strcmp(state, SERIALIZATION_FAILURE) == 0 || strcmp(state, DEADLOCK_DETECTED) == 0 ||
           strncmp(why, "tuple concurrently ", strlen("tuple concurrently ")) == 0;
}

/* The whole message would repeat the statement, and the password in it. */
static int check_result(const struct sql_connection *connection, const PGresult *result, struct err *err)
{
    ExecStatusType status = pq.PQresultStatus(result);
    const char *why = pq.PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
    const char *state = pq.PQresultErrorField(result, PG_DIAG_SQLSTATE);
    if (status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK || status == PGRES_EMPTY_QUERY)
        return OK;
    if (pq.PQstatus(connection->pg) != CONNECTION_OK)
        return err_set(err, ERR_TIMEOUT, "the connection to the database was lost");
    if (why != NULL && state != NULL && strcmp(state, INSUFFICIENT_PRIVILEGE) == 0)
        return say_denied(result, why, err);
    if (why != NULL && state != NULL && is_conflict(state, why))
        return postgresql_say(why, ERR_CONFLICT, err);
    return postgresql_say(why != NULL ? why : "the database gave no reason", ERR_UPSTREAM, err);
}

/*
 * The last result of what was sent, which is the error if there was one; clear it, whatever is returned. PQexec() would
 * wait without end for a commit whose standby is away: statement_timeout does not count there.
 */
static int take_result(struct sql_connection *connection, PGresult **ret_result, struct err *err)
{
    int64_t until_ms = clock_steady_ms() + SQL_TIMEOUT_S * 1000;
    PGresult *next;
    bool had_failed = connection->has_failed;
    connection->has_failed = true;
    *ret_result = NULL;
    do {
        if (!await_result(connection->pg, until_ms))
            return err_set(err, ERR_TIMEOUT, "the database did not respond within %d s", SQL_TIMEOUT_S);
        next = pq.PQgetResult(connection->pg);
        if (next != NULL) {
            pq.PQclear(*ret_result);
            *ret_result = next;
        }
    } while (next != NULL && !is_copying(next));
    int rc = check_result(connection, *ret_result, err);
    connection->has_failed = had_failed || (rc != OK && rc != ERR_CONFLICT);
    return rc;
}

/* Several statements in one call are one transaction. */
static int run_once(struct sql_connection *connection, const char *text, struct err *err)
{
    PGresult *result;
    if (!pq.PQsendQuery(connection->pg, text))
        return postgresql_say(pq.PQerrorMessage(connection->pg), ERR_UPSTREAM, err);
    int rc = take_result(connection, &result, err);
    pq.PQclear(result);
    return rc;
}

/* Statements that have committed a part of their work, or left a transaction open, cannot simply be sent again. */
static bool may_repeat(const struct sql_connection *connection, const char *text)
{
    return strcasestr(text, "COMMIT") == NULL && pq.PQtransactionStatus(connection->pg) == PQTRANS_IDLE;
}

/* This server's own statements take turns (database_lock()), so a conflict is one with some other client. */
static int run_pg(struct sql_connection *connection, const char *text, struct err *err)
{
    int64_t until_ms = clock_steady_ms() + SQL_TIMEOUT_S * INT64_C(1000);
    int rc;
    while ((rc = run_once(connection, text, err)) == ERR_CONFLICT) {
        uint32_t random;
        if (!may_repeat(connection, text) || clock_steady_ms() >= until_ms)
            return err->code = ERR_UPSTREAM;
        random_bytes(&random, sizeof random);
        usleep(random % CONFLICT_PAUSE_US_MAX);
    }
    return rc;
}

static bool is_reusable_pg(const struct sql_connection *connection)
{
    return !connection->has_failed && pq.PQtransactionStatus(connection->pg) == PQTRANS_IDLE;
}

static int reset_pg(struct sql_connection *connection, struct err *err)
{
    int rc = run_once(connection, "DISCARD ALL", err);
    return rc == OK ? postgresql_set_up(connection, err) : rc;
}

static void name_catalog_pg(const struct sql_connection *connection, struct buf *ret)
{
    buf_printf(ret, "%s:%s/%s", pq.PQhost(connection->pg), pq.PQport(connection->pg), pq.PQdb(connection->pg));
}

int postgresql_set(struct sql_connection *connection, const char *name, const char *value, struct err *err)
{
    const char *const values[] = {name, value};
    PGresult *result;
    if (!pq.PQsendQueryParams(connection->pg, "SELECT pg_catalog.set_config($1, $2, false)", 2, NULL, values, NULL,
                              NULL, 0))
        return postgresql_say(pq.PQerrorMessage(connection->pg), ERR_UPSTREAM, err);
    int rc = take_result(connection, &result, err);
    pq.PQclear(result);
    return rc;
}

/* ---- Users ---- */

static int hash_password_pg(struct sql_connection *connection, const char *username, const char *password,
                            struct buf *ret, struct err *err)
{
    char *verifier = pq.PQencryptPasswordConn(connection->pg, password, username, "scram-sha-256");
    if (verifier == NULL)
        return postgresql_say(pq.PQerrorMessage(connection->pg), ERR_UPSTREAM, err);
    buf_puts(ret, verifier);
    pq.PQfreemem(verifier);
    return OK;
}

/* For names that Coffer has made: template_name() leaves nothing in them that would end one. */
static void put_as_is(struct buf *buf, const char *value, char quote)
{
    (void)quote;
    buf_puts(buf, value);
}

static int each_user_pg(struct sql_connection *connection, void (*visit)(void *arg, const char *name), void *arg,
                        struct err *err)
{
    PGresult *result;
    if (!pq.PQsendQuery(connection->pg, "SELECT rolname FROM pg_catalog.pg_roles"))
        return postgresql_say(pq.PQerrorMessage(connection->pg), ERR_UPSTREAM, err);
    int rc = take_result(connection, &result, err);
    for (int i = 0; rc == OK && i < pq.PQntuples(result); i++)
        visit(arg, pq.PQgetvalue(result, i, 0));
    pq.PQclear(result);
    return rc;
}

/* ERR_NOTFOUND, unsaid: there is no such user. */
static int find_user(struct sql_connection *connection, const char *username, bool *ret_can_log_in, struct err *err)
{
    PGresult *result;
    if (!pq.PQsendQueryParams(connection->pg, "SELECT rolcanlogin FROM pg_catalog.pg_roles WHERE rolname = $1", 1, NULL,
                              &username, NULL, NULL, 0))
        return postgresql_say(pq.PQerrorMessage(connection->pg), ERR_UPSTREAM, err);
    int rc = take_result(connection, &result, err);
    if (rc == OK && pq.PQntuples(result) == 0)
        rc = ERR_NOTFOUND;
    *ret_can_log_in = rc == OK && *pq.PQgetvalue(result, 0, 0) == 't';
    pq.PQclear(result);
    return rc;
}

static int has_user_pg(struct sql_connection *connection, const char *username, bool *ret_has, struct err *err)
{
    bool can_log_in;
    int rc = find_user(connection, username, &can_log_in, err);
    *ret_has = rc == OK;
    return rc == ERR_NOTFOUND ? OK : rc;
}

static int run_for(struct sql_connection *connection, const char *text, const char *username, struct err *err)
{
    const struct sql_place places[] = {{"name", username}, {0}};
    struct buf filled = BUF_INIT;
    sql_fill(text, places, put_as_is, &filled);
    int rc = run_pg(connection, buf_str(&filled), err);
    buf_close(&filled);
    return rc;
}

/* Who may make roles, and is no superuser, ends a role's sessions and takes its things over only as a member of it. */
#define END_SESSIONS                                                                                                   \
    " IF NOT pg_has_role(current_user, '{{name}}', 'USAGE') THEN GRANT \"{{name}}\" TO CURRENT_USER; END IF;"          \
    " PERFORM pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '{{name}}';"

static int end_sessions(struct sql_connection *connection, const char *username, struct err *err)
{
    return run_for(
        connection,
        "DO $coffer$ BEGIN IF EXISTS (SELECT 1 FROM pg_stat_activity WHERE usename = '{{name}}') THEN" END_SESSIONS
        " END IF; END $coffer$",
        username, err);
}

/* Sessions end first, too: one that changes its own password and does not commit would block ALTER ROLE. */
static int refuse_logins(struct sql_connection *connection, const char *username, struct err *err)
{
    bool can_log_in;
    int rc = find_user(connection, username, &can_log_in, err);
    if (rc != OK || !can_log_in)
        return rc;
    if (end_sessions(connection, username, err) == ERR_TIMEOUT)
        return ERR_TIMEOUT;
    return run_for(connection, "ALTER ROLE \"{{name}}\" NOLOGIN", username, err);
}

static int lock_out_pg(struct sql_connection *connection, const char *username, struct err *err)
{
    int rc = refuse_logins(connection, username, err);
    return rc == OK ? end_sessions(connection, username, err) : rc;
}

/* Logins are refused by a statement of its own: the rest fails if the user owns something in another database. */
static int drop_user_pg(struct sql_connection *connection, const char *username, struct err *err)
{
    static const char drop[] = "DO $coffer$ BEGIN" END_SESSIONS " REASSIGN OWNED BY \"{{name}}\" TO CURRENT_USER;"
                               " DROP OWNED BY \"{{name}}\";"
                               " DROP ROLE \"{{name}}\"; END $coffer$";
    int rc = refuse_logins(connection, username, err);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    return run_for(connection, drop, username, err);
}

const struct sql_driver sql_postgresql = {
    .name = "PostgreSQL",
    .username_template = "{{ printf \"v-%s-%s-%s-%s\" (.DisplayName | truncate 8) (.RoleName | truncate 8) (random 20) "
                         "(unix_time) | truncate 63 }}",
    .username_max = 63,
    .rotation = "ALTER ROLE \"{{username}}\" WITH PASSWORD '{{password}}'",
    .renewal = "ALTER ROLE \"{{name}}\" VALID UNTIL '{{expiration}}'",
    .connect = postgresql_connect,
    .close = postgresql_close,
    .is_reusable = is_reusable_pg,
    .reset = reset_pg,
    .name_catalog = name_catalog_pg,
    .name_login = postgresql_name_login,
    .run = run_pg,
    .hash_password = hash_password_pg,
    .each_user = each_user_pg,
    .has_user = has_user_pg,
    .lock_out = lock_out_pg,
    .drop_user = drop_user_pg,
};
