/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rotate.c — a new password for the user that makes the others, which nobody knows but this mount.
 *
 * It is stored before it is set, beside the one that counts so far: a leader that dies in between leaves two, of which
 * one is good, and whoever connects finds out which (*_connection.c). There is never a third: who finds one begun goes
 * on with it, as the request that began it may be at work still.
 */
#include "base/failpoint.h"
#include "base/json.h"
#include "core/engine/event_outcome.h"
#include "core/engine/password_store.h"
#include "core/engine/request.h"
#include "core/engine/root_rotation.h"
#include "secrets/database/database_private.h"

int database_set_password(struct request *req, struct database *database, const json_t *statements,
                          const char *username, const char *password)
{
    struct err err = {0};
    int rc = request_still_leading(req);
    if (rc != OK)
        return rc;
    rc = database->driver->set_password(database, username, password, statements, &err);
    return rc == OK ? OK
                    : fail(req, rc == ERR_UPSTREAM ? ERR_INVALID : rc, "the password of %s could not be changed: %s",
                           username, err_text(&err));
}

/* ---- The steps ---- */

struct next {
    const char *login, *password;
};

static int store_one(struct request *req, const char *name, json_t *config, void *arg)
{
    const struct next *next = arg;
    if (!database_is_login(config, NULL, next->login))
        return OK;
    if (!database_driver_of(config)->uses_password(config))
        return fail(req, ERR_INVALID,
                    "the connection %s logs in as the same user, with the password written into its connection_url",
                    name);
    json_object_set_new(config, "next_password", json_string(next->password));
    return database_config_put(req, name, config);
}

/* For all connections that log in as this one does. */
static int store_next(struct request *req, json_t *config)
{
    struct buf password = BUF_INIT, login = BUF_INIT;
    int rc = password_by_policy(req, json_str(config, "password_policy", ""), &password);
    if (rc == OK && database_name_login(config, NULL, &login) != OK)
        rc = fail(req, ERR_INVALID, "connection_url is malformed");
    if (rc == OK) {
        struct next next = {buf_str(&login), buf_str(&password)};
        json_object_set_new(config, "next_password", json_string(next.password));
        rc = database_config_each(req, store_one, &next);
    }
    buf_close(&password);
    buf_close(&login);
    return rc == OK ? request_commit(req) : rc;
}

/* With the password of this name alone. */
static bool logs_in(struct database *database, const json_t *config, const char *name)
{
    struct err err = {0};
    json_t *tried = json_copy((json_t *)config);
    json_object_set_new(tried, "password", json_string(json_str(config, name, "")));
    json_object_del(tried, "next_password");
    int rc = database->driver->try_login(database, tried, &err);
    json_decref(tried);
    return rc == OK;
}

struct outcome {
    json_t *next;
    bool is_good;
};

/* Someone may have written the configuration anew since this was begun, or settled it already: then that counts. */
static int settle_one(struct request *req, const char *name, json_t *config, void *arg)
{
    const struct outcome *outcome = arg;
    if (!json_equal(json_object_get(config, "next_password"), outcome->next))
        return OK;
    if (outcome->is_good)
        json_object_set(config, "password", outcome->next);
    json_object_del(config, "next_password");
    int rc = OK;
    if (outcome->is_good)
        rc = event_if_ok(req, root_rotation_done(req, name), "database/root-rotate", "rotate-root/", name);
    return rc == OK ? database_config_put(req, name, config) : rc;
}

static int settle(struct request *req, const json_t *begun, bool is_good)
{
    struct outcome outcome = {json_object_get(begun, "next_password"), is_good};
    return database_config_each(req, settle_one, &outcome);
}

/*
 * A refusal need not be one of the password: of several statements the first may have set it, and another try, too,
 * which some databases refuse to repeat. Nothing is forgotten before the other one has logged in.
 */
static int settle_refused(struct request *req, const json_t *config, struct database *database, bool is_begun)
{
    struct err said = req->err;
    if (logs_in(database, config, "next_password"))
        return settle(req, config, true);
    if (!is_begun && logs_in(database, config, "password") && settle(req, config, false) == OK)
        (void)!request_commit(req); /* so that the next call makes up another one */
    req->err = said;
    return ERR_INVALID;
}

static int rotate(struct request *req, json_t *config, struct database *database)
{
    bool is_begun = json_object_get(config, "next_password") != NULL;
    int rc = is_begun ? OK : store_next(req, config);
    if (rc != OK)
        return rc;
    (void)failpoint("database.before_rotate");
    rc = database_set_password(req, database, json_list_at(config, "root_rotation_statements"),
                               json_str(config, "username", ""), json_str(config, "next_password", ""));
    (void)failpoint("database.after_rotate");
    if (rc == OK)
        return settle(req, config, true);
    return rc == ERR_INVALID ? settle_refused(req, config, database, is_begun) : rc;
}

const char *database_rotation_obstacle(const json_t *config)
{
    if (json_str(config, "username", "")[0] == '\0')
        return "no username in configuration";
    return database_driver_of(config)->uses_password(config) ? NULL : "the password is written into connection_url";
}

/* After the wait for a connection: a next_password that others have settled and replaced since must not be set again.
 */
static int check_unchanged(struct request *req, const char *name, const json_t *config)
{
    const json_t *next = json_object_get(config, "next_password");
    json_t *latest;
    int rc = next != NULL ? request_still_leading(req) : OK;
    if (rc != OK || next == NULL || (rc = database_config_get(req, name, &latest)) != OK)
        return rc;
    if (json_equal(next, json_object_get(latest, "next_password")) ||
        json_equal(next, json_object_get(latest, "password")))
        return OK;
    return fail(req, ERR_UNAVAILABLE, "the password of %s was changed while this rotation waited", name);
}

static int rotate_connection(struct request *req, const char *name, const void *arg)
{
    (void)arg;
    struct database database = {0};
    struct err err = {0};
    json_t *config;
    int rc = database_config_get(req, name, &config);
    if (rc == OK && database_rotation_obstacle(config) != NULL)
        return fail(req, ERR_INVALID, "unable to rotate root credentials: %s", database_rotation_obstacle(config));
    if (rc == OK && database_open(req, name, config, &database, &err) != OK)
        rc = fail(req, ERR_UPSTREAM, "%s cannot be reached: %s", name, err_text(&err));
    if (rc == OK)
        rc = check_unchanged(req, name, config);
    if (rc == OK)
        rc = rotate(req, config, &database);
    database_close(&database);
    return event_if_failed(req, rc, "database/root-rotate", "rotate-root/", name);
}

int database_rotate_root(struct request *req)
{
    return rotate_connection(req, capture(req, "name"), NULL);
}

int database_rotate_when_due(struct request *req, const json_t *data)
{
    return root_rotation_run(req, data, rotate_connection, NULL);
}
