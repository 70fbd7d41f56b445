/* SPDX-License-Identifier: Apache-2.0 */
/*
 * postgresql_drop.c — PostgreSQL: dropping a user that is locked out, so that everybody else keeps their rights.
 *
 * Its objects go to an heir. It stays if they would then run with other privileges, or if others hold rights that it
 * has granted.
 */
#include "base/clock.h"
#include "secrets/database/postgresql_catalog.h"
#include "secrets/database/postgresql_private.h"

#define LOCK_NOT_AVAILABLE "55P03"

/* clang-format off */
#define HEIR "coalesce(nullif({{owner}}, ''), current_user::text)"
#define THIS_DATABASE "(SELECT oid FROM pg_database WHERE datname = current_database())"
#define DEPENDENCIES "SELECT * FROM pg_shdepend WHERE refclassid = 'pg_authid'::regclass AND refobjid = " USER_OID
#define OWNED "(" DEPENDENCIES " AND deptype = 'o' AND dbid = " THIS_DATABASE ") d"
#define OWNED_TABLES_AND_VIEWS \
    OWNED " JOIN pg_class c ON d.classid = 'pg_class'::regclass AND c.oid = d.objid AND c.relkind IN ('r', 'p', 'm', 'v')"

/* Each catalog that has privileges: its name, the keyword in GRANT, and the query for the ACL of the object d. */
#define ACL_CATALOGS(X) \
    X("pg_class", "TABLE", "relacl FROM pg_class WHERE oid = d.objid AND d.objsubid = 0" \
      " UNION ALL SELECT attacl FROM pg_attribute WHERE attrelid = d.objid AND attnum = d.objsubid") \
    X("pg_namespace", "SCHEMA", "nspacl FROM pg_namespace WHERE oid = d.objid") \
    X("pg_proc", "ROUTINE", "proacl FROM pg_proc WHERE oid = d.objid") \
    X("pg_type", "TYPE", "typacl FROM pg_type WHERE oid = d.objid") \
    X("pg_database", "DATABASE", "datacl FROM pg_database WHERE oid = d.objid") \
    X("pg_language", "LANGUAGE", "lanacl FROM pg_language WHERE oid = d.objid") \
    X("pg_tablespace", "TABLESPACE", "spcacl FROM pg_tablespace WHERE oid = d.objid") \
    X("pg_largeobject", "LARGE OBJECT", "lomacl FROM pg_largeobject_metadata WHERE oid = d.objid") \
    X("pg_foreign_server", "FOREIGN SERVER", "srvacl FROM pg_foreign_server WHERE oid = d.objid") \
    X("pg_foreign_data_wrapper", "FOREIGN DATA WRAPPER", "fdwacl FROM pg_foreign_data_wrapper WHERE oid = d.objid")
#define WHEN_KEYWORD(catalog, keyword, acl) " WHEN '" catalog "'::regclass THEN '" keyword " '"
#define WHEN_ACL(catalog, keyword, acl) " WHEN '" catalog "'::regclass THEN (SELECT " acl ")"
#define OBJECT_IN_GRANT \
    "CASE d.classid" ACL_CATALOGS(WHEN_KEYWORD) " END || (pg_identify_object(d.classid, d.objid, 0)).identity"
/* aclexplode() decompresses a stored ACL again for each row, which takes quadratic time. A slice is a plain copy. */
#define ACL_ENTRIES(acl) "aclexplode(nullif((" acl ")[:], '{}'))"
/* All privileges p on the objects d of other owners whose ACL names the user. */
#define PRIVILEGES \
    "(" DEPENDENCIES " AND deptype = 'a' AND dbid IN (0, " THIS_DATABASE ")) d," \
    ACL_ENTRIES("CASE d.classid" ACL_CATALOGS(WHEN_ACL) " END") " p"

/* ---- What depends on the user ---- */

static const char has_dependents[] =
    "SELECT WHERE EXISTS (" DEPENDENCIES ")"
    " OR EXISTS (SELECT FROM pg_auth_members WHERE member = " USER_OID " AND admin_option)";

static const char owns_objects[] = "SELECT FROM " OWNED " LIMIT 1";

/*
 * Whether it owns anything but what is known never to run with its owner's privileges. A table can: by its rules, by
 * the expressions that ANALYZE evaluates, and by whatever a cascading foreign key sets off. Other foreign keys are
 * checked as the owner too, who only needs access to the schema.
 */
