/* SPDX-License-Identifier: Apache-2.0 */
#include "core/node/quarantine_admin.h"

#include <string.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/wait.h"
#include "core/node/namespace/realm_seal.h"
#include "core/node/state/node_private.h"
#include "core/node/site/site.h"
#include "core/records/expiry/grace.h"
#include "core/records/identity/holder.h"
#include "core/records/lease/held.h"
#include "core/records/lease/lease_grace.h"
#include "core/records/lease/token_sweeps.h"
#include "core/engine/request.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "core/records/namespace/realm.h"
#include "core/records/namespace/realm_private.h"
#include "core/records/request/request_run.h"
#include "core/records/token/token_grace.h"
#include "core/records/token/token_private.h"

#define LEASES_OF_TOKEN_SHOWN 1000
#define NOT_EXTENDED_SHOWN    1000
#define SWEEP_WAIT_MS         20000

bool quarantine_is_on(struct core *core)
{
    return quarantine_of_state(core) != 0 || site_waiting_since_ms(core) != 0;
}

/* ---- Listing ---- */

static const char *state_name(enum lease_state state)
{
    return state == LEASE_PENDING ? "pending" : state == LEASE_ACTIVE ? "active" : "revoking";
}

/* reason: "lease" if the lease itself has expired, or "token" if its token has. */
static int add_lease(struct request *req, const char *id, const char *reason, json_t *data)
{
    struct lease *lease;
    int rc = lease_get(req, id, &lease);
    if (rc == ERR_INVALID) {
        req->err = (struct err){0};
        return OK; /* a stale index entry */
    }
    if (rc != OK || (lease->is_timer && !json_flag(lease->record, "held", false))) /* the worker will release it */
        return rc;
    json_t *all = lease_describe(req, lease);
    const char *namespace = namespace_whole_path(req, id, "");
    json_array_append_new(json_object_get(data, lease->is_timer ? "rotations" : "leases"),
                          json_pack("{s:s, s:s*, s:O?, s:O?, s:s, s:s}", "lease_id", id, "namespace_path",
                                    *namespace != '\0' ? namespace : NULL, "issue_time",
                                    json_object_get(all, "issue_time"), "expire_time",
                                    json_object_get(all, "expire_time"), "state", state_name(lease->state), "ended",
                                    lease->is_timer ? "rotation" : reason));
    json_decref(all);
    return OK;
}

struct listing {
    struct held_page page;
    json_t *data;
};

static int list_held_page(struct request *req, void *arg)
{
    struct listing *listing = arg;
    struct held_page *page = &listing->page;
    json_t *reason;
    const char *id;
    request_own(req, page->leases = json_object());
    request_own(req, page->tokens = json_object());
    int rc = held_page_fill(req, page);
    json_object_update_new(listing->data, json_pack("{s:[], s:[], s:I}", "leases", "rotations", "tokens",
                                                    (json_int_t)page->n_expired_tokens));
    json_object_foreach(page->leases, id, reason) {
        rc = rc == OK ? add_lease(req, id, json_string_value(reason), listing->data) : rc;
    }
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
    clock_format_rfc3339((until_s != 0 ? until_s : waiting_s) * 1000000000, text, sizeof text);
    json_object_set_new(data, "since", json_string(text));
    json_object_set_new(data, "summary", json_sprintf("%s.", quarantine_summary(req)));
    if (quarantine_is_of_promotion(req))
        json_object_set_new(data, "forced_promotion", json_true());
    if (waiting_s != 0)
        json_object_set_new(data, "awaits_secondaries", json_true());
    if (*after != '\0' && !due_list_seek(list, after))
        rc = fail(req, ERR_INVALID, "after must be a value that an earlier response returned as next");
    if (rc == OK)
        rc = request_run_internal(req->core, req->epoch, list_held_page, &listing, &req->err);
    due_list_free(list);
    if (rc == OK)
        *ret_data = data;
    else
        json_decref(data);
    return rc;
}

/* ---- Ending the quarantine ---- */

static int end_quarantine(struct request *req, void *was_waiting)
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
    return rc == OK ? end_quarantine(req, &is_waiting) : rc;
}

/* KEPT and LOST apply to leases held in quarantine; RENEWED and NOT_RENEWED to unexpired leases and tokens. */
enum outcome { KEPT, LOST, RENEWED, NOT_RENEWED, OUTCOMES };

struct extension {
    int64_t ttl_s;    /* as given by the operator; or 0 */
    int64_t before_s; /* cluster time; only leases and tokens last renewed before it may have lost a renewal */
    json_t *outcomes; /* by lease ID or token hash, since each may be visited twice */
};

static void record_outcome(struct extension *extension, const char *name, enum outcome outcome)
{
    json_object_set_new(extension->outcomes, name, json_integer(outcome));
}

