/* SPDX-License-Identifier: Apache-2.0 */
/* postgresql_catalog.h — SQL fragments about the user {{name}}, for postgresql_run_for(). */
#ifndef COFFER_SECRETS_DATABASE_POSTGRESQL_CATALOG_H
#define COFFER_SECRETS_DATABASE_POSTGRESQL_CATALOG_H

/* clang-format off */
#define USER_OID "to_regrole(quote_ident({{name}}))::oid"

/* From 16 on, each membership has its own grantor, and its own INHERIT and SET options. */
#define IS_16_OR_LATER "(current_setting('server_version_num')::int >= 160000)"

/*
 * Runs a query that returns rows of (role, statements), and executes the statements of each with that role's
 * privileges; a NULL role needs none. CREATEROLE can get those only by joining the role, so it joins and leaves within
 * the transaction, and no other session sees a change. Membership cannot be circular: a role that is a member of
 * Coffer's login leaves it meanwhile.
 */
#define WITH_PRIVILEGES_OF(steps) \
    "DO $coffer$ DECLARE step record; link record; undo text; BEGIN" \
    " FOR step IN SELECT s.role::regrole, s.statements FROM (" steps ") s (role, statements)" \
    "   WHERE s.statements IS NOT NULL LOOP" \
    "  undo := '';" \
    "  IF NOT pg_has_role(step.role, 'MEMBER') THEN" \
    "   FOR link IN SELECT roleid::regrole, admin_option FROM pg_auth_members" \
    "     WHERE member = step.role AND pg_has_role(roleid, current_user, 'MEMBER') LOOP" \
    "    EXECUTE format('REVOKE %s FROM %s', link.roleid, step.role);" \
    "    undo := format('GRANT %s TO %s %s;', link.roleid, step.role," \
    "     CASE WHEN link.admin_option THEN 'WITH ADMIN OPTION' END) || undo;" \
    "   END LOOP;" \
    "   EXECUTE format('GRANT %s TO CURRENT_USER', step.role);" \
    "   undo := format('REVOKE %s FROM CURRENT_USER;', step.role) || undo;" \
    "  END IF;" \
    "  IF NOT pg_has_role(step.role, 'USAGE') AND " IS_16_OR_LATER " THEN" \
    "   undo := format('REVOKE %s %s FROM CURRENT_USER;'," \
    "    (SELECT 'INHERIT OPTION FOR' FROM pg_auth_members" \
    "     WHERE roleid = step.role AND member = grantor AND pg_get_userbyid(member) = current_user)," \
    "    step.role) || undo;" \
    "   EXECUTE format('GRANT %s TO CURRENT_USER WITH INHERIT TRUE', step.role);" \
    "  ELSIF NOT pg_has_role(step.role, 'USAGE')" \
    "    AND NOT (SELECT rolinherit FROM pg_roles WHERE rolname = current_user) THEN" \
    "   ALTER ROLE CURRENT_USER INHERIT;" \
    "   undo := 'ALTER ROLE CURRENT_USER NOINHERIT;' || undo;" \
    "  END IF;" \
    "  EXECUTE step.statements || ';' || undo;" \
    " END LOOP; " \
    "END $coffer$"
/* clang-format on */

#endif
