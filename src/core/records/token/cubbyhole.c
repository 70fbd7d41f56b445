/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/token/cubbyhole.h"

#include <string.h>

#include "base/json.h"
#include "core/context/core_private.h"
#include "core/records/expiry/expiry_order.h"
#include "core/records/namespace/namespace.h"
#include "core/records/token/token_private.h"

#define CLEAR_RECORDS 100        /* in one transaction */
#define RECORD_MAX    (1u << 20) /* of one value: anybody with a token may write here */

static const char *path_here(struct request *req, const char *token_hash, const char *path)
{
    return arena_join(&req->arena, "token/cubbyhole/", token_hash, "/", path, NULL);
}

static const char *elsewhere_path(struct request *req, const char *token_hash, const char *namespace_id)
{
    return arena_join(&req->arena, token_path(req, "cubbyhole-in", token_hash), "/", namespace_id, NULL);
}

static int say(struct request *req, int rc, const char *what)
{
    if (rc == OK || rc == ERR_NOTFOUND || rc == ERR_CONFLICT)
        return rc;
    return fail(req, rc, "%s: %s", what, rc == ERR_INVALID ? TXN_PATH_RULE : err_default_text(rc));
}

int cubbyhole_get(struct request *req, const char *token_hash, const char *path, json_t **ret_value)
{
    return say(req, txn_get(req->txn, path_here(req, token_hash, path), ret_value), "cannot read from the cubbyhole");
}

int cubbyhole_get_text(struct request *req, const char *token_hash, const char *path, struct buf *ret_text)
{
    return say(req, txn_get_text(req->txn, path_here(req, token_hash, path), ret_text),
               "cannot read from the cubbyhole");
}

/* In the words that clients know of a store that takes no more. */
static int check_size(struct request *req, const json_t *value)
{
    char *text = json_format(value);
    size_t size = strlen(text);
    json_text_free(text);
    if (size <= RECORD_MAX)
        return OK;
    return fail(req, ERR_INTERNAL,
                "1 error occurred:\n\t* failed to write: put failed due to value being too large; got %zu bytes, "
                "max: %u bytes\n\n",
                size, RECORD_MAX);
}

/* Where the token is, that it has something here. */
static int note_here(struct request *req, const char *token_hash)
{
    static const unsigned char none[BARRIER_TAG_SIZE];
    unsigned char tag[BARRIER_TAG_SIZE];
    if (namespace_has_name(req->namespace, token_hash))
        return OK;
    const char *path = elsewhere_path(req, token_hash, req->namespace->id);
    int rc = txn_tag(req->txn, path, tag);
    if (rc != OK || memcmp(tag, none, sizeof none) != 0)
        return rc;
    return txn_put_new(req->txn, path, json_object());
}

int cubbyhole_put(struct request *req, const char *token_hash, const char *path, const json_t *value)
{
    int rc = check_size(req, value);
    if (rc != OK)
        return rc;
    rc = txn_put(req->txn, path_here(req, token_hash, path), value);
    if (rc == OK)
        rc = note_here(req, token_hash);
    return say(req, rc, "cannot write to the cubbyhole");
}

int cubbyhole_delete(struct request *req, const char *token_hash, const char *path)
{
    return say(req, txn_delete(req->txn, path_here(req, token_hash, path)), "cannot delete from the cubbyhole");
}

int cubbyhole_names(struct request *req, const char *token_hash, const char *dir, struct names *names)
{
    return say(req, txn_names(req->txn, path_here(req, token_hash, dir), names), "cannot list the cubbyhole");
}

/* ---- All that a token has ---- */

static const char *home_path(struct request *req, const char *token_hash)
{
    return arena_join(&req->arena, token_path(req, "cubbyhole", token_hash), "/", NULL);
}

int cubbyhole_has_any(struct request *req, const char *token_hash, bool *ret_has)
{
    int rc = txn_has_dir(req->txn, home_path(req, token_hash), ret_has);
    return rc == OK && !*ret_has ? txn_has_dir(req->txn, elsewhere_path(req, token_hash, ""), ret_has) : rc;
}

/* In one other namespace, and that it is there. That may be sealed. */
static int clear_elsewhere(struct request *req, const char *token_hash, const char *namespace_id, bool *ret_more)
{
    const char *name = arena_join(&req->arena, ".", namespace_id, NULL);
    const char *dir = arena_join(&req->arena, namespace_root_of(req, name), "token/cubbyhole/", token_hash, "/", NULL);
    int rc = namespace_are_together(token_hash, name) ? txn_delete_tree(req->txn, dir, CLEAR_RECORDS, ret_more)
                                                      : lease_wish_cubbyhole_end(req, token_hash, namespace_id);
    return rc == OK && !*ret_more ? txn_delete(req->txn, elsewhere_path(req, token_hash, namespace_id)) : rc;
}

int cubbyhole_clear(struct request *req, const char *token_hash, bool *ret_more)
{
    json_t *ids;
    int rc = txn_delete_tree(req->txn, home_path(req, token_hash), CLEAR_RECORDS, ret_more);
    if (rc == OK && !*ret_more && (rc = txn_list_some(req->txn, elsewhere_path(req, token_hash, ""), 2, &ids)) == OK) {
        request_own(req, ids);
        if (json_array_size(ids) > 0)
            rc = clear_elsewhere(req, token_hash, json_string_value(json_array_get(ids, 0)), ret_more);
        *ret_more |= json_array_size(ids) > 1;
    }
    return say(req, rc, "cannot clear the cubbyhole");
}
