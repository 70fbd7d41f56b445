/* SPDX-License-Identifier: Apache-2.0 */
/*
 * expiry_adopt.c — what other epochs left pending is ended: its leader is gone, and whether there is anything outside
 * nobody knows.
 */
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "base/log.h"
#include "core/context/core.h"
#include "core/node/expiry/expiry_private.h"
#include "core/records/expiry/grace.h"
#include "core/records/lease/lease_private.h"
#include "core/records/request/request_run.h"
#include "storage/barrier/realm.h"
#include "storage/txn/txn.h"

#define PENDING_AT_ONCE 256

struct adoption {
    const char *dir;
    uint64_t epoch;
    char after[64];
    json_t *uids;
};

static int list_pending(struct request *req, void *arg)
{
    struct adoption *adoption = arg;
    return txn_list(req->txn, adoption->dir, adoption->after[0] != '\0' ? adoption->after : NULL, PENDING_AT_ONCE,
                    &adoption->uids);
}

static int adopt_one(struct request *req, const char *path, uint64_t epoch)
{
    struct lease *lease;
    json_t *id;
    int rc = txn_get(req->txn, path, &id);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    request_own(req, id);
    rc = lease_get(req, json_string_value(id), &lease);
    if (rc == ERR_INVALID)
        return txn_delete(req->txn, path);
    int64_t until_s = 0;
    if (rc == OK)
        rc = quarantine_until(req, &until_s);
    /* Before a restore or a forced promotion, it may have been activated after all. */
    if (rc == OK && lease->state == LEASE_PENDING && lease->epoch < epoch && lease->issued_s > until_s &&
        lease->issued_s > grace_promoted_s(req))
        rc = lease_expire_now(req, lease);
    return rc;
}

static int adopt_pending(struct request *req, void *arg)
{
    struct adoption *adoption = arg;
    json_t *uid;
    size_t i;
    json_array_foreach(adoption->uids, i, uid)
    {
        int rc = adopt_one(req, arena_join(&req->arena, adoption->dir, json_string_value(uid), NULL), adoption->epoch);
        if (rc != OK)
            return rc;
    }
    return OK;
}

static bool adopt(struct expiry *expiry, const char *common)
{
    char dir[64];
    struct adoption adoption = {.dir = dir, .epoch = expiry->epoch};
    size_t n = 0, found;
    snprintf(dir, sizeof dir, "%s" LEASE_PENDING_DIR, common);
    do {
        int rc = request_run_internal(expiry->core, expiry->epoch, list_pending, &adoption, NULL);
        if (rc == OK)
            rc = request_run_internal(expiry->core, expiry->epoch, adopt_pending, &adoption, NULL);
        if (rc != OK) {
            json_decref(adoption.uids);
            return false;
        }
        found = json_array_size(adoption.uids);
        if (found > 0)
            strncpy(adoption.after, json_string_value(json_array_get(adoption.uids, found - 1)),
                    sizeof adoption.after - 1);
        n += found;
        json_decref(adoption.uids);
        adoption.uids = NULL;
    } while (found == PENDING_AT_ONCE);
    if (n > 0)
        log_info("lease", "%zu credentials were being created when leadership changed. Those that no client got are revoked",
                 n);
    return true;
}

/* Takes a step once for each time that a realm is opened. Returns whether it is done. */
static bool do_once(struct expiry *expiry, json_t *done, const char *common, json_int_t opened,
                    bool (*step)(struct expiry *expiry, const char *common))
{
    if (json_int(done, common, -1) == opened)
        return true;
    if (!step(expiry, common))
        return false;
    json_object_set_new(done, common, json_integer(opened));
    return true;
}

bool expiry_adopt(struct expiry *expiry, const char *realm, const char *common)
{
    struct barrier *barrier = realm[0] != '\0' ? barrier_realm(core_barrier(expiry->core), realm) : NULL;
    json_int_t opened = barrier != NULL ? (json_int_t)barrier_generation(barrier) : 0;
    if (barrier != NULL &&
        request_run_internal(expiry->core, expiry->epoch, lease_take_wishes, (void *)realm, NULL) != OK)
        return false;
    return (quarantine_awaits_sites(expiry->core) || do_once(expiry, expiry->adopted, common, opened, adopt)) &&
           do_once(expiry, expiry->released, common, opened, expiry_release);
}
