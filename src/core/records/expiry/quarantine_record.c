/* SPDX-License-Identifier: Apache-2.0 */
/*
 * quarantine_record.c — reads the record of a quarantine (core/node/snapshot/quarantine.h).
 */
#include "core/records/expiry/quarantine_record.h"
#include "base/json.h"
#include "core/context/core_private.h"
#include "core/engine/request.h"

int quarantine_read(struct txn *txn, json_t **ret_record)
{
    struct buf text = BUF_INIT;
    *ret_record = NULL;
    int rc = txn_get_clear(txn, TXN_CLEAR_QUARANTINE, &text);
    if (rc == OK)
        rc = json_parse((char *)text.data, text.len, ret_record, NULL);
    buf_close(&text);
    return rc == ERR_NOTFOUND ? OK : rc;
}

bool quarantine_is_of_promotion(struct request *req)
{
    json_t *record;
    bool is_of_promotion = quarantine_read(req->txn, &record) != OK || json_flag(record, "promotion", false);
    json_decref(record);
    return is_of_promotion;
}

static int read_until(struct txn *txn, int64_t *ret_until_s)
{
    json_t *record;
    int rc = quarantine_read(txn, &record);
    *ret_until_s = json_int(record, "until", 0);
    json_decref(record);
    return rc;
}

int quarantine_until(struct request *req, int64_t *ret_until_s)
{
    int rc = read_until(req->txn, ret_until_s);
    return rc == OK ? OK : fail(req, rc, "the record of the quarantine cannot be read: %s", err_default_text(rc));
}

int64_t quarantine_of_state(struct core *core)
{
    struct txn *txn;
    int64_t until_s = 0;
    if (txn_begin(core->store, core->barrier, &txn, NULL) != OK)
        return 0;
    (void)!read_until(txn, &until_s);
    txn_free(txn);
    return until_s;
}

/* ---- A primary's wait for its secondaries ---- */

bool quarantine_awaits_sites(struct core *core)
{
    int64_t from_ms = atomic_load(&core->waits_from_ms);
    return from_ms != 0 && core_time_ms(core) >= from_ms;
}

/* Timers run until their engine finds a rotation due, since others must go on, such as those that fetch CRLs. */
bool quarantine_holds_entry(char kind, const json_t *entry)
{
    if (json_flag(entry, "rotation", false))
        return json_flag(entry, "held", false);
    return (kind == 'l' || kind == 't' || kind == 'd') && !quarantine_is_exempt(entry);
}

bool quarantine_is_exempt(const json_t *record)
{
    return json_flag(record, "requested", false);
}

bool quarantine_exempts(const struct request *req)
{
    return !req->is_internal || req->is_requested;
}

/* Nothing expires during the wait, so whatever the worker ends then follows from a client's request. */
void quarantine_exempt(struct request *req, json_t *record)
{
    if (quarantine_exempts(req) || quarantine_awaits_sites(req->core))
        json_object_set_new(record, "requested", json_true());
}
