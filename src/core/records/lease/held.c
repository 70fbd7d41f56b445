/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/lease/held.h"

#include "base/json.h"
#include "core/records/expiry/grace.h"
#include "core/records/lease/lease_grace.h"
#include "core/records/lease/token_family.h"
#include "core/records/namespace/realm.h"
#include "core/records/quota/quota_leases.h"
#include "core/records/request/request_run.h"
#include "core/records/token/token_grace.h"
#include "core/records/token/token_private.h"
#include "storage/txn/txn.h"

#define VISITED_AT_ONCE 128

/*
 * True if a forced promotion has extended the lease or token (grace.h). The worker is about to release these from
 * quarantine (expiry_release.c).
 */
static bool is_in_grace(struct request *req, const struct due *due)
{
    struct lease *lease;
    struct token *token;
    if (grace_promoted_s(req) == 0)
        return false;
    if (due->kind == 't')
        return token_find_in_grace(req, due->target, due->when_s, &token) == OK && token != NULL;
    return due->kind == 'l' && lease_get(req, due->target, &lease) == OK && lease_is_in_grace(req, lease);
}

int held_page_fill(struct request *req, void *arg)
{
    struct held_page *page = arg;
    struct token_families families = {page->tokens, page->leases, page->per_token};
    page->list->is_of_quarantine = true;
    int rc = due_list_fill(req, page->list);
    json_object_clear(page->leases);
    json_object_clear(page->tokens);
    page->n_entries = page->n_expired_tokens = 0;
    while (rc == OK && page->n_entries < page->list->n && json_object_size(page->leases) < page->limit) {
        const struct due *due = &page->list->items[page->n_entries++];
        if (page->list->up_to_s == 0 && is_in_grace(req, due))
            continue;
        page->n_expired_tokens += due->kind == 't';
        if (due->kind == 'l')
            json_object_set_new(page->leases, due->target, json_string("lease"));
        else if (due->kind == 't')
            rc = token_family_collect(req, due->target, &families);
    }
    return rc;
}

/* ---- Reserves in lease count quotas ---- */

/* The namespace may be deleted or sealed, which is no error. Unsealing starts another scan. */
static int grant_reserve(struct request *req, const char *name, const char *path)
{
    int rc = lease_quota_grant_reserve(req, name, path);
    return rc == ERR_NOTFOUND || rc == ERR_SEALED ? OK : rc;
}

int held_reserve_for_lease(struct request *req, struct lease *lease, void *arg)
{
    (void)arg;
    return grant_reserve(req, lease->id, lease_creation_path(req, lease));
}

int held_reserve_for_token(struct request *req, const char *hash, const char *path, void *arg)
{
    (void)arg;
    return token_has_lease(path) ? grant_reserve(req, hash, path) : OK;
}

/* ---- Leases and tokens that expire during the quarantine ---- */

int held_add_lease(struct request *req, struct lease *lease)
{
    int rc = held_reserve_for_lease(req, lease, NULL);
    return rc == OK ? lease_quarantine(req, lease, WORK_REVOCATION) : rc;
}

/* Returns whether any of these leases is inherited, and grants the reserves for those. */
static bool reserve_for_inherited(struct request *req, json_t *leases)
{
    struct lease *lease;
    const char *id;
    json_t *reason;
    bool has_one = false;
    json_object_foreach(leases, id, reason) {
        if (lease_get(req, id, &lease) == OK && lease_is_inherited(req, lease))
            has_one |= held_reserve_for_lease(req, lease, NULL) == OK;
    }
    return has_one;
}

/*
 * Whether the token's family has an inherited lease. If so, the family's quotas get their reserves. An error counts as
 * no, which is safe: each lease is checked again before it is revoked.
 */
static bool hold_family(struct request *req, const char *hash)
{
    struct token_families family = {.tokens = json_object(), .leases = json_object()};
    json_t *path;
    request_own(req, family.tokens);
    request_own(req, family.leases);
    bool is_held = token_family_collect(req, hash, &family) == OK && reserve_for_inherited(req, family.leases);
    json_object_foreach(family.tokens, hash, path) {
        is_held = is_held && held_reserve_for_token(req, hash, json_string_value(path), NULL) == OK;
    }
    req->err = (struct err){0};
    return is_held;
}

