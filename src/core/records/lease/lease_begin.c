/* SPDX-License-Identifier: Apache-2.0 */
/* lease_begin.c — a lease from its intent until it counts, or is taken back. */
#include <assert.h>
#include <string.h>

#include "base/duration.h"
#include "base/failpoint.h"
#include "base/json.h"
#include "base/secret.h"
#include "core/context/core_private.h"
#include "core/records/identity/origin.h"
#include "core/records/lease/lease_private.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "core/records/quota/quota_leases.h"
#include "core/records/request/request_run.h"
#include "core/records/token/token.h"
#include "core/engine/ttl.h"

#define UID_LEN      24
#define COMMIT_TRIES 5

/*
 * A request's last call to the outside may go out when its time is just not up, take long, and show its effect late
 * (IAM is consistent in the end only). A pending lease is not forgotten before all of that is certainly over.
 */
#define DEADLINE_S (REQUEST_MS_MAX / 1000 + 300)

/* The token for which a lease is issued; NULL if the lease is the mount's own. */
static const struct token *asker(const struct request *req, const struct lease_terms *terms)
{
    return terms->is_own || terms->is_timer ? NULL : req->token;
}

/* The token whose end also ends the lease; or NULL. */
static const struct token *binding_token(const struct request *req, const struct lease_terms *terms)
{
    return terms->outlives_token ? NULL : asker(req, terms);
}

/* A batch token is not there to be revoked; but its parent is, and takes with it all that was made by it. */
static const char *owner(const struct token *token)
{
    if (token == NULL)
        return "";
    return token->is_batch ? token->parent : token->hash;
}

/* Nor is its end noticed by anybody: what it makes ends with it at the latest. 0: nothing of the kind. */
static int64_t end_of_token(const struct token *token)
{
    return token != NULL && token->is_batch ? token->expires_s : 0;
}

/* What ends a token ends the leases that it finds: so this transaction relies on the token that is to own one. */
static int check_owner(struct request *req, const struct token *token)
{
    struct token *found;
    if (token != NULL && token->num_uses == -1)
        return fail(req, ERR_INVALID,
                    "Secret cannot be returned; token had one use left, so leased credentials were immediately "
                    "revoked.");
    int rc = token != NULL ? origin_check(req, token->record) : OK;
    return rc == OK && *owner(token) != '\0' ? token_lookup_hash(req, owner(token), &found) : rc;
}

/* Without an entity, nobody could revoke all that one caller has obtained. */
static int check_entity(struct request *req)
{
    if (*req->token->entity_id == '\0')
        return fail(req, ERR_INVALID,
                    "this role has outlives_token, so it needs a token with an entity: log in with an auth method");
    return origin_check(req, req->token->record);
}

int lease_check_outlives_token(struct request *req, json_t *role, const char *max_ttl_field)
{
    if (!json_flag(role, "outlives_token", false)) {
        json_object_del(role, "outlives_token");
        return OK;
    }
    if (json_int(role, max_ttl_field, 0) <= 0)
        return fail(req, ERR_INVALID, "outlives_token needs a %s in the role", max_ttl_field);
    return OK;
}

static int check_begin(struct request *req, const struct lease_terms *terms)
{
    if (req->inline_login != NULL)
        return fail(req, ERR_INVALID, "requests with inline authentication cannot generate leases");
    int rc = terms->outlives_token ? check_entity(req) : check_owner(req, asker(req, terms));
    return rc == OK ? lease_quota_check(req, req->path) : rc;
}

/* What took so long that the token has ended meanwhile ends at once. */
static int64_t cut(int64_t ttl_s, int64_t now_s, int64_t not_after_s)
{
    int64_t left_s = not_after_s > now_s ? not_after_s - now_s : 0;
    return not_after_s != 0 && ttl_s > left_s ? left_s : ttl_s;
}

static json_t *record_new(struct request *req, const struct lease_terms *terms, int64_t ttl_s, json_t *data)
{
    char uid[UID_LEN + 1];
    const struct token *token = asker(req, terms), *binding = binding_token(req, terms);
    random_base62(uid, UID_LEN);
    json_t *record =
        json_pack("{s:o, s:s, s:s, s:s*, s:i, s:I, s:I, s:I, s:b, s:b, s:I, s:o}", "id",
                  json_string(arena_join(&req->arena, req->path, "/", uid, namespace_suffix(req), NULL)), "token",
                  owner(binding), "mount", req->mount->uuid, "place", terms->place, "state", LEASE_PENDING, "ttl",
                  (json_int_t)ttl_s, "base_ttl", (json_int_t)ttl_s, "max_ttl", (json_int_t)terms->max_ttl_s,
                  "renewable", terms->renewable && end_of_token(binding) == 0, "comes_round", terms->is_timer, "epoch",
                  (json_int_t)req->epoch, "data", data);
    assert(record != NULL);
    if (token != NULL)
        json_object_set_new(record, "origin", origin_of_token(token->record, token->hash));
    if (terms->outlives_token)
        json_object_set_new(record, "outlives_token", json_true());
    if (terms->is_own)
        json_object_set_new(record, "own", json_true());
    if (!host_lends(namespace_host_access(req), HOST_LOOPBACK))
        json_object_set_new(record, "no_loopback", json_true());
    return record;
}

