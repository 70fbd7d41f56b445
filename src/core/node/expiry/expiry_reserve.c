/* SPDX-License-Identifier: Apache-2.0 */
/*
 * expiry_reserve.c — grants extra room to each lease count quota that counts leases or tokens in quarantine. They
 * cannot be revoked yet, so they could otherwise fill the quota and block all logins.
 */
#include "base/pool.h"
#include "core/context/core_private.h"
#include "core/node/expiry/expiry_private.h"
#include "core/records/lease/held.h"
#include "core/records/quota/quota_leases.h"

/* After a failure, the worker's next pass starts the scan again. */
static void scan_all(void *arg)
{
    static const struct held_visitor visitor = {.lease = held_reserve_for_lease, .token = held_reserve_for_token};
    struct expiry *expiry = arg;
    uint64_t revision = lease_quotas_revision(expiry->core->lease_quotas);
    bool is_complete = held_visit_all(expiry->core, expiry->epoch, &visitor, NULL) == OK;
    if (is_complete)
        expiry->reserved_revision = revision;
    expiry->is_reserving = false;
    if (is_complete)
        job_wake(&expiry->job); /* the quotas may have changed meanwhile */
}

void expiry_reserve_if_due(struct expiry *expiry)
{
    uint64_t revision = lease_quotas_revision(expiry->core->lease_quotas);
    if (revision == 0 || expiry->is_reserving || revision == expiry->reserved_revision)
        return;
    if (quarantine_of_state(expiry->core) == 0 || quarantine_awaits_sites(expiry->core))
        return;
    expiry->is_reserving = true;
    pool_run(expiry->clearing_pool, scan_all, expiry);
}
