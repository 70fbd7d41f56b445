/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rotate.c — changing the password of a connection's own user (core/engine/rotation.h).
 *
 * Until a rotation is finished, each connection with that login has "next_password", and tries both. The next rotation
 * goes on with the same one, because the interrupted statement may still take effect.
 */
#include "secrets/database/rotate.h"

#include <string.h>

#include "base/failpoint.h"
#include "base/json.h"
#include "base/secret.h"
#include "core/engine/event_outcome.h"
#include "core/engine/root_rotation.h"
#include "core/engine/rotation.h"

#define FORMER_PASSWORDS_MAX 2

/* ---- At the database ---- */

/* Whether it logs in with the setting `password`, so that changing that has an effect. A plugin may need no URL. */
static bool uses_password(const json_t *config)
{
    const char *url = json_str(config, "connection_url", "");
    return url[0] == '\0' || sql_has_place(url, "password");
}

static int try_login(struct database *database, const char *username, const char *password, struct err *err)
{
    json_t *config = json_copy((json_t *)database->config);
    request_own(database->req, config);
    json_object_set_new(config, "password", json_string(password));
    json_object_del(config, "next_password");
    json_object_del(config, "former_passwords");
    if (username != NULL) {
        json_object_set_new(config, "username", json_string(username));
        json_object_del(config, "disable_escaping");
    }
    if (!uses_password(config) ||
        !database_is_login(database->req, config, NULL, database_login(database->req, config, username)))
        return err_set(err, ERR_INVALID, "connection_url needs {{username}} and {{password}} for that");
    return database->driver->try_login(database, config, err);
}

enum password_verdict database_try_password(struct database *database, const char *username, const char *password,
                                            struct err *refusal)
{
    database->refusal = PASSWORD_UNKNOWN;
    refusal->code = try_login(database, username, password, refusal);
    return refusal->code == OK ? PASSWORD_RIGHT : database->refusal;
}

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

/* ---- The connections that share a login ---- */

struct change {
    const char *name, *login;
    json_t *config;
    struct database database;
    const char *password;
    bool is_resumed, is_stored, is_accepted;
};

struct connection {
    const char *name, *path;
    json_t *config;
    bool is_deleted; /* it still revokes its users: former.c */
};

typedef int connection_visit(struct request *req, struct change *change, const struct connection *connection);

static int each_connection(struct request *req, struct change *change, connection_visit *visit)
{
    json_t *configs = NULL, *config;
    const char *path;
    int rc = database_load_all(req, NAMES("config/", "former-config/"), &configs);
    json_object_foreach(configs, path, config)
    {
        bool is_deleted = strncmp(path, "config/", strlen("config/")) != 0;
        if (rc == OK)
            rc = visit(req, change, &(struct connection){database_name_in(path), path, config, is_deleted});
    }
    return rc;
}

static bool is_staged(const struct change *change, const json_t *config)
{
    return secret_equal_str(json_str(config, "next_password", ""), change->password);
}

static int stage_one(struct request *req, struct change *change, const struct connection *connection)
{
    json_t *config = connection->config;
    if (!database_is_login(req, config, NULL, change->login))
        return OK;
    if (!connection->is_deleted && !uses_password(config))
        return fail(req, ERR_INVALID,
                    "the connection %s logs in as the same user, with the password written into its connection_url",
                    connection->name);
    json_object_set_new(config, "next_password", json_string(change->password));
    change->is_stored = true;
    return mount_put(req, connection->path, config);
}

/* A plugin's connection keeps no former passwords: they would count among its settings. */
static void remember_password(json_t *config)
{
    if (database_is_plugin(config))
        return;
    json_t *passwords = json_pack("[s]", json_str(config, "password", ""));
    json_array_extend(passwords, json_list_at(config, "former_passwords"));
    json_array_remove(passwords, FORMER_PASSWORDS_MAX);
    json_object_set_new(config, "former_passwords", passwords);
}

/* Also for a connection that was written since the password was staged: this one has just logged in. */
static int activate_one(struct request *req, struct change *change, const struct connection *connection)
{
    json_t *config = connection->config;
    if (!is_staged(change, config) && !database_is_login(req, config, NULL, change->login))
        return OK;
    remember_password(config);
    json_object_set_new(config, "password", json_string(change->password));
    json_object_del(config, "next_password");
    int rc = mount_put(req, connection->path, config);
    if (rc != OK || connection->is_deleted)
        return rc;
    return event_if_ok(req, root_rotation_done(req, connection->name), "database/root-rotate", "rotate-root/",
                       connection->name);
}

static int discard_one(struct request *req, struct change *change, const struct connection *connection)
{
    if (!is_staged(change, connection->config))
        return OK;
    json_object_del(connection->config, "next_password");
    return mount_put(req, connection->path, connection->config);
}

/* ---- The steps ---- */

static int stage(struct request *req, void *arg)
{
    struct change *change = arg;
    change->is_stored = false;
    int rc = each_connection(req, change, stage_one);
    return rc == OK && !change->is_stored ? ERR_CONFLICT : rc;
}

