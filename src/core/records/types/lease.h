/* SPDX-License-Identifier: Apache-2.0 */
/* lease.h — struct lease, for folders that may not depend on records/lease. */
#ifndef COFFER_CORE_RECORDS_TYPES_LEASE_H
#define COFFER_CORE_RECORDS_TYPES_LEASE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/*
 * core/records/lease/lease_state.c has the transitions. The first three values are stored; the others are stored as
 * LEASE_REVOKING plus a member that tells them apart.
 */
enum lease_state {
    LEASE_PENDING = 1, /* its credential is being created */
    LEASE_ACTIVE,      /* its credential is in use */
    LEASE_REVOKING,    /* it has ended, but its credential may work until revoke() succeeds */
    LEASE_CLEANING_UP, /* revoke() has disabled its credential, and clean_up() has to remove the rest */
    LEASE_VERIFYING,   /* its credential is revoked, but revoke() will be called once more */
    LEASE_DENIED,      /* its credential no longer works, and revoke() has to undo the means later: REVOKE_AGAIN */
    LEASE_LINGERING,   /* its credential works until it expires, unless somebody revokes it: REVOKE_SPARED */
    LEASE_SURVIVING,   /* its credential may work, and could not be revoked: REVOKE_SURVIVES */
    LEASE_REMOVED,     /* its record is deleted */
};

struct lease {
    const char *id;    /* "aws/creds/my-role/<24>" */
    const char *uid;   /* the last segment of the ID */
    const char *token; /* the hash of the token whose end revokes the lease; or "" */
    const char *mount_uuid;
    const char *place; /* which of the mount's connections it belongs to (lease_terms); or "" */
    enum lease_state state;
    /* Points in time are in seconds of cluster time. */
    int64_t issued_s, expires_s, last_renewal_s;
    int64_t ttl_s, max_ttl_s; /* the TTL last granted, and the engine's maximum, counted from issued_s */
    int64_t not_after_s;      /* only in the creating request: the latest allowed expiry; or 0 */
    int64_t base_ttl_s;       /* the TTL of a renewal without an increment */
    int64_t filed_s;          /* the time of its entry in the expiry index */
    bool renewable;
    bool is_own, is_timer;  /* see lease_terms */
    bool outlives_token;    /* see lease_terms; `token` is then "", and the record's origin has an entity */
    bool is_locked_out;     /* after its end: the credential no longer works */
    uint64_t epoch;         /* the leader's epoch in which it was created */
    int64_t deadline_s;     /* by then the creating request and its external calls are over; 0 once active */
    int64_t due_s;          /* when its revocation became due; 0 before that */
    int64_t attempts;       /* the number of failed revocations */
    int64_t calls;          /* how often lease_expire_now() was called for it */
    const char *error;      /* the message of the last failed revocation; or "" */
    const char *event_type; /* only in the creating request: see lease_terms */
    json_t *data;           /* the engine's data, for revocation and renewal */
    json_t *record;         /* the stored form, which owns the strings and the data above */
};

static inline bool lease_has_ended(const struct lease *lease)
{
    return lease->state >= LEASE_REVOKING;
}

/* Whether the lease only waits for a certain time. It then counts in no quota, and holds nothing up. */
static inline bool lease_is_dormant(const struct lease *lease)
{
    return lease->state >= LEASE_DENIED && lease->state <= LEASE_SURVIVING;
}

/* False for timers, and for other work that a mount does for itself. */
static inline bool lease_is_for_client(const struct lease *lease)
{
    return !lease->is_timer && !lease->is_own;
}

#endif
