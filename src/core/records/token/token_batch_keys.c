/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/token/token_batch_keys.h"

#include "base/json.h"
#include "core/context/core_private.h"
#include "core/records/namespace/namespace.h"
#include "core/engine/request.h"
#include "core/records/namespace/realm.h"
#include "storage/barrier/realm.h"

#define RECORD "/core/batch-tokens"

static const char *path_of(struct request *req, const char *realm)
{
    return *realm != '\0' ? arena_join(&req->arena, "/own/", realm, RECORD, NULL) : RECORD;
}

static int load_term(struct request *req, const char *realm, uint32_t *ret_term)
{
    json_t *record;
    int rc = txn_get_shared(req->txn, path_of(req, realm), &record);
    if (rc == OK) {
        *ret_term = (uint32_t)json_int(record, "term", 0);
        json_decref(record);
    }
    return rc;
}

static int store_term(struct request *req, const char *realm, uint32_t term)
{
    json_t *record = json_pack("{s:I}", "term", (json_int_t)term);
    request_own(req, record);
    return txn_put(req->txn, path_of(req, realm), record);
}

int batch_keys_find(struct request *req, const char *namespace_id, struct batch_keys *ret_keys)
{
    const char *realm = namespace_realm(req, namespace_id);
    *ret_keys = (struct batch_keys){.barrier = req->core->barrier};
    int rc = *realm != '\0' ? load_term(req, realm, &ret_keys->oldest_term) : ERR_NOTFOUND;
    if (rc == OK)
        ret_keys->barrier = barrier_realm(req->core->barrier, realm);
    if (rc != ERR_NOTFOUND)
        return rc == ERR_SEALED && realm_is_unknown(req, realm) ? ERR_NOTFOUND : rc;
    rc = load_term(req, "", &ret_keys->oldest_term);
    return rc == ERR_NOTFOUND ? OK : rc;
}

int batch_keys_begin(struct request *req, const char *realm)
{
    return store_term(req, realm, 0);
}

int batch_keys_require_next(struct request *req)
{
    return store_term(req, realm_of(req), barrier_term(realm_barrier(req)) + 1);
}