/*
 * Returns the TTL to give an unexpired lease or token: the operator's, or that of a normal renewal if that is longer.
 * Returns 0 if it cannot have lost a renewal, or would not gain any time.
 */
static int64_t wanted_ttl_s(struct request *req, const struct extension *extension, const struct grace_term *term)
{
    int64_t ttl_s = MAX(extension->ttl_s, term->ttl_s);
    bool may_be_lost = term->granted_s < extension->before_s && term->latest_end_s > term->expires_s;
    return may_be_lost && lease_now_s(req) + ttl_s > term->expires_s ? ttl_s : 0;
}

/* ERR_INVALID in a locked namespace, where no client can renew. */
static int check_not_locked(struct request *req)
{
    const struct namespace *found;
    size_t len;
    int rc = namespace_resolve(req, req->namespace->path, &found, &len);
    return rc == OK && found->locked_at != NULL ? ERR_INVALID : rc;
}

/*
 * Runs fn, which asks the engine of a lease or token for a renewal. Returns ERR_BUSY if that needs a plugin or another
 * service. Such calls are not made, because with many leases a slow service would keep the quarantine from ending.
 */
static int ask_engine(struct request *req, const char *name, const char *mount_uuid,
                      int (*fn)(struct request *req, void *arg), void *arg)
{
    struct mount_table *own = req->mounts;
    const struct namespace *was = namespace_visit_of(req, name);
    req->mounts = NULL;
    int rc = check_not_locked(req);
    if (rc == OK && (rc = mount_table_get(req, &req->mounts)) == OK) {
        const struct mount *mount = mount_table_by_uuid(req->mounts, mount_uuid);
        rc = mount != NULL && mount->plugin != NULL ? ERR_BUSY : fn(req, arg);
        mount_table_unref(req->mounts);
    }
    req->mounts = own;
    req->waits_at = NULL; /* otherwise the next engine would be allowed to call its service */
    req->err = (struct err){0};
    namespace_visit(req, was);
    return rc;
}

/* ---- Extending tokens ---- */

/*
 * True if the token's entity is disabled or deleted. Its client could not have renewed anything, so nothing is
 * extended.
 */
static bool is_locked_out(struct request *req, const struct token *token)
{
    json_t *policies;
    const struct namespace *was = namespace_visit(req, token->namespace);
    int rc = holder_rights(req, token->entity_id, &policies);
    req->err = (struct err){0};
    namespace_visit(req, was);
    return rc == ERR_DENIED;
}

static int check_token_renewal(struct request *req, void *token)
{
    return token_check_renewal(req, token);
}

/* Finds the latest expiry that the token's auth method allows now. A method that cannot be asked counts as agreeing. */
static int find_token_limit(struct request *req, struct token *token, int64_t before_s, int64_t *ret_end_s)
{
    struct grace_term term;
    int answer = is_locked_out(req, token)
                     ? ERR_DENIED
                     : ask_engine(req, token->hash, json_str(token->record, "mount", ""), check_token_renewal, token);
    bool is_refused = answer == ERR_DENIED || answer == ERR_INVALID || answer == ERR_INTERNAL;
    int rc = token_get_term(req, token, &term);
    if (rc == OK)
        *ret_end_s = is_refused ? term.expires_s : grace_latest_end_s(req, &term, before_s);
    return rc;
}

/* Finds the earliest find_token_limit() among a token and its ancestors, expired or not. It is 0 if one was revoked. */
static int find_family_limit(struct request *req, const char *hash, int64_t before_s, int64_t *ret_end_s)
{
    struct token *token;
    int64_t end_s = INT64_MAX, limit_s;
    int rc = OK;
    while (*hash != '\0' && (rc = token_find_revocable(req, token_lookup_hash, hash, &token)) == OK &&
           (rc = find_token_limit(req, token, before_s, &limit_s)) == OK) {
        end_s = MIN(end_s, limit_s);
        hash = token->parent;
    }
    if (rc != OK && rc != ERR_DENIED && rc != ERR_SEALED)
        return rc;
    req->err = (struct err){0};
    *ret_end_s = rc == ERR_DENIED ? 0 : end_s;
    return OK;
}

struct token_renewal {
    struct token *token;
    int64_t ttl_s;
};

static int renew_token(struct request *req, void *arg)
{
    const struct token_renewal *renewal = arg;
    json_t *auth = NULL;
    int rc = token_renew(req, renewal->token, NULL, renewal->ttl_s, &auth);
    json_decref(auth);
    return rc;
}