/* The token's record is written back unchanged, so that a renewal in flight conflicts as it would with a removal. */
static int move_token(struct request *req, const struct due *due)
{
    const char *path = token_record_path(req, due->target);
    json_t *record;
    int64_t until_s;
    int rc = quarantine_until(req, &until_s);
    if (rc == OK && (rc = txn_get(req->txn, path, &record)) == OK)
        rc = txn_put_new(req->txn, path, record);
    if (rc == OK)
        rc = txn_delete(req->txn, due->entry);
    return rc == OK ? expiry_file(req, until_s, 't', due->target, due->target) : rc;
}

int held_add_token(struct request *req, const struct due *due, bool *ret_is_held)
{
    *ret_is_held = !quarantine_exempts(req) && quarantine_holds(req, WORK_REVOCATION) && hold_family(req, due->target);
    return *ret_is_held ? move_token(req, due) : OK;
}

/* ---- Visiting ---- */

struct visit {
    const struct held_visitor *visitor;
    struct held_page page;
    json_t *items;   /* the page's leases or tokens */
    void *at, *next; /* iterators in `items`: where this transaction starts, and where the next one will */
};

static int visit_item(struct request *req, const struct visit *visit, const char *name, const json_t *value)
{
    struct lease *lease;
    if (visit->items == visit->page.tokens)
        return visit->visitor->token(req, name, json_string_value(value), visit->visitor->arg);
    int rc = lease_get(req, name, &lease);
    if (rc == OK)
        return lease->is_timer ? OK : visit->visitor->lease(req, lease, visit->visitor->arg);
    if (rc == ERR_INVALID) /* a stale index entry */
        req->err = (struct err){0};
    return rc == ERR_INVALID ? OK : rc;
}

static int visit_some(struct request *req, void *arg)
{
    struct visit *visit = arg;
    int rc = OK;
    visit->next = visit->at;
    for (int i = 0; rc == OK && visit->next != NULL && i < VISITED_AT_ONCE; i++) {
        rc = visit_item(req, visit, json_object_iter_key(visit->next), json_object_iter_value(visit->next));
        visit->next = json_object_iter_next(visit->items, visit->next);
    }
    return rc;
}

static int visit_items(struct core *core, uint64_t epoch, struct visit *visit, json_t *items, struct err *err)
{
    int rc = OK;
    visit->items = items;
    for (visit->at = json_object_iter(items); rc == OK && visit->at != NULL; visit->at = visit->next)
        rc = request_run_internal(core, epoch, visit_some, visit, err);
    return rc;
}

static int visit_realm(struct core *core, uint64_t epoch, const char *common, struct visit *visit, struct err *err)
{
    struct held_page *page = &visit->page;
    int rc;
    page->list = due_list_new(common);
    page->list->up_to_s = visit->visitor->up_to_s;
    do {
        rc = request_run_internal(core, epoch, held_page_fill, page, err);
        if (rc == OK)
            rc = visit_items(core, epoch, visit, page->leases, err);
        if (rc == OK && visit->visitor->token != NULL)
            rc = visit_items(core, epoch, visit, page->tokens, err);
    } while (rc == OK && page->list->more);
    due_list_free(page->list);
    return rc;
}

int held_visit_all(struct core *core, uint64_t epoch, const struct held_visitor *visitor, struct err *err)
{
    struct visit visit = {.visitor = visitor,
                          .page = {.limit = SIZE_MAX, .leases = json_object(), .tokens = json_object()}};
    json_t *commons = realm_open_dirs(core, "");
    int rc = OK;
    for (size_t i = 0; rc == OK && i < json_array_size(commons); i++)
        rc = visit_realm(core, epoch, json_string_value(json_array_get(commons, i)), &visit, err);
    json_decref(commons);
    json_decref(visit.page.leases);
    json_decref(visit.page.tokens);
    return rc;
}
