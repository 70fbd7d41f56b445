/* SPDX-License-Identifier: Apache-2.0 */
/*
 * user_lease.c — ends or extends the lease of a database user. Its data:
 *
 *   "db_name", "role", "username"
 *   "revocation_statements"  as the role had them
 *   "expires"                whether the database was told the lease's end; missing in leases of older versions
 *   "longest"                0, which makes an older version that leads during an upgrade move that end, too
 */
#include "base/json.h"
#include "core/engine/lease.h"
#include "secrets/database/database_private.h"

static int open_for(struct request *req, const json_t *data, struct database *ret)
{
    const char *name = json_str(data, "db_name", "");
    struct err err = {0};
    json_t *config;
    int rc = database_config_get_former(req, name, &config);
    if (rc == OK && database_open(req, name, config, ret, &err) != OK)
        rc = fail(req, ERR_UPSTREAM, "%s cannot be reached: %s", name, err_text(&err));
    return rc;
}

/* ---- Revoking ---- */

/* As the role says now, so that a mistake in it can be mended; if it is gone, as it said then. */
static int find_statements(struct request *req, const json_t *data, const json_t **ret_statements)
{
    json_t *role;
    int rc = database_role_get(req, json_str(data, "role", ""), &role);
    *ret_statements = json_list_at(rc == OK ? role : data, "revocation_statements");
    return rc == ERR_NOTFOUND ? OK : rc;
}

/* Statements of an operator's need not bear that the user is gone already. */
static int drop(struct database *database, const char *username, const json_t *statements, struct err *err)
{
    const struct statement_values values = {username, "", 0};
    bool is_there = true;
    int rc = database_lock(database, err);
    if (rc != OK)
        return rc;
    if (statements_are_blank(statements))
        return database->driver->drop_user(database->connection, username, err);
    rc = database->driver->has_user(database->connection, username, &is_there, err);
    return rc == OK && is_there ? statements_run(database, statements, &values, err) : rc;
}

/* Statements that keep the user decide for themselves what it may still do. */
static bool drops_user(const json_t *statements)
{
    return statements_are_blank(statements) || statements_contain(statements, "DROP ROLE") ||
           statements_contain(statements, "DROP USER");
}

/* The operator's statements may have rights that locking out lacks, as through a function: then they run at once. */
static int lock_out(struct database *database, const char *username, const json_t *statements, struct err *err)
{
    if (database->driver->lock_out == NULL || !drops_user(statements))
        return drop(database, username, statements, err);
    int rc = database->driver->lock_out(database->connection, username, err);
    if (rc == OK)
        lease_needs_cleanup(database->req);
    else if (rc != ERR_NOTFOUND && rc != ERR_TIMEOUT && !statements_are_blank(statements))
        return drop(database, username, statements, err);
    return rc == ERR_NOTFOUND ? OK : rc;
}

static int end_user(struct request *req, const json_t *data,
                    int (*step)(struct database *, const char *, const json_t *, struct err *))
{
    const char *username = json_str(data, "username", "");
    struct database database = {0};
    struct err err = {0};
    const json_t *statements;
    int rc = find_statements(req, data, &statements);
    if (rc == OK)
        rc = open_for(req, data, &database);
    if (rc == OK && step(&database, username, statements, &err) != OK)
        rc = fail(req, ERR_UPSTREAM, "the user %s could not be dropped: %s", username, err_text(&err));
    database_close(&database);
    return rc;
}

int database_revoke(struct request *req, const json_t *data)
{
    if (json_object_get(data, "static_role") != NULL)
        return database_static_revoke(req, data);
    return end_user(req, data, lock_out);
}

int database_clean_up(struct request *req, const json_t *data)
{
    return end_user(req, data, drop);
}

/* ---- Renewing, by the role as it is now ---- */

static int find_role(struct request *req, const json_t *data, json_t **ret_role)
{
    const char *name = json_str(data, "role", "");
    int rc = database_role_get(req, name, ret_role);
    return rc == ERR_NOTFOUND ? fail(req, ERR_INVALID, "error during renew: could not find role with name \"%s\"", name)
                              : rc;
}

int database_renew(struct request *req, const json_t *data, struct renew_terms *renewal)
{
    json_t *role;
    int rc = find_role(req, data, &role);
    if (rc != OK)
        return rc;
    renewal->ttl_s = json_int(role, "default_ttl", 0);
    renewal->max_ttl_s = json_int(role, "max_ttl", 0);
    return OK;
}

/* The role may be all that an older version's lease has to go by. An imported one has always had its end moved. */
static bool has_end(const json_t *data, const json_t *role)
{
    bool is_imported = json_object_get(data, "longest") == NULL;
    return json_flag(data, "expires",
                     is_imported || statements_have_expiration(json_list_at(role, "creation_statements")));
}

/* The operator's, or else the driver's if the user has an end to move. NULL: none. Owned by the request. */
static const json_t *renewal_of(struct request *req, const json_t *config, const json_t *data, const json_t *role)
{
    const struct sql_driver *driver = sql_driver_find(json_str(config, "plugin_name", ""));
    const json_t *own = json_list_at(role, "renew_statements");
    if (!statements_are_blank(own))
        return own;
    if (driver == NULL || driver->renewal == NULL || !has_end(data, role))
        return NULL;
    json_t *usual = json_pack("[s]", driver->renewal);
    request_own(req, usual);
    return usual;
}

static int run_renewal(struct request *req, const json_t *data, const json_t *statements, int64_t until_s)
{
    const struct statement_values values = {json_str(data, "username", ""), "", until_s};
    struct database database = {0};
    struct err err = {0};
    int rc = request_waits_outside(req);
    if (rc == OK)
        rc = open_for(req, data, &database);
    if (rc == OK && statements_run(&database, statements, &values, &err) != OK)
        rc = fail(req, ERR_UPSTREAM, "the user could not be renewed: %s", err_text(&err));
    database_close(&database);
    return rc;
}

int database_extend(struct request *req, const json_t *data, int64_t until_s)
{
    json_t *role, *config;
    int rc = find_role(req, data, &role);
    if (rc == OK)
        rc = database_config_get_former(req, json_str(data, "db_name", ""), &config);
    const json_t *statements = rc == OK ? renewal_of(req, config, data, role) : NULL;
    return statements != NULL ? run_renewal(req, data, statements, until_s) : rc;
}
