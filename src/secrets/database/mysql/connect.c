/* SPDX-License-Identifier: Apache-2.0 */
/* connect.c — connects to MariaDB and MySQL with libmariadb. */
#include <errmsg.h>
#include <mysql.h>
#include <mysql/plugin_auth.h>
#include <mysqld_error.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/library.h"
#include "base/log.h"
#include "base/lookup.h"
#include "base/timing.h"
#include "http/trust.h"
#include "secrets/database/libraries.h"
#include "secrets/database/mysql/private.h"
#include "secrets/database/mysql/url.h"

#define ACCESS_DENIED 1045
#define FIRST_STEP    "coffer_tls_first"

/* These are in <mysql/client_plugin.h>, which includes a file that Debian's package lacks. */
#define AUTHENTICATION         2
#define AUTHENTICATION_VERSION 0x0100
struct authentication {
    MYSQL_CLIENT_PLUGIN_HEADER
    int (*authenticate_user)(MYSQL_PLUGIN_VIO *vio, MYSQL *mysql);
};

struct mysql_library my;

static const struct library_function functions[] = {
#define ENTRY(name) {#name, offsetof(struct mysql_library, name)},
    MYSQL_FUNCTIONS(ENTRY)
#undef ENTRY
        {0},
};

static struct library library = {MYSQL_LIBRARY, .functions = functions, .table = &my};

int mysql_load_library(struct err *err)
{
    return library_load(&library, err);
}

/* The library would initialize itself, but that is not thread-safe. */
static void set_up(void)
{
    my.mysql_server_init(0, NULL, NULL);
}

static const char *text_or_null(struct buf *buf)
{
    return buf->len > 0 ? buf_str(buf) : NULL;
}

/* The result is checked, because a refused option would otherwise be silently missing from the connection. */
static int set_option(MYSQL *mysql, enum mysql_option option, const void *value, const char *what, struct err *err)
{
    if (my.mysql_options(mysql, option, value) == 0)
        return OK;
    return err_set(err, ERR_INVALID, "this libmariadb refuses the option for %s: %s", what, my.mysql_error(mysql));
}

/*
 * Without a CA file, libmariadb 3.4 accepts any certificate from a local server, or from any server that knows the
 * password. So the system's CA file is the default, except with SSL_CERT_DIR, which only the library itself can read.
 */
static const char *ca_of(const struct sql_pems *pems)
{
    return pems->ca != NULL || getenv("SSL_CERT_DIR") != NULL ? pems->ca : trust_file();
}

static int set_options(MYSQL *mysql, const struct mysql_place *place, const struct sql_pems *pems, struct err *err)
{
    unsigned timeout = SQL_TIMEOUT_S, sends_files = 0;
    /* Use TCP even for "localhost". */
    unsigned protocol = place->socket.len > 0 ? MYSQL_PROTOCOL_SOCKET : MYSQL_PROTOCOL_TCP;
    my_bool enforces = place->uses_tls, verifies = place->checks_tls;
    const struct {
        enum mysql_option option;
        const void *value;
        const char *what;
    } options[] = {
        {MYSQL_OPT_PROTOCOL, &protocol, "the protocol"},
        {MYSQL_OPT_CONNECT_TIMEOUT, &place->connect_timeout_s, "time-outs"},
        {MYSQL_OPT_READ_TIMEOUT, &timeout, "time-outs"},
        {MYSQL_OPT_WRITE_TIMEOUT, &timeout, "time-outs"},
        {MYSQL_OPT_SSL_ENFORCE, &enforces, "TLS"},
        {MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &verifies, "checking certificates"},
        {MYSQL_OPT_SSL_CA, verifies ? ca_of(pems) : NULL, "tls_ca"},
        {MYSQL_OPT_SSL_CERT, pems->certificate, "a client certificate"},
        {MYSQL_OPT_SSL_KEY, pems->key, "a client certificate's key"},
        {MYSQL_SET_CHARSET_NAME, "utf8mb4", "UTF-8"},
        /* Otherwise LOAD DATA LOCAL would let the database read any file on this server. */
        {MYSQL_OPT_LOCAL_INFILE, &sends_files, "keeping files to itself"},
    };
    int rc = OK;
    for (size_t i = 0; rc == OK && i < sizeof options / sizeof options[0]; i++)
        rc = set_option(mysql, options[i].option, options[i].value, options[i].what, err);
    return rc;
}

