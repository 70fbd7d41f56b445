/* SPDX-License-Identifier: Apache-2.0 */
/*
 * quarantine_recovery.c — a recovery with peers.json begins a quarantine, as a restore does: the survivors may have
 * missed renewals.
 *
 * Each survivor has a file that says so (raft/recovered.h), and the first to become active begins the quarantine. It
 * records its epoch, which is an index of the log, so that the others do not begin another one when they lead later.
 */
#include <string.h>

#include "base/json.h"
#include "base/log.h"
#include "core/node/node_private.h"
#include "core/engine/request.h"
#include "core/node/snapshot/quarantine.h"
#include "core/records/request/request_run.h"
#include "core/records/site/site_record.h"
#include "raft/recovered.h"
#include "storage/snapshot/restore.h"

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
    bool is_own = !recovery->was_promoted || strcmp(json_str(record, "site", ""), recovery->site_id) == 0;
    /* A restore replaces the record, but begins a quarantine of its own. */
    recovery->has_begun = (!is_own || (uint64_t)json_int(record, "epoch", 0) <= recovery->last_index) &&
                          store_restored_index(req->core->store) <= recovery->last_index;
    json_decref(record);
    if (!recovery->has_begun)
        return OK;
    record = json_pack("{s:I, s:s}", "epoch", (json_int_t)req->epoch, "site", recovery->site_id);
    rc = txn_put(req->txn, RECORD, record);
    json_decref(record);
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