/* A token and a lease with the same TTL always end a little apart, which is not worth a warning. */
static void warn_of_token_end(struct request *req)
{
    const struct token *token = *req->lease->token != '\0' ? req->token : NULL;
    int64_t ttl_s = req->lease->ttl_s;
    char left[40];
    if (token == NULL || token->is_batch || token->expires_s == 0)
        return;
    int64_t left_s = token->expires_s - request_time_s(req);
    if (left_s >= ttl_s - ttl_s / 10)
        return;
    duration_format_short(left_s > 0 ? left_s : 0, left, sizeof left);
    reply_warn(req, "this lease is revoked when the token that requested it expires, which is in %s%s", left,
               token->renewable ? " unless the token is renewed" : "");
}

int lease_begin(struct request *req, const struct lease_terms *terms, json_t *data)
{
    int64_t now_s = lease_now_s(req), not_after_s = end_of_token(binding_token(req, terms)), ttl_s = terms->ttl_s;
    struct ttl_wish wish = {.backend_ttl_s = terms->ttl_s,
                            .backend_max_s = terms->max_ttl_s,
                            .start_s = now_s,
                            .now_s = now_s,
                            .mount = req->mount};
    int rc = check_begin(req, terms);
    if (rc == OK && !terms->is_exact)
        rc = ttl_grant(req, &wish, &ttl_s);
    if (rc != OK) {
        json_decref(data);
        return rc;
    }
    ttl_s = cut(ttl_s, now_s, not_after_s);
    struct lease *lease = lease_of(req, record_new(req, terms, ttl_s, data));
    lease->issued_s = now_s;
    lease->expires_s = now_s + ttl_s;
    lease->not_after_s = not_after_s;
    lease->deadline_s = now_s + DEADLINE_S;
    lease->event_type = terms->event_type;
    req->lease = lease;
    rc = quarantine_note_issued(req, lease->record);
    return rc == OK ? lease_insert(req, lease, lease->deadline_s) : rc;
}

static void truncate_warnings(struct request *req, size_t n)
{
    while (json_array_size(req->warnings) > n)
        json_array_remove(req->warnings, n);
}

static int try_to_commit(struct request *req, const struct lease_terms *terms, json_t *data)
{
    int rc = lease_begin(req, terms, json_incref(data));
    return rc == OK ? request_commit(req) : rc;
}

/*
 * Pending leases conflict over the directories of their indexes. If the handler's own reads are outdated, every try
 * fails, and the handler runs again.
 */
int lease_commit_pending(struct request *req, const struct lease_terms *terms, json_t *data)
{
    size_t n_warnings = json_array_size(req->warnings);
    int rc, tries = txn_has_writes(req->txn) ? 1 : COMMIT_TRIES;
    while ((rc = try_to_commit(req, terms, data)) == ERR_CONFLICT && --tries > 0) {
        txn_rollback(req->txn);
        truncate_warnings(req, n_warnings);
        req->lease = NULL;
    }
    json_decref(data);
    return rc;
}

void lease_set_ttl(struct request *req, int64_t ttl_s)
{
    assert(req->lease != NULL);
    req->lease->ttl_s = cut(ttl_s, lease_now_s(req), req->lease->not_after_s);
}

int64_t lease_fix_end(struct request *req)
{
    struct lease *lease = req->lease;
    assert(lease != NULL && lease->state == LEASE_PENDING);
    int64_t now_s = lease_now_s(req);
    int64_t left_s = cut(lease->ttl_s + LEASE_GRACE_S, now_s, lease->not_after_s);
    lease->not_after_s = now_s + left_s;
    return lease_target_now_s(req) + 1 + left_s; /* that clock rounds down, and the lease's rounds up */
}

void lease_add_data(struct request *req, const char *name, json_t *value)
{
    assert(req->lease != NULL && req->lease->state == LEASE_PENDING);
    json_object_set_new(req->lease->data, name, value);
}

/* ---- Before the secret is there, and after ---- */

/*
 * What ends or activates a lease in the middle of a handler is a transaction of its own, which is run again on a
 * conflict. The handler itself cannot be: a busy directory of the order must not make it fail after the secret exists.
 */
static int run_apart(struct request *req, int (*fn)(struct request *own, void *lease))
{
    struct err err = {0};
    int rc = request_run_within(req->core, req->epoch, req->namespace->id, fn, req->lease, &err);
    return rc == OK ? OK : fail_with(req, &err);
}

