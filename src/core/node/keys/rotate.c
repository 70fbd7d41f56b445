/* SPDX-License-Identifier: Apache-2.0 */
#include "core/node/keys/rotate.h"

#include "base/failpoint.h"
#include "base/json.h"
#include "base/log.h"
#include "core/node/state/node_private.h"
#include "core/engine/request.h"
#include "core/records/namespace/realm.h"
#include "storage/txn/txn_realm.h"

#define CONFIG_PATH "core/rotate-config"
#define USE_PATH    "core/key-use" /* {"term","records"} */

/* ret_record is NULL when there is none. */
static int get_record(struct request *req, const char *path, json_t **ret_record)
{
    *ret_record = NULL;
    int rc = txn_get(req->txn, path, ret_record);
    return rc == ERR_NOTFOUND ? OK : rc;
}

/* ---- Rotating ---- */

static int next_keyring(struct request *req, const struct buf *stored, const unsigned char *root_key, struct buf *next)
{
    struct barrier *barrier = realm_barrier(req);
    struct err err = {0};
    int rc = root_key != NULL
                 ? barrier_rotate_root(barrier, stored->data, stored->len, root_key, next, &err)
                 : barrier_rotate(barrier, stored->data, stored->len, request_time_ns(req) / 1000000, next, &err);
    return rc == OK ? OK : fail_with(req, &err);
}

int rotate_write(struct request *req, const unsigned char *root_key)
{
    struct buf stored = BUF_INIT, next = BUF_INIT;
    int rc = txn_get_clear_of(req->txn, realm_of(req), TXN_CLEAR_KEYRING, &stored);
    if (rc == OK)
        rc = next_keyring(req, &stored, root_key, &next);
    if (rc == OK)
        rc = txn_put_clear_of(req->txn, realm_of(req), TXN_CLEAR_KEYRING, next.data, next.len);
    buf_close(&stored);
    buf_close(&next);
    return rc;
}

int rotate_commit(struct request *req)
{
    struct err err = {0};
    int rc = request_commit(req);
    if (rc != OK)
        return rc;
    (void)failpoint("rotate.after_commit");
    rc = txn_follow_keyring(req->core->store, realm_barrier(req), &err);
    return rc == OK ? OK : fail_with(req, &err);
}

int rotate_now(struct request *req)
{
    int rc = rotate_write(req, NULL);
    if (rc == OK)
        rc = rotate_commit(req);
    if (rc == OK)
        log_info("core", "the encryption key was rotated: term %u is now in use", barrier_term(realm_barrier(req)));
    return rc;
}

/* ---- How much a term has encrypted ---- */

int rotate_status(struct request *req, struct rotate_status *ret_status)
{
    struct barrier *barrier = realm_barrier(req);
    json_t *use;
    int rc = get_record(req, USE_PATH, &use);
    if (rc != OK)
        return rc;
    *ret_status = (struct rotate_status){
        .term = barrier_term(barrier),
        .installed_ms = barrier_term_installed_ms(barrier),
        .records = barrier_unnoted_records(barrier),
    };
    if (json_int(use, "term", 0) == ret_status->term)
        ret_status->records += (uint64_t)json_int(use, "records", 0);
    json_decref(use);
    return OK;
}

int rotate_write_use(struct request *req, uint64_t *ret_records)
{
    struct rotate_status status;
    *ret_records = barrier_unnoted_records(realm_barrier(req));
    int rc = rotate_status(req, &status);
    if (rc != OK)
        return rc;
    json_t *use = json_pack("{s:I, s:I}", "term", (json_int_t)status.term, "records", (json_int_t)status.records);
    return txn_put_new(req->txn, USE_PATH, use);
}

/* ---- When it rotates by itself ---- */

bool rotate_is_due(const struct rotate_config *config, const struct rotate_status *status, int64_t now_ms)
{
    if (!config->enabled)
        return false;
    bool is_old = config->interval_s > 0 && now_ms - status->installed_ms >= config->interval_s * 1000;
    return is_old || status->records >= (uint64_t)config->max_operations;
}

int rotate_config_read(struct request *req, struct rotate_config *ret_config)
{
    json_t *record;
    int rc = get_record(req, CONFIG_PATH, &record);
    if (rc != OK)
        return rc;
    *ret_config = (struct rotate_config){
        .enabled = json_flag(record, "enabled", true),
        .max_operations = json_int(record, "max_operations", ROTATE_OPERATIONS_MAX),
        .interval_s = json_int(record, "interval", 0),
    };
    json_decref(record);
    return OK;
}

int rotate_config_write(struct request *req, const struct rotate_config *config)
{
    if (config->max_operations < ROTATE_OPERATIONS_MIN || config->max_operations > ROTATE_OPERATIONS_MAX)
        return fail(req, ERR_INVALID, "max_operations must be in the range [%lld,%lld]",
                    (long long)ROTATE_OPERATIONS_MIN, (long long)ROTATE_OPERATIONS_MAX);
    if (config->interval_s != 0 && config->interval_s < ROTATE_INTERVAL_S_MIN)
        return fail(req, ERR_INVALID, "interval must be greater or equal to 24h0m0s");
    if (config->interval_s > ROTATE_INTERVAL_S_MAX)
        return fail(req, ERR_INVALID, "interval must be at most ten years");
    json_t *record = json_pack("{s:b, s:I, s:I}", "enabled", config->enabled, "max_operations",
                               (json_int_t)config->max_operations, "interval", (json_int_t)config->interval_s);
    return txn_put_new(req->txn, CONFIG_PATH, record);
}