static const json_t *statements_of(struct request *req, const struct change *change)
{
    json_t *statements = json_list_at(change->config, "root_rotation_statements");
    const struct sql_driver *sql = change->database.sql;
    if (statements_are_blank(statements) && sql != NULL && sql->own_rotation != NULL) {
        statements = json_pack("[s]", sql->own_rotation);
        request_own(req, statements);
    }
    return statements;
}

static int apply(struct request *req, void *arg)
{
    struct change *change = arg;
    (void)failpoint("database.before_rotate");
    int rc = database_set_password(req, &change->database, statements_of(req, change),
                                   json_str(change->config, "username", ""), change->password);
    change->is_accepted = rc == OK;
    (void)failpoint("database.after_rotate");
    return rc;
}

static int try_new(struct request *req, void *arg)
{
    struct change *change = arg;
    struct err err = {0};
    if (database_try_password(&change->database, NULL, change->password, &err) == PASSWORD_RIGHT)
        return OK;
    return fail(req, ERR_UPSTREAM, "cannot log in with the new password, so the old one is kept too: %s",
                err_text(&err));
}

/* With MySQL's dual passwords, the old one also works after an interrupted attempt has set the new one. */
static bool old_works(struct request *req, void *arg)
{
    struct change *change = arg;
    struct err err = {0};
    if (change->is_resumed && try_new(req, change) == OK)
        return false;
    return database_try_password(&change->database, NULL, json_str(change->config, "password", ""), &err) ==
           PASSWORD_RIGHT;
}

static int activate(struct request *req, void *change)
{
    return each_connection(req, change, activate_one);
}

static int discard(struct request *req, void *arg)
{
    struct change *change = arg;
    return change->is_resumed ? OK : each_connection(req, change, discard_one);
}

/* ---- Rotating ---- */

const char *database_rotation_obstacle(const json_t *config)
{
    if (json_str(config, "username", "")[0] == '\0')
        return "no username in configuration";
    return uses_password(config) ? NULL : "the password is written into connection_url";
}

static int load(struct request *req, struct change *change)
{
    int rc = database_config_get(req, change->name, &change->config);
    if (rc != OK)
        return rc;
    const char *obstacle = database_rotation_obstacle(change->config);
    if (obstacle != NULL)
        return fail(req, ERR_INVALID, "unable to rotate root credentials: %s", obstacle);
    change->login = database_login(req, change->config, NULL);
    change->password = json_str(change->config, "next_password", "");
    change->is_resumed = change->password[0] != '\0';
    return OK;
}

/*
 * A pooler with its own list of passwords cannot learn one that nobody may read, and would lose the database at its
 * next reconnect. While its connections last, the old password can be set again.
 */
static int take_back(struct request *req, struct change *change)
{
    database_close(&change->database);
    int rc = database_open(req, change->name, change->config, SQL_PRIMARY, &change->database);
    if (rc == OK)
        rc = database_set_password(req, &change->database, statements_of(req, change),
                                   json_str(change->config, "username", ""), json_str(change->config, "password", ""));
    if (rc != OK)
        return rc;
    return fail(
        req, ERR_INVALID,
        "the password change was accepted, but only the old password logs in at the pooler, so it was set again "
        "and stays in use: let the pooler look passwords up in the database (auth_query), or connect directly");
}

static int run_steps(struct request *req, struct change *change)
{
    static const struct rotation_steps steps = {stage, apply, try_new, activate, old_works, discard, NULL, NULL};
    int rc = rotation_run(req, &steps, change);
    return rc == ERR_INVALID && change->is_accepted && change->database.is_pooled ? take_back(req, change) : rc;
}

static int rotate(struct request *req, void *arg)
{
    struct change *change = arg;
    const char *locked = change->login;
    int rc = load(req, change);
    if (rc == OK && strcmp(change->login, locked) != 0)
        return ERR_CONFLICT;
    if (rc == OK)
        rc = database_open(req, change->name, change->config, SQL_PRIMARY, &change->database);
    if (rc == OK && change->login[0] == '\0')
        rc = fail(req, ERR_INVALID, "connection_url is malformed");
    if (rc == OK && !change->is_resumed)
        rc = rotation_new_password(req, json_str(change->config, "password_policy", ""), &change->password);
    if (rc == OK)
        rc = run_steps(req, change);
    database_close(&change->database);
    return rc;
}

static int rotate_connection(struct request *req, const char *name, const void *arg)
{
    struct change change = {.name = name};
    (void)arg;
    int rc = load(req, &change);
    if (rc == OK)
        rc = rotation_with_lock(req, change.login, rotate, &change);
    return event_if_failed(req, rc, "database/root-rotate", "rotate-root/", name);
}

int database_rotate_root(struct request *req)
{
    return rotate_connection(req, capture(req, "name"), NULL);
}

int database_rotate_when_due(struct request *req, struct timer *timer)
{
    return root_rotation_run(req, timer, rotate_connection, NULL);
}