int lease_activate_in(struct request *own, void *granted_lease)
{
    struct lease *granted = granted_lease, *lease;
    /* Its token may have been revoked meanwhile, and the lease with it. */
    if (lease_get(own, granted->id, &lease) != OK || lease->state != LEASE_PENDING)
        return fail(own, ERR_UNAVAILABLE, "the lease was revoked while its secret was being created");
    int rc = origin_check(own, json_map_at(lease->record, "origin")); /* the entity's sweep may not have reached it */
    if (rc != OK)
        return rc;
    lease->state = LEASE_ACTIVE;
    lease->issued_s = granted->issued_s = lease_now_s(own);
    lease->ttl_s = granted->ttl_s = cut(granted->ttl_s, lease->issued_s, granted->not_after_s);
    lease->expires_s = granted->expires_s = lease->issued_s + lease->ttl_s;
    lease->deadline_s = 0;
    json_object_update(lease->data, granted->data);
    lease_tell_issued(own, lease, granted->event_type);
    rc = lease_forget_pending(own, lease);
    return rc == OK ? lease_refile(own, lease, lease->expires_s) : rc;
}

static void note_target_up(struct request *req)
{
    req->core->hooks->note_target_up(req->core, request_of_tenant(req, req->namespace, lease_queue(req, req->lease)));
}

int lease_activate(struct request *req)
{
    assert(req->lease != NULL && req->lease->state == LEASE_PENDING);
    warn_of_token_end(req);
    note_target_up(req);
    int rc = request_commit(req); /* the intent, if the handler had no reason to commit it before */
    (void)failpoint("lease.before_commit_active");
    if (rc == OK && req->wrap_ttl_s > 0)
        return OK; /* it will be, in the transaction that keeps the answer: wrapping.c */
    if (rc == OK)
        rc = run_apart(req, lease_activate_in);
    (void)failpoint("lease.after_commit_active");
    if (rc == OK)
        req->lease->state = LEASE_ACTIVE;
    return rc;
}

int lease_activate_at_once(struct request *req)
{
    warn_of_token_end(req);
    int rc = lease_activate_in(req, req->lease);
    if (rc == OK)
        req->lease->state = LEASE_ACTIVE;
    return rc;
}

/* Relies on the mount table: disabling or moving the mount revokes only the leases that it finds. */
int lease_check_mount(struct request *req)
{
    struct mount_table *table;
    int rc = mount_table_get(req, &table);
    if (rc != OK)
        return rc;
    const struct mount *mount = mount_table_by_uuid(table, req->mount->uuid);
    bool serves = mount != NULL && !mount->is_tainted && strcmp(mount->path, req->mount->path) == 0;
    mount_table_unref(table);
    return serves ? OK : fail(req, ERR_UNAVAILABLE, "the mount was disabled or moved in the meantime");
}

static int try_to_record(struct request *req, const struct lease_terms *terms, json_t *data)
{
    int rc = request_begin_txn(req);
    if (rc == OK)
        rc = lease_check_mount(req);
    if (rc == OK)
        rc = lease_begin(req, terms, json_incref(data));
    if (rc == OK)
        rc = lease_activate_at_once(req);
    return rc == OK ? request_commit(req) : rc;
}

int lease_record(struct request *req, const struct lease_terms *terms, json_t *data)
{
    size_t n_warnings = json_array_size(req->warnings);
    int rc;
    while ((rc = try_to_record(req, terms, data)) == ERR_CONFLICT)
        truncate_warnings(req, n_warnings);
    json_decref(data);
    if (rc == OK)
        note_target_up(req);
    else
        req->lease = NULL;
    return rc;
}

static int cancel(struct request *own, void *begun)
{
    struct lease *lease;
    int rc = lease_get(own, ((const struct lease *)begun)->id, &lease);
    return rc == OK ? lease_remove(own, lease) : rc;
}

int lease_cancel(struct request *req)
{
    int rc = run_apart(req, cancel);
    if (rc == OK)
        req->lease = NULL;
    return rc;
}

static int abandon(struct request *own, void *begun)
{
    struct lease *lease;
    int rc = lease_get(own, ((const struct lease *)begun)->id, &lease);
    return rc == OK ? lease_expire_now(own, lease) : rc;
}

int lease_abandon(struct request *req)
{
    int rc = run_apart(req, abandon);
    if (rc == OK)
        req->lease = NULL;
    return rc;
}

const json_t *lease_pending_data(const struct request *req)
{
    return req->lease->data;
}

const char *lease_pending_id(const struct request *req)
{
    return req->lease->id;
}

int lease_is_pending(struct request *req, bool *ret_is)
{
    struct lease *lease;
    int rc = lease_get(req, req->lease->id, &lease);
    *ret_is = rc == OK && lease->state == LEASE_PENDING;
    return rc == ERR_INVALID ? OK : rc;
}

void lease_hide(struct request *req)
{
    req->lease = NULL;
}
