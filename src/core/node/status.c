/* SPDX-License-Identifier: Apache-2.0 */
#include "base/json.h"
#include "core/node/expiry/expiry.h"
#include "core/node/health/watchdog.h"
#include "core/node/node.h"

#include "core/node/quarantine_admin.h"
#include "core/node/seal/seal.h"
#include "core/node/state/node_private.h"
#include "core/records/quota/quota_leases.h"

bool core_count_leases(struct core *core, int64_t *ret_leases, int64_t *ret_tokens)
{
    return core_standing(core) == CORE_ACTIVE && lease_quotas_total(core->lease_quotas, ret_leases, ret_tokens);
}

int core_in_flight(struct core *core)
{
    return atomic_load(&core->n_requests);
}

void core_expiry_standing(struct core *core, struct expiry_standing *ret)
{
    *ret = (struct expiry_standing){.waiting = 0};
    pthread_mutex_lock(&core->node->mutex);
    if (core->node->expiry != NULL)
        expiry_standing(core->node->expiry, ret);
    pthread_mutex_unlock(&core->node->mutex);
}

void core_set_connections(struct core *core, long (*count)(void *ctx), void *ctx)
{
    pthread_mutex_lock(&core->node->mutex);
    core->node->count_connections = count;
    core->node->count_connections_ctx = ctx;
    pthread_mutex_unlock(&core->node->mutex);
}

long core_connections(struct core *core)
{
    pthread_mutex_lock(&core->node->mutex);
    long n =
        core->node->count_connections != NULL ? core->node->count_connections(core->node->count_connections_ctx) : 0;
    pthread_mutex_unlock(&core->node->mutex);
    return n;
}

json_t *core_seal_status(struct core *core)
{
    json_t *status = seal_status(core);
    if (json_flag(status, "initialized", false) && quarantine_is_on(core))
        json_object_set_new(status, "quarantine", json_true());
    watchdog_describe(core, status);
    if (cluster_is_slow(core->cluster))
        json_object_set_new(status, "disk_slow", json_true());
    if (cluster_is_damaged(core->cluster))
        json_object_set_new(status, "state_damaged", json_true());
    if (!json_flag(status, "sealed", true))
        json_object_update_new(status, seal_cluster(core));
    return status;
}
