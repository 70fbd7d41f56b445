/* SPDX-License-Identifier: Apache-2.0 */
/* lease_lock.h — one attempt at a time to revoke a lease, whether a client or the worker makes it. */
#ifndef COFFER_CORE_LEASE_LOCK_H
#define COFFER_CORE_LEASE_LOCK_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "base/err.h"

/* The caller sets the first three members. */
struct lease_lock {
    struct core *core;
    uint64_t epoch;
    const char *id;
    bool is_held;
    LIST_ENTRY(lease_lock) link;
};

/* ERR_NOTLEADER when the epoch ends, and ERR_UNAVAILABLE after REQUEST_MS_MAX. */
int lease_lock(struct lease_lock *lock, struct err *err) MUST_CHECK;
bool lease_try_lock(struct lease_lock *lock);
/* Does nothing unless it is held. */
void lease_unlock(struct lease_lock *lock);

#endif
