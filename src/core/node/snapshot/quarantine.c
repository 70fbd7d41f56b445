/* SPDX-License-Identifier: Apache-2.0 */
/*
 * quarantine.c — begins a quarantine: at a restore, at a forced promotion, and after a recovery with peers.json, whose
 * survivors may have missed renewals.
 *
 * Each survivor has a file that says so (raft/recovered.h), and the first to become active begins the quarantine. It
 * records its epoch, which is an index of the log, so that the others do not begin another one when they lead later.
 */

#include "base/format.h"
#include "base/json.h"
#include "base/json_text.h"
#include "base/log.h"
#include "core/node/namespace/realm_seal.h"
#include "core/node/seal/seal_private.h"
#include "core/node/state/node_private.h"
#include "core/engine/request.h"
#include "core/node/snapshot/quarantine.h"
#include "core/records/expiry/grace.h"
#include "core/records/request/request_run.h"
#include "core/records/site/site_record.h"
#include "core/records/site/timeline.h"
#include "core/records/token/token_batch_keys.h"
#include "raft/recovered.h"
#include "storage/snapshot/restore.h"
#include "storage/txn/batch.h"

/* In the record, until a node is active. Only then can the restored state be decrypted: its keys may be others. */
#define IS_COPY "is_copy"

/* If a quarantine is already on, its causes are kept, and the new one is added. */
static void put_record(struct core *core, enum quarantine_cause cause, bool is_restore, bool is_copy, struct buf *text)
{
    struct txn *txn = NULL;
    json_t *record = json_pack("{s:I}", "until", (json_int_t)(core_time_ms(core) / 1000)), *former;
    if (txn_begin(core->store, core->barrier, &txn, NULL) == OK && quarantine_read(txn, &former) == OK)
        json_object_update_missing_new(record, former);
    txn_free(txn);
    if (is_restore)
        realm_note_unsealed(core, record);
    if (is_copy && cluster_format(core->cluster) >= FORMAT_2_7)
        json_object_set_new(record, IS_COPY, json_true());
    quarantine_add_cause(record, cause);
    json_put(text, record);
    json_decref(record);
}

int quarantine_begin(struct request *req)
{
    struct buf text = BUF_INIT;
    put_record(req->core, CAUSE_RESTORE, false, false, &text);
    int rc = txn_put_clear(req->txn, TXN_CLEAR_QUARANTINE, text.data, text.len);
    buf_close(&text);
    return rc;
}

void quarantine_put_begin(struct core *core, enum quarantine_cause cause, bool is_copy, struct buf *entry)
{
    unsigned char key[STORE_KEY_SIZE];
    struct buf text = BUF_INIT;
    put_record(core, cause, true, is_copy, &text);
    txn_clear_key(TXN_CLEAR_QUARANTINE, key);
    restore_put_record(entry, key, text.data, text.len);
    buf_close(&text);
}

int quarantine_settle_copy(struct request *req, void *arg)
{
    json_t *record;
    (void)arg;
    int rc = quarantine_read(req->txn, &record);
    request_own(req, record);
    if (rc != OK || !json_flag(record, IS_COPY, false))
        return rc;
    json_object_del(record, IS_COPY);
    rc = batch_keys_rebind(req);
    return rc == OK ? seal_put_text(req, TXN_CLEAR_QUARANTINE, record) : rc;
}

int quarantine_put_promotion(struct core *core, int64_t current_ms, struct buf *entry, struct err *err)
{
    unsigned char key[STORE_KEY_SIZE];
    struct buf text = BUF_INIT;
    put_record(core, CAUSE_PROMOTION, false, false, &text);
    txn_clear_key(TXN_CLEAR_QUARANTINE, key);
    entry_add_op(entry, &(struct entry_op){.key = key, .value = text.data, .len = text.len});
    buf_close(&text);
    return grace_put_promotion(core, current_ms, entry, err);
}

/* ---- After a recovery with peers.json ---- */

#define RECORD "core/recovery"

struct recovery {
    uint64_t last_index; /* of this node's log when it was recovered */
    const char *site_id; /* "" without replication */
    bool was_promoted;   /* so its data may come from another site */
    bool has_begun;      /* the quarantine, in this transaction */
};

static int begin_if_due(struct request *req, void *arg)
{
    struct recovery *recovery = arg;
    json_t *record = NULL;
    int rc = txn_get(req->txn, RECORD, &record);
    if (rc != OK && rc != ERR_NOTFOUND)
        return rc;
    /* One that was copied from another site has an index of another log. */
    bool is_own = !recovery->was_promoted || json_str_is(record, "site", recovery->site_id);
    /* A restore replaces the record, but begins a quarantine of its own. */
    recovery->has_begun = (!is_own || (uint64_t)json_int(record, "epoch", 0) <= recovery->last_index) &&
                          store_restored_index(req->core->store) <= recovery->last_index;
    json_decref(record);
    if (!recovery->has_begun)
        return OK;
    record = json_pack("{s:I, s:s}", "epoch", (json_int_t)req->epoch, "site", recovery->site_id);
    rc = txn_put_new(req->txn, RECORD, record);
    if (rc == OK)
        rc = timeline_begin(req);
    return rc == OK ? quarantine_begin(req) : rc;
}

int quarantine_after_recovery(struct core *core, uint64_t epoch, struct err *err)
{
    struct recovery recovery = {0};
    json_t *site = NULL;
    int rc = recovered_read(core->options.data_dir, &recovery.last_index, err);
    if (rc == ERR_NOTFOUND)
        return OK;
    if (rc == OK)
        rc = site_record_get(core, &site, err);
    recovery.site_id = json_str(site, "id", "");
    recovery.was_promoted = site_number(site, "promoted_ms") != 0;
    if (rc == OK)
        rc = request_run_internal(core, epoch, begin_if_due, &recovery, err);
    json_decref(site);
    if (rc != OK)
        return rc;
    if (recovery.has_begun)
        log_warn("core",
                 "the cluster was recovered with peers.json and may have missed renewals, so expired leases are "
                 "in quarantine. See \"coffer operator raft quarantine\"");
    recovered_remove(core->options.data_dir);
    return OK;
}
