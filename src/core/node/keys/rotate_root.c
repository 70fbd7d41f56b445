/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rotate_root.c — another root key, which the same shares open, and another authority for the nodes' certificates. Both
 * are in force, in all their places, with one entry of the log.
 */
#include <string.h>

#include "base/encoding.h"
#include "base/json.h"
#include "base/log.h"
#include "base/secret.h"
#include "core/node/seal/authority.h"
#include "core/engine/request.h"
#include "core/records/namespace/realm.h"
#include "core/node/keys/rotate.h"
#include "core/node/seal/seal_private.h"
#include "storage/txn/txn_realm.h"

/* Nobody has the unseal key now; what comes of it is kept. */
static int read_wrapper(struct request *req, unsigned char ret_key[BARRIER_KEY_SIZE])
{
    json_t *join;
    int rc = txn_get(req->txn, "core/join", &join);
    if (rc != OK)
        return rc;
    size_t size = 0;
    const char *text = json_str(join, "root_wrapper", "");
    if (strlen(text) != 2 * BARRIER_KEY_SIZE || hex_decode(text, ret_key, &size) != OK)
        rc = fail(req, ERR_INVALID,
                  "the unseal key was created by a version that could not rotate the root key: rekey first");
    json_decref(join);
    return rc;
}

static int write_wrapped(struct request *req, const unsigned char wrapper[BARRIER_KEY_SIZE],
                         const unsigned char root_key[BARRIER_KEY_SIZE])
{
    struct buf wrapped = BUF_INIT;
    seal_wrap(wrapper, SEAL_ROTATED, root_key, &wrapped);
    int rc = txn_put_clear_of(req->txn, realm_of(req), TXN_CLEAR_ROOT_KEY, wrapped.data, wrapped.len);
    buf_close(&wrapped);
    return rc;
}

static int replace_authority(struct request *req)
{
    json_t *join;
    int rc = txn_get(req->txn, "core/join", &join);
    if (rc != OK)
        return rc;
    rc = authority_replace(req, join);
    if (rc == OK)
        rc = txn_put(req->txn, "core/join", join);
    json_decref(join);
    return rc;
}

int rotate_root_key(struct request *req)
{
    unsigned char *keys = secret_alloc(2 * BARRIER_KEY_SIZE), *root_key = keys + BARRIER_KEY_SIZE;
    random_bytes(root_key, BARRIER_KEY_SIZE);
    int rc = read_wrapper(req, keys);
    if (rc == OK)
        rc = write_wrapped(req, keys, root_key);
    if (rc == OK)
        rc = rotate_write(req, root_key);
    secret_free(keys);
    bool is_clusters = realm_of(req)[0] == '\0';
    if (rc == OK && is_clusters)
        rc = replace_authority(req);
    if (rc == OK)
        rc = rotate_commit(req);
    if (rc != OK)
        return rc;
    log_info("core", "the root key was rotated. The unseal key stays the same");
    if (is_clusters)
        join_trust_again(req->core);
    return rc;
}
