/* SPDX-License-Identifier: Apache-2.0 */
/* lease_abandon.c — a lease whose secret will not reach anybody is ended at once. */
#include <stdio.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/pool.h"
#include "base/wait.h"
#include "core/context/core_private.h"
#include "core/records/lease/lease_private.h"
#include "core/engine/request.h"
#include "core/records/request/request_run.h"

#define TRY_AGAIN_MS 100

struct abandoned {
    struct core *core;
    uint64_t epoch;
    char id[REQUEST_PATH_MAX + 1];
};

static int expire_abandoned(struct request *req, void *arg)
{
    const struct abandoned *job = arg;
    struct lease *lease;
    int rc = lease_get(req, job->id, &lease);
    return rc == OK ? lease_expire_now(req, lease) : rc;
}

/* The log hangs: what made the request fail may yet take effect, and then nobody has what the lease stands for. */
static bool is_to_try_again(const struct abandoned *job, int rc)
{
    return (rc == ERR_NOSPACE || rc == ERR_UNAVAILABLE) && core_epoch(job->core) == job->epoch;
}

static void abandon(void *arg)
{
    struct abandoned *job = arg;
    struct err err = {0};
    int rc = request_run_internal(job->core, job->epoch, expire_abandoned, job, &err);
    if (is_to_try_again(job, rc)) {
        wait_pause(TRY_AGAIN_MS);
        pool_run(job->core->pool, abandon, job); /* behind others who need its threads */
        return;
    }
    /* If the node lost its leadership, the next leader finds the pending lease itself. */
    if (rc != OK)
        log_info("core", "a request failed after it had created a lease, which will be revoked in the background: %s",
                 err_text(&err));
    free(job);
}

void core_abandon_lease(struct core *core, const char *lease_id)
{
    struct abandoned *job = must_have(calloc(1, sizeof *job));
    job->core = core;
    job->epoch = core_epoch(core);
    snprintf(job->id, sizeof job->id, "%s", lease_id);
    pool_run(core->pool, abandon, job);
}
