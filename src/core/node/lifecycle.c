/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lifecycle.c — the one thread that decides whether this node is active.
 *
 * Becoming active loads nothing: the audit devices are opened and the worker that revokes leases is started; everything
 * else is read from the store when a request needs it. So failover takes the same time whatever the store holds.
 *
 * A leader does not become active during a hand-over, because it could not write. One that is active already keeps its
 * workers until another node leads, so that a failed hand-over restarts nothing; only its health check changes.
 */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/cond.h"
#include "base/failpoint.h"
#include "base/log.h"
#include "base/pool.h"
#include "core/commit/commit.h"
#include "core/engine/external.h"
#include "core/node/cluster/autopilot.h"
#include "core/node/cluster/leadership.h"
#include "core/node/expiring/expiring.h"
#include "core/node/expiry/expiry.h"
#include "core/node/keys/ceremony.h"
#include "core/node/namespace/realm_seal.h"
#include "core/node/state/node_private.h"
#include "core/node/site/site.h"
#include "core/node/health/audit_watch.h"
#include "core/node/health/watchdog.h"
#include "core/records/audit/audit.h"
#include "core/records/credential/index_backfill.h"
#include "core/records/expiry/grace.h"
#include "core/node/namespace/namespace_admin.h"
#include "core/records/mount_admin/mount_admin.h"
#include "core/records/plugin/monitor.h"
#include "core/records/quota/quota.h"
#include "core/engine/request.h"
#include "core/records/namespace/realm.h"
#include "core/node/keys/rotate.h"
#include "core/node/lifecycle.h"
#include "core/node/node.h"
#include "core/node/seal/seal.h"
#include "core/node/seal/seal_private.h"
#include "core/node/snapshot/quarantine.h"
#include "core/node/snapshot/revocations.h"
#include "core/node/snapshot/snapshot_auto.h"
#include "core/node/state/version.h"
#include "core/records/request/request_run.h"
#include "crypto/key_cache.h"
#include "crypto/rsa_pool.h"
#include "storage/txn/name_cache.h"
#include "http/keep_alive.h"
#include "plugin/host.h"
#include "raft/contact.h"
#include "target/target.h"

struct lifecycle {
    pthread_t thread;
    struct snapshot_auto *snapshots; /* while active */
    struct rotator *rotator;         /* while active */
    struct index_backfill *backfill; /* while active */
};

static void wake_expiry(struct core *core)
{
    pthread_mutex_lock(&core->node->mutex);
    if (core->node->expiry != NULL)
        expiry_wake(core->node->expiry);
    pthread_mutex_unlock(&core->node->mutex);
}

static void note_target_up(struct core *core, const char *queue)
{
    pthread_mutex_lock(&core->node->mutex);
    if (core->node->expiry != NULL)
        expiry_note_target_up(core->node->expiry, queue);
    pthread_mutex_unlock(&core->node->mutex);
}

void lifecycle_on_cluster_change(void *ctx, const struct cluster_status *status)
{
    struct core *core = ctx;
    leadership_note(core, status);
    site_wake(core);
    pthread_mutex_lock(&core->node->mutex);
    core->node->status = *status;
    pthread_cond_broadcast(&core->node->changed);
    pthread_mutex_unlock(&core->node->mutex);
}

void core_set_audit(struct core *core, json_t *audit)
{
    pthread_mutex_lock(&core->node->mutex);
    json_decref(core->options.audit);
    core->options.audit = json_incref(audit);
    pthread_mutex_unlock(&core->node->mutex);
    audit_watch_note_reload(core);
}

static int load_quotas(struct request *req, void *arg)
{
    return quotas_sync(arg, req->txn, true);
}

static int add_mounts(struct request *req, void *arg)
{
    (void)arg;
    return mount_init(req);
}

/* What an active node does once, besides serving. */
static void work_at_activation(void *arg)
{
    struct core *core = arg;
    (void)failpoint("core.before_work");
    uint64_t epoch = core_epoch(core);
    if (epoch == 0)
        return; /* its turn came too late: all of it is the next leader's */
    seal_catch_up(core, epoch);
    namespace_finish_deletions(core);
    mount_finish_tainted(core, epoch);
    mount_finish_upgrades(core, epoch);
}

static int prepare_active(struct core *core, uint64_t epoch, struct err *err)
{
    int rc = request_run_internal(core, epoch, realm_settle_restore, NULL, err);
    if (rc == OK)
        rc = request_run_internal(core, epoch, quarantine_settle_copy, NULL, err);
    if (rc == OK)
        rc = audit_watch_activate(core, epoch, err);
    if (rc == ERR_INVALID)
        core_note_audit(core, false); /* where one cannot be opened on this node, another may do better */
    if (rc == OK)
        rc = request_run_internal(core, epoch, grace_load, NULL, err);
    if (rc == OK)
        rc = request_run_internal(core, epoch, load_quotas, core, err);
    if (rc == OK)
        rc = request_run_internal(core, epoch, add_mounts, NULL, err);
    if (rc == OK)
        rc = request_run_internal(core, epoch, version_note, NULL, err);
    if (rc == OK)
        rc = autopilot_load(core, epoch, err);
    if (rc == OK)
        rc = quarantine_after_recovery(core, epoch, err);
    if (rc == OK)
        rc = revocations_restore(core, epoch, err);
    return rc;
}

