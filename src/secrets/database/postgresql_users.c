/* SPDX-License-Identifier: Apache-2.0 */
/* postgresql_users.c — PostgreSQL: locking users out and dropping them. */
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "secrets/database/postgresql_private.h"

/* clang-format off */
#define USER_OID "to_regrole(quote_ident({{name}}))::oid"
/* The view pg_stat_activity takes longer to plan than its function takes to run. */
#define FROM_SESSIONS " FROM pg_stat_get_activity(NULL) WHERE usesysid = " USER_OID
#define DEPENDS_ON_USER \
    " d.refclassid = 'pg_authid'::regclass AND d.refobjid = " USER_OID \
    " AND d.dbid = (SELECT oid FROM pg_database WHERE datname = current_database())"

/* Only a superuser or a member may end a role's sessions and reassign its objects. Membership cannot be circular. */
#define BECOME_MEMBER \
    " IF NOT pg_has_role(" USER_OID ", 'USAGE') THEN" \
    "  FOR r IN SELECT roleid FROM pg_auth_members" \
    "    WHERE member = " USER_OID " AND pg_has_role(roleid, current_user, 'MEMBER') LOOP" \
    "   EXECUTE format('REVOKE %s FROM %I', r.roleid::regrole, {{name}});" \
    "  END LOOP;" \
    "  EXECUTE format('GRANT %I TO CURRENT_USER', {{name}});" \
    " END IF;"

static const char terminate[] =
    "DO $coffer$ DECLARE r record; BEGIN"
    " BEGIN"
    "  PERFORM pg_terminate_backend(pid)" FROM_SESSIONS ";"
    " EXCEPTION WHEN insufficient_privilege THEN" BECOME_MEMBER
    "  PERFORM pg_terminate_backend(pid)" FROM_SESSIONS ";"
    " END; "
    "END $coffer$";

#define OWNED_OBJECTS "SELECT true FROM pg_shdepend d WHERE d.deptype = 'o' AND" DEPENDS_ON_USER

/*
 * Whether it owns anything but what is known never to run with its owner's privileges. A table can: by its rules, by
 * the expressions that ANALYZE evaluates, and by whatever a cascading foreign key sets off.
 */
static const char owns_code[] =
    OWNED_OBJECTS
    " AND d.classid NOT IN ('pg_namespace'::regclass, 'pg_default_acl'::regclass, 'pg_largeobject'::regclass)"
    " AND NOT EXISTS (SELECT FROM pg_type t"
    "  WHERE d.classid = 'pg_type'::regclass AND t.oid = d.objid AND t.typtype IN ('e', 'c'))"
    " AND NOT EXISTS (SELECT FROM pg_class c"
    "  WHERE d.classid = 'pg_class'::regclass AND c.oid = d.objid AND c.relkind IN ('r', 'S') AND NOT c.relhasrules"
    "  AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND (indexprs IS NOT NULL OR indpred IS NOT NULL))"
    "  AND NOT EXISTS (SELECT FROM pg_constraint"
    "   WHERE conrelid = c.oid AND (confupdtype IN ('c', 'n', 'd') OR confdeltype IN ('c', 'n', 'd'))))"
    " LIMIT 1";

#define DROP_ROLE \
    BECOME_MEMBER \
    " EXECUTE format('REASSIGN OWNED BY %I TO %I', {{name}}," \
    "  coalesce(nullif({{owner}}, ''), current_user::text));" \
    " EXECUTE format('DROP OWNED BY %I', {{name}});" \
    " EXECUTE format('DROP ROLE %I', {{name}});"

/*
 * DROP OWNED revokes ALL, which can fail for a grantor who holds only some privileges. Then those are revoked by name.
 * That comes second because it reads every user's grants on each table.
 */
