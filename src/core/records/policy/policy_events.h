/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy_events.h — the compact ACL that a subscription holds. It has only the data that decides events, and each
 * policy's rules are shared by all subscriptions with that policy.
 *
 * Threads: a pool and its ACLs must be used by one thread at a time.
 */
#ifndef COFFER_CORE_RECORDS_POLICY_POLICY_EVENTS_H
#define COFFER_CORE_RECORDS_POLICY_POLICY_EVENTS_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

struct acl;
struct event_acl;
struct request;
struct route;

/* What a subscription asks for. */
struct event_scope {
    const char *types;        /* a glob */
    const json_t *namespaces; /* globs for further namespaces below the request's, without outer slashes */
};

/*
 * Whether any rule could allow an event in the scope. False is certain; true is not, since other rules may beat that
 * one, and its paths may never have such events.
 */
int acl_may_allow_events(struct request *req, const struct acl *acl, struct event_scope scope,
                         bool *ret_may) MUST_CHECK;

/* The layers that a tenant's ACLs share. Their memory is charged to the tenant's budget. */
struct event_acl_pool {
    uint64_t tenant;
    void *layers;
    int64_t bytes;
};

/* `source` must not be the root ACL, which has no rules. The result keeps no reference to `source`. */
struct event_acl *event_acl_new(struct event_acl_pool *pool, const struct acl *source);
/* NULL is fine. */
void event_acl_free(struct event_acl *acl);

/* The mount that has published an event. */
struct event_mount {
    size_t path_len;            /* with its namespace */
    const struct route *routes; /* NULL for a plugin */
};

/* Whether the subscriber may see an event of this type at this full path. */
bool event_acl_allows(const struct event_acl *acl, struct event_mount mount, const char *path, const char *type);
/* Whether any rule allows events at or below a prefix ("secret/"). */
bool event_acl_touches(const struct event_acl *acl, const char *prefix);
/* Calls visit() with the literal prefix of each rule that allows any event. */
void event_acl_each_prefix(const struct event_acl *acl, void (*visit)(void *arg, const char *prefix, size_t len),
                           void *arg);

#endif
