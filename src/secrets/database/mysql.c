/* SPDX-License-Identifier: Apache-2.0 */
/* mysql.c — MariaDB and MySQL: statements and users. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "secrets/database/mysql_private.h"

#define NO_SUCH_THREAD 1094
#define SERVER_LOST    2000 /* from here on the client's own errors: nobody knows what the server did */

/* ---- Statements ---- */

/* The errors for want of a right: for a database, a thread, a table, a column, anything at all, a routine, a GRANT. */
static bool is_denied(unsigned number)
{
    static const unsigned all[] = {1044, 1095, 1142, 1143, 1227, 1370, 1410};
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
        if (all[i] == number)
            return true;
    return false;
}

static int say(struct sql_connection *connection, struct err *err)
{
    connection->has_failed = true;
    unsigned number = my.mysql_errno(connection->mysql);
    int code = number >= SERVER_LOST && number < 3000 ? ERR_TIMEOUT : is_denied(number) ? ERR_DENIED : ERR_UPSTREAM;
    return err_set(err, code, "%s", my.mysql_error(connection->mysql));
}

int mysql_run(struct sql_connection *connection, const char *text, struct err *err)
{
    int more = 0;
    if (my.mysql_real_query(connection->mysql, text, strlen(text)) != 0)
        return say(connection, err);
    do { /* each result has to be taken, or the next statement is refused */
        MYSQL_RES *result = my.mysql_store_result(connection->mysql);
        if (result != NULL)
            my.mysql_free_result(result);
        more = my.mysql_next_result(connection->mysql);
    } while (more == 0);
    return more > 0 ? say(connection, err) : OK;
}

static bool is_reusable_mysql(const struct sql_connection *connection)
{
    return !connection->has_failed && (connection->mysql->server_status & SERVER_STATUS_IN_TRANS) == 0;
}

/* Calls visit with the first value of each row. */
static int each_row(struct sql_connection *connection, const char *text, void (*visit)(void *arg, const char *value),
                    void *arg, struct err *err)
{
    if (my.mysql_real_query(connection->mysql, text, strlen(text)) != 0)
        return say(connection, err);
    MYSQL_RES *result = my.mysql_store_result(connection->mysql);
    if (result == NULL)
        return say(connection, err);
    for (MYSQL_ROW row; (row = my.mysql_fetch_row(result)) != NULL;)
        visit(arg, row[0]);
    my.mysql_free_result(result);
    return OK;
}

static int each_user_mysql(struct sql_connection *connection, void (*visit)(void *arg, const char *name), void *arg,
                           struct err *err)
{
    int rc = each_row(connection, "SELECT User FROM mysql.user WHERE User <> ''", visit, arg, err);
    return rc == ERR_DENIED ? err_set(err, rc, "Coffer's login needs SELECT on mysql.user") : rc;
}

static void note_row(void *arg, const char *value)
{
    (void)value;
    *(bool *)arg = true;
}

/* If Coffer's own user may not look, the user counts as being there: or he might stay for ever. */
static int has_user_mysql(struct sql_connection *connection, const char *username, bool *ret_has, struct err *err)
{
    char text[256];
    *ret_has = false;
    snprintf(text, sizeof text, "SELECT 1 FROM mysql.user WHERE User = '%s' LIMIT 1", username);
    int rc = each_row(connection, text, note_row, ret_has, err);
    if (rc != ERR_DENIED)
        return rc;
    *ret_has = true;
    return OK;
}

static void put_statement(void *arg, const char *statement)
{
    buf_printf(arg, "%s;", statement);
}

static void note_id(void *arg, const char *value)
{
    *(unsigned long long *)arg = strtoull(value, NULL, 10);
}

/* One that has just ended by itself is no failure. */
static int end_session(struct sql_connection *connection, unsigned long long id, struct err *err)
{
    char text[64];
    snprintf(text, sizeof text, "KILL %llu", id);
    int rc = mysql_run(connection, text, err);
    if (rc == OK || my.mysql_errno(connection->mysql) == NO_SUCH_THREAD)
        return OK;
    return rc == ERR_DENIED ? err_set(err, rc, "his open session needs CONNECTION ADMIN to be ended") : rc;
}

/* Who lacks PROCESS is shown his own sessions alone, and not told so. This table he may not read either, and is told.
 */
static int check_sees_sessions(struct sql_connection *connection, struct err *err)
{
    bool is_any;
    int rc = each_row(connection, "SELECT 1 FROM information_schema.innodb_trx LIMIT 1", note_row, &is_any, NULL);
    return rc == ERR_DENIED ? err_set(err, rc, "his open sessions cannot be looked for without PROCESS") : OK;
}

/* A session goes on without its user otherwise. */
static int end_sessions(struct sql_connection *connection, const char *username, struct err *err)
{
    unsigned long long id = 0;
    int rc = check_sees_sessions(connection, err);
    while (rc == OK) {
        unsigned long long last = id;
        char text[256];
        snprintf(text, sizeof text,
                 "SELECT id FROM information_schema.processlist WHERE user = '%s' AND id > %llu ORDER BY id LIMIT 1",
                 username, last);
        rc = each_row(connection, text, note_id, &id, err);
        if (rc != OK || id == last)
            return rc;
        rc = end_session(connection, id, err);
    }
    return rc;
}

/* He is a user of his own for each host that he may come from. Who may not look takes him to come from anywhere. */
static int drop_user_mysql(struct sql_connection *connection, const char *username, struct err *err)
{
    char text[256];
    struct buf drops = BUF_INIT;
    snprintf(text, sizeof text,
             "SELECT CONCAT('DROP USER IF EXISTS ', QUOTE(User), '@', QUOTE(Host)) FROM mysql.user WHERE User = '%s'",
             username);
    int rc = each_row(connection, text, put_statement, &drops, err);
    if (rc == ERR_DENIED) {
        buf_printf(&drops, "DROP USER IF EXISTS '%s'@'%%'", username);
        rc = OK;
    }
    if (rc == OK && drops.len > 0)
        rc = mysql_run(connection, buf_str(&drops), err);
    if (rc == OK)
        rc = end_sessions(connection, username, err);
    buf_close(&drops);
    return rc;
}

/* MariaDB accepts ALTER USER CURRENT_USER(), but changes nothing. Only MariaDB executes these comments. */
#define OWN_ROTATION "SET PASSWORD = /*M! PASSWORD( */ '{{password}}' /*M! ) */"

#define DRIVER(template, max)                                                                                          \
    {                                                                                                                  \
        .name = "MySQL", .username_template = (template), .username_max = (max), .own_rotation = OWN_ROTATION,         \
        .rotation = "ALTER USER '{{username}}'@'%' IDENTIFIED BY '{{password}}'", .escapes_backslash = true,           \
        .connect = mysql_connect_to, .close = mysql_disconnect, .name_login = mysql_name_login, .run = mysql_run,      \
        .is_reusable = is_reusable_mysql, .reset = mysql_reset, .has_user = has_user_mysql,                            \
        .each_user = each_user_mysql, .drop_user = drop_user_mysql,                                                    \
    }

const struct sql_driver sql_mysql = DRIVER(
    "{{ printf \"v-%s-%s-%s-%s\" (.DisplayName | truncate 10) (.RoleName | truncate 10) (random 20) (unix_time) | "
    "truncate 32 }}",
    32);
/* MySQL 5.6 and older have room for less. */
const struct sql_driver sql_mysql_legacy =
    DRIVER("{{ printf \"v-%s-%s\" (.RoleName | truncate 4) (random 20) | truncate 16 }}", 16);
