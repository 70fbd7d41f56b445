/* SPDX-License-Identifier: Apache-2.0 */
#include "core/node/quarantine_admin.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/json.h"
#include "core/node/namespace/realm_seal.h"
#include "core/node/state/node_private.h"
#include "core/node/site/site.h"
#include "core/records/expiry/grace.h"
#include "core/records/lease/lease_private.h"
#include "core/records/lease/token_sweeps.h"
#include "core/engine/request.h"
#include "core/records/namespace/namespace.h"
#include "core/records/namespace/realm.h"
#include "core/records/namespace/realm_private.h"
#include "core/records/request/request_run.h"
#include "core/records/token/token_private.h"

bool quarantine_is_on(struct core *core)
{
    return quarantine_of_state(core) != 0 || site_waiting_since_ms(core) != 0;
}

/* ---- What is in it ---- */

/* Whether a forced promotion has renewed it. The worker is about to release those (expiry_release.c). */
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

struct page {
    struct due_list *list;
    size_t limit;     /* no further entry is begun once it has so many leases */
    size_t per_token; /* the most leases of one token and its descendants; 0: all */
    size_t n_entries, n_tokens;
    json_t *leases; /* by ID, what has ended: "lease" or "token" */
};

static int collect_dir(struct request *req, const char *dir, size_t limit, json_t *leases)
{
    json_t *names = NULL, *id;
    int rc = txn_list(req->txn, dir, NULL, limit, &names);
    for (size_t i = 0; rc == OK && i < json_array_size(names); i++) {
        rc = txn_get(req->txn, arena_join(&req->arena, dir, json_string_value(json_array_get(names, i)), NULL), &id);
        if (rc == OK) {
            json_object_set_new(leases, json_string_value(id), json_string("token"));
            json_decref(id);
        }
    }
    json_decref(names);
    return rc == ERR_SEALED ? OK : rc;
}

/* Also appends its children to `family`. A token without a record was revoked, so nothing of it is to be kept. */
static int collect_token(struct request *req, const char *hash, json_t *family, struct page *page)
{
    json_t *dirs = json_array(), *record = NULL, *children = NULL;
    int rc = txn_get(req->txn, token_record_path(req, hash), &record);
    if (rc == OK)
        rc = lease_token_dirs(req, hash, dirs);
    for (size_t i = 0; rc == OK && i < json_array_size(dirs); i++)
        rc = collect_dir(req, json_string_value(json_array_get(dirs, i)), page->per_token, page->leases);
    if (rc == OK && (rc = txn_list(req->txn, token_child_path(req, hash, ""), NULL, 0, &children)) == OK)
        json_array_extend(family, children);
    json_decref(children);
    json_decref(record);
    json_decref(dirs);
    return rc == ERR_NOTFOUND || rc == ERR_SEALED ? OK : rc;
}

/* A token's descendants end with it, whatever their own time. */
static int collect_family(struct request *req, const char *hash, struct page *page)
{
    json_t *family = json_pack("[s]", hash);
    size_t before = json_object_size(page->leases);
    int rc = OK;
    page->n_tokens++;
    for (size_t i = 0; rc == OK && i < json_array_size(family); i++)
        if (page->per_token == 0 || json_object_size(page->leases) - before < page->per_token)
            rc = collect_token(req, json_string_value(json_array_get(family, i)), family, page);
    json_decref(family);
    return rc;
}

/* For an internal request, since a client's reaches only the leases of its own namespace. */
static int collect(struct request *req, void *arg)
{
    struct page *page = arg;
    int rc = OK;
    json_object_clear(page->leases);
    page->n_entries = page->n_tokens = 0;
    while (rc == OK && page->n_entries < page->list->n && json_object_size(page->leases) < page->limit) {
        const struct due *due = &page->list->items[page->n_entries++];
        if (due->kind == 'l' && !is_in_grace(req, due))
            json_object_set_new(page->leases, due->target, json_string("lease"));
        else if (due->kind == 't' && !is_in_grace(req, due))
            rc = collect_family(req, due->target, page);
    }
    return rc;
}

static const char *state_name(enum lease_state state)
{
    return state == LEASE_PENDING ? "pending" : state == LEASE_ACTIVE ? "active" : "revoking";
}

/* reason: what of it had ended. */
static int add_lease(struct request *req, const char *id, const char *reason, json_t *leases)
{
    struct lease *lease;
    int rc = lease_get(req, id, &lease);
    if (rc == ERR_INVALID) {
        req->err = (struct err){0};
        return OK; /* an entry that leads nowhere */
    }
    if (rc != OK || lease->comes_round) /* a mount's own timer is no client's lease */
        return rc;
    json_t *all = lease_describe(req, lease);
    const char *namespace = namespace_whole_path(req, id, "");
    json_array_append_new(leases, json_pack("{s:s, s:s*, s:O?, s:O?, s:s, s:s}", "lease_id", id, "namespace_path",
                                            *namespace != '\0' ? namespace : NULL, "issue_time",
                                            json_object_get(all, "issue_time"), "expire_time",
                                            json_object_get(all, "expire_time"), "state", state_name(lease->state),
                                            "ended", reason));
    json_decref(all);
    return OK;
}