static int extend_token(struct request *req, const char *hash, const char *path, void *extension)
{
    struct token *token;
    struct grace_term term;
    (void)path;
    int rc = token_lookup_uncached(req, hash, &token);
    if (rc == ERR_DENIED || rc == ERR_SEALED) { /* an expired one is not revived */
        req->err = (struct err){0};
        return OK;
    }
    if (rc != OK || (rc = token_get_term(req, token, &term)) != OK || wanted_ttl_s(req, extension, &term) == 0)
        return rc;
    struct token_renewal renewal = {token, wanted_ttl_s(req, extension, &term)};
    if (!is_locked_out(req, token))
        rc = ask_engine(req, hash, json_str(token->record, "mount", ""), renew_token, &renewal);
    record_outcome(extension, hash, token->expires_s > term.expires_s ? RENEWED : NOT_RENEWED);
    if (token->expires_s == term.expires_s)
        return OK;                                     /* refused */
    if (rc == OK && token->expires_s < term.expires_s) /* a lowered maximum TTL must not shorten the token */
        rc = token_store_renewal(req, token, token->last_renewal_s, term.expires_s - token->last_renewal_s, NULL);
    return rc;
}

/* ---- Extending leases ---- */

static int check_renewal(struct request *req, void *lease)
{
    return lease_check_renewal(req, lease);
}

/*
 * Finds the latest expiry that the lease's engine allows now. An engine that cannot be asked counts as agreeing only if
 * the lease is held in quarantine.
 */
static int find_limit(struct request *req, const struct extension *extension, struct lease *lease, bool is_held,
                      int64_t *ret_end_s)
{
    struct grace_term term;
    int answer = ask_engine(req, lease->id, lease->mount_uuid, check_renewal, lease);
    bool is_refused = is_held ? answer == ERR_INVALID : answer != OK;
    int rc = lease_get_term(req, lease, &term);
    if (rc == OK)
        *ret_end_s = is_refused ? lease->expires_s : grace_latest_end_s(req, &term, extension->before_s);
    return rc;
}

static int move_end(struct request *req, struct lease *lease, int64_t end_s)
{
    int64_t now_s = lease_now_s(req);
    bool has_news = end_s > lease->expires_s || lease_is_in_grace(req, lease);
    lease->ttl_s = end_s - now_s;
    lease->expires_s = end_s;
    lease_note_extension(req, lease);
    /* Make the lease due now if the worker must tell the external system the new expiry; otherwise at its new end. */
    return lease_refile(req, lease, has_news && lease_is_in_grace(req, lease) ? now_s : end_s);
}

static int extend_live_lease(struct request *req, struct extension *extension, struct lease *lease, int64_t ttl_s)
{
    int64_t limit_s;
    int rc = find_limit(req, extension, lease, false, &limit_s);
    if (rc != OK)
        return rc;
    record_outcome(extension, lease->id, limit_s > lease->expires_s ? RENEWED : NOT_RENEWED);
    return limit_s > lease->expires_s ? move_end(req, lease, MIN(lease_now_s(req) + ttl_s, limit_s)) : OK;
}

/*
 * Extends a lease that the quarantine holds, to end_s at most. If its token has expired, the lease is detached from the
 * token, and lasts only as long as the token could have been renewed.
 */
static int extend_held_lease(struct request *req, struct extension *extension, struct lease *lease, int64_t end_s,
                             bool has_token_ended)
{
    int64_t limit_s, token_limit_s = INT64_MAX;
    int rc = has_token_ended ? find_family_limit(req, lease->token, extension->before_s, &token_limit_s) : OK;
    if (rc != OK || (rc = find_limit(req, extension, lease, true, &limit_s)) != OK)
        return rc;
    end_s = MIN(end_s, MIN(limit_s, token_limit_s));
    bool is_kept = lease->state == LEASE_ACTIVE && end_s >= lease_now_s(req) + 1;
    record_outcome(extension, lease->id, is_kept ? KEPT : LOST);
    if (is_kept && has_token_ended)
        rc = lease_detach(req, lease);
    return is_kept && rc == OK ? move_end(req, lease, end_s) : rc;
}

