/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rights.c — whether a subscription's token still lives, what it may see, and under which keys it is indexed for that.
 *
 * Before each event the token is looked up, and the ACL is asked. The ACL is made anew when the log changes a record
 * that it was made of, or a part of it expires.
 */
#include <string.h>

#include "base/clock.h"
#include "base/secret.h"
#include "core/context/core.h"
#include "core/node/events/event.h"
#include "core/node/events/events_private.h"
#include "core/node/events/filter.h"
#include "core/records/policy/policy.h"
#include "core/records/token/token.h"
#include "storage/txn/txn_event.h"

#define CHECK_MS 30000 /* at least, and at most twice that: a safety net, since changes are noticed in the log */
#define KEYS_MAX 512   /* of each kind; a subscription with more is a candidate for all events of its namespace */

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

/* The root policy's ACL is made anew each time, and is not worth its memory. */
static int update_acl(struct request *req, struct subscription *sub, struct token *token)
{
    struct acl *acl;
    if (!namespace_is_within(req->namespace, token->namespace))
        return ERR_DENIED;
    int rc = policy_acl(req, token, NULL, &acl);
    if (rc != OK)
        return rc;
    unsigned capabilities = acl_capabilities(acl, sub->grant.path, false);
    acl_unref(sub->acl);
    sub->acl = capabilities & CAP_ROOT ? NULL : acl_ref(acl);
    acl_unref(acl);
    return capabilities & (CAP_ROOT | CAP_READ) ? OK : ERR_DENIED;
}

/* end_ms: cluster time, or 0 for never. */
static int64_t at_most_until(const struct request *req, int64_t wait_ms, int64_t end_ms)
{
    int64_t left_ms = end_ms - core_time_ms(req->core);
    return end_ms != 0 && left_ms < wait_ms ? left_ms : wait_ms;
}

/* Spread out, so that thousands of checks do not come due together. */
static void schedule_check(struct request *req, struct subscription *sub, const struct token *token)
{
    uint16_t jitter;
    random_bytes(&jitter, sizeof jitter);
    int64_t wait_ms = at_most_until(req, CHECK_MS + jitter % CHECK_MS, token->expires_s * 1000);
    if (sub->acl != NULL)
        wait_ms = at_most_until(req, wait_ms, acl_expires_ns(sub->acl) / 1000000);
    sub->check_ms = clock_steady_ms() + wait_ms;
}

/* ---- The index ---- */

struct prefixes {
    struct buf keys;
    size_t shortest;
};

static void add_prefix(struct prefixes *prefixes, enum prefix_kind kind, const char *prefix, size_t len)
{
    uint64_t key = event_index_key(kind, prefix, len);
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

/* Those of its policies, or that of its filter if that is narrower than the widest of them. */
static struct buf prefix_keys(struct request *req, const struct subscription *sub)
{
    const struct grant *grant = &sub->grant;
    struct prefixes prefixes = {.shortest = SIZE_MAX};
    if (sub->acl != NULL)
        acl_each_event_prefix(sub->acl, add_path_prefix, &prefixes);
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

static void update_index(struct request *req, struct subscription *sub, const struct buf *reads)
{
    sub->is_watched = reads->len <= KEYS_MAX * sizeof(uint64_t);
    struct buf keys = prefix_keys(req, sub);
    if (reads->len > 0)
        buf_put(&keys, reads->data, sub->is_watched ? reads->len : KEYS_MAX * sizeof(uint64_t));
    event_index_set(sub->events->index, sub, &sub->links, (const uint64_t *)keys.data, keys.len / sizeof(uint64_t));
    buf_close(&keys);
}

/* ---- Both ---- */

static int check(struct request *req, struct subscription *sub)
{
    struct buf reads = BUF_INIT;
    struct token *token = NULL;
    txn_take_reads(req->txn, &reads); /* those of others */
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
static bool passes(struct subscription *sub, int rc)
{
    if (rc == ERR_DENIED)
        subscription_end(sub, END_DENIED, "the token has ended, or may no longer subscribe");
    else if (rc != OK)
        subscription_end(sub, END_GOING_AWAY,
                         rc == ERR_SEALED ? "the namespace is sealed or locked" : "the token cannot be checked");
    return rc == OK;
}

bool rights_check(struct subscription *sub)
{
    struct events *events = sub->events;
    if (sub->state == SUB_ENDED || sub->checked_round == events->round)
        return sub->state != SUB_ENDED;
    sub->checked_round = events->round;
    return passes(sub, check(events->req, sub));
}

/* Making the ACL anew for each event would parse policies again, once there are more than their cache holds. */
static bool has_current_acl(const struct subscription *sub)
{
    int64_t expires_ns = sub->acl != NULL ? acl_expires_ns(sub->acl) : 0;
    return sub->is_watched && (expires_ns == 0 || core_time_ns(sub->events->core) < expires_ns);
}

bool rights_allow(struct subscription *sub, const struct event *event, const char *path)
{
    struct token *token;
    if (!has_current_acl(sub) && !rights_check(sub))
        return false;
    if (sub->acl != NULL && (event->path[0] == '\0' || !acl_allows_event(sub->acl, path, event->type)))
        return false;
    return passes(sub, find_token(sub->events->req, &sub->grant, &token));
}
