/* SPDX-License-Identifier: Apache-2.0 */
/* postgresql_catalog.h — SQL fragments about the user {{name}}, for postgresql_run_for(). */
#ifndef COFFER_SECRETS_DATABASE_POSTGRESQL_CATALOG_H
#define COFFER_SECRETS_DATABASE_POSTGRESQL_CATALOG_H

/* clang-format off */
#define USER_OID "to_regrole(quote_ident({{name}}))::oid"

/* With this, no function or operator of a user's can take the place of a built-in one. */
#define SAFE_SEARCH_PATH "SET LOCAL search_path = pg_catalog, pg_temp;"

/* From 16 on, each membership has its own grantor, and its own INHERIT and SET options. */
#define IS_16_OR_LATER "(current_setting('server_version_num')::int >= 160000)"

#define JOIN_VARIABLES "target regrole; link record; undo_grants text; undo_inherit text;"

/*
 * PL/pgSQL that gives Coffer's login the privileges of the role `target`, unless that is NULL. CREATEROLE can get those
 * only by joining the role. Executing undo_grants and undo_inherit in the same transaction leaves no change that another
 * session could see. Membership cannot be circular: a role that is a member of Coffer's login leaves it meanwhile.
 */
#define JOIN_TARGET \
    " undo_grants := ''; undo_inherit := '';" \
    " IF NOT pg_has_role(target, 'MEMBER') THEN" \
    "  FOR link IN SELECT roleid::regrole, admin_option FROM pg_auth_members" \
    "    WHERE member = target AND pg_has_role(roleid, current_user, 'MEMBER') LOOP" \
    "   EXECUTE format('REVOKE %s FROM %s', link.roleid, target);" \
    "   undo_grants := format('GRANT %s TO %s %s;', link.roleid, target," \
    "    CASE WHEN link.admin_option THEN 'WITH ADMIN OPTION' END) || undo_grants;" \
    "  END LOOP;" \
    "  EXECUTE format('GRANT %s TO CURRENT_USER', target);" \
    "  undo_grants := format('REVOKE %s FROM %I;', target, current_user) || undo_grants;" \
    " END IF;" \
    " IF NOT pg_has_role(target, 'USAGE') AND " IS_16_OR_LATER " THEN" \
    "  undo_grants := format('REVOKE %s %s FROM %I;'," \
    "   (SELECT 'INHERIT OPTION FOR' FROM pg_auth_members" \
    "    WHERE roleid = target AND member = grantor AND pg_get_userbyid(member) = current_user)," \
    "   target, current_user) || undo_grants;" \
    "  EXECUTE format('GRANT %s TO CURRENT_USER WITH INHERIT TRUE', target);" \
    " ELSIF NOT pg_has_role(target, 'USAGE') AND NOT (SELECT rolinherit FROM pg_roles WHERE rolname = current_user) THEN" \
    "  ALTER ROLE CURRENT_USER INHERIT;" \
    "  undo_inherit := format('ALTER ROLE %I NOINHERIT;', current_user);" \
    " END IF;"

/* Runs a query that returns rows of (role, statements), and executes each with that role's privileges. */
#define WITH_PRIVILEGES_OF(steps) \
    "DO $coffer$ DECLARE step record;" JOIN_VARIABLES " BEGIN" \
    " FOR step IN SELECT * FROM (" steps ") s (role, statements) WHERE s.statements IS NOT NULL LOOP" \
    "  target := step.role;" JOIN_TARGET \
    "  EXECUTE step.statements || ';' || undo_grants || undo_inherit;" \
    " END LOOP; " \
    "END $coffer$"
/* clang-format on */

#endif