static int extend_lease(struct request *req, struct lease *lease, void *arg)
{
    struct extension *extension = arg;
    struct grace_term term;
    struct token *token = NULL;
    int64_t until_s, now_s = lease_now_s(req);
    int rc = *lease->token != '\0' ? token_lookup_hash(req, lease->token, &token) : OK;
    bool has_token_ended = rc == ERR_DENIED || rc == ERR_SEALED;
    if (rc != OK && !has_token_ended)
        return rc;
    req->err = (struct err){0};
    if ((rc = quarantine_until(req, &until_s)) != OK || (rc = lease_get_term(req, lease, &term)) != OK)
        return rc;
    if (lease->state != LEASE_ACTIVE && lease->filed_s > until_s)
        return OK; /* it is being created or revoked, as usual */
    bool may_renew = token == NULL || !is_locked_out(req, token);
    int64_t held_until_s = lease_is_inherited(req, lease) ? MAX(until_s, request_time_s(req)) : until_s;
    if (lease->expires_s <= held_until_s || lease->state != LEASE_ACTIVE) {
        int64_t end_s = now_s + (extension->ttl_s != 0 ? extension->ttl_s : term.ttl_s);
        return extend_held_lease(req, extension, lease, may_renew ? end_s : 0, has_token_ended);
    }
    int64_t ttl_s = may_renew ? wanted_ttl_s(req, extension, &term) : 0;
    if (has_token_ended)
        return extend_held_lease(req, extension, lease, MAX(lease->expires_s, now_s + ttl_s), true);
    return ttl_s != 0 && lease->expires_s > request_time_s(req) ? extend_live_lease(req, extension, lease, ttl_s) : OK;
}

/* ---- Extending all ---- */

static int begin_quarantine_now(struct request *req, void *arg)
{
    (void)arg;
    return quarantine_begin(req);
}

/*
 * Replaces a primary's wait for its secondaries with a quarantine that starts now. The wait has no cut-off time and
 * keeps holding back leases as they expire, whereas a quarantine covers a fixed set.
 */
static int replace_wait(struct request *req)
{
    int rc = request_run_internal(req->core, req->epoch, begin_quarantine_now, NULL, &req->err);
    return rc == OK ? site_end_wait(req) : rc;
}

static int extend_all(struct request *req, struct extension *extension)
{
    /* Times are whole seconds. Wait for the next one, so that extensions differ from renewals before the quarantine. */
    if (lease_now_s(req) < extension->before_s)
        wait_pause(1000 - core_time_ms(req->core) % 1000 + 1);
    int rc = site_waiting_since_ms(req->core) != 0 ? replace_wait(req) : OK;
    const struct held_visitor visitor = {extend_lease, extend_token, extension, .up_to_s = INT64_MAX};
    if (rc == OK)
        rc = held_visit_all(req->core, req->epoch, &visitor, &req->err);
    return rc == OK ? request_run_internal(req->core, req->epoch, end_quarantine, &(bool){false}, &req->err) : rc;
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

/*
 * Waits for running revocations of tokens by prefix. Extending detaches leases from expired tokens, so such a
 * revocation would otherwise miss the leases of tokens that it has not reached yet.
 */
static int await_token_sweeps(struct request *req)
{
    int rc = token_sweeps_wait(req, SWEEP_WAIT_MS);
    if (rc == ERR_BUSY)
        return fail(req, ERR_UNAVAILABLE, "tokens are still being revoked by prefix; nothing was extended. Try again");
    return rc;
}

static void reply_extended(struct request *req, json_t *outcomes)
{
    json_int_t n[OUTCOMES] = {0};
    json_t *lost = json_array(), *outcome;
    const char *name;
    json_object_foreach(outcomes, name, outcome) {
        n[json_integer_value(outcome)]++;
        if (json_integer_value(outcome) == LOST && n[LOST] <= NOT_EXTENDED_SHOWN)
            json_array_append_new(lost, json_string(name));
    }
    if (n[LOST] > 0)
        reply_warn(
            req,
            "Leases that could not be extended, and are now revoked: %lld. No lost renewal could have kept them, "
            "for example because of their own or their token's maximum TTL.",
            (long long)n[LOST]);
    if (n[NOT_RENEWED] > 0)
        reply_warn(req,
                   "Unexpired leases and tokens that keep their end: %lld. Their renewal was refused, or needs the "
                   "client's certificate, another service or a plugin.",
                   (long long)n[NOT_RENEWED]);
    reply_data(req, json_pack("{s:I, s:I, s:o}", "leases", n[KEPT], "renewed", n[RENEWED], "not_extended", lost));
}

int quarantine_extend(struct request *req, int64_t ttl_s)
{
    int64_t until_s, waiting_s = site_waiting_since_ms(req->core) / 1000;
    int rc = quarantine_until(req, &until_s);
    if (rc == OK && until_s == 0 && waiting_s == 0)
        rc = fail(req, ERR_INVALID, "nothing is in quarantine");
    if (rc != OK || (rc = await_token_sweeps(req)) != OK || (rc = warn_of_sealed(req)) != OK)
        return rc;
    /*
     * Two seconds are added, because the quarantine's start is rounded down, and the time of a renewal is rounded up.
     */
    struct extension extension = {ttl_s, MAX(until_s, waiting_s) + 2, json_object()};
    request_own(req, extension.outcomes);
    if ((rc = extend_all(req, &extension)) == OK)
        reply_extended(req, extension.outcomes);
    return rc;
}
