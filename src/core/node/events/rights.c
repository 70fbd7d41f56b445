/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rights.c — checks a subscription's token and permissions, and computes its keys in the index.
 *
 * Before each event, the token is looked up and the ACL is checked. The ACL is rebuilt when the log changes a record
 * that it was built from, or when a part of it expires.
 */
#include <string.h>

#include "base/budget.h"
#include "base/clock.h"
#include "base/secret.h"
#include "core/context/core.h"
#include "core/node/events/events_private.h"
#include "event/filter.h"
#include "core/records/policy/policy.h"
#include "core/records/token/token.h"
#include "storage/txn/txn_event.h"

#define CHECK_MS 30000 /* plus up to as much jitter; only a safety net, since the log shows all changes */
/*
 * limit for path prefixes, and for records read; above it, the index offers a subscription all events of its namespace
 */
#define KEYS_MAX 512

/* ---- The check ---- */

static int enter_namespace(struct request *req, const struct grant *grant)
{
    const struct namespace *namespace;
    size_t len;
    namespace_enter(req, &namespace_top);
    int rc = namespace_resolve(req, grant->namespace, &namespace, &len);
    if (rc != OK)
        return rc;
    if (namespace->is_sealed || namespace->locked_at != NULL)
        return ERR_SEALED;
    if (namespace->is_tainted || strcmp(namespace->id, grant->namespace_id) != 0)
        return ERR_DENIED;
    namespace_enter(req, namespace);
    return OK;
}

static int find_token(struct request *req, const struct grant *grant, struct token **ret_token)
{
    int rc = grant->token_hash[0] != '\0' ? token_lookup_hash(req, grant->token_hash, ret_token)
                                          : token_lookup(req, grant->batch_token, ret_token);
    if (rc != OK)
        return rc;
    req->remote_addr = grant->remote_addr;
    return (*ret_token)->num_uses < 0 ? ERR_DENIED : token_check_address(req, *ret_token);
}

/* A socket that has lost its last rule is closed, so that its client does not wait in vain. */
static int check_event_rules(struct request *req, const struct grant *grant, const struct acl *acl)
{
    bool may_get_events;
    int rc = acl_may_allow_events(req, acl, (struct event_scope){grant->pattern, grant->namespaces}, &may_get_events);
    return rc == OK && !may_get_events ? ERR_DENIED : rc;
}

static int update_acl(struct request *req, struct subscription *sub, struct token *token)
{
    struct acl *acl;
    if (!namespace_is_within(req->namespace, token->namespace))
        return ERR_DENIED;
    int rc = policy_acl(req, token, NULL, &acl);
    if (rc != OK)
        return rc;
    unsigned capabilities = acl_capabilities(req, acl, sub->grant.path, false);
    struct event_acl *old = sub->acl; /* freed last, so that unchanged layers are reused */
    sub->acl = capabilities & CAP_ROOT ? NULL : event_acl_new(&sub->tenant->acls, acl);
    sub->acl_expires_ns = acl_expires_ns(acl);
    event_acl_free(old);
    rc = capabilities & (CAP_ROOT | CAP_READ) ? check_event_rules(req, &sub->grant, acl) : ERR_DENIED;
    acl_unref(acl);
    return rc;
}

/* Shortens wait_ms so that the wait ends by end_ms, which is a cluster time, or 0 for never. */
static int64_t at_most_until(const struct request *req, int64_t wait_ms, int64_t end_ms)
{
    int64_t left_ms = end_ms - core_time_ms(req->core);
    return end_ms != 0 && left_ms < wait_ms ? left_ms : wait_ms;
}

/* Adds jitter, so that thousands of checks do not come due together. */
static void schedule_check(struct request *req, struct subscription *sub, const struct token *token)
{
    uint16_t jitter;
    random_bytes(&jitter, sizeof jitter);
    int64_t wait_ms = at_most_until(req, CHECK_MS + jitter % CHECK_MS, token->expires_s * 1000);
    wait_ms = at_most_until(req, wait_ms, sub->acl_expires_ns / 1000000);
    sub->check_ms = clock_steady_ms() + wait_ms;
}

/* ---- The index ---- */

struct prefixes {
    uint64_t tenant;
    struct buf keys;
    size_t shortest;
};

static void add_prefix(struct prefixes *prefixes, enum prefix_kind kind, const char *prefix, size_t len)
{
    uint64_t key = event_index_key(prefixes->tenant, kind, prefix, len);
    buf_put(&prefixes->keys, &key, sizeof key);
    prefixes->shortest = len < prefixes->shortest ? len : prefixes->shortest;
}

static void add_path_prefix(void *prefixes, const char *prefix, size_t len)
{
    add_prefix(prefixes, PREFIX_OF_PATH, prefix, len);
}

static void set_only_prefix(struct prefixes *prefixes, enum prefix_kind kind, const char *prefix)
{
    buf_clear(&prefixes->keys);
    prefixes->shortest = SIZE_MAX;
    add_prefix(prefixes, kind, prefix, strlen(prefix));
}

/*
 * Returns the index keys under which events find this subscription: the path prefixes that its policies allow, or the
 * filter's data_path prefix if that is longer than the shortest of them, and so more selective.
 */
static struct buf prefix_keys(struct request *req, const struct subscription *sub)
{
    const struct grant *grant = &sub->grant;
    struct prefixes prefixes = {.tenant = sub->tenant->id, .shortest = SIZE_MAX};
    if (sub->acl != NULL)
        event_acl_each_prefix(sub->acl, add_path_prefix, &prefixes);
    if (sub->acl == NULL || !sub->is_watched || prefixes.keys.len > KEYS_MAX * sizeof(uint64_t))
        set_only_prefix(&prefixes, PREFIX_OF_PATH, grant->namespace);
    if (grant->filter == NULL || json_array_size(grant->namespaces) > 0)
        return prefixes.keys;
    const char *filtered =
        arena_join(&req->arena, grant->namespace, event_filter_data_path_prefix(grant->filter), NULL);
    if (strlen(filtered) > prefixes.shortest)
        set_only_prefix(&prefixes, PREFIX_OF_DATA_PATH, filtered);
    return prefixes.keys;
}

