/* SPDX-License-Identifier: Apache-2.0 */
/*
 * expiring.h — what a mount has that will stop working at a known time. An engine only describes its records, one at a
 * time. The core follows their changes, applies the rules that all kinds share, and serves the list, the gauge and the
 * findings.
 */
#ifndef COFFER_CORE_ENGINE_EXPIRING_H
#define COFFER_CORE_ENGINE_EXPIRING_H

#include "core/engine/request.h"

enum expiring_kind {
    EXPIRING_ISSUER,
    EXPIRING_CERTIFICATE,
    EXPIRING_SSH_HOST_CERTIFICATE,
    EXPIRING_TOKEN,
    EXPIRING_SECRET_ID,
    EXPIRING_LOGIN_CA,
    EXPIRING_LOGIN_CRL,
    EXPIRING_LISTENER_CERTIFICATE,
    EXPIRING_SEAL_TOKEN,
    EXPIRING_POLICY,
    N_EXPIRING_KINDS,
};

/* Credentials that were issued for this long or less never count. */
#define EXPIRING_SHORT_LIVED_S (INT64_C(7) * 86400)

/* Texts are owned by the request, and are never secret. Times are seconds since 1970. */
struct expiring_item {
    const char *id;    /* a serial number, an accessor, an issuer's ID or a record's name */
    const char *name;  /* for people, such as a common name; NULL: the ID */
    int64_t issued_s;  /* 0 if unknown; a lease then has its own */
    int64_t expires_s; /* INT64_MAX: never, but it replaces the earlier items of its series */
    /* Within a source, only the newest item of each series counts. NULL: the item is in no series. */
    const char *series;
    const char *lease_id; /* of a stored credential that is revoked with a lease; or NULL */
    const char *advice;   /* what to do, as a sentence; NULL: the kind's usual one */
    /* The list shows the item only to callers who may do this, below the mount. Its route must not need sudo. */
    enum operation operation;
    const char *path;
};

/*
 * describe() must not block or write. It is asked after each change, and again once the item has expired. ERR_NOTFOUND,
 * without a message, means that the record does not count. Another error is logged, and the mount is named as not
 * covered.
 */
struct expiring_source {
    enum expiring_kind kind;
    const char *dir; /* in the mount's storage, with its subdirectories; NULL for a source of leases */
    /* Optional: a change to this directory's record of the same name changes the item too, as "revoked/" does. */
    const char *companion_dir;
    /* Optional: a change below one of these paths, or to the mount's tuning, may change every item: keep those few. */
    const char *const *depends_on;
    /* `name` is the record's path below `dir`. For a lease, it is the lease's ID, and `record` is the lease's data. */
    int (*describe)(struct request *req, const char *name, const json_t *record, struct expiring_item *ret);
    /*
     * Optional: publishes the event for an item whose warning is due. It runs in a request that may write, on the
     * active node.
     */
    int (*announce)(struct request *req, const char *name, const json_t *record);
    /*
     * Optional: sets issued_s and expires_s to the times that decide when announce() is due. It is then due for every
     * record, whatever describe() says of it, and announce() returns ERR_NOTFOUND for those that get no event.
     */
    void (*announced_term)(const json_t *record, struct expiring_item *ret);
    const struct expiring_source *next; /* the engine's next source, or NULL */
};

#endif