static const char owns_code[] =
    "SELECT FROM " OWNED
    " WHERE d.classid NOT IN ('pg_namespace'::regclass, 'pg_default_acl'::regclass, 'pg_largeobject'::regclass)"
    " AND NOT EXISTS (SELECT FROM pg_type t"
    "  WHERE d.classid = 'pg_type'::regclass AND t.oid = d.objid AND t.typtype IN ('e', 'c'))"
    " AND NOT EXISTS (SELECT FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace"
    "  WHERE d.classid = 'pg_class'::regclass AND c.oid = d.objid AND c.relkind IN ('r', 'S') AND NOT c.relhasrules"
    "  AND (NOT c.relhastriggers OR n.nspowner = c.relowner OR has_schema_privilege(n.oid, 'USAGE'))"
    "  AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND (indexprs IS NOT NULL OR indpred IS NOT NULL))"
    "  AND NOT EXISTS (SELECT FROM pg_constraint"
    "   WHERE conrelid = c.oid AND (confupdtype IN ('c', 'n', 'd') OR confdeltype IN ('c', 'n', 'd'))))"
    " LIMIT 1";

/* Its members use its tables as their owner. */
static const char has_members[] =
    "SELECT FROM pg_auth_members WHERE roleid = " USER_OID
    " AND pg_has_role(member, roleid, 'USAGE') AND NOT pg_has_role(member, " HEIR ", 'USAGE') LIMIT 1";

/* Grants end with their grantor. And Coffer's login administers the roles that a user has created only through it. */
static const char is_grantor[] =
    "SELECT WHERE EXISTS (SELECT FROM " PRIVILEGES " WHERE p.grantor = d.refobjid AND p.grantee <> p.grantor)"
    " OR " IS_16_OR_LATER " AND ("
    "  EXISTS (SELECT FROM pg_auth_members WHERE grantor = (SELECT " USER_OID ") AND member <> grantor)"
    "  OR current_setting('is_superuser') = 'off' AND EXISTS (SELECT FROM pg_auth_members m"
    "   WHERE member = " USER_OID " AND admin_option"
    "   AND NOT EXISTS (SELECT FROM pg_auth_members WHERE roleid = m.roleid AND member <> m.member AND admin_option)))";

/* ---- Changes ---- */

/* A transaction keeps its locks while it waits for more, so all tables share the time that applications may queue. */
#define SHARE_LOCK_WAIT \
    "SELECT set_config('lock_timeout', greatest(1, " POSTGRESQL_LOCK_WAIT_MS " / greatest(1, count(*)))::text, true)" \
    " FROM " OWNED_TABLES_AND_VIEWS ";"

static const char reassign_all[] =
    SHARE_LOCK_WAIT WITH_PRIVILEGES_OF("SELECT " USER_OID ", format('REASSIGN OWNED BY %I TO %I', {{name}}, " HEIR ")");

/* Its views and functions must still reach the tables that have moved. */
static const char may_reassign_one[] =
    "SELECT FROM " OWNED_TABLES_AND_VIEWS
    " WHERE {{owner}} = '' OR pg_has_role(d.refobjid, " HEIR ", 'USAGE') OFFSET 1 LIMIT 1";

static const char reassign_one[] =
    POSTGRESQL_LIMIT_LOCK_WAIT ";"
    WITH_PRIVILEGES_OF("SELECT d.refobjid, format('ALTER TABLE %s OWNER TO %I', c.oid::regclass, " HEIR ")"
                       " FROM " OWNED_TABLES_AND_VIEWS " ORDER BY c.relkind IN ('m', 'v'), c.oid LIMIT 1");

#define DROP_ROLE "DROP ROLE \"{{name}}\""

/* REASSIGN OWNED is repeated in this transaction, so that DROP OWNED can never find a table. */
static const char drop_with_privileges[] =
    POSTGRESQL_LIMIT_LOCK_WAIT ";"
    WITH_PRIVILEGES_OF("SELECT " USER_OID ", format('REASSIGN OWNED BY %1$I TO %2$I; DROP OWNED BY %1$I', {{name}}, " HEIR ")")
    ";" DROP_ROLE;

/*
 * DROP OWNED revokes ALL in the name of one grantor. That misses other grantors, and fails if it holds only a part.
 * A grantor that uses the schema as a member of Coffer's login is none while that has joined it, so it is lent USAGE.
 */
