# SPDX-License-Identifier: Apache-2.0
# The libraries of the databases are loaded when they are needed (base/library.h): only their headers are here.
coffer_layer(coffer_secrets_database SOURCES database.c conceal.c config.c connection.c creds.c former.c libraries.c mysql.c mysql_connect.c mysql_definers.c mysql_url.c owner.c postgresql.c postgresql_connect.c postgresql_options.c postgresql_url.c role.c
    rotate.c sql.c statements.c static_change.c static_role.c static_rotate.c tls.c user_lease.c database_import.c orphans.c
    abandoned.c accounts.c builtin_revoke.c mysql_logins.c mysql_peers.c mysql_sessions.c doubts.c mysql_users.c postgresql_drop.c postgresql_users.c
    builtin_connection.c builtin_users.c expiration.c key_pair.c response_fields.c plugin_connection.c plugin_reload.c plugin_settings.c plugin_users.c unleased.c LINK coffer_import coffer_core)
target_include_directories(coffer_secrets_database SYSTEM PRIVATE ${PQ_INCLUDE} ${MARIADB_INCLUDE})
