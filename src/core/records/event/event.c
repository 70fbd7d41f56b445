/* SPDX-License-Identifier: Apache-2.0 */
#include "core/engine/event.h"

#include "base/log.h"
#include "core/commit/commit.h"
#include "core/context/core_private.h"
#include "core/records/event/event_record.h"
#include "core/records/namespace/namespace.h"
#include "core/records/request/request_run.h"
#include "storage/txn/txn_event.h"

static void add_to(struct txn *txn, const struct request *req, const struct event_draft *draft)
{
    struct buf record = BUF_INIT;
    event_record_write(&record, draft, req->namespace, draft->mount != NULL ? draft->mount : req->mount);
    txn_add_event(txn, record.data, record.len);
    buf_close(&record);
}

void event_add(struct request *req, const struct event_draft *draft)
{
    add_to(req->txn, req, draft);
}

static void log_if_lost(void *arg, int rc)
{
    (void)arg;
    if (rc != OK)
        log_debug("events", "the event of a failure may not be told: %s", err_default_text(rc));
}

void event_send(struct request *req, const struct event_draft *draft)
{
    struct txn *txn = NULL;
    struct batch *batch;
    int rc = txn_begin(req->core->store, req->core->barrier, &txn, NULL);
    if (rc == OK) {
        txn_set_root(txn, req->namespace->root);
        add_to(txn, req, draft);
        rc = txn_seal(txn, &batch, NULL);
    }
    txn_free(txn);
    if (rc == OK)
        commit_submit(req->core->commit, req->epoch, req->is_internal ? NULL : request_client(req), batch, log_if_lost,
                      NULL);
    else
        log_if_lost(NULL, rc);
}
