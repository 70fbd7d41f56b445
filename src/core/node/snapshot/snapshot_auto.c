/* SPDX-License-Identifier: Apache-2.0 */
/* snapshot_auto.c — the records of snapshots that are taken by schedule; snapshot_auto_work.c takes them. */
#include "core/node/snapshot/snapshot_auto.h"

#include <string.h>

#include "base/format.h"
#include "base/json.h"
#include "base/text.h"
#include "core/engine/request.h"
#include "core/node/snapshot/snapshot_private.h"
#include "core/records/expiry/quarantine_record.h"
#include "snapshot_store/snapshot_store.h"
#include "storage/txn/txn.h"

#define FILE_PREFIX_MAX 128
#define RETAIN_MAX      10000
#define INTERVAL_S_MIN  1
#define INTERVAL_S_MAX  (366 * 86400)
#define NEVER           "0001-01-01T00:00:00Z" /* how Go writes a time that is not */

static const struct auto_place *const places[] = {&auto_place_local, &auto_place_s3};

const struct auto_place *auto_place_find(const char *type)
{
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++)
        if (strcmp(places[i]->type, type) == 0)
            return places[i];
    return NULL;
}

int snapshot_auto_list(struct request *req, json_t **ret_names)
{
    return txn_list(req->txn, AUTO_CONFIG_DIR, NULL, 0, ret_names);
}

int snapshot_auto_read(struct request *req, const char *name, json_t **ret_config)
{
    return txn_get(req->txn, arena_printf(&req->arena, AUTO_CONFIG_DIR "%s", name), ret_config);
}

/* ---- Writing ---- */

json_t *snapshot_auto_new(struct request *req)
{
    json_t *config = json_object();
    if (request_format(req) < FORMAT_2_7) /* without it, a leader of 2.6.0 would save at AWS's default host */
        json_object_set_new(config, "uses_endpoint_variables", json_true());
    return config;
}

