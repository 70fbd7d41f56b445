/* SPDX-License-Identifier: Apache-2.0 */
/* node.c — opening and closing. Who is active is decided in lifecycle.c. */
#include "core/node/node.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/cond.h"
#include "base/file.h"
#include "base/format.h"
#include "base/log.h"
#include "base/pool.h"
#include "core/engine/internal.h"
#include "core/node/closing.h"
#include "core/node/cluster/leadership.h"
#include "core/node/events/events.h"
#include "core/node/cluster/locate.h"
#include "core/node/node_private.h"
#include "core/node/data_dir.h"
#include "core/node/findings.h"
#include "core/node/site/site.h"
#include "core/node/watchdog.h"
#include "core/pipeline/in_flight.h"
#include "core/pipeline/metrics_routes.h"
#include "core/records/audit/audit.h"
#include "core/records/mount/mount_cache.h"
#include "core/records/plugin/monitor.h"
#include "core/records/quota/quota.h"
#include "core/records/quota/quota_leases.h"
#include "core/records/request/quota_storage.h"
#include "core/node/namespace/realm_seal_private.h"
#include "core/node/seal/seal.h"
#include "core/node/seal/seal_peers.h"
#include "core/node/seal/seal_private.h"
#include "core/node/seal/shares.h"
#include "core/node/snapshot/beside.h"
#include "storage/state/integrity.h"

#define BLOCKING_THREADS 64
#define LONG_THREADS     4 /* so many long answers are made at once, in memory and in time; half of them for one client */
#define WORK_CORES_MIN   2
#define RESCUE_THREADS   8
#define DEFAULT_TTL_S    (768 * 3600)
#define STATE_DIR        "state"
#define INIT_MARK        "init-unfinished"

int64_t core_active_since_ns(struct core *core)
{
    return atomic_load(&core->active_since_ns);
}

void core_reload(struct core *core)
{
    audit_reopen(core->audit);
}

/* sys/ as ROUTE_LOCAL needs it, when there is no table to read because the node is sealed or new. */
static const struct mount *bare_system_mount(const struct core *core)
{
    struct mount *mount = must_have(calloc(1, sizeof *mount));
    *mount = (struct mount){.path = "sys/", .type = "system", .uuid = "", .accessor = "", .description = ""};
    mount->engine = core_engine(core, ENGINE_SYSTEM, "system");
    return mount;
}

static struct core *core_new(const struct core_options *options)
{
    struct core *core = must_have(calloc(1, sizeof *core));
    long n_cores = sysconf(_SC_NPROCESSORS_ONLN);
    int n_threads = 2 * (n_cores > WORK_CORES_MIN ? (int)n_cores : WORK_CORES_MIN); /* one client gets half of them */
    core->node = must_have(calloc(1, sizeof *core->node));
    core->hooks = &lifecycle_hooks;
    core->options = *options;
    json_incref(core->options.audit);
    core->node->lock_fd = -1;
    core->node->seal_peers = seal_peers_new();
    core->node->findings = findings_new();
    if (core->options.default_lease_ttl_s == 0)
        core->options.default_lease_ttl_s = DEFAULT_TTL_S;
    if (core->options.max_lease_ttl_s == 0)
        core->options.max_lease_ttl_s = DEFAULT_TTL_S;
    pthread_mutex_init(&core->node->mutex, NULL);
    pthread_mutex_init(&core->node->seal_mutex, NULL);
    core->mount_cache = mount_cache_new();
    pthread_mutex_init(&core->node->ceremony_mutex, NULL);
    pthread_mutex_init(&core->node->realm_mutex, NULL);
    cond_init(&core->node->changed);
    core->barrier = barrier_new();
    core->pool = pool_new_elastic("blocking", BLOCKING_THREADS);
    core->login_pool = pool_new_elastic("login", BLOCKING_THREADS);
    core->long_pool = pool_new_behind("long", LONG_THREADS);
    core->work_pool = pool_new_behind("work", n_threads);
    core->strangers_pool = pool_new_behind("strangers", n_threads);
    core->rescue_pool = pool_new("rescue", RESCUE_THREADS);
    core->audit = audit_new(core);
    core->quotas = quotas_new();
    core->lease_quotas = lease_quotas_new(core);
    core->storage_quotas = storage_quotas_new(core);
    core->in_flight = in_flight_new();
    core->node->events = events_new(core);
    core->node->site = site_new();
    core->plugin_monitor = plugin_monitor_new(core);
    core->system_mount = bare_system_mount(core);
    return core;
}

