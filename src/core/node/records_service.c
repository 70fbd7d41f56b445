/* SPDX-License-Identifier: Apache-2.0 */
/* records_service.c — manages, as one service, the state and caches that the lower layers keep in struct core. */
#include "base/shared_fetch.h"
#include "core/node/state/node_private.h"
#include "core/pipeline/in_flight.h"
#include "core/records/audit/audit.h"
#include "core/records/mount/mount_cache.h"
#include "core/records/namespace/namespace.h"
#include "core/records/plugin/monitor.h"
#include "core/records/policy/policy.h"
#include "core/records/quota/quota.h"
#include "core/records/quota/quota_leases.h"
#include "core/records/request/request_storage_quota.h"
#include "crypto/key_cache.h"
#include "crypto/rsa_pool.h"
#include "http/keep_alive.h"
#include "storage/txn/name_cache.h"
#include "target/target.h"

static void open_records(struct core *core)
{
    core->mount_cache = mount_cache_new();
    core->audit = audit_new(core);
    core->quotas = quotas_new();
    core->lease_quotas = lease_quotas_new(core);
    core->storage_quotas = storage_quotas_new(core);
    core->in_flight = in_flight_new();
    core->plugin_monitor = plugin_monitor_new(core);
}

static void close_records(struct core *core)
{
    audit_free(core->audit);
    quotas_free(core->quotas);
    lease_quotas_free(core->lease_quotas);
    storage_quotas_free(core->storage_quotas);
    in_flight_free(core->in_flight);
    mount_cache_free(core->mount_cache);
    plugin_monitor_free(core->plugin_monitor);
}

static void drop_record_caches(struct core *core)
{
    mount_cache_clear(core->mount_cache);
    namespace_cache_clear();
    policy_cache_clear();
    shared_fetch_clear();
    key_cache_drop_all();
    rsa_pool_clear();
    name_cache_drop_all(core->store);
    target_disconnect("");
    keep_alive_close_all();
    for (const struct engine *const *engine = core->options.engines; *engine != NULL; engine++)
        if ((*engine)->forget != NULL)
            (*engine)->forget();
}

const struct service records_service = {.open = open_records,
                                        .start = plugin_monitor_start,
                                        .stop = plugin_monitor_stop,
                                        .outlasts_requests = true,
                                        .close = close_records,
                                        .forget = drop_record_caches,
                                        .take_note = plugin_monitor_take_note};
