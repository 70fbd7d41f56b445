/* SPDX-License-Identifier: Apache-2.0 */
/*
 * realm_usage.h — what a namespace with a seal had when it was sealed, with all below it. Quotas cannot look into it
 * then, and count these figures instead. They are "bytes" and "leases" in the realm's record.
 */
#ifndef COFFER_CORE_REALM_USAGE_H
#define COFFER_CORE_REALM_USAGE_H

#include <jansson.h>
#include <stdint.h>

struct request;
struct txn;

struct realm_usage {
    int64_t bytes, leases;
};

/* By the ID of the namespace. Zero if it was not measured: it was sealed by a restart, or by an earlier version. */
struct realm_usage realm_usage_of(struct txn *txn, const char *namespace_id);

#endif
