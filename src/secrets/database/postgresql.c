/* SPDX-License-Identifier: Apache-2.0 */
/* postgresql.c — PostgreSQL: statements and users. */
#include <poll.h>
#include <string.h>

#include "base/clock.h"
#include "secrets/database/postgresql_private.h"

#define INSUFFICIENT_PRIVILEGE "42501"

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
    return check_result(connection, *ret_result, err);
}

/* Several statements in one call are one transaction. */
static int run_pg(struct sql_connection *connection, const char *text, struct err *err)
{
    PGresult *result;
    if (!pq.PQsendQuery(connection->pg, text))
        return postgresql_say(pq.PQerrorMessage(connection->pg), ERR_UPSTREAM, err);
    int rc = take_result(connection, &result, err);
    pq.PQclear(result);
    return rc;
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

static int has_user_pg(struct sql_connection *connection, const char *username, bool *ret_has, struct err *err)
{
    PGresult *result;
    if (!pq.PQsendQueryParams(connection->pg, "SELECT 1 FROM pg_catalog.pg_roles WHERE rolname = $1", 1, NULL,
                              &username, NULL, NULL, 0))
        return postgresql_say(pq.PQerrorMessage(connection->pg), ERR_UPSTREAM, err);
    int rc = take_result(connection, &result, err);
    *ret_has = rc == OK && pq.PQntuples(result) > 0;
    pq.PQclear(result);
    return rc;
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

/*
 * He is locked out by a statement of its own: the rest fails if he owns something in another database. Who may make
 * roles, and is no superuser, ends a role's sessions and takes its things over only as a member of it.
 */
static int drop_user_pg(struct sql_connection *connection, const char *username, struct err *err)
{
    static const char lock_out[] = "ALTER ROLE \"{{name}}\" NOLOGIN";
    static const char drop[] =
        "DO $coffer$ BEGIN"
        " IF NOT pg_has_role(current_user, '{{name}}', 'USAGE') THEN GRANT \"{{name}}\" TO CURRENT_USER; END IF;"
        " PERFORM pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '{{name}}';"
        " REASSIGN OWNED BY \"{{name}}\" TO CURRENT_USER;"
        " DROP OWNED BY \"{{name}}\";"
        " DROP ROLE \"{{name}}\"; END $coffer$";
    bool is_there;
    int rc = has_user_pg(connection, username, &is_there, err);
    if (rc != OK || !is_there)
        return rc;
    rc = run_for(connection, lock_out, username, err);
    return rc == OK ? run_for(connection, drop, username, err) : rc;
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
    .name_login = postgresql_name_login,
    .run = run_pg,
    .hash_password = hash_password_pg,
    .each_user = each_user_pg,
    .has_user = has_user_pg,
    .drop_user = drop_user_pg,
};
