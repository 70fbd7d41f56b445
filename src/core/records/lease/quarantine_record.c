/* SPDX-License-Identifier: Apache-2.0 */
/*
 * quarantine_record.c — reads the record of a quarantine (core/node/snapshot/quarantine.h).
 */
#include "core/records/lease/quarantine_record.h"
#include "base/json.h"
#include "core/context/core_private.h"
#include "core/engine/request.h"

static int read_until(struct txn *txn, int64_t *ret_until_s)
{
    struct buf text = BUF_INIT;
    json_t *record = NULL;
    int rc = txn_get_clear(txn, TXN_CLEAR_QUARANTINE, &text);
    *ret_until_s = 0;
    if (rc == OK && (rc = json_parse((char *)text.data, text.len, &record, NULL)) == OK)
        *ret_until_s = json_int(record, "until", 0);
    json_decref(record);
    buf_close(&text);
    return rc == ERR_NOTFOUND ? OK : rc;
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