static const char revoke_as_grantors[] = WITH_PRIVILEGES_OF(
    "SELECT CASE WHEN NOT pg_has_role(g.grantor, CASE WHEN " IS_16_OR_LATER " THEN 'SET' ELSE 'MEMBER' END)"
    "  THEN g.grantor END,"
    " concat_ws(';', 'GRANT USAGE ON SCHEMA ' || quote_ident(lent.nspname) || ' TO ' || g.grantor,"
    "  format('SET LOCAL ROLE %s; %s; SET LOCAL ROLE %I', g.grantor, g.revokes, current_user),"
    "  'REVOKE USAGE ON SCHEMA ' || quote_ident(lent.nspname) || ' FROM ' || g.grantor)"
    " FROM (SELECT p.grantor::regrole, (pg_identify_object(d.classid, d.objid, 0)).schema,"
    "   string_agg(format('REVOKE %s %s ON %s FROM %I CASCADE', p.privilege_type,"
    "    (SELECT format('(%I)', attname) FROM pg_attribute WHERE attrelid = d.objid AND attnum = d.objsubid),"
    "    " OBJECT_IN_GRANT ", {{name}}), ';') AS revokes"
    "  FROM " PRIVILEGES " WHERE p.grantee = d.refobjid AND p.grantor <> p.grantee GROUP BY 1, 2) g"
    " LEFT JOIN pg_namespace lent ON lent.oid = to_regnamespace(g.schema) AND NOT pg_has_role(g.grantor, 'MEMBER')"
    "  AND pg_has_role(g.grantor, current_user, 'USAGE') AND has_schema_privilege(lent.oid, 'USAGE WITH GRANT OPTION')"
    "  AND NOT EXISTS (SELECT FROM " ACL_ENTRIES("lent.nspacl") " WHERE grantee = g.grantor)");

/* GRANT ... ON ALL TABLES fails if there is one that Coffer's login has no privilege on. */
static const char grant_to_coffer[] = WITH_PRIVILEGES_OF(
    "SELECT " USER_OID ", string_agg('GRANT ALL ON ' || " OBJECT_IN_GRANT " || ' TO CURRENT_USER WITH GRANT OPTION', ';')"
    " FROM " OWNED " WHERE NOT CASE d.classid"
    "  WHEN 'pg_class'::regclass THEN has_table_privilege(d.objid, 'SELECT WITH GRANT OPTION')"
    "  WHEN 'pg_proc'::regclass THEN has_function_privilege(d.objid, 'EXECUTE WITH GRANT OPTION')"
    "  WHEN 'pg_namespace'::regclass THEN has_schema_privilege(d.objid, 'USAGE WITH GRANT OPTION') END");

/*
 * A role's own statements, under its own search_path. EXECUTE cannot commit, so all is rolled back if an object of the
 * user's is missing afterwards. Their BEGIN and COMMIT are needless here.
 */
static const char run_as_member[] =
    "DO $coffer$ DECLARE path pg_catalog.text := pg_catalog.current_setting('search_path'); BEGIN " SAFE_SEARCH_PATH
    " DECLARE " JOIN_VARIABLES
    "  owned pg_shdepend[] := ARRAY(SELECT ROW(d.*)::pg_shdepend FROM (" DEPENDENCIES " AND deptype = 'o'"
    "   AND dbid = " THIS_DATABASE " AND classid NOT IN ('pg_default_acl'::regclass, 'pg_user_mapping'::regclass)) d);"
    "  given text := regexp_replace({{statements}},"
    "   '(^|;)[[:space:]]*(BEGIN|START TRANSACTION|COMMIT)[[:space:]]*(?=;|$)', ';', 'gi');"
    " BEGIN target := " USER_OID ";" JOIN_TARGET
    "  PERFORM set_config('search_path', path, true); EXECUTE given; " SAFE_SEARCH_PATH
    "  IF EXISTS (SELECT FROM unnest(owned) WHERE CASE classid WHEN 'pg_largeobject'::regclass"
    "    THEN NOT EXISTS (SELECT FROM pg_largeobject_metadata m WHERE m.oid = objid)"
    "    ELSE pg_describe_object(classid, objid, 0) IS NULL END) THEN"
    "   RAISE 'they would drop what the user owns: reassign that first';"
    "  END IF;"
    "  EXECUTE concat(CASE WHEN " USER_OID " IS NOT NULL THEN undo_grants END, undo_inherit);"
    " END; "
    "END $coffer$";
/* clang-format on */

/* ERR_EXISTS if the query returns a row. */
static int keep_if(struct sql_connection *connection, const char *query, const struct sql_user *user, const char *why,
                   struct err *err)
{
    int rc = postgresql_run_for(connection, query, user, err);
    if (rc != OK || !connection->has_row)
        return rc;
    return err_set(err, ERR_EXISTS, "the user %s is locked out but not dropped: %s", user->name, why);
}

