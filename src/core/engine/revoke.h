/* SPDX-License-Identifier: Apache-2.0 */
/*
 * revoke.h — the argument and the result of an engine's revoke() and clean_up().
 *
 * The rule: a lease stays until its credential is dead, and an explicit revocation that leaves it alive fails. The
 * engine only acts on its target (the external system that holds the credential) and reports the result. The core
 * decides what happens to the lease (core/records/lease/lease_state.c), and words the reply.
 *
 * A command that revokes many leases calls revoke() for all of them before it calls clean_up(). So an engine can serve
 * them with one external call: revoke() records the credential in the mount's storage and returns REVOKE_NEEDS_CLEANUP
 * with ACCESS_POSSIBLE, the first clean_up() makes the call for all that is recorded, and the others find it done.
 * Clean-ups may run in parallel, and one may come early, so this must be correct in any order.
 */
#ifndef COFFER_CORE_ENGINE_REVOKE_H
#define COFFER_CORE_ENGINE_REVOKE_H

#include "core/engine/engine.h"

/* Why a lease has ended. The values are stored. A later cause replaces an earlier one only if it is further down. */
enum end_cause {
    END_EXPIRED,
    END_WITH_OWNER,  /* its token has ended, its mount or namespace goes, or the request that created it has failed */
    END_HANDED_BACK, /* its holder has revoked it with a request that has no field `sync`, as libraries do */
    END_REVOKED,     /* explicitly: any other revocation by ID, prefix or entity */
};

/* Times are seconds of cluster time. */
struct ended_lease {
    const char *id;
    const json_t *data; /* as given to lease_begin(), or with the last result */
    enum end_cause cause;
    const char *command; /* with END_REVOKED: up to 12 letters and digits, shared by one command's leases; else "" */
    int64_t issued_s;
    int64_t expires_s;   /* when its TTL ends */
    int64_t due_s;       /* when its revocation first became due; before expires_s if it ended early */
    bool mount_is_going; /* its mount or namespace is being removed or moved, so only a failure leads to another call */
};

enum revoke_outcome {
    /*
     * The credential may still work, and the engine has set the request's error message. It is retried until it
     * succeeds, and at until_s. The engine's writes are discarded.
     */
    REVOKE_FAILED,
    /* Nothing is left of the credential but what engine.outlasts says, or it never existed. */
    REVOKE_GONE,
    /*
     * An eventually consistent target does not show the credential. If the lease is recent, the credential may still
     * appear, so revoke() is called again.
     */
    REVOKE_NOT_FOUND,
    /* Only from revoke(): clean_up() has to do the rest. */
    REVOKE_NEEDS_CLEANUP,

    /*
     * After the next three, the lease stays listed with a TTL of 0. It counts in no quota, and holds up no disabling,
     * deletion or quarantine. revoke() is also called whenever somebody revokes it explicitly, and if its mount goes.
     */

    /* The credential no longer works, and revoke() has to be called at again_s, such as to remove a deny policy. */
    REVOKE_AGAIN,
    /* Not with END_REVOKED: the credential works until until_s, as intended. The lease is then removed. */
    REVOKE_SPARED,
    /*
     * The credential may still work, and retries cannot be relied on. An explicit revocation fails, and there is a
     * finding. revoke() is called at again_s, if that is set. The lease is removed at until_s, which must be set.
     */
    REVOKE_SURVIVES,
};

/* Whether the holder can still use the target while the clean-up is outstanding. Operators see this as `locked_out`. */
enum revoke_access {
    ACCESS_UNCHANGED,
    ACCESS_ENDED,
    ACCESS_POSSIBLE, /* for example with a second key that the holder has created */
};

/*
 * The core copies the strings, and makes "<what> may still work until <until_s>: <why>. <remedy>" of them. With
 * REVOKE_FAILED, the request's error message is the `why`.
 */
struct revoke_result {
    enum revoke_outcome outcome;
    int rc;                    /* with REVOKE_FAILED */
    int64_t until_s;           /* see the outcomes; with REVOKE_FAILED, when the credential expires by itself, or 0 */
    bool is_open_ended;        /* with REVOKE_SURVIVES: until_s ends only the lease, and not the credential */
    int64_t again_s;           /* see the outcomes */
    int64_t refused_until_s;   /* lease_search_by_name() finds the lease until then, even if it is removed; or 0 */
    json_t *data;              /* a new reference that replaces the lease's data, with any outcome; or NULL */
    enum revoke_access access; /* with REVOKE_NEEDS_CLEANUP, and when clean_up() fails */
    const char *what;          /* "the AWS session", "open sessions at db2:3306"; NULL: "the credential" */
    const char *why;           /* with REVOKE_SURVIVES: a clause, such as "its role is in another account" */
    /* Sentences that say what an operator can do; or NULL. With REVOKE_AGAIN: what is left to do if the mount goes. */
    const char *remedy;
    /* With REVOKE_AGAIN and REVOKE_GONE: a sentence for the reply, such as what else a deny policy hits; or NULL. */
    const char *note;
};

/* REVOKE_GONE for OK, and REVOKE_FAILED for any other code. */
static inline struct revoke_result revoke_result_of(int rc)
{
    return (struct revoke_result){.outcome = rc == OK ? REVOKE_GONE : REVOKE_FAILED, .rc = rc};
}

#endif
