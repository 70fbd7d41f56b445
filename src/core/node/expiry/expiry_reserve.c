/* SPDX-License-Identifier: Apache-2.0 */
/*
 * expiry_reserve.c — finds the lease count quotas that count something in quarantine, and grants them their reserve.
 * An expired token holds its leases and descendants too, which may count towards other quotas than its own.
 */
#include "base/json.h"
#include "base/pool.h"
#include "core/context/core_private.h"
#include "core/node/expiry/expiry_private.h"
#include "core/records/expiry/quarantine_record.h"
#include "core/records/lease/lease_private.h"
#include "core/records/namespace/realm.h"
#include "core/records/quota/quota_leases.h"
#include "core/records/request/request_run.h"
#include "core/records/token/token_private.h"
#include "storage/txn/leaves.h"

#define PAGE 256

struct scan {
    struct due_list *list;
    int64_t until_s;
    json_t *stack; /* directories of a token's leases or children that are left: {dir, after, of_tokens} */
};

/* An entry may lead nowhere, or into a sealed namespace. Unsealing starts another scan. */
static int skip_missing(int rc)
{
    return rc == ERR_NOTFOUND || rc == ERR_INVALID || rc == ERR_SEALED ? OK : rc;
}

static void push_dir(struct scan *scan, const char *dir, const char *after, bool is_of_tokens)
{
    json_array_append_new(scan->stack,
                          json_pack("{s:s, s:s, s:b}", "dir", dir, "after", after, "of_tokens", is_of_tokens));
}

static int push_dependents(struct request *req, struct scan *scan, const char *hash)
{
    json_t *dirs = json_array();
    int rc = lease_token_dirs(req, hash, dirs);
    for (size_t i = 0; i < json_array_size(dirs); i++)
        push_dir(scan, json_string_value(json_array_get(dirs, i)), "", false);
    push_dir(scan, token_child_path(req, hash, ""), "", true);
    json_decref(dirs);
    return rc;
}

static int visit_lease(struct request *req, const char *id)
{
    struct lease *lease;
    int rc = lease_get(req, id, &lease);
    if (rc == OK && !lease->comes_round) /* no client replaces a mount's own timer */
        rc = lease_quota_grant_reserve(req, id, lease_creation_path(req, lease));
    return skip_missing(rc);
}

static int visit_token(struct request *req, struct scan *scan, const char *hash, bool is_child)
{
    json_t *record;
    int rc = token_is_hash(hash) ? txn_get(req->txn, token_record_path(req, hash), &record) : ERR_NOTFOUND;
    if (rc != OK)
        return skip_missing(rc);
    request_own(req, record);
    const char *path = json_str(record, "path", "");
    int64_t expires_s = json_int(record, "expires", 0);
    if (is_child && expires_s != 0 && expires_s <= scan->until_s)
        return OK; /* it has its own entry in the quarantine */
    if (token_has_lease(path))
        rc = lease_quota_grant_reserve(req, hash, path);
    return skip_missing(rc == OK ? push_dependents(req, scan, hash) : rc);
}

static int visit_lease_of_token(struct request *req, const char *dir, const char *name)
{
    json_t *id;
    int rc = txn_get(req->txn, arena_join(&req->arena, dir, name, NULL), &id);
    if (rc != OK)
        return skip_missing(rc);
    request_own(req, id);
    return visit_lease(req, json_string_value(id));
}

/* Takes one page of the directory on top of the stack, and adds the number of its names to *n_read. */
static int visit_dir(struct request *req, struct scan *scan, size_t *n_read)
{
    json_t *top = json_incref(json_array_get(scan->stack, json_array_size(scan->stack) - 1));
    request_own(req, top);
    json_array_remove(scan->stack, json_array_size(scan->stack) - 1);
    bool is_of_tokens = json_flag(top, "of_tokens", false);
    struct txn_iterator it = {req->txn, json_str(top, "dir", ""), json_str(top, "after", ""), .page = PAGE};
    while (it.n < PAGE && txn_next(&it))
        it.rc = is_of_tokens ? visit_token(req, scan, it.name, true) : visit_lease_of_token(req, it.dir, it.name);
    if (it.n == PAGE)
        push_dir(scan, it.dir, it.name, is_of_tokens);
    *n_read += it.n;
    return skip_missing(txn_iterator_close(&it));
}

static int visit_dependents(struct request *req, void *arg)
{
    struct scan *scan = arg;
    int rc = OK;
    for (size_t n_read = 0; rc == OK && n_read < PAGE && json_array_size(scan->stack) > 0; n_read++)
        rc = visit_dir(req, scan, &n_read);
    return rc;
}

static int visit_entries(struct request *req, void *arg)
{
    struct scan *scan = arg;
    int rc = due_list_fill(req, scan->list);
    if (rc == OK)
        rc = quarantine_until(req, &scan->until_s);
    for (const struct due *due = scan->list->items; rc == OK && due < scan->list->items + scan->list->n; due++) {
        if (due->kind == 'l')
            rc = visit_lease(req, due->target);
        else if (due->kind == 't')
            rc = visit_token(req, scan, due->target, false);
    }
    return rc;
}

static int scan_realm(struct expiry *expiry, const char *common)
{
    struct scan scan = {.list = due_list_new(common), .stack = json_array()};
    int rc;
    scan.list->is_of_quarantine = true;
    do
        rc = request_run_internal(expiry->core, expiry->epoch,
                                  json_array_size(scan.stack) > 0 ? visit_dependents : visit_entries, &scan, NULL);
    while (rc == OK && (scan.list->more || json_array_size(scan.stack) > 0) && !expiry_is_stopping(expiry));
    due_list_free(scan.list);
    json_decref(scan.stack);
    return rc == ERR_SEALED ? OK : rc;
}

/* After a failure, the next walk starts it again. */
static void scan_all(void *arg)
{
    struct expiry *expiry = arg;
    uint64_t revision = lease_quotas_revision(expiry->core->lease_quotas);
    json_t *commons = realm_open_dirs(expiry->core, "");
    bool is_complete = true;
    for (size_t i = 0; i < json_array_size(commons) && !expiry_is_stopping(expiry); i++)
        is_complete &= scan_realm(expiry, json_string_value(json_array_get(commons, i))) == OK;
    json_decref(commons);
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