#define LEASES_OF_TOKEN_SHOWN 1000

struct listing {
    struct page page;
    json_t *data;
};

static int gather(struct request *req, void *arg)
{
    struct listing *listing = arg;
    struct page *page = &listing->page;
    json_t *leases = json_array(), *reason;
    const char *id;
    request_own(req, page->leases = json_object());
    int rc = collect(req, page);
    json_object_foreach(page->leases, id, reason)
    {
        rc = rc == OK ? add_lease(req, id, json_string_value(reason), leases) : rc;
    }
    json_object_set_new(listing->data, "leases", leases);
    json_object_set_new(listing->data, "tokens", json_integer((json_int_t)page->n_tokens));
    size_t n = page->n_entries;
    if (n > 0 && (n < page->list->n || page->list->more))
        json_object_set_new(listing->data, "next",
                            json_string(page->list->items[n - 1].entry + strlen("/" EXPIRY_DIR)));
    return rc;
}

static int warn_of_unlisted(struct request *req)
{
    json_t *realms;
    int rc = realm_list(req, &realms);
    if (rc == OK && json_array_size(realms) > 0)
        reply_warn(req, "The leases of namespaces with their own seal are in quarantine too, but are not listed. "
                        "Unseal those namespaces before you extend.");
    return rc;
}

int quarantine_list(struct request *req, const char *after, size_t limit, json_t **ret_data)
{
    int64_t until_s, waiting_s = site_waiting_since_ms(req->core) / 1000;
    char text[40];
    int rc = quarantine_until(req, &until_s);
    if (rc == OK && until_s == 0 && waiting_s == 0)
        rc = ERR_NOTFOUND;
    if (rc != OK || (rc = warn_of_unlisted(req)) != OK)
        return rc;
    struct due_list *list = due_list_new("/");
    json_t *data = json_object();
    struct listing listing = {{.list = list, .limit = limit, .per_token = LEASES_OF_TOKEN_SHOWN}, data};
    list->is_of_quarantine = true;
    clock_format_rfc3339((until_s != 0 ? until_s : waiting_s) * 1000000000, text, sizeof text);
    json_object_set_new(data, "since", json_string(text));
    if (quarantine_is_of_promotion(req))
        json_object_set_new(data, "forced_promotion", json_true());
    if (waiting_s != 0)
        json_object_set_new(data, "awaits_secondaries", json_true());
    if (*after != '\0' && !due_list_seek(list, after))
        rc = fail(req, ERR_INVALID, "after must be a value that an earlier response returned as next");
    if (rc == OK)
        rc = due_list_fill(req, list);
    if (rc == OK)
        rc = request_run_internal(req->core, req->epoch, gather, &listing, &req->err);
    due_list_free(list);
    if (rc == OK)
        *ret_data = data;
    else
        json_decref(data);
    return rc;
}

/* ---- Ending it ---- */

static int end_it(struct request *req, void *was_waiting)
{
    int64_t until_s;
    int rc = quarantine_until(req, &until_s);
    if (rc == OK && until_s == 0)
        return *(const bool *)was_waiting ? OK : fail(req, ERR_INVALID, "nothing is in quarantine");
    if (rc == OK)
        rc = txn_delete_clear(req->txn, TXN_CLEAR_QUARANTINE);
    req->expiry_changed = true;
    return rc;
}

int quarantine_revoke(struct request *req)
{
    bool is_waiting = site_waiting_since_ms(req->core) != 0;
    int rc = is_waiting ? site_end_wait(req) : OK;
    return rc == OK ? end_it(req, &is_waiting) : rc;
}

struct extension {
    int64_t ttl_s;
    json_t *leases;  /* those of a page, by ID */
    void *at, *next; /* in them: done up to here, and up to there once this transaction is committed */
    size_t n, page;  /* leases so far, and in this transaction */
    bool has_untold; /* the target of some lease will not learn of its new end */
};

#define EXTENDED_AT_ONCE 128
#define SWEEP_WAIT_MS    20000

/* A token that has only expired does not take the lease along; one that was revoked does. */
static int detach_from_expired_token(struct request *req, struct lease *lease)
{
    struct token *token;
    int rc = token_lookup_hash(req, lease->token, &token);
    if (rc != ERR_DENIED && rc != ERR_SEALED)
        return rc;
    req->err = (struct err){0};
    rc = token_check_stored(req, lease->token);
    if (rc == OK || rc == ERR_SEALED)
        return lease_detach(req, lease);
    return rc == ERR_NOTFOUND ? OK : rc;
}