static void data_path(const struct core *core, const char *name, char *ret, size_t size)
{
    snprintf(ret, size, "%s/%s", core->options.data_dir, name);
}

int core_mark_init(struct core *core, bool is_running, struct err *err)
{
    char mark[4096];
    data_path(core, INIT_MARK, mark, sizeof mark);
    if (is_running)
        return file_replace(mark, "", 0, 0600, err);
    if (unlink(mark) != 0)
        return err_set(err, ERR_IO, "%s cannot be removed: %s", mark, strerror(errno));
    return file_sync_dir(core->options.data_dir, err); /* were it back after a power loss, all would be cleared away */
}

int core_forget_init(struct core *core, struct err *err)
{
    char mark[4096];
    data_path(core, INIT_MARK, mark, sizeof mark);
    return file_exists(mark) ? core_mark_init(core, false, err) : OK;
}

/* An init that a crash cut short has told nobody any key: what it left is of no use to anyone. */
static int clear_unfinished_init(struct core *core, struct err *err)
{
    char mark[4096], state[4096], raft[4096];
    data_path(core, INIT_MARK, mark, sizeof mark);
    if (!file_exists(mark))
        return OK;
    log_warn("core", "the last initialization did not finish. Starting over");
    data_path(core, STATE_DIR, state, sizeof state);
    data_path(core, "raft", raft, sizeof raft);
    int rc = file_remove_tree(state, err);
    if (rc == OK)
        rc = file_remove_tree(raft, err);
    return rc == OK ? core_mark_init(core, false, err) : rc;
}

static void on_note(void *ctx, const char *node_id, const void *note, size_t len)
{
    const struct core *core = ctx;
    if (!events_take_note(core->node->events, node_id, note, len) &&
        !plugin_monitor_take_note(core->plugin_monitor, node_id, note, len) &&
        !site_take_note(core->node->site, node_id, note, len) &&
        !findings_take_note(core->node->findings, node_id, note, len) &&
        !seal_peers_take_note(core->node->seal_peers, node_id, note, len))
        realm_on_note(ctx, node_id, note, len);
}

static int open_cluster(struct core *core, struct err *err)
{
    const struct cluster_options options = {
        .dir = core->options.data_dir,
        .node_id = core->options.node_id,
        .listen_addr = core->options.listen_addr,
        .cluster_addr = core->options.cluster_addr,
        .api_addr = core->options.api_addr,
        .non_leader = core->options.non_leader,
        .election_ms = core->options.election_ms,
        .heartbeat_ms = core->options.heartbeat_ms,
        .store = core->store,
        .on_change = lifecycle_on_cluster_change,
        .on_replaced = lifecycle_on_state_replaced,
        .on_note = on_note,
        .ctx = core,
    };
    return cluster_open(&options, &core->cluster, err);
}

static void end_pools(struct core *core)
{
    pthread_mutex_lock(&core->node->mutex);
    core->node->is_stopping = true; /* already so, unless it could not be opened */
    pthread_mutex_unlock(&core->node->mutex);
    commit_halt(core->commit);
    pool_free(core->pool);
    pool_free(core->login_pool);
    pool_free(core->long_pool);
    pool_free(core->work_pool);
    pool_free(core->strangers_pool);
    pool_free(core->rescue_pool);
}

