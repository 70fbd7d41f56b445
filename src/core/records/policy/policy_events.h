/* SPDX-License-Identifier: Apache-2.0 */
/*
 * policy_events.h — what a subscription keeps of its ACL: only what decides events, and each policy's rules once for
 * all subscriptions that have them.
 *
 * Threads: a pool and its ACLs are used by one at a time.
 */
#ifndef COFFER_CORE_RECORDS_POLICY_POLICY_EVENTS_H
#define COFFER_CORE_RECORDS_POLICY_POLICY_EVENTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct acl;
struct event_acl;

/* What the ACLs of a tenant share. Their memory is charged to its budget. */
struct event_acl_pool {
    uint64_t tenant;
    void *layers;
    int64_t bytes;
};

/* Not of the root policy, which has no rules. It keeps no reference to the ACL. */
struct event_acl *event_acl_new(struct event_acl_pool *pool, const struct acl *source);
/* NULL is fine. */
void event_acl_free(struct event_acl *acl);

/* Whether an event of this type, about this whole path, may be seen. */
bool event_acl_allows(const struct event_acl *acl, const char *path, const char *type);
/* Whether any rule allows events at or below a prefix ("secret/"). */
bool event_acl_touches(const struct event_acl *acl, const char *prefix);
/* Shows visit() the fixed beginning of each rule that allows any event. */
void event_acl_each_prefix(const struct event_acl *acl, void (*visit)(void *arg, const char *prefix, size_t len),
                           void *arg);

#endif
