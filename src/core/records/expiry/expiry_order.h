/* SPDX-License-Identifier: Apache-2.0 */
/* expiry_order.h — the order in which leases, tokens and stored jobs fall due. The leader's worker goes through it. */
#ifndef COFFER_CORE_RECORDS_EXPIRY_EXPIRY_ORDER_H
#define COFFER_CORE_RECORDS_EXPIRY_EXPIRY_ORDER_H

#include "core/engine/request.h"

/*
 * Leases lie in their namespace (core/records/namespace/namespace.h); the rest is of all together that are in the same
 * realm (namespace_common_of()), so that one worker finds it.
 */
#define LEASE_ID_DIR      "lease/id/"
#define LEASE_TOKEN_DIR   "lease/token/"
#define LEASE_PENDING_DIR "lease/pending/"
#define LEASE_FAILING_DIR "lease/failing/"
#define EXPIRY_DIR        "lease/expiry/"

/* The worker looks at least so often; what ends later than that need not wake it. */
#define EXPIRY_SLEEP_S_MAX 10

/* Seconds of cluster time, rounded up: a lease of n seconds that begins now ends at no less than now + n. */
int64_t lease_now_s(const struct request *req);
/* Those that hang on a token, in the realm of `name`: "/lease/token/<hash>/". */
const char *lease_token_dir(struct request *req, const char *name, const char *token_hash);

/* What is to be done with a lease that is due; the most urgent first. */
enum due_stage { STAGE_REVOKE, STAGE_ROTATE, STAGE_CLEANUP, STAGES };

/* One thing whose time has come. Strings are the gatherer's. */
struct due {
    char kind;
    char *entry;  /* its path in the order; NULL in a retry ahead of its time */
    char *target; /* lease id, token hash, or directory */
    char *queue;  /* of a lease: lease_queue(), with its tenant as in base/turns.h; else "" */
    char *after;  /* of a directory: up to here it is done; or "" */
    int64_t when_s;
    enum due_stage stage;
};

/*
 * kind: 'l' lease, 't' token, 'd' a directory of leases or tokens that
 * are all to end, 'e' the credentials of an entity.
 */
int expiry_file(struct request *req, int64_t when_s, char kind, const char *uid, const char *target) MUST_CHECK;
int expiry_unfile(struct request *req, int64_t when_s, char kind, const char *uid) MUST_CHECK;
/* Files an entry with more said about it than a target. Takes over the reference. */
int expiry_file_entry(struct request *req, int64_t when_s, char kind, const char *uid, json_t *value) MUST_CHECK;
/* Where an entry stands in the order; of the request's arena. */
const char *expiry_entry_path(struct request *req, int64_t when_s, char kind, const char *uid);
/* What is filed anew during a quarantine is not in it: this time, or the first one after it. */
int expiry_outside_quarantine(struct request *req, int64_t when_s, int64_t *ret_when_s) MUST_CHECK;
/* The worker is to end a token now, or what is left of it. */
int expiry_file_token_end(struct request *req, const char *token_hash) MUST_CHECK;
/* Everything in a directory is to end: see lease_sweep(). */
int lease_file_sweep(struct request *req, const char *root, const char *after) MUST_CHECK;
/* All leases of a token, found by the worker: one small write, however many they are. */
int lease_expire_token(struct request *req, const char *token_hash) MUST_CHECK;

/* ---- lease_wish.c: what hangs on a token may be in a realm that is sealed when the token ends ---- */

/* A lease of a token is made in another realm than the token's. */
int lease_note_abroad(struct request *req, const char *token_hash, const char *lease_id) MUST_CHECK;
/* The token ends: the leases that it has in other realms are to end as soon as those are open. */
int lease_wish_ends_abroad(struct request *req, const char *token_hash) MUST_CHECK;
/* The same of a token in another realm. */
int lease_wish_token_end(struct request *req, const char *token_hash) MUST_CHECK;
/* And of what a token keeps in a namespace there. */
int lease_wish_cubbyhole_end(struct request *req, const char *token_hash, const char *namespace_id) MUST_CHECK;
/* Appends the directories that may have a token's leases: that of its own realm, then those of others. */
int lease_token_dirs(struct request *req, const char *token_hash, json_t *dirs) MUST_CHECK;
/* For request_run_internal(): files what was wished for a realm (arg, its id), which is open. */
int lease_take_wishes(struct request *req, void *realm) MUST_CHECK;

#endif
