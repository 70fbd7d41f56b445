/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cubbyhole.h — what a token keeps for itself alone. It is gone with the token.
 *
 * A token has a cubbyhole in each namespace that it is used in; these functions are about that of the request's.
 * Stored there as "token/cubbyhole/<token hash>/<path>". Beside the token, "token/cubbyhole-in/<token hash>/<id>" names
 * the other namespaces, so that all of it is found when the token ends.
 *
 * Errors as in storage/txn/txn.h, already said; ERR_NOTFOUND is not.
 */
#ifndef COFFER_CORE_CUBBYHOLE_H
#define COFFER_CORE_CUBBYHOLE_H

#include <jansson.h>
#include <stdbool.h>

#include "base/err.h"
#include "core/engine/request.h"

/* ret_value is a new reference. */
int cubbyhole_get(struct request *req, const char *token_hash, const char *path, json_t **ret_value) MUST_CHECK;
/* The same as text, appended: what was put there comes back as it was written. */
int cubbyhole_get_text(struct request *req, const char *token_hash, const char *path, struct buf *ret_text) MUST_CHECK;
/* ERR_INTERNAL, said, for a value that is longer than 1 MiB as JSON. */
int cubbyhole_put(struct request *req, const char *token_hash, const char *path, const json_t *value) MUST_CHECK;
int cubbyhole_delete(struct request *req, const char *token_hash, const char *path) MUST_CHECK;
/* Adds those in a directory, "" or "a/b/"; directories among them end in '/'. */
int cubbyhole_names(struct request *req, const char *token_hash, const char *dir, struct names *names) MUST_CHECK;

/* ---- All that a token has, wherever the request is ---- */

int cubbyhole_has_any(struct request *req, const char *token_hash, bool *ret_has) MUST_CHECK;
/* Deletes some of it; ret_more: call again, in another transaction. */
int cubbyhole_clear(struct request *req, const char *token_hash, bool *ret_more) MUST_CHECK;

#endif