static int open_mysql(MYSQL *mysql, struct mysql_place *place, struct err *err)
{
    int rc = place->socket.len == 0 ? lookup_probe(buf_str(&place->host), err) : OK;
    if (rc != OK)
        return rc;
    timing_begin(TIMING_SERVICE);
    const MYSQL *opened = my.mysql_real_connect(mysql, text_or_null(&place->host), buf_str(&place->user),
                                                buf_str(&place->password), text_or_null(&place->name), place->port,
                                                text_or_null(&place->socket), CLIENT_MULTI_STATEMENTS);
    timing_end();
    if (opened != NULL)
        return OK;
    int code = my.mysql_errno(mysql) == ACCESS_DENIED ? ERR_DENIED : ERR_UPSTREAM;
    return err_set(err, code, "%s", my.mysql_error(mysql));
}

/*
 * libmariadb has three gaps. Unless it verifies the certificate, it falls back to plaintext if the server has no TLS.
 * It then still takes the connection for encrypted, and sends MySQL the password itself, which MySQL refuses. And it
 * verifies the certificate only against the host that it connected to, if at all. To close them, Coffer registers its
 * own default authentication plugin. That runs after the server has announced its capabilities, and sends nothing of
 * the password. The server does not know this plugin, and then asks for the one that it wants.
 */
static _Thread_local struct {
    const char *server_name;
    bool allows_clear, verifies, was_asked;
} first_step;

static int refuse_tls(MYSQL *mysql, const char *why)
{
    mysql->net.read_pos[0] = 0; /* if it happens to be 254, libmariadb goes on with another plugin */
    mysql->net.last_errno = CR_SSL_CONNECTION_ERROR;
    snprintf(mysql->net.last_error, sizeof mysql->net.last_error, "%.*s", (int)sizeof mysql->net.last_error - 1, why);
    return CR_ERROR;
}

static int take_first_step(MYSQL_PLUGIN_VIO *vio, MYSQL *mysql)
{
    struct err err = {0};
    first_step.was_asked = true;
    if (!(mysql->server_capabilities & CLIENT_SSL) && !first_step.allows_clear)
        return refuse_tls(mysql, "TLS is required, and the server has none");
    if (!(mysql->server_capabilities & CLIENT_SSL))
        mysql->options.use_ssl = 0;
    if (first_step.server_name[0] != '\0') {
        free(mysql->host);
        mysql->host = strdup(first_step.server_name);
    }
    if (vio->write_packet(vio, NULL, 0) != 0) /* this includes the TLS handshake */
        return CR_ERROR;
    if (first_step.verifies && mysql_skips_verification(mysql->host) && mysql_verify_certificate(mysql, &err) != OK)
        return refuse_tls(mysql, err_text(&err));
    return CR_OK;
}

static struct authentication first_step_plugin = {
    .type = AUTHENTICATION,
    .interface_version = AUTHENTICATION_VERSION,
    .name = FIRST_STEP,
    .license = "Apache-2.0",
    .authenticate_user = take_first_step,
};

static int open_by_steps(MYSQL *mysql, struct mysql_place *place, const char *server_name, struct err *err)
{
    first_step.server_name = server_name;
    first_step.allows_clear = place->allows_clear;
    first_step.verifies = place->checks_tls;
    first_step.was_asked = false;
    int rc = set_option(mysql, MYSQL_DEFAULT_AUTH, first_step_plugin.name, "a way to log in", err);
    if (rc != OK)
        return rc;
    if (my.mysql_client_register_plugin(mysql, (struct st_mysql_client_plugin *)&first_step_plugin) == NULL)
        return err_set(err, ERR_INVALID, "%s", my.mysql_error(mysql));
    rc = open_mysql(mysql, place, err);
    return rc == OK && !first_step.was_asked && !place->allows_clear
               ? err_set(err, ERR_UPSTREAM, "the server is too old for tls_server_name and tls_skip_verify")
               : rc;
}

