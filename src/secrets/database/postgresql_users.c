/* SPDX-License-Identifier: Apache-2.0 */
/* postgresql_users.c — PostgreSQL: finding users and locking them out. */
#include <string.h>

#include "base/clock.h"
#include "base/wait.h"
#include "base/json.h"
#include "secrets/database/postgresql_catalog.h"
#include "secrets/database/postgresql_private.h"

/* clang-format off */
/* The view pg_stat_activity takes longer to plan than its function takes to run. */
#define FROM_SESSIONS " FROM pg_stat_get_activity(NULL) WHERE usesysid = {{oid}}"
#define FROM_NAMELESS_SESSIONS " FROM pg_stat_activity WHERE usename IS NULL AND usesysid > 0"

static const char terminate[] = WITH_PRIVILEGES_OF(
    "SELECT CASE WHEN NOT pg_has_role('pg_signal_backend', 'USAGE') THEN " USER_OID " END,"
    " string_agg(format('SELECT pg_terminate_backend(%s)', pid), ';')" FROM_SESSIONS);
/* clang-format on */

void postgresql_put_value(struct buf *buf, const char *value, char quote)
{
    if (quote != '\0') {
        sql_put_quoted(buf, value, quote);
        return;
    }
    buf_puts(buf, "E'");
    for (; *value != '\0'; value++)
        buf_printf(buf, strchr("'\\$", *value) != NULL ? "\\x%02x" : "%c", *value);
    buf_puts(buf, "'");
}

int postgresql_run_for(struct sql_connection *connection, const char *text, const struct sql_user *user,
                       struct err *err)
{
    const struct sql_place places[] = {
        {"name", user->name}, {"oid", json_str(connection->oids, user->name, "0")}, {"owner", user->owner}, {0}};
    struct buf filled = BUF_INIT;
    if (pq.PQtransactionStatus(connection->pg) != PQTRANS_IDLE) /* what a role's statements left open must not count */
        buf_puts(&filled, "ROLLBACK;");
    buf_puts(&filled, SAFE_SEARCH_PATH);
    sql_fill(text, places, postgresql_put_value, &filled);
    int rc = postgresql_run(connection, buf_str(&filled), err);
    buf_close(&filled);
    return rc;
}

int postgresql_inspect_user(struct sql_connection *connection, const struct sql_user *user,
                            enum sql_user_state *ret_state, struct err *err)
{
    int rc = postgresql_run_for(connection, "SELECT concat(rolcanlogin, oid) FROM pg_roles WHERE rolname = {{name}}",
                                user, err);
    if (rc != OK)
        return rc;
    const char *value = connection->value;
    if (value[0] != '\0')
        json_object_set_new_nocheck(connection->oids, user->name, json_string(value + strcspn(value, "0123456789")));
    *ret_state = !connection->has_row ? SQL_USER_ABSENT : value[0] == 't' ? SQL_USER_EXISTS : SQL_USER_LOCKED;
    return OK;
}

int postgresql_find_user(struct sql_connection *connection, const char *username, enum sql_user_state *ret_state,
                         struct err *err)
{
    return postgresql_inspect_user(connection, &(struct sql_user){.name = username}, ret_state, err);
}

/* Once somebody else has dropped the user, nothing shows whose these sessions are. With SET ROLE they still work. */
static int check_nameless_sessions(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    int rc = postgresql_run_for(connection, "SELECT" FROM_NAMELESS_SESSIONS " LIMIT 1", user, err);
    if (rc != OK || !connection->has_row)
        return rc;
    return err_set(err, ERR_DENIED,
                   "the user was gone already, and dropped users still have sessions. End them with "
                   "SELECT pg_terminate_backend(pid)" FROM_NAMELESS_SESSIONS);
}

/* pg_terminate_backend() only sends a signal. */
int postgresql_end_sessions(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    if (json_object_get(connection->oids, user->name) == NULL)
        return check_nameless_sessions(connection, user, err);
    int64_t until_ms = clock_steady_ms() + SQL_SESSION_END_MS;
    do {
        int rc = postgresql_run_for(connection, "SELECT true" FROM_SESSIONS " LIMIT 1", user, err);
        if (rc != OK || !connection->has_row)
            return rc;
        rc = postgresql_run_for(connection, terminate, user, err);
        if (rc != OK)
            return rc;
        wait_pause(SQL_SESSION_POLL_MS);
    } while (clock_steady_ms() < until_ms);
    return err_set(err, ERR_UPSTREAM, "a session has not ended yet");
}

/* Sessions end first, too: one that changes its own password and does not commit would block ALTER ROLE. */
static int refuse_logins(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    if (postgresql_run_for(connection, terminate, user, err) == ERR_TIMEOUT)
        return ERR_TIMEOUT;
    return postgresql_run_for(connection, "ALTER ROLE \"{{name}}\" NOLOGIN", user, err);
}

int postgresql_lock_out(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    enum sql_user_state state;
    int rc = postgresql_find_user(connection, user->name, &state, err);
    if (rc == OK && state == SQL_USER_ABSENT)
        return ERR_NOTFOUND;
    if (rc == OK && state == SQL_USER_EXISTS)
        rc = refuse_logins(connection, user, err);
    return rc == OK ? postgresql_end_sessions(connection, user, err) : rc;
}
