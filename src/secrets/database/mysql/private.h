/* SPDX-License-Identifier: Apache-2.0 */
/* private.h — shared by the files of the MySQL driver. */
#ifndef COFFER_SECRETS_DATABASE_MYSQL_PRIVATE_H
#define COFFER_SECRETS_DATABASE_MYSQL_PRIVATE_H

#include <jansson.h>
#include <mysql.h>

#include "secrets/database/sql.h"

/*
 * The server-side timeout. It is less than SQL_TIMEOUT_S, so that the server gives up before Coffer does: the server
 * would not notice that a waiting client has disconnected.
 */
#define MYSQL_SERVER_TIMEOUT_S "13"
/* A statement prefix that limits the run time in MariaDB. MySQL treats it as a comment. */
#define MARIADB_TIME_LIMIT(seconds) "/*M!100102 SET STATEMENT max_statement_time = " seconds " FOR */ "
#define MYSQL_ROTATION              "ALTER USER '{{username}}'@'%' IDENTIFIED BY '{{password}}'"

#define MYSQL_LIBRARY .soname = "libmariadb.so.3", .package = "libmariadb3", .rpm = "mariadb-connector-c"
#define MYSQL_FUNCTIONS(X)                                                                                             \
    X(mysql_server_init)                                                                                               \
    X(mysql_init)                                                                                                      \
    X(mysql_options)                                                                                                   \
    X(mysql_client_register_plugin)                                                                                    \
    X(mysql_real_connect)                                                                                              \
    X(mysql_real_query)                                                                                                \
    X(mysql_next_result)                                                                                               \
    X(mysql_use_result)                                                                                                \
    X(mysql_get_socket)                                                                                                \
    X(mysql_fetch_row)                                                                                                 \
    X(mysql_free_result)                                                                                               \
    X(mysql_reset_connection)                                                                                          \
    X(mysql_select_db)                                                                                                 \
    X(mysql_errno)                                                                                                     \
    X(mysql_error)                                                                                                     \
    X(mysql_close)

/* The functions of libmariadb, loaded by the first connection. */
extern struct mysql_library {
#define MEMBER(name) __typeof__(name) *(name);
    MYSQL_FUNCTIONS(MEMBER)
#undef MEMBER
} my;

/*
 * OBJECTS: the user defines views, routines or triggers, but no events. UNKNOWN: it defines no events or routines, but
 * views or triggers could not be listed.
 */
enum mysql_defines { MYSQL_DEFINES_NOTHING, MYSQL_DEFINES_OBJECTS, MYSQL_DEFINES_EVENTS, MYSQL_DEFINES_UNKNOWN };

struct mysql_definers {
    json_t *sets;    /* a set of user names for each kind of object listed so far; or NULL */
    json_t *version; /* see definers_cache.c; or NULL */
    uint64_t generation;
    int64_t expires_ms;
};

struct sql_connection {
    MYSQL *mysql;
    json_t *settings; /* session variables from connection_url */
    char *database;   /* the database named in connection_url, or NULL */
    bool needs_reset; /* an operator's statements may have changed the session */
    bool is_visitor;  /* it is logged in as the user whose sessions it is to end */
    bool has_failed;
    bool is_abandoned; /* the last statement got no answer */
    bool is_partial;   /* the last run got past its first statement, or called a procedure */
    enum sql_failure failure;
    struct err warning; /* set by mysql_drop_user() */
    json_t *accounts;   /* (user, host) rows, cached by mysql_lock_user() for mysql_drop_user(); or NULL */
    bool are_accounts_unlisted;

    /* What earlier statements have shown about the server and the login. */
    bool lacks_innodb, lacks_global_priv, lacks_performance_schema, has_process_privilege, has_too_many_tables;
    int64_t standalone_until_ms;    /* until then, mysql_list_nodes() does not ask again */
    int64_t blocked_until_ms;       /* until then, mysql_lock_user() waits only briefly */
    struct mysql_definers definers; /* the last listing */
    json_t *sessions;               /* see sessions.c; or NULL */
    int64_t sessions_expire_ms;
};

/* ---- certificate.c ---- */

/* Whether libmariadb may accept a wrong certificate for this host name. */
bool mysql_skips_verification(const char *name);
/* Call it after the TLS handshake. ERR_UPSTREAM, or the errors of library_load(). */
int mysql_verify_certificate(const MYSQL *mysql, struct err *err) MUST_CHECK;

