/* SPDX-License-Identifier: Apache-2.0 */
/*
 * token_private.h — between the files of tokens.
 */
#ifndef COFFER_CORE_TOKEN_PRIVATE_H
#define COFFER_CORE_TOKEN_PRIVATE_H

#include "core/records/token/token.h"

/* ---- token_name.c ---- */

/* Of a new token; of the request's arena. */
const char *token_new_text(struct request *req, int64_t now_s) MUST_CHECK;
/* What it is stored by: its `hash`. ERR_NOTFOUND: a text of that form is not made here. */
int token_name(struct request *req, const char *text, char ret_name[TOKEN_HASH_SIZE]) MUST_CHECK;
/* Whether a `hash` is such a name: then the accessor stands behind its first character. */
bool token_is_named(const char *hash);

/* ---- token.c ---- */

/*
 * "token/<kind>/<name>" in the namespace that the name tells, and the same with a directory between; of the request's
 * arena. A child is noted where its parent is.
 */
const char *token_path(struct request *req, const char *kind, const char *name);
const char *token_path_in(struct request *req, const char *kind, const char *dir, const char *name);
const char *token_child_path(struct request *req, const char *parent, const char *name);
/* Where a token's own record is: "token/listed/<name>" or "token/id/<hash>". */
const char *token_record_path(struct request *req, const char *hash);

/* token_lookup_hash() for those that are read once, and should not displace others from the cache. */
int token_lookup_uncached(struct request *req, const char *hash, struct token **ret_token) MUST_CHECK;
/* The mount whose limits apply to it. */
const struct mount *token_mount(const struct mount_table *mounts, const struct token *token);
/* internal: replaces the method's data; or NULL. */
int token_store_renewal(struct request *req, struct token *token, int64_t now_s, int64_t ttl_s,
                        json_t *internal) MUST_CHECK;

/* The token's record in a copy of its own, which may be changed; it is the request's. */
json_t *token_change(struct request *req, struct token *token);

/* As token_revoke(), but for its cubbyhole: token_leave() is to follow. */
int token_remove(struct request *req, const struct token *token) MUST_CHECK;

/* Whether a token may have a child; it lives. ERR_INVALID when nobody could use that. */
int token_check_parent(struct request *req, const char *hash) MUST_CHECK;

/* Whether the worker has yet to clear away what hung on a token that is gone: its children, its cubbyhole, its leases.
 */
int token_has_remains(struct request *req, const char *hash, bool *ret_has) MUST_CHECK;

/* Whether a token made at a path counts as a lease. */
bool token_has_lease(const char *path);

#define LOGIN_ADDRESS "login_address" /* in a token's `internal` */

#endif