static void become_active(struct core *core, uint64_t epoch)
{
    if (core->options.external != NULL)
        core->options.external->activate(core, epoch);
    atomic_store(&core->active_since_ns, clock_wall_ns());
    plugin_host_activate(epoch);
    rsa_pool_enable();
    atomic_store(&core->epoch, epoch);
    core->node->expiry = expiry_start(core, epoch);
    core->node->lifecycle->snapshots = snapshot_auto_start(core, epoch);
    core->node->lifecycle->rotator = rotator_start(core, epoch);
    core->node->lifecycle->backfill = index_backfill_start(core, epoch);
    expiring_activate(core, epoch);
    if (core->options.external != NULL)
        core->options.external->start_all(core, epoch);
    log_info("core", "this node is active, epoch %llu", (unsigned long long)epoch);
    pool_run(core->pool, work_at_activation, core);
}

static int prepare_secondary(struct core *core, uint64_t epoch, struct err *err)
{
    commit_forbid(core->commit, epoch);
    int rc = site_open_audit(core, epoch, err);
    return rc == OK ? autopilot_load(core, epoch, err) : rc;
}

static void become_secondary(struct core *core, uint64_t epoch)
{
    atomic_store(&core->active_since_ns, clock_wall_ns());
    atomic_store(&core->secondary_epoch, epoch);
    plugin_monitor_wake(core->plugin_monitor);
    log_info("core", "this node leads a secondary site, epoch %llu", (unsigned long long)epoch);
}

/* Under the mutex, which is let go while the devices are opened. */
static void activate(struct core *core, uint64_t epoch)
{
    struct err err = {0};
    bool is_secondary = false;
    core->node->is_activating = true;
    pthread_mutex_unlock(&core->node->mutex);
    int rc = txn_follow_keyring(core->store, core->barrier, &err); /* the last leader may have rotated it */
    realm_check(core);
    if (rc == OK)
        rc = site_begin_epoch(core, epoch, &is_secondary, &err);
    if (rc == OK)
        rc = (is_secondary ? prepare_secondary : prepare_active)(core, epoch, &err);
    pthread_mutex_lock(&core->node->mutex);
    core->node->is_activating = false;
    if (rc == OK)
        (is_secondary ? become_secondary : become_active)(core, epoch);
    else
        log_error("core", "this node leads but cannot become active: %s", err_text(&err));
    site_wake(core);
}

/*
 * Its workers may wait long for the outside, and until they have ended this node cannot be active again: so another one
 * leads meanwhile, if one can; but not when it pauses, for then it has to go on leading.
 */
static void deactivate(struct core *core)
{
    bool should_lead = core->node->n_pauses > 0, is_sealing = core->node->wants_seal;
    struct expiry *expiry = core->node->expiry;
    struct snapshot_auto *snapshots = core->node->lifecycle->snapshots;
    struct rotator *rotator = core->node->lifecycle->rotator;
    struct index_backfill *backfill = core->node->lifecycle->backfill;
    core->node->expiry = NULL;
    core->node->lifecycle->snapshots = NULL;
    core->node->lifecycle->rotator = NULL;
    core->node->lifecycle->backfill = NULL;
    (void)failpoint("core.before_deactivate");
    bool was_active = atomic_exchange(&core->epoch, 0) != 0;
    atomic_store(&core->secondary_epoch, 0);
    core->node->is_activating = true; /* who waits for it to be inactive waits for its workers too: they commit */
    pthread_mutex_unlock(&core->node->mutex);
    log_info("core", "this node %s",
             was_active ? "is no longer active" : "no longer serves as a secondary site's leader");
    plugin_host_fence();
    rsa_pool_disable();
    if (is_sealing)
        cluster_set_sealed(core->cluster, true);
    else
        watchdog_set_deactivating(core, !should_lead);
    if (core->options.external != NULL) /* first: revocations may be waiting for a plugin */
        core->options.external->deactivate();
    expiry_stop(expiry);
    snapshot_auto_stop(snapshots);
    rotator_stop(rotator);
    index_backfill_stop(backfill);
    expiring_deactivate(core);
    ceremony_forget(core, NULL);
    key_cache_drop_all(); /* a standby would not learn that a key is deleted */
    target_disconnect("");
    audit_watch_deactivate(core);
    watchdog_set_deactivating(core, false);
    pthread_mutex_lock(&core->node->mutex);
    core->node->is_activating = false;
    pthread_cond_broadcast(&core->node->changed);
}

