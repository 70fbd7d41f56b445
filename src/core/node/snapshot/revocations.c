/* SPDX-License-Identifier: Apache-2.0 */
#include "core/node/snapshot/revocations.h"

#include <stdatomic.h>

#include "base/json.h"
#include "base/log.h"
#include "core/engine/request.h"
#include "core/engine/revocation_list.h"
#include "core/node/state/node_private.h"
#include "core/node/state/service.h"
#include "core/records/request/request_read_only.h"
#include "core/records/request/request_run.h"
#include "storage/txn/txn.h"

#define BATCH_ENTRIES 500 /* the limits for one transaction */
#define BATCH_BYTES   (1 << 20)

/* Only a restore that has paused the node, and the node's activation, use `saved`; they exclude each other. */
struct revocations {
    json_t *saved; /* mount UUID → its entries; or NULL */
    atomic_bool are_waiting;
};

static bool has_list(const struct mount *mount)
{
    return mount->engine != NULL && mount->engine->revocation_list != NULL;
}

/* ---- Saving ---- */

/* Adds the mount's entries to those that an earlier restore has left waiting. */
static int save_mount(struct request *req, void *saved)
{
    json_t *entries = json_object();
    int rc = req->mount->engine->revocation_list->save(req, entries);
    json_object_update_missing(entries, json_object_get(saved, req->mount->uuid));
    if (json_object_size(entries) > 0)
        json_object_set(saved, req->mount->uuid, entries);
    json_decref(entries);
    if (rc != OK)
        log_error("snapshot", "the restore may take revoked certificates off the list of %s: %s",
                  request_whole_path(req, req->mount->path), err_text(&req->err));
    return OK;
}

void revocations_save(struct core *core)
{
    struct revocations *revocations = core->node->revocations;
    if (revocations->saved == NULL)
        revocations->saved = json_object();
    struct mount_work work = {.fits = has_list, .fn = save_mount, .arg = revocations->saved};
    if (mount_work_on_all(core, EPOCH_READ_ONLY, &work) != OK)
        log_error("snapshot", "the restore may take revoked certificates off their lists: %s", err_text(&work.err));
    atomic_store(&revocations->are_waiting, json_object_size(revocations->saved) > 0);
}

/* ---- Restoring ---- */

static bool is_full(struct request *req, size_t n_entries)
{
    return n_entries % BATCH_ENTRIES == 0 || txn_growth(req->txn).bytes >= BATCH_BYTES;
}

struct batch_of_entries {
    json_t *entries;
    void *next; /* an iterator of `entries` */
};

static int restore_batch(struct request *req, void *arg)
{
    struct batch_of_entries *batch = arg;
    size_t n = 0;
    int rc;
    do {
        rc = req->mount->engine->revocation_list->restore(req, json_object_iter_key(batch->next),
                                                          json_object_iter_value(batch->next));
        batch->next = json_object_iter_next(batch->entries, batch->next);
    } while (rc == OK && batch->next != NULL && !is_full(req, ++n));
    return rc;
}

static int restore_mount(struct request *req, void *saved)
{
    json_t *entries = json_object_get(saved, req->mount->uuid);
    struct batch_of_entries batch = {entries, json_object_iter(entries)};
    int rc = OK;
    txn_release(req->txn);
    while (rc == OK && batch.next != NULL)
        rc = request_run_separately(req, OP_UPDATE, restore_batch, &batch, &req->err);
    return rc;
}

struct restoring {
    uint64_t epoch;
    struct mount_work work;
};

static void restore_namespace(struct core *core, uint64_t reading_epoch, const char *namespace_id, void *arg)
{
    struct restoring *restoring = arg;
    (void)reading_epoch;
    (void)mount_work_within(core, restoring->epoch, namespace_id, &restoring->work);
}

static void revocations_close(struct core *core)
{
    json_decref(core->node->revocations->saved);
    core->node->revocations->saved = NULL;
    atomic_store(&core->node->revocations->are_waiting, false);
}

/* Damage in the snapshot must not keep the node from serving: trying again would not help. */
int revocations_restore(struct core *core, uint64_t epoch, struct err *err)
{
    struct restoring restoring = {epoch,
                                  {.fits = has_list, .fn = restore_mount, .arg = core->node->revocations->saved}};
    if (revocations_are_waiting(core))
        namespace_each(core, EPOCH_READ_ONLY, restore_namespace, &restoring); /* its epoch is not active yet */
    int rc = restoring.work.rc;
    if (rc == ERR_NOTLEADER || rc == ERR_UNAVAILABLE || rc == ERR_CONFLICT || rc == ERR_NOSPACE)
        return err_set(err, rc, "revoked certificates cannot be put back on their lists: %s", err_default_text(rc));
    if (rc != OK)
        log_error("snapshot", "the restore has taken revoked certificates off their lists: %s", err_default_text(rc));
    revocations_close(core);
    return OK;
}

bool revocations_are_waiting(struct core *core)
{
    return atomic_load(&core->node->revocations->are_waiting);
}

const struct service revocations_service = {SERVICE_STATE(revocations), .close = revocations_close};