static int check_file_prefix(struct request *req, const char *prefix)
{
    size_t len = strlen(prefix);
    if (len > 0 && len <= FILE_PREFIX_MAX && prefix[0] != '.' &&
        strspn(prefix, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-") == len)
        return OK;
    return fail(req, ERR_INVALID,
                "file_prefix must be 1 to %d letters, digits, '.', '_' or '-', not beginning with '.'",
                FILE_PREFIX_MAX);
}

static int check(struct request *req, const json_t *config)
{
    const struct auto_place *place = auto_place_find(json_str(config, "storage_type", ""));
    int64_t interval_s = json_int(config, "interval", 0), retain = json_int(config, "retain", 0);
    if (place == NULL)
        return fail(req, ERR_INVALID, "storage_type must be local or aws-s3; others are not supported");
    if (interval_s < INTERVAL_S_MIN || interval_s > INTERVAL_S_MAX)
        return fail(req, ERR_INVALID, "interval must be given, from one second to a year");
    if (retain < 1 || retain > RETAIN_MAX)
        return fail(req, ERR_INVALID, "retain must be 1 to %d", RETAIN_MAX);
    int rc = check_file_prefix(req, json_str(config, "file_prefix", ""));
    return rc == OK ? place->check(config, &req->err) : rc;
}

/* Files of a directory are told by their names alone: of two configurations each would remove the other's. */
static bool shares_files(const json_t *a, const json_t *b)
{
    const struct auto_place *local = &auto_place_local;
    char file_a[AUTO_URL_MAX], file_b[AUTO_URL_MAX];
    if (!json_str_is(a, "storage_type", local->type) || !json_str_is(b, "storage_type", local->type))
        return false;
    local->url(a, json_str(a, "file_prefix", ""), file_a);
    local->url(b, json_str(b, "file_prefix", ""), file_b);
    return strcmp(file_a, file_b) == 0;
}

static int check_alone(struct request *req, const char *name, const json_t *config)
{
    json_t *names, *other, *its;
    size_t i;
    int rc = snapshot_auto_list(req, &names);
    if (rc != OK)
        return rc;
    request_own(req, names);
    json_array_foreach(names, i, other) {
        const char *other_name = json_string_value(other);
        if (strcmp(other_name, name) == 0)
            continue;
        if ((rc = snapshot_auto_read(req, other_name, &its)) != OK)
            return rc;
        request_own(req, its);
        if (shares_files(config, its))
            return fail(req, ERR_INVALID,
                        "%s already saves files with that name in that directory, and each would delete those of the "
                        "other: use a different file_prefix or path_prefix",
                        other_name);
    }
    return OK;
}

/* It is due from now on: what it says of the next time is forgotten, not what it says of the last one. */
static int make_due(struct request *req, const char *name)
{
    json_t *status = NULL;
    const char *path = arena_printf(&req->arena, AUTO_STATUS_DIR "%s", name);
    int rc = txn_get(req->txn, path, &status);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    json_object_del(status, "next_ms");
    return txn_put_new(req->txn, path, status);
}

int snapshot_auto_write(struct request *req, const char *name, const json_t *config)
{
    int rc = check(req, config);
    if (rc == OK)
        rc = check_alone(req, name, config);
    if (rc == OK)
        rc = txn_put(req->txn, arena_printf(&req->arena, AUTO_CONFIG_DIR "%s", name), config);
    if (rc == OK)
        rc = make_due(req, name);
    return rc;
}

int snapshot_auto_delete(struct request *req, const char *name)
{
    int rc = txn_delete(req->txn, arena_printf(&req->arena, AUTO_CONFIG_DIR "%s", name));
    if (rc == OK)
        rc = txn_delete(req->txn, arena_printf(&req->arena, AUTO_STATUS_DIR "%s", name));
    return rc;
}

/* ---- Whether it would work ---- */

static int read_all(struct request *req, json_t *configs)
{
    json_t *names = NULL, *config;
    int rc = snapshot_auto_list(req, &names);
    for (size_t i = 0; rc == OK && i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        if ((rc = snapshot_auto_read(req, name, &config)) == OK)
            json_object_set_new(configs, name, config);
    }
    json_decref(names);
    return rc;
}

int snapshot_auto_probe(struct request *req)
{
    json_t *configs = json_object(), *config;
    const char *name;
    request_own(req, configs);
    int rc = read_all(req, configs);
    txn_release(req->txn);
    json_object_foreach(configs, name, config) {
        const struct auto_place *place = auto_place_find(json_str(config, "storage_type", ""));
        struct err err = {0};
        if (place != NULL && place->probe != NULL && place->probe(config, &err) != OK)
            return fail(req, ERR_INVALID, "the scheduled snapshots %s: %s", name, err_text(&err));
    }
    return rc;
}

/* ---- How it went ---- */

static json_t *time_of(const json_t *status, const char *key, int64_t usual_ms)
{
    int64_t ms = json_int(status, key, usual_ms);
    return ms > 0 ? text_time(ms * 1000000) : json_string(NEVER);
}

static const char *error_of(struct request *req, const json_t *status)
{
    if (quarantine_holds(req, WORK_SNAPSHOT))
        return "no snapshot is saved until the quarantine ends. See \"coffer operator raft quarantine\"";
    return json_str(status, "error", "");
}

int snapshot_auto_status(struct request *req, const char *name, json_t **ret_status)
{
    json_t *config, *status = NULL;
    int rc = snapshot_auto_read(req, name, &config);
    if (rc != OK)
        return rc;
    json_decref(config);
    rc = txn_get(req->txn, arena_printf(&req->arena, AUTO_STATUS_DIR "%s", name), &status);
    if (rc != OK && rc != ERR_NOTFOUND)
        return rc;
    int64_t now_ms = request_time_ns(req) / 1000000;
    *ret_status = json_pack(
        "{s:I, s:o, s:s, s:o, s:s, s:o, s:o, s:s}", "consecutive_errors", (json_int_t)json_int(status, "errors", 0),
        "last_snapshot_end", time_of(status, "last_end_ms", 0), "last_snapshot_error", error_of(req, status),
        "last_snapshot_start", time_of(status, "last_start_ms", 0), "last_snapshot_url",
        json_str(status, "last_url", ""), "next_snapshot_start", time_of(status, "next_ms", now_ms), "snapshot_start",
        time_of(status, "start_ms", 0), "snapshot_url", json_str(status, "url", ""));
    json_decref(status);
    return OK;
}