/* Many busy tables are never all free at the same time. ERR_NOTFOUND: none was moved. */
static int reassign_one_by_one(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    int64_t until_ms = clock_steady_ms() + SQL_TIMEOUT_S * INT64_C(1000);
    int result = ERR_NOTFOUND;
    do {
        int rc = postgresql_run_for(connection, may_reassign_one, user, err);
        if (rc != OK || !connection->has_row)
            return rc != OK ? rc : result;
        result = postgresql_run_for(connection, reassign_one, user, err);
    } while (result == OK && clock_steady_ms() < until_ms);
    return result;
}

static int reassign(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    int rc = postgresql_run_for(connection, reassign_all, user, err);
    if (!postgresql_failed_with(connection, LOCK_NOT_AVAILABLE))
        return rc;
    int moved = reassign_one_by_one(connection, user, err);
    if (moved == OK)
        return postgresql_run_for(connection, reassign_all, user, err);
    return moved == ERR_NOTFOUND ? rc : moved;
}

/* Coffer's login can grant on what the object_owner gets only if it inherits from that role. */
static int stay_able_to_grant(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    int rc = postgresql_run_for(connection, "SELECT WHERE NOT pg_has_role({{owner}}, 'USAGE')", user, err);
    return rc == OK && connection->has_row ? postgresql_keep_user(connection, user, err) : rc;
}

static int check_coffer_may_inherit(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    int rc = keep_if(connection, owns_code, user,
                     "it owns objects that run with their owner's privileges, such as functions or views. Reassign "
                     "them, and set object_owner in the role",
                     err);
    if (rc != OK)
        return rc;
    return keep_if(connection, has_members, user,
                   "its members would lose its tables. Reassign them, and set object_owner in the role", err);
}

static int hand_over_objects(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    int rc = postgresql_run_for(connection, owns_objects, user, err);
    if (rc != OK || !connection->has_row)
        return rc;
    if (user->owner[0] != '\0')
        rc = stay_able_to_grant(connection, user, err);
    else
        rc = check_coffer_may_inherit(connection, user, err);
    return rc == OK ? reassign(connection, user, err) : rc;
}

/* If revoking fails too, the first error is the one that says what holds the user. */
static int revoke_and_drop(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    int rc = postgresql_run_for(connection, drop_with_privileges, user, err);
    if (rc == OK || rc == ERR_TIMEOUT || postgresql_failed_with(connection, LOCK_NOT_AVAILABLE) ||
        postgresql_run_for(connection, revoke_as_grantors, user, &(struct err){0}) != OK)
        return rc;
    return postgresql_run_for(connection, drop_with_privileges, user, err);
}

/* The lock-out is repeated, since a replica that missed it may have been promoted. */
int postgresql_drop_user(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    int rc = postgresql_lock_out(connection, user, err);
    if (rc == OK)
        rc = postgresql_run_for(connection, has_dependents, user, err);
    if (rc != OK || !connection->has_row)
        return rc == OK ? postgresql_run_for(connection, POSTGRESQL_LIMIT_LOCK_WAIT ";" DROP_ROLE, user, err) : rc;
    rc = hand_over_objects(connection, user, err);
    if (rc == OK)
        rc = keep_if(connection, is_grantor, user,
                     "it has created roles, or granted privileges that others would lose. Check them, grant those that "
                     "are wanted again as another role, revoke all of them as this user, and then drop it",
                     err);
    return rc == OK ? revoke_and_drop(connection, user, err) : rc;
}

int postgresql_run_as_member(struct sql_connection *connection, const char *text, const struct sql_user *user,
                             struct err *err)
{
    int rc = postgresql_run_for(connection, is_grantor, user, err);
    if (rc != OK || connection->has_row)
        return rc != OK ? rc
                        : err_set(err, ERR_UPSTREAM,
                                  "the user has created roles, or granted privileges that others would lose");
    struct buf filled = BUF_INIT;
    sql_fill(run_as_member, (const struct sql_place[]){{"name", user->name}, {"statements", text}, {0}},
             postgresql_put_value, &filled);
    rc = postgresql_run(connection, buf_str(&filled), err);
    buf_close(&filled);
    return rc;
}

int postgresql_keep_user(struct sql_connection *connection, const struct sql_user *user, struct err *err)
{
    return postgresql_run_for(connection, grant_to_coffer, user, err);
}
