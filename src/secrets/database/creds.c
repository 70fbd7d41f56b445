/* SPDX-License-Identifier: Apache-2.0 */
/*
 * creds.c — a user of a database, in the order of things that leaves none without a lease: first the lease, then the
 * user, then the answer (see secrets/aws/creds.c, which has the whole of it).
 */
#include <string.h>

#include "base/failpoint.h"
#include "base/glob.h"
#include "base/json.h"
#include "base/log.h"
#include "core/engine/lease.h"
#include "core/engine/password_store.h"
#include "core/engine/request.h"
#include "secrets/database/database_private.h"
#include "base/template.h"

/* What the request works with; the texts are of the request. */
struct order {
    const char *role_name, *db_name, *username;
    const json_t *role, *config;
    struct buf password;
};

/* ---- What is wanted ---- */

static int choose_name(struct request *req, const struct sql_driver *driver, struct order *order)
{
    const struct template_field fields[] = {
        {"DisplayName", request_display_name(req)}, {"RoleName", order->role_name}, {0}};
    const char *template = json_str(order->config, "username_template", "");
    struct err err = {0};
    int rc = template_name(template[0] != '\0' ? template : driver->username_template, fields, driver->username_max,
                           &req->arena, &order->username, &err);
    return rc == OK ? OK : fail_with(req, &err);
}

int database_make_password(struct request *req, const json_t *config, const json_t *role, struct buf *ret_password)
{
    const char *policy = json_str(json_object_get(role, "credential_config"), "password_policy",
                                  json_str(config, "password_policy", ""));
    return password_by_policy(req, policy, ret_password);
}

static int take_order(struct request *req, struct order *order)
{
    json_t *role, *config = NULL;
    order->role_name = capture(req, "name");
    int rc = database_role_get(req, order->role_name, &role);
    if (rc == ERR_NOTFOUND)
        return fail(req, ERR_INVALID, "unknown role: %s", order->role_name);
    if (rc != OK)
        return rc;
    order->role = role;
    order->db_name = json_str(role, "db_name", "");
    rc = database_config_get(req, order->db_name, &config);
    order->config = config;
    if (rc == OK && !glob_list_fits(json_list_at(config, "allowed_roles"), order->role_name))
        return fail(req, ERR_INVALID, "\"%s\" is not an allowed role", order->role_name);
    if (rc == OK && statements_are_blank(json_list_at(role, "creation_statements")))
        return fail(req, ERR_INVALID, "the role has no creation_statements");
    return rc;
}

/* ---- Making ---- */

/* See user_lease.c for the lease's data. */
static int begin(struct request *req, const struct order *order)
{
    const struct lease_terms terms = {.place = order->db_name,
                                      .ttl_s = json_int(order->role, "default_ttl", 0),
                                      .max_ttl_s = json_int(order->role, "max_ttl", 0),
                                      .renewable = true};
    bool expires = statements_have_expiration(json_list_at(order->role, "creation_statements"));
    int rc = lease_begin(req, &terms,
                         json_pack("{s:s, s:s, s:s, s:b, s:i, s:O}", "db_name", order->db_name, "role",
                                   order->role_name, "username", order->username, "expires", expires, "longest", 0,
                                   "revocation_statements", json_object_get(order->role, "revocation_statements")));
    return rc == OK ? request_commit(req) : rc;
}

/* If the database said no, nothing is left, or is taken away here; if it said nothing, the worker sees to it. */
static void undo(struct request *req, const struct database *database, const struct order *order, bool is_certain)
{
    struct err said = req->err, err = {0};
    const struct statement_values values = {order->username, buf_str((struct buf *)&order->password), 0};
    int rc = is_certain ? OK : ERR_TIMEOUT;
    if (rc == OK && statements_run(database, json_list_at(order->role, "rollback_statements"), &values, &err) != OK)
        log_info("database", "the rollback_statements of the role %s failed: %s", order->role_name, err_text(&err));
    if (rc == OK)
        rc = database->driver->drop_user(database->connection, order->username, &err);
    rc = rc == OK ? lease_cancel(req) : lease_abandon(req);
    if (rc != OK)
        log_info("database", "cannot clean up in %s after a failed request; the next active node will", order->db_name);
    req->err = said;
}

/* A user who only joins a role conflicts with nobody. If a function hides a grant, the driver retries a conflict. */
static int lock(struct request *req, struct database *database, const struct order *order)
{
    const json_t *statements = json_list_at(order->role, "creation_statements");
    bool may_conflict = statements_contain(statements, "GRANT") || statements_contain(statements, "REVOKE");
    struct err err = {0};
    if (!may_conflict || database_lock(database, &err) == OK)
        return OK;
    (void)!lease_cancel(req); /* if that fails, the pending lease is revoked like any other */
    return fail_with(req, &err);
}

static int make_user(struct request *req, const struct database *database, const struct order *order)
{
    const struct statement_values values = {
        .username = order->username,
        .password = buf_str((struct buf *)&order->password),
        .expires_s = json_flag(lease_pending_data(req), "expires", false) ? lease_fix_end(req) : 0};
    struct err err = {0};
    int rc = statements_run(database, json_list_at(order->role, "creation_statements"), &values, &err);
    if (rc == OK)
        return OK;
    bool is_certain = rc == ERR_UPSTREAM;
    rc = fail(req, is_certain ? ERR_INVALID : rc, "cannot create the user in %s: %s", order->db_name, err_text(&err));
    undo(req, database, order, is_certain);
    return rc;
}

static int hand_out(struct request *req, struct order *order)
{
    (void)failpoint("database.before_activate");
    int rc = lease_activate(req);
    if (rc == OK)
        reply_data(req, json_pack("{s:s, s:s}", "username", order->username, "password", buf_str(&order->password)));
    return rc;
}

int database_creds_make(struct request *req)
{
    struct database database = {0};
    struct order order = {0};
    struct err err = {0};
    int rc = take_order(req, &order);
    if (rc == OK && database_open(req, order.db_name, order.config, &database, &err) != OK)
        rc = fail(req, ERR_UPSTREAM, "%s cannot be reached: %s", order.db_name, err_text(&err));
    if (rc == OK)
        rc = choose_name(req, database.driver, &order);
    if (rc == OK)
        rc = database_make_password(req, order.config, order.role, &order.password);
    if (rc == OK)
        rc = begin(req, &order);
    if (rc == OK)
        rc = lock(req, &database, &order);
    if (rc == OK)
        rc = make_user(req, &database, &order);
    database_close(&database);
    if (rc == OK)
        rc = hand_out(req, &order);
    buf_close(&order.password);
    return rc;
}
