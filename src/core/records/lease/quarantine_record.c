/* SPDX-License-Identifier: Apache-2.0 */
/*
 * quarantine_record.c — reads the record of a quarantine (core/node/snapshot/quarantine.h).
 */
#include "core/records/lease/quarantine_record.h"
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