void core_close_files(struct core *core)
{
    if (core->cluster != NULL)
        cluster_close(core->cluster);
    commit_stop(core->commit);
    site_free(core->node->site);
    events_free(core->node->events);
    audit_free(core->audit);
    json_decref(core->options.audit);
    quotas_free(core->quotas);
    lease_quotas_free(core->lease_quotas);
    storage_quotas_free(core->storage_quotas);
    metrics_free_routes(&core->metrics);
    in_flight_free(core->in_flight);
    barrier_free(core->barrier);
    if (core->store != NULL)
        store_close(core->store);
    mount_cache_free(core->mount_cache);
    plugin_monitor_free(core->plugin_monitor);
    seal_monitor_free(core->node->seal_monitor);
    seal_peers_free(core->node->seal_peers);
    findings_free(core->node->findings);
    json_decref(core->node->reloaded_seals);
    shares_free(core->node->unsealing);
    seal_migrate_hold(core, NULL);
    json_decref(core->node->old_stored);
    json_decref(core->node->recovered_stored);
    json_decref(core->node->usage);
    json_decref(core->node->deletions);
    ceremony_forget(core, NULL);
    realm_drop_shares(core, NULL);
    joining_free(core->node->joining);
    if (core->node->lock_fd >= 0)
        close(core->node->lock_fd);
    pthread_mutex_destroy(&core->node->mutex);
    pthread_mutex_destroy(&core->node->seal_mutex);
    pthread_mutex_destroy(&core->node->ceremony_mutex);
    pthread_mutex_destroy(&core->node->realm_mutex);
    pthread_cond_destroy(&core->node->changed);
    free((struct mount *)core->system_mount);
    free(core->node->watchdog);
    free(core->node);
    free(core);
}

static void warn_of_network(const char *dir)
{
    const char *name = data_dir_network(dir);
    if (name != NULL)
        log_warn("core", "%s is on %s, where data may be damaged or lost. Use a local disk", dir, name);
}

int core_open(const struct core_options *options, struct core **ret_core, struct err *err)
{
    struct core *core = core_new(options);
    char state[4096];
    int rc = seal_configure(core, err);
    if (rc == OK)
        rc = data_dir_check(options->data_dir, err);
    if (rc == OK)
        rc = file_make_dir(options->data_dir, 0700, err);
    if (rc == OK)
        warn_of_network(options->data_dir);
    if (rc == OK)
        rc = file_lock_dir(options->data_dir, &core->node->lock_fd, err);
    if (rc == OK)
        rc = clear_unfinished_init(core, err);
    if (rc == OK)
        rc = beside_remove_left(options->data_dir, err);
    data_path(core, STATE_DIR, state, sizeof state);
    if (rc == OK)
        rc = file_make_dir(state, 0700, err);
    if (rc == OK)
        rc = store_open_even_damaged(state, &core->store, err);
    if (rc == OK)
        rc = open_cluster(core, err);
    if (rc == OK)
        leadership_note_start(core);
    if (rc == OK)
        rc = seal_check_stored(core, err);
    if (rc != OK) {
        end_pools(core);
        core_close_files(core);
        return rc;
    }
    cluster_set_sealed(core->cluster, true);
    core->commit = commit_start(core->cluster, core->store, &core->metrics, lease_quotas_admission(core->lease_quotas));
    watchdog_start(core);
    events_start(core->node->events);
    lifecycle_start(core);
    core->node->realm_keeper = realm_keeper_start(core);
    tidy_timer_start(core);
    findings_start(core);
    join_retry_start(core);
    core->node->locator = locator_start(core);
    seal_auto_start(core);
    plugin_monitor_start(core->plugin_monitor);
    site_start(core);
    *ret_core = core;
    return OK;
}

bool core_must_close_files(struct core *core)
{
    struct store_position position;
    store_position(core->store, &position, NULL);
    return position.index > 0 && position.format <= FORMAT_FIRST;
}

void core_end_work(struct core *core, int drain_ms)
{
    watchdog_stop(core);
    findings_stop(core);
    job_stop(&core->node->tidy_job);
    join_retry_stop(core);
    locator_stop(core->node->locator);
    core->node->locator = NULL;
    seal_auto_stop(core);
    events_stop(core->node->events);
    core_await_requests(core, drain_ms);
    job_stop(&core->node->log_review);
    plugin_monitor_stop(core->plugin_monitor);
    realm_keeper_stop(core->node->realm_keeper);
    lifecycle_stop(core);
    site_stop(core);
    end_pools(core);
}

void core_close(struct core *core, int drain_ms)
{
    if (core == NULL)
        return;
    core_end_work(core, drain_ms);
    core_close_files(core);
}