void mysql_disconnect(void *handle)
{
    struct sql_connection *connection = handle;
    my.mysql_close(connection->mysql);
    json_decref(connection->settings);
    json_decref(connection->definers.sets);
    json_decref(connection->definers.version);
    json_decref(connection->sessions);
    json_decref(connection->accounts);
    free(connection->database);
    free(connection);
}

/*
 * The database chooses the authentication plugin. Plugins outside this list could send it a Kerberos ticket of Coffer's
 * host, or read from Coffer's terminal.
 */
static int restrict_logins(MYSQL *mysql, struct host_access host, struct err *err)
{
    static const char plugins[] = "mysql_native_password,caching_sha2_password,sha256_password,client_ed25519,parsec,"
                                  "mysql_clear_password," FIRST_STEP;
    if (host_lends(host, HOST_ENVIRONMENT) || my.mysql_options(mysql, MARIADB_OPT_RESTRICTED_AUTH, plugins) == 0)
        return OK;
    return host_check_resource(host, HOST_ENVIRONMENT, "a libmariadb older than 3.3", err);
}

/*
 * Infers from a failed login whether the password was right. The server checks database access and connection limits
 * only after it has accepted the password.
 */
static enum password_verdict judge_refusal(unsigned number)
{
    if (number == ER_DBACCESS_DENIED_ERROR || number == ER_USER_LIMIT_REACHED || number == ER_TOO_MANY_USER_CONNECTIONS)
        return PASSWORD_RIGHT;
    return number == ACCESS_DENIED ? PASSWORD_WRONG : PASSWORD_UNKNOWN;
}

static int connect_to(const struct sql_target *target, struct mysql_place *place, const struct sql_pems *pems,
                      struct sql_connection **ret_connection, struct err *err)
{
    struct sql_connection *connection = must_have(calloc(1, sizeof *connection));
    connection->mysql = must_have(my.mysql_init(NULL));
    connection->settings = json_incref(place->settings);
    connection->database = place->name.len > 0 ? must_have(strdup(buf_str(&place->name))) : NULL;
    connection->is_visitor = target->visit != NULL;
    int rc = set_options(connection->mysql, place, pems, err);
    bool wants_more = place->uses_tls && (!place->checks_tls || target->server_name[0] != '\0' ||
                                          mysql_skips_verification(buf_str(&place->host)));
    if (rc == OK)
        rc = set_option(connection->mysql, MYSQL_OPT_MAX_ALLOWED_PACKET, &(size_t){SQL_RESULT_BYTES_MAX},
                        "the size of a row", err);
    if (rc == OK)
        rc = restrict_logins(connection->mysql, target->host, err);
    if (rc == OK)
        rc = wants_more ? open_by_steps(connection->mysql, place, target->server_name, err)
                        : open_mysql(connection->mysql, place, err);
    place->last_error = my.mysql_errno(connection->mysql);
    *target->ret_verdict = judge_refusal(place->last_error);
    if (rc == OK)
        *ret_connection = connection;
    else
        mysql_disconnect(connection);
    return rc;
}

/* Connects to each allowed address of the host in turn. The certificate is still verified against the host name. */
static int connect_by_address(const struct sql_target *target, struct mysql_place *place, const struct sql_pems *pems,
                              struct sql_connection **ret_connection, struct err *err)
{
    struct lookup_addresses found;
    struct sql_target named = *target;
    int rc = lookup_allowed(target->host, buf_str(&place->host), &found, err);
    if (rc != OK)
        return rc;
    char *name = buf_detach(&place->host);
    if (named.server_name[0] == '\0' && strcmp(found.ips[0], name) != 0)
        named.server_name = name;
    rc = ERR_UPSTREAM;
    for (size_t i = 0; rc == ERR_UPSTREAM && i < found.n; i++) {
        buf_clear(&place->host);
        buf_puts(&place->host, found.ips[i]);
        rc = connect_to(&named, place, pems, ret_connection, err);
    }
    free(name);
    return rc;
}

static int connect_allowed(const struct sql_target *target, struct mysql_place *place, const struct sql_pems *pems,
                           struct sql_connection **ret_connection, struct err *err)
{
    if (place->socket.len == 0 && !target->host.is_unrestricted)
        return connect_by_address(target, place, pems, ret_connection, err);
    int rc = host_check_resource(target->host, HOST_SOCKETS, "unix(…) in connection_url", err);
    return rc == OK ? connect_to(target, place, pems, ret_connection, err) : rc;
}

