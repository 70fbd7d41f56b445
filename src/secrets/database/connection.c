/* SPDX-License-Identifier: Apache-2.0 */
/* connection.c — one for each thing that is done: users are made seldom, and a database that is gone holds up nobody
 * else. */
#include <string.h>

#include "base/json.h"
#include "core/namespace/namespace_rules.h"
#include "core/request/request.h"
#include "secrets/database/database_private.h"

/* Clients write certificate and key into one parameter for MySQL, and into two for PostgreSQL. */
static struct sql_target target_of(const json_t *config, const char *password)
{
    const char *both = json_str(config, "tls_certificate_key", "");
    return (struct sql_target){
        .url = json_str(config, "connection_url", ""),
        .username = json_str(config, "username", ""),
        .password = password,
        .ca = json_str(config, "tls_ca", ""),
        .certificate = json_str(config, "tls_certificate", both),
        .key = json_str(config, "private_key", both),
        .server_name = json_str(config, "tls_server_name", ""),
        .is_unchecked = json_flag(config, "tls_skip_verify", false),
        .is_raw = json_flag(config, "disable_escaping", false),
    };
}

int database_try(const struct request *req, const struct sql_driver *driver, const json_t *config, const char *password,
                 struct sql_connection **ret_connection, struct err *err)
{
    struct sql_target target = target_of(config, password);
    target.host = namespace_host_access(req);
    return driver->connect(&target, ret_connection, err);
}

int database_name_login(const json_t *config, const char *username, struct buf *ret)
{
    const struct sql_driver *driver = sql_driver_find(json_str(config, "plugin_name", ""));
    const struct sql_target target = target_of(config, "");
    struct buf own = BUF_INIT;
    int rc = driver != NULL ? driver->name_login(&target, &own, NULL) : ERR_INVALID;
    if (rc == OK) {
        const char *address = strrchr(buf_str(&own), '@');
        buf_printf(ret, "%s %s%s", driver->name, username != NULL ? username : "",
                   username != NULL ? address : buf_str(&own));
    }
    buf_close(&own);
    return rc;
}

bool database_hashes_passwords(const json_t *config)
{
    return strcmp(json_str(config, "password_authentication", ""), "scram-sha-256") == 0;
}

/* A leader that died while it changed the password left both: one of them is good (rotate.c). */
int database_open(struct request *req, const json_t *config, struct database *ret, struct err *err)
{
    const char *next = json_str(config, "next_password", "");
    *ret = (struct database){.driver = sql_driver_find(json_str(config, "plugin_name", "")),
                             .hashes_passwords = database_hashes_passwords(config)};
    if (ret->driver == NULL)
        return err_set(err, ERR_INVALID, "unknown plugin %s", json_str(config, "plugin_name", ""));
    int rc = request_still_leading(req);
    if (rc != OK)
        return err_set(err, rc, "%s", err_text(&req->err));
    rc = database_try(req, ret->driver, config, json_str(config, "password", ""), &ret->connection, err);
    if (rc == ERR_DENIED && next[0] != '\0')
        rc = database_try(req, ret->driver, config, next, &ret->connection, err);
    return rc;
}

void database_close(struct database *database)
{
    if (database->connection != NULL)
        database->driver->close(database->connection);
    database->connection = NULL;
}
