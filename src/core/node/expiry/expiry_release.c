/* SPDX-License-Identifier: Apache-2.0 */
/*
 * expiry_release.c — takes out of a quarantine the revocations that clients had asked for. After a forced promotion,
 * also what it has renewed (core/records/expiry/grace.h), and the mounts' timers. Those of rotations return to it:
 * rotation_is_held().
 */
#include <sys/param.h>

#include "core/node/expiry/expiry_private.h"
#include "core/records/expiry/grace.h"
#include "core/records/lease/lease_private.h"
#include "core/records/expiry/quarantine_record.h"
#include "core/records/request/request_run.h"
#include "storage/txn/txn.h"

#define RELEASED_AT_ONCE 128

struct release {
    struct due_list *list;
    size_t first;
};

static bool is_released(struct request *req, struct lease *lease)
{
    if (req->is_requested && !lease->comes_round)
        return true;
    return quarantine_is_of_promotion(req) && (lease->comes_round || lease_is_in_grace(req, lease));
}

/* It is due at once, since its target must learn of the new end. */
static int release_lease(struct request *req, const struct due *due)
{
    struct lease *lease;
    int rc = lease_get(req, due->target, &lease);
    if (rc == OK && lease->filed_s == due->when_s && is_released(req, lease))
        return lease_refile(req, lease, request_time_s(req));
    return rc == ERR_INVALID ? OK : rc;
}

static int release_token(struct request *req, const struct due *due)
{
    struct token *token;
    int rc = token_find_in_grace(req, due->target, due->when_s, &token);
    if (rc != OK)
        return rc;
    return token != NULL ? token_settle_grace(req, token) : token_deny_grace(req, due->target, due->when_s);
}

/* The rest of a token's, a prefix's or an entity's revocation. */
static int release_job(struct request *req, const struct due *due, json_t *entry)
{
    int64_t when_s;
    int rc = expiry_outside_quarantine(req, request_time_s(req), &when_s);
    if (rc != OK || (rc = txn_delete(req->txn, due->entry)) != OK)
        return rc;
    return due->kind == 'd' ? lease_file_sweep(req, due->target, due->after)
                            : expiry_file_entry(req, when_s, due->kind, due->target, json_incref(entry));
}

static int release_one(struct request *req, const struct due *due)
{
    json_t *entry;
    int rc = txn_get(req->txn, due->entry, &entry);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    request_own(req, entry);
    req->is_requested = due->kind == 'e' || quarantine_is_exempt(entry);
    if (due->kind == 'l')
        return release_lease(req, due);
    if (req->is_requested)
        return release_job(req, due, entry);
    return due->kind == 't' && quarantine_is_of_promotion(req) ? release_token(req, due) : OK;
}

static int release_some(struct request *req, void *arg)
{
    const struct release *release = arg;
    int rc = OK;
    for (size_t i = release->first; rc == OK && i < MIN(release->list->n, release->first + RELEASED_AT_ONCE); i++)
        rc = release_one(req, &release->list->items[i]);
    return rc;
}

static int release_page(struct expiry *expiry, struct due_list *list)
{
    struct release release = {.list = list};
    int rc = request_run_internal(expiry->core, expiry->epoch, due_list_fill, list, NULL);
    for (; rc == OK && release.first < list->n; release.first += RELEASED_AT_ONCE)
        rc = request_run_internal(expiry->core, expiry->epoch, release_some, &release, NULL);
    return rc;
}

static int check_quarantine(struct request *req, void *ret_is_on)
{
    int64_t until_s;
    int rc = quarantine_until(req, &until_s);
    *(bool *)ret_is_on = until_s != 0;
    return rc;
}

bool expiry_release(struct expiry *expiry, const char *common)
{
    bool is_on = false;
    int rc = request_run_internal(expiry->core, expiry->epoch, check_quarantine, &is_on, NULL);
    struct due_list *list = due_list_new(common);
    list->is_of_quarantine = true;
    for (bool has_more = is_on; rc == OK && has_more && !expiry_is_stopping(expiry); has_more = list->more)
        rc = release_page(expiry, list);
    due_list_free(list);
    return rc == OK;
}