static void charge_index(struct subscription *sub)
{
    int64_t bytes = (int64_t)event_index_bytes(&sub->links);
    budget_retain(sub->tenant->id, bytes - sub->index_bytes);
    sub->index_bytes = bytes;
}

static void update_index(struct request *req, struct subscription *sub, const struct buf *reads)
{
    sub->is_watched = reads->len <= KEYS_MAX * sizeof(uint64_t);
    struct buf keys = prefix_keys(req, sub);
    if (reads->len > 0)
        buf_put(&keys, reads->data, sub->is_watched ? reads->len : KEYS_MAX * sizeof(uint64_t));
    event_index_set(sub->events->index, sub, &sub->links, (const uint64_t *)keys.data, keys.len / sizeof(uint64_t));
    charge_index(sub);
    buf_close(&keys);
}

/* ---- Checking and indexing ---- */

static int check_and_index(struct request *req, struct subscription *sub)
{
    struct buf reads = BUF_INIT;
    struct token *token = NULL;
    txn_take_reads(req->txn, &reads); /* discard the reads of earlier work in this round */
    buf_clear(&reads);
    int rc = enter_namespace(req, &sub->grant);
    if (rc == OK)
        rc = find_token(req, &sub->grant, &token);
    if (rc == OK)
        rc = update_acl(req, sub, token);
    if (rc == OK) {
        txn_take_reads(req->txn, &reads);
        update_index(req, sub, &reads);
        schedule_check(req, sub, token);
    }
    buf_close(&reads);
    return rc;
}

/* Ends the subscription if rc is an error. */
static bool end_unless_ok(struct subscription *sub, int rc)
{
    if (rc == ERR_DENIED)
        subscription_end(sub, END_DENIED, "the token has ended, or may no longer subscribe");
    else if (rc != OK)
        subscription_end(sub, END_GOING_AWAY,
                         rc == ERR_SEALED ? "the namespace is sealed or locked" : "the token cannot be checked");
    return rc == OK;
}

static bool fits_budget(struct subscription *sub)
{
    struct err err = {0};
    if (budget_check_growth(sub->tenant->id, &err) != OK)
        subscription_end(sub, END_TOO_SLOW, err_text(&err));
    return sub->state != SUB_ENDED;
}

static void leave_unchecked(struct subscription *sub)
{
    if (sub->is_unchecked)
        TAILQ_REMOVE(&sub->tenant->unchecked, sub, unchecked_entry);
    sub->is_unchecked = false;
}

bool rights_check(struct subscription *sub)
{
    struct events *events = sub->events;
    if (sub->state == SUB_ENDED || sub->checked_round == events->round)
        return sub->state != SUB_ENDED;
    sub->checked_round = events->round;
    leave_unchecked(sub);
    int64_t bytes = sub->tenant->acls.bytes + sub->index_bytes;
    if (!end_unless_ok(sub, check_and_index(events->req, sub)))
        return false;
    return sub->tenant->acls.bytes + sub->index_bytes <= bytes || fits_budget(sub);
}

/* The subscription leaves the index until it is checked, so that further changes cost nothing. */
void rights_check_later(struct subscription *sub)
{
    if (sub->is_unchecked || sub->checked_round == sub->events->round)
        return;
    sub->is_unchecked = true;
    TAILQ_INSERT_TAIL(&sub->tenant->unchecked, sub, unchecked_entry);
    event_index_set(sub->events->index, sub, &sub->links, NULL, 0);
}

bool rights_check_pending(struct tenant *tenant)
{
    while (tenant_has_time(tenant)) {
        if (TAILQ_EMPTY(&tenant->unchecked))
            return true;
        rights_check(TAILQ_FIRST(&tenant->unchecked));
    }
    return false;
}

bool rights_check_namespace(struct subscription *sub)
{
    return end_unless_ok(sub, enter_namespace(sub->events->req, &sub->grant));
}

void rights_release(struct subscription *sub)
{
    leave_unchecked(sub);
    event_index_set(sub->events->index, sub, &sub->links, NULL, 0);
    charge_index(sub);
    event_acl_free(sub->acl);
    sub->acl = NULL;
}

/*
 * True if the cached ACL is still valid. Rebuilding it for each event would be too slow, since policies that do not fit
 * into the policy cache would be parsed again each time.
 */
static bool has_current_acl(const struct subscription *sub)
{
    return sub->is_watched && (sub->acl_expires_ns == 0 || core_time_ns(sub->events->core) < sub->acl_expires_ns);
}

bool rights_allow(struct subscription *sub, const struct delivery *delivery)
{
    const struct event *event = &delivery->event;
    if (!has_current_acl(sub) && !rights_check(sub))
        return false;
    if (sub->acl == NULL ||
        (event->path[0] != '\0' && event_acl_allows(sub->acl, delivery->mount, delivery->path, event->type)))
        return true;
    return delivery->read_path != NULL && event_acl_allows(sub->acl, delivery->mount, delivery->read_path, event->type);
}

bool rights_touch(struct subscription *sub, const char *prefix)
{
    return (has_current_acl(sub) || rights_check(sub)) && (sub->acl == NULL || event_acl_touches(sub->acl, prefix));
}

bool rights_check_token(struct subscription *sub)
{
    struct token *token;
    return end_unless_ok(sub, find_token(sub->events->req, &sub->grant, &token));
}
