# SPDX-License-Identifier: Apache-2.0
# The libraries of the databases are loaded when they are needed (base/library.h): only their headers are here.
coffer_layer(coffer_secrets_database SOURCES
    abandoned.c accounts.c builtin_connection.c builtin_revoke.c builtin_users.c conceal.c config.c connection.c creds.c database.c
    database_import.c expiration.c former.c key_pair.c libraries.c moved.c nodes.c orphans.c outages.c owner.c response_fields.c role.c rotate.c sql.c
    statements.c static_change.c static_role.c static_rotate.c survivors.c tls.c unleased.c user_lease.c
    mysql/certificate.c mysql/connect.c mysql/definers.c mysql/definers_cache.c mysql/logins.c mysql/mysql.c mysql/nodes.c mysql/sessions.c mysql/url.c mysql/users.c
    plugin/connection.c plugin/reload.c plugin/settings.c plugin/users.c
    postgresql/connect.c postgresql/drop.c postgresql/nodes.c postgresql/options.c postgresql/postgresql.c postgresql/url.c postgresql/users.c
    LINK coffer_import coffer_core)
target_include_directories(coffer_secrets_database SYSTEM PRIVATE ${PQ_INCLUDE} ${MARIADB_INCLUDE})