/*
 * A node's certificate may be for its own address or, as behind a balancer, for the host in the URL. Any refusal by the
 * server is ERR_DENIED: the user's new password may not have been replicated yet.
 */
static int connect_as_visitor(const struct sql_target *target, struct mysql_place *place, const struct sql_pems *pems,
                              struct sql_connection **ret_connection, struct err *err)
{
    int rc = connect_allowed(target, place, pems, ret_connection, err);
    if (rc == ERR_UPSTREAM && place->last_error == CR_SSL_CONNECTION_ERROR && place->checks_tls &&
        place->url_host.len > 0 && target->server_name[0] == '\0') {
        struct sql_target named = *target;
        named.server_name = buf_str(&place->url_host);
        rc = connect_allowed(&named, place, pems, ret_connection, err);
    }
    bool is_from_server =
        place->last_error != 0 && (place->last_error < CR_MIN_ERROR || place->last_error > CR_MAX_ERROR);
    return rc == ERR_UPSTREAM && is_from_server ? ERR_DENIED : rc;
}

/* An unknown variable is not an error, because earlier versions ignored these parameters. */
static void set_variables(struct sql_connection *connection, json_t *settings)
{
    const char *name;
    json_t *value;
    json_object_foreach(settings, name, value) {
        struct buf text = BUF_INIT;
        struct err err = {0};
        buf_printf(&text, "SET %s = %s", name, json_is_string(value) ? json_string_value(value) : "DEFAULT");
        if (mysql_run(connection, buf_str(&text), &err) != OK)
            log_info("database", "the parameter %s of connection_url has no effect: %s", name, err_text(&err));
        buf_close(&text);
    }
}

/*
 * Lowers lock_wait_timeout: by default, account statements would wait a day or a year for a lock that a backup holds.
 * Then applies the variables from connection_url, which can override it.
 */
static void set_up_session(struct sql_connection *connection)
{
    (void)mysql_try_select(
        connection, "SET lock_wait_timeout = CAST(LEAST(@@lock_wait_timeout, " MYSQL_SERVER_TIMEOUT_S ") AS UNSIGNED)",
        NULL, NULL, NULL);
    set_variables(connection, connection->settings);
}

/* A reset does not restore the current database, and in MySQL it loses the character set. So both are set again. */
int mysql_reset(struct sql_connection *connection, struct err *err)
{
    if (!connection->needs_reset)
        return OK;
    connection->needs_reset = false;
    if (my.mysql_reset_connection(connection->mysql) != 0 ||
        (connection->database != NULL && my.mysql_select_db(connection->mysql, connection->database) != 0))
        return err_set(err, ERR_UPSTREAM, "%s", my.mysql_error(connection->mysql));
    int rc = mysql_run(connection, "SET NAMES utf8mb4", err);
    if (rc == OK)
        set_up_session(connection);
    return rc;
}

int mysql_connect_to(const struct sql_target *target, struct sql_connection **ret_connection, struct err *err)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct mysql_place place = {0};
    struct sql_pems pems;
    int rc = sql_pems_open(target, &pems, err);
    if (rc == OK)
        rc = library_load(&library, err);
    if (rc == OK)
        rc = mysql_place_read(target, &place, err);
    if (rc == OK) {
        pthread_once(&once, set_up);
        rc = (target->visit != NULL ? connect_as_visitor : connect_allowed)(target, &place, &pems, ret_connection, err);
        if (rc == OK)
            set_up_session(*ret_connection);
    }
    mysql_place_close(&place);
    sql_pems_close(&pems);
    return rc;
}

int mysql_name_login(const struct sql_target *target, struct buf *ret, struct err *err)
{
    struct mysql_place place = {0};
    int rc = mysql_place_read(target, &place, err);
    if (rc == OK)
        buf_printf(ret, "%s@%s%s:%u", buf_str(&place.user), buf_str(&place.host), buf_str(&place.socket), place.port);
    mysql_place_close(&place);
    return rc;
}
