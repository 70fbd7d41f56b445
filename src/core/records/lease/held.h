/* SPDX-License-Identifier: Apache-2.0 */
/*
 * held.h — finds the leases and tokens in quarantine. These include an expired token's descendants, and the leases of
 * all of them.
 */
#ifndef COFFER_CORE_RECORDS_LEASE_HELD_H
#define COFFER_CORE_RECORDS_LEASE_HELD_H

#include "core/records/lease/lease_private.h"

struct held_page {
    struct due_list *list; /* the index entries of one realm, and the cursor */
    size_t limit;          /* the page is full once it has this many leases */
    size_t per_token;      /* the limit for the leases of one token and its descendants; 0: none */
    size_t n_entries;      /* how many entries of the list the page covers */
    size_t n_expired_tokens;
    json_t *leases; /* lease ID → what has expired: "lease" or "token" */
    json_t *tokens; /* token hash → the path at which it was created */
};

/*
 * Fills the next page. Use it with request_run_internal(), because a client's request reaches only its own namespace.
 * The caller owns the page's JSON objects.
 */
int held_page_fill(struct request *req, void *page) MUST_CHECK;

/* Grant a reserve to the quota that counts a held lease or token. They fit struct held_visitor; arg is unused. */
int held_reserve_for_lease(struct request *req, struct lease *lease, void *arg) MUST_CHECK;
int held_reserve_for_token(struct request *req, const char *hash, const char *path, void *arg) MUST_CHECK;

/* Moves an inherited lease that is due into the quarantine: see quarantine_holds_lease(). */
int held_add_lease(struct request *req, struct lease *lease) MUST_CHECK;
/*
 * Moves a token that has just expired into the quarantine, if that holds a lease of its family. The operator can then
 * still extend those leases, or revoke them by their token. The request must be an internal one.
 */
int held_add_token(struct request *req, const struct due *due, bool *ret_is_held) MUST_CHECK;

/* Callbacks for held_visit_all(). After a transaction conflict, they are called again for the same items. */
struct held_visitor {
    int (*lease)(struct request *req, struct lease *lease, void *arg);                /* not for the mounts' timers */
    int (*token)(struct request *req, const char *hash, const char *path, void *arg); /* may be NULL */
    void *arg;
    int64_t up_to_s; /* unless 0: also visits entries that are not held, but due by this time */
};
/* Visits all quarantined leases and tokens, in all unsealed namespaces. Blocks, and uses many transactions. */
int held_visit_all(struct core *core, uint64_t epoch, const struct held_visitor *visitor, struct err *err) MUST_CHECK;

#endif