static const char drop[] =
    POSTGRESQL_LIMIT_LOCK_WAIT ";"
    "DO $coffer$ DECLARE r record; BEGIN" DROP_ROLE
    " EXCEPTION WHEN lock_not_available THEN RAISE; WHEN OTHERS THEN"
    " FOR r IN SELECT c.oid, a.attname, p.privilege_type FROM pg_shdepend d JOIN pg_class c ON c.oid = d.objid"
    "   LEFT JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = d.objsubid,"
    "   aclexplode(coalesce(a.attacl, c.relacl)) p"
    "   WHERE d.classid = 'pg_class'::regclass AND d.deptype = 'a' AND" DEPENDS_ON_USER
    "   AND p.grantee = d.refobjid AND p.grantor <> c.relowner AND pg_has_role(p.grantor, 'USAGE') LOOP"
    "  EXECUTE format('REVOKE %s %s ON %s FROM %I CASCADE',"
    "   r.privilege_type, '(' || quote_ident(r.attname) || ')', r.oid::regclass, {{name}});"
    " END LOOP;" DROP_ROLE
    "END $coffer$";
/* clang-format on */

/* A placeholder without quotation marks becomes a string constant, which cannot end a dollar-quoted block either. */
static void put_value(struct buf *buf, const char *value, char quote)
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

/* With this search_path, no function or operator of a user's can take the place of a built-in one. */
static int run_for(struct sql_connection *connection, const char *text, const struct sql_user *user, struct err *err)
{
    const struct sql_place places[] = {{"name", user->name}, {"owner", user->owner}, {0}};
    struct buf filled = BUF_INIT;
    buf_puts(&filled, "SET LOCAL search_path = pg_catalog, pg_temp;");
    sql_fill(text, places, put_value, &filled);
    int rc = postgresql_run(connection, buf_str(&filled), err);
    buf_close(&filled);
    return rc;
}

int postgresql_find_user(struct sql_connection *connection, const char *username, enum sql_user_state *ret_state,
                         struct err *err)
{
    int rc = run_for(connection, "SELECT rolcanlogin FROM pg_roles WHERE rolname = {{name}}",
                     &(struct sql_user){.name = username}, err);
    if (rc == OK)
        *ret_state = !connection->has_row ? SQL_USER_ABSENT : connection->is_true ? SQL_USER_EXISTS : SQL_USER_LOCKED;
    return rc;
}

/* pg_terminate_backend() only sends a signal. */
static int end_sessions(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    int64_t until_ms = clock_steady_ms() + SQL_SESSION_END_MS;
    do {
        int rc = run_for(connection, "SELECT true" FROM_SESSIONS " LIMIT 1", user, err);
        if (rc != OK || !connection->has_row)
            return rc;
        rc = run_for(connection, terminate, user, err);
        if (rc != OK)
            return rc;
        usleep(SQL_SESSION_POLL_US);
    } while (clock_steady_ms() < until_ms);
    return err_set(err, ERR_UPSTREAM, "a session has not ended yet");
}

/* Sessions end first, too: one that changes its own password and does not commit would block ALTER ROLE. */
static int refuse_logins(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    if (run_for(connection, terminate, user, err) == ERR_TIMEOUT)
        return ERR_TIMEOUT;
    return run_for(connection, "ALTER ROLE \"{{name}}\" NOLOGIN", user, err);
}

int postgresql_lock_out(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    enum sql_user_state state;
    int rc = postgresql_find_user(connection, user->name, &state, err);
    if (rc == OK && state == SQL_USER_ABSENT)
        return ERR_NOTFOUND;
    if (rc == OK && state == SQL_USER_EXISTS)
        rc = refuse_logins(connection, user, err);
    return rc == OK ? end_sessions(connection, user, err) : rc;
}

static int check_owns_no_code(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    int rc = run_for(connection, OWNED_OBJECTS " LIMIT 1", user, err);
    if (rc == OK && connection->has_row) /* most users own nothing, and this query is slow to plan */
        rc = run_for(connection, owns_code, user, err);
    if (rc != OK || !connection->has_row)
        return rc;
    return err_set(err, ERR_EXISTS,
                   "the user %s is locked out but not dropped: it owns objects that run with their owner's privileges, "
                   "such as functions or views. Reassign them, and set object_owner in the role",
                   user->name);
}

int postgresql_drop_user(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    int rc = postgresql_lock_out(connection, user, err);
    if (rc == ERR_NOTFOUND)
        return OK;
    if (rc == OK && user->owner[0] == '\0')
        rc = check_owns_no_code(connection, user, err);
    return rc == OK ? run_for(connection, drop, user, err) : rc;
}