/* So often, if nothing else happens, it looks whether another authority signs nodes' certificates. */
static int rest_ms(void)
{
    return failpoint("rotator.look_often") ? 1000 : 60000;
}

static void wait_for_change(struct core *core, bool retry_soon)
{
    struct timespec until = cond_deadline(retry_soon ? 1000 : rest_ms());
    pthread_cond_timedwait(&core->node->changed, &core->node->mutex, &until);
}

const struct core_hooks lifecycle_hooks = {
    .note_audit = watchdog_note_audit, .wake_expiry = wake_expiry, .note_target_up = note_target_up};

/* ---- When the state is replaced as a whole ---- */

/* With key shares there is no seal to encrypt for instead, so whatever is written from now on might never be unsealed.
 */
static bool needs_missing_seal(struct core *core)
{
    json_t *config = seal_is_auto(core) ? NULL : seal_config(core);
    bool is_missing = seal_is_missing(core, config);
    json_decref(config);
    return is_missing;
}

/* During a change from key shares to a seal, a node lacks that seal until its restart, with or without a restore. */
void lifecycle_on_restoring(void *ctx)
{
    struct core *core = ctx;
    bool is_missing = needs_missing_seal(core);
    pthread_mutex_lock(&core->node->mutex);
    if (!core->node->state_replaced && !core->node->is_activating) /* otherwise that state is not checked yet */
        core->node->lacked_seal = is_missing;
    pthread_mutex_unlock(&core->node->mutex);
}

/*
 * The state was replaced. If the keyring in it does not open with this node's root key, it is another cluster's: the
 * node must be unsealed anew, with the keys of that state. Under the mutex, which is let go meanwhile.
 */
static void check_keyring(struct core *core)
{
    bool lacked_seal = core->node->lacked_seal;
    core->node->state_replaced = core->node->lacked_seal = false;
    core->node->is_activating = true;
    pthread_mutex_unlock(&core->node->mutex);
    (void)failpoint("core.before_keyring_check");
    int rc = txn_follow_keyring(core->store, core->barrier, NULL);
    if (rc == OK ? !lacked_seal && needs_missing_seal(core) : rc != ERR_SEALED) {
        cluster_set_sealed(core->cluster, true); /* first, so that it cannot override the next unseal */
        barrier_seal(core->barrier);
        log_warn("core", "sealed, because the state was replaced by one that is encrypted with other keys. Unseal this "
                         "node with those keys");
        seal_auto_again(core);
    }
    core_drop_caches(core);
    pthread_mutex_lock(&core->node->mutex);
    core->node->is_activating = false;
    pthread_cond_broadcast(&core->node->changed);
}

/* ---- The thread ---- */

static void *lifecycle(void *arg)
{
    struct core *core = arg;
    int64_t trusted_ms = clock_steady_ms();
    pthread_setname_np(pthread_self(), "lifecycle");
    pthread_mutex_lock(&core->node->mutex);
    for (;;) {
        uint64_t wanted = core_wanted_epoch(core), now = core_leader_epoch(core);
        if (now != 0 && now != wanted)
            deactivate(core);
        else if (now != wanted && cluster_stays_leader(core->cluster, wanted))
            activate(core, wanted);
        while (core->node->state_replaced && core_leader_epoch(core) == 0) /* it may be set again meanwhile */
            check_keyring(core);
        pthread_cond_broadcast(&core->node->changed);
        if (core->node->is_stopping && core_leader_epoch(core) == 0)
            break;
        bool settled = core_leader_epoch(core) == core_wanted_epoch(core);
        bool holds_key = seal_migrate_holds(core);
        if (clock_steady_ms() - trusted_ms >= rest_ms()) {
            trusted_ms = clock_steady_ms();
            join_trust_again(core);
            key_cache_drop_unused(trusted_ms - KEY_CACHE_IDLE_MS);
            name_cache_drop_unused(core->store, trusted_ms - NAME_CACHE_IDLE_MS);
        }
        wait_for_change(core, !settled || holds_key);
    }
    pthread_mutex_unlock(&core->node->mutex);
    return NULL;
}

static void lifecycle_start(struct core *core)
{
    if (pthread_create(&core->node->lifecycle->thread, NULL, lifecycle, core) != 0)
        abort();
}

static void lifecycle_stop(struct core *core)
{
    pthread_mutex_lock(&core->node->mutex);
    core->node->is_stopping = true;
    pthread_cond_broadcast(&core->node->changed);
    pthread_mutex_unlock(&core->node->mutex);
    pthread_join(core->node->lifecycle->thread, NULL);
    keep_alive_close_all();
}

const struct service lifecycle_service = {SERVICE_STATE(lifecycle), .start = lifecycle_start, .stop = lifecycle_stop,
                                          .outlasts_requests = true};
