/* SPDX-License-Identifier: Apache-2.0 */
/* connection.c — connections to a database, through its scheduler (target/target.h). */
#include <openssl/sha.h>
#include <string.h>

#include "base/clock.h"
#include "base/duration.h"
#include "base/failpoint.h"
#include "base/json.h"
#include "base/secret.h"
#include "core/engine/request.h"
#include "secrets/database/database_private.h"

#define OPEN_DEFAULT 4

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

/* ---- Limits, which mean what they mean in Vault ---- */

static int open_max(const json_t *config)
{
    int64_t n = json_int(config, "max_open_connections", 0);
    return n == 0 ? OPEN_DEFAULT : n < 0 || n > TARGET_SLOTS_MAX ? TARGET_SLOTS_MAX : (int)n;
}

static int idle_max(const json_t *config)
{
    int64_t n = json_int(config, "max_idle_connections", 0);
    return n < 0 ? 0 : n == 0 || n > open_max(config) ? open_max(config) : (int)n;
}

static int64_t expires_ms(const json_t *config)
{
    int64_t lifetime_s = 0;
    bool has_limit = duration_parse_s(json_str(config, "max_connection_lifetime", ""), &lifetime_s) == OK;
    return has_limit && lifetime_s > 0 ? clock_steady_ms() + lifetime_s * 1000 : INT64_MAX;
}

/* ---- Opening and closing ---- */

/* It ends in a slash, so that it is no prefix of another connection's. */
static const char *key_of(struct request *req, const char *name)
{
    return arena_join(&req->arena, req->mount->uuid, "/", name, "/", NULL);
}

/* Of the whole record: whatever changes in it, the connections of the former settings are not used again. */
static void digest_settings(const json_t *config, unsigned char ret_digest[TARGET_SETTINGS_SIZE])
{
    char *text = json_format(config);
    SHA256((const unsigned char *)text, strlen(text), ret_digest);
    json_text_free(text);
}

static int take_slot(struct request *req, const char *name, const json_t *config, struct database *ret, struct err *err)
{
    const struct target_spec spec = {
        .key = key_of(req, name),
        .label = arena_join(&req->arena, request_whole_path(req, req->mount->path), "config/", name, NULL),
        .slots_max = open_max(config)};
    *ret = (struct database){.driver = sql_driver_find(json_str(config, "plugin_name", "")),
                             .hashes_passwords = database_hashes_passwords(config),
                             .req = req,
                             .idle_max = idle_max(config)};
    if (ret->driver == NULL)
        return err_set(err, ERR_INVALID, "unknown plugin %s", json_str(config, "plugin_name", ""));
    int rc = request_still_leading(req);
    if (rc != OK)
        return err_set(err, rc, "%s", err_text(&req->err));
    return target_enter(request_caller(req), &spec, &ret->slot, err);
}

/* If one is dead, the database has probably restarted or moved, and the others are dead too. */
static bool reuse(struct database *database, const char *name, const unsigned char settings[TARGET_SETTINGS_SIZE])
{
    struct err err = {0};
    if (!target_reuse(database->slot, settings, &database->kept))
        return false;
    if (database->driver->reset(database->kept.handle, &err) == OK) {
        database->connection = database->kept.handle;
        return true;
    }
    database->driver->close(database->kept.handle);
    database_disconnect(database->req, name);
    return false;
}

/* A leader that died while it changed the password left both: one of them is good (rotate.c). */
static int log_in(struct database *database, const json_t *config, struct err *err)
{
    const char *next = json_str(config, "next_password", "");
    int rc = database_try(database->req, database->driver, config, json_str(config, "password", ""),
                          &database->connection, err);
    if (rc == ERR_DENIED && next[0] != '\0')
        rc = database_try(database->req, database->driver, config, next, &database->connection, err);
    return rc;
}

struct latest {
    const char *name;
    json_t *config; /* a reference; or NULL */
};

static int load_latest(struct request *own, void *arg)
{
    struct latest *latest = arg;
    json_t *config;
    int rc = database_config_get(own, latest->name, &config);
    latest->config = rc == OK ? json_incref(config) : NULL;
    return rc;
}

static bool is_same(const json_t *one, const json_t *other, const char *name)
{
    return secret_equal_str(json_str(one, name, ""), json_str(other, name, ""));
}

/* The password may have been rotated while the request waited for its slot. ERR_DENIED, and err unchanged, if not. */
static int log_in_with_latest(struct database *database, const char *name, const json_t *config, struct err *err)
{
    struct request *req = database->req;
    struct latest latest = {.name = name};
    int rc = request_run_separately(req, OP_READ, load_latest, &latest, NULL);
    bool is_rotated = rc == OK && is_same(latest.config, config, "connection_url") &&
                      is_same(latest.config, config, "username") &&
                      !(is_same(latest.config, config, "password") && is_same(latest.config, config, "next_password"));
    rc = is_rotated ? log_in(database, latest.config, err) : ERR_DENIED;
    json_decref(latest.config);
    return rc;
}

static int reuse_or_log_in(struct database *database, const char *name, const json_t *config, struct err *err)
{
    unsigned char settings[TARGET_SETTINGS_SIZE];
    digest_settings(config, settings);
    if (reuse(database, name, settings))
        return OK;
    memcpy(database->kept.settings, settings, sizeof settings);
    database->kept.expires_ms = expires_ms(config);
    (void)failpoint("database.before_log_in");
    int rc = log_in(database, config, err);
    return rc == ERR_DENIED ? log_in_with_latest(database, name, config, err) : rc;
}

int database_open(struct request *req, const char *name, const json_t *config, struct database *ret, struct err *err)
{
    int rc = take_slot(req, name, config, ret, err);
    return rc == OK ? reuse_or_log_in(ret, name, config, err) : rc;
}

int database_open_anew(struct request *req, const char *name, const json_t *config, struct database *ret,
                       struct err *err)
{
    int rc = take_slot(req, name, config, ret, err);
    if (rc != OK)
        return rc;
    database_disconnect(req, name);
    return log_in(ret, config, err); /* expires_ms is 0: it is not kept */
}

void database_close(struct database *database)
{
    target_leave(database->lock);
    if (database->connection != NULL) {
        bool is_kept = database->kept.expires_ms > 0 && database->driver->is_reusable(database->connection);
        database->kept.handle = database->connection;
        database->kept.close = database->driver->close;
        target_keep(database->slot, &database->kept, is_kept ? database->idle_max : 0);
    }
    target_leave(database->slot);
    database->connection = NULL;
    database->slot = database->lock = NULL;
}

void database_hang_up(struct database *database)
{
    database->driver->close(database->connection);
    database->connection = NULL;
}

void database_disconnect(struct request *req, const char *name)
{
    target_disconnect(key_of(req, name));
}

/* Tenants have separate locks, or one could hold up another's statements with slow ones of its own. */
int database_lock(struct database *database, struct err *err)
{
    struct request *req = database->req;
    struct buf key = BUF_INIT;
    if (database->driver->name_catalog == NULL || database->lock != NULL)
        return OK;
    buf_puts(&key, "catalog/");
    database->driver->name_catalog(database->connection, &key);
    const struct target_spec spec = {.key = request_of_tenant(req, req->namespace, buf_str(&key)), .slots_max = 1};
    buf_close(&key);
    return target_enter(request_caller(req), &spec, &database->lock, err);
}
