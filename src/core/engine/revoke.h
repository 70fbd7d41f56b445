/* SPDX-License-Identifier: Apache-2.0 */
/*
 * revoke.h — the argument and the result of an engine's revoke() and clean_up().
 *
 * The engine only acts on its target (the external system that holds the credential) and reports the result. The core
 * then decides what happens to the lease: see the table in core/records/lease/lease_state.c.
 */
#ifndef COFFER_CORE_ENGINE_REVOKE_H
#define COFFER_CORE_ENGINE_REVOKE_H

#include "core/engine/engine.h"

/* Times are seconds of cluster time. */
struct ended_lease {
    const json_t *data;  /* as given to lease_begin(), or with the last REVOKE_AGAIN */
    int64_t expires_s;   /* when its TTL ends */
    int64_t due_s;       /* when its revocation became due; before expires_s if it was revoked early */
    bool mount_is_going; /* its mount or namespace is being removed or moved, so do not return REVOKE_AGAIN */
};

enum revoke_outcome {
    /* The revocation failed, and the engine has set the request's error message. It is retried until it succeeds. */
    REVOKE_FAILED,
    /* Nothing is left of the credential, or it never existed. */
    REVOKE_GONE,
    /*
     * An eventually consistent target does not show the credential. If the lease is recent, the credential may still
     * appear, so revoke() is called again.
     */
    REVOKE_NOT_FOUND,
    /* Only from revoke(): the credential is disabled, and clean_up() has to remove the rest. */
    REVOKE_NEEDS_CLEANUP,
    /* The credential is disabled, and revoke() has to be called again at again_s. */
    REVOKE_AGAIN,
};

/* Whether the holder can still use the target while the clean-up is outstanding. Operators see this as `locked_out`. */
enum revoke_access {
    ACCESS_UNCHANGED,
    ACCESS_ENDED,
    ACCESS_POSSIBLE, /* for example with a second key that the holder has created */
};

struct revoke_result {
    enum revoke_outcome outcome;
    int rc;                    /* with REVOKE_FAILED */
    int64_t again_s;           /* with REVOKE_AGAIN, in cluster time */
    json_t *data;              /* with REVOKE_AGAIN: a new reference that replaces the lease's data; or NULL */
    enum revoke_access access; /* with REVOKE_NEEDS_CLEANUP, and when clean_up() fails */
};

/* REVOKE_GONE for OK, and REVOKE_FAILED for any other code. */
static inline struct revoke_result revoke_result_of(int rc)
{
    return (struct revoke_result){.outcome = rc == OK ? REVOKE_GONE : REVOKE_FAILED, .rc = rc};
}

#endif