/* Its own end is moved only if it is over. */
static int extend_lease(struct request *req, struct extension *extension, const char *id)
{
    struct lease *lease;
    int64_t now_s = lease_now_s(req);
    int rc = lease_get(req, id, &lease);
    if (rc == ERR_INVALID || (rc == OK && lease->state != LEASE_ACTIVE)) {
        req->err = (struct err){0};
        return OK;
    }
    if (rc == OK && lease->comes_round && (quarantine_is_of_promotion(req) || json_flag(lease->record, "held", false)))
        return OK; /* a rotation that was held is due now */
    if (rc == OK && *lease->token != '\0')
        rc = detach_from_expired_token(req, lease);
    if (rc != OK)
        return rc;
    extension->page++;
    if (lease->expires_s > now_s)
        return lease_store(req, lease);
    lease->ttl_s = extension->ttl_s;
    lease->expires_s = now_s + extension->ttl_s;
    lease_note_extension(req, lease);
    /* The worker tells the target of a lease that is due before its end: lease_is_in_grace(). */
    bool tells_target = lease->renewable && lease_is_in_grace(req, lease);
    extension->has_untold |= !tells_target && !lease->comes_round && !json_flag(lease->record, "own", false);
    return lease_refile(req, lease, tells_target ? now_s : lease->expires_s);
}

static int extend_some(struct request *req, void *arg)
{
    struct extension *extension = arg;
    int rc = OK;
    extension->page = 0;
    extension->next = extension->at;
    for (int i = 0; rc == OK && extension->next != NULL && i < EXTENDED_AT_ONCE; i++) {
        rc = extend_lease(req, extension, json_object_iter_key(extension->next));
        extension->next = json_object_iter_next(extension->leases, extension->next);
    }
    return rc;
}

/* Of one realm, or of the cluster. */
static int extend_in(struct request *req, struct extension *extension, const char *common, struct err *err)
{
    struct page page = {.list = due_list_new(common), .limit = SIZE_MAX, .leases = extension->leases};
    int rc;
    page.list->is_of_quarantine = true;
    do {
        rc = request_run_internal(req->core, req->epoch, due_list_fill, page.list, err);
        if (rc == OK)
            rc = request_run_internal(req->core, req->epoch, collect, &page, err);
        for (extension->at = json_object_iter(page.leases); rc == OK && extension->at != NULL;
             extension->at = extension->next) {
            rc = request_run_internal(req->core, req->epoch, extend_some, extension, err);
            extension->n += extension->page;
        }
    } while (rc == OK && page.list->more);
    due_list_free(page.list);
    return rc;
}

/* What is sealed cannot be extended. */
static int extend_all(struct request *req, struct extension *extension, struct err *err)
{
    json_t *commons = realm_open_dirs(req->core, ""), *common;
    size_t i;
    int rc = OK;
    request_own(req, commons);
    json_array_foreach(commons, i, common)
    {
        if (rc == OK)
            rc = extend_in(req, extension, json_string_value(common), err);
    }
    return rc == OK ? request_run_internal(req->core, req->epoch, end_it, &(bool){false}, err) : rc;
}

static int begin_now(struct request *req, void *arg)
{
    (void)arg;
    return quarantine_begin(req);
}

/* A wait for the secondaries holds ever more, so it first becomes a quarantine as of now. */
static int replace_wait(struct request *req)
{
    int rc = request_run_internal(req->core, req->epoch, begin_now, NULL, &req->err);
    return rc == OK ? site_end_wait(req) : rc;
}

static int warn_of_sealed(struct request *req)
{
    json_t *paths = json_array();
    request_own(req, paths);
    int rc = realm_list_sealed(req, paths);
    if (json_array_size(paths) > 0)
        reply_warn(req,
                   "Nothing was extended in sealed namespaces, such as %s. Their expired leases are revoked when they "
                   "are unsealed.",
                   json_string_value(json_array_get(paths, 0)));
    return rc;
}

/* A revocation by prefix would miss the leases that are detached from the tokens which it has not reached yet. */
static int await_token_sweeps(struct request *req)
{
    int rc = token_sweeps_wait(req, SWEEP_WAIT_MS);
    if (rc == ERR_BUSY)
        return fail(req, ERR_UNAVAILABLE, "tokens are still being revoked by prefix; nothing was extended. Try again");
    return rc;
}

int quarantine_extend(struct request *req, int64_t ttl_s, size_t *ret_n)
{
    int64_t until_s;
    struct err err = {0};
    struct extension extension = {.ttl_s = ttl_s};
    int rc = quarantine_until(req, &until_s);
    if (rc == OK && quarantine_is_on(req->core))
        rc = await_token_sweeps(req);
    if (rc == OK && site_waiting_since_ms(req->core) != 0)
        rc = replace_wait(req);
    else if (rc == OK && until_s == 0)
        rc = fail(req, ERR_INVALID, "nothing is in quarantine");
    if (rc != OK || (rc = warn_of_sealed(req)) != OK)
        return rc;
    extension.leases = json_object();
    rc = extend_all(req, &extension, &err);
    json_decref(extension.leases);
    if (rc != OK)
        return fail_with(req, &err);
    if (extension.has_untold)
        reply_warn(req, "Some leases are not renewable, or a node runs an older version. They are kept, but "
                        "credentials with an expiry time of their own are not extended.");
    *ret_n = extension.n;
    return OK;
}