/* ---- connect.c ---- */

int mysql_connect_to(const struct sql_target *target, struct sql_connection **ret_connection, struct err *err);
void mysql_disconnect(void *handle);
int mysql_reset(struct sql_connection *connection, struct err *err);
int mysql_name_login(const struct sql_target *target, struct buf *ret, struct err *err);

/* ---- mysql.c ---- */

bool mysql_is_mariadb(const struct sql_connection *connection);
/* Returns the escaping function that matches the session's sql_mode. */
sql_put *mysql_quoting(const struct sql_connection *connection);
/* Like run() of sql_driver, but for the driver's own statements, after which the session needs no reset. */
int mysql_run(struct sql_connection *connection, const char *text, struct err *err);
/*
 * Like mysql_run(), but substitutes `name` for {{name}}, unless it is NULL. If `rows` is not NULL, each row is appended
 * to it as an array of strings, and the last statement must return a result set.
 */
int mysql_select(struct sql_connection *connection, const char *text, const char *name, json_t *rows, struct err *err);
/* Like mysql_select(), for statements that some servers or logins refuse. The connection stays reusable after that. */
int mysql_try_select(struct sql_connection *connection, const char *text, const char *name, json_t *rows,
                     struct err *err);
/* Returns "" for SQL NULL, and if there is no such row or column. */
const char *mysql_value(const json_t *rows, size_t row, size_t column);

/* ---- users.c ---- */

/* Like mysql_try_select(), but also substitutes the server's table of accounts for {{accounts}}. */
int mysql_select_accounts(struct sql_connection *connection, const char *text, const char *name, json_t *rows,
                          struct err *err) MUST_CHECK;

/* These implement the sql_driver functions of the same names. */
int mysql_find_user(struct sql_connection *connection, const struct sql_user *user, enum sql_user_state *ret_state,
                    struct err *err);
int mysql_inspect_user(struct sql_connection *connection, const struct sql_user *user, enum sql_user_state *ret_state,
                       struct err *err);
bool mysql_has_one_account(struct sql_connection *connection, const char *username);
const char *mysql_rotation_for(struct sql_connection *connection, const char *username);
int mysql_lock_user(struct sql_connection *connection, const struct sql_user *user, struct err *err);
int mysql_unlock_user(struct sql_connection *connection, const struct sql_user *user, const char *password,
                      struct err *err);
int mysql_drop_user(struct sql_connection *connection, const struct sql_user *user, struct err *err);

/* ---- sessions.c ---- */

int mysql_end_sessions(struct sql_connection *connection, const struct sql_user *user, json_t *ret_doubts,
                       struct err *err);

/* Returns ERR_DENIED if the login lacks PROCESS, and so sees only its own sessions. */
int mysql_check_process_privilege(struct sql_connection *connection, struct err *err) MUST_CHECK;

/* ---- nodes.c ---- */

int mysql_list_nodes(struct sql_connection *connection, json_t *ret_nodes, struct err *err);
bool mysql_is_at_node(struct sql_connection *connection, const json_t *node);
bool mysql_admits_user(struct sql_connection *connection, const struct sql_user *user);
int mysql_end_node_sessions(struct sql_connection *connection, const struct sql_user *user, struct err *err);

/* ---- definers.c ---- */

/* Finds out which kind of stored objects a locked-out user has defined. */
int mysql_definers_find(struct sql_connection *connection, const char *username, enum mysql_defines *ret_kind,
                        struct err *err) MUST_CHECK;
/* Invalidates the cached listings. Call it once a user is locked out and its sessions are gone. */
void mysql_definers_invalidate(void);

/* ---- definers_cache.c ---- */

/* Identifies the server's present views and triggers. A new reference; JSON null if that is not possible. */
json_t *mysql_cache_version(struct sql_connection *connection);
/* Whether a listing that is made from now on may be cached under a version that was read before. */
bool mysql_cache_may_keep(struct sql_connection *connection, const json_t *version);
/* The set of definers that `query` has returned at this version, as a new reference; or NULL. */
json_t *mysql_cache_get(const struct sql_connection *connection, const char *query, const json_t *version);
void mysql_cache_put(const struct sql_connection *connection, const char *query, const json_t *version,
                     const json_t *definers);

#endif
