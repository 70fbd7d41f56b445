/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/token/token_batch_keys.h"

#include "base/json.h"
#include "base/secret.h"
#include "core/context/core_private.h"
#include "core/records/namespace/namespace.h"
#include "core/engine/request.h"
#include "core/records/namespace/realm.h"
#include "storage/barrier/realm.h"

#define RECORD         "/core/batch-tokens"
#define BINDING_LENGTH 43 /* 256 bits */
#define BINDINGS_MAX   16 /* an invalid token is tried with each */

static const char *path_of(struct request *req, const char *realm)
{
    return *realm != '\0' ? arena_join(&req->arena, "/own/", realm, RECORD, NULL) : RECORD;
}

/* The record belongs to the request, and is NULL if there is none. */
static int load_record(struct request *req, const char *realm, json_t **ret_record)
{
    *ret_record = NULL;
    int rc = txn_get_shared(req->txn, path_of(req, realm), ret_record);
    if (rc == OK)
        request_own(req, *ret_record);
    return rc == ERR_NOTFOUND ? OK : rc;
}

/* The bindings stay: the realms that have keys of their own use them too. */
static int store_term(struct request *req, const char *realm, uint32_t term)
{
    json_t *before = NULL;
    int rc = *realm == '\0' ? load_record(req, realm, &before) : OK;
    if (rc != OK)
        return rc;
    return txn_put_new(
        req->txn, path_of(req, realm),
        json_pack("{s:I, s:O*}", "term", (json_int_t)term, "bindings", json_list_at(before, "bindings")));
}

int batch_keys_find(struct request *req, const char *namespace_id, struct batch_keys *ret_keys)
{
    const char *realm = namespace_realm(req, namespace_id);
    json_t *own = NULL, *cluster = NULL;
    int rc = *realm != '\0' ? load_record(req, realm, &own) : OK;
    if (rc == OK)
        rc = load_record(req, "", &cluster);
    *ret_keys = (struct batch_keys){
        .barrier = own != NULL ? barrier_realm(req->core->barrier, realm) : req->core->barrier,
        .oldest_term = (uint32_t)json_int(own != NULL ? own : cluster, "term", 0),
        .bindings = json_list_at(cluster, "bindings"),
    };
    return rc == ERR_SEALED && *realm != '\0' && realm_is_unknown(req, realm) ? ERR_NOTFOUND : rc;
}

const char *batch_keys_binding(const struct batch_keys *keys, size_t index)
{
    const char *binding = json_string_value(json_array_get(keys->bindings, index));
    return binding != NULL ? binding : "";
}

int batch_keys_rebind(struct request *req)
{
    char binding[BINDING_LENGTH + 1];
    json_t *before;
    int rc = load_record(req, "", &before);
    if (rc != OK)
        return rc;
    random_base62(binding, BINDING_LENGTH);
    json_t *bindings = json_pack("[s]", binding);
    secret_wipe(binding, sizeof binding);
    json_array_extend(bindings, json_list_at(before, "bindings"));
    json_array_remove(bindings, BINDINGS_MAX);
    return txn_put_new(req->txn, RECORD,
                       json_pack("{s:I, s:o}", "term", (json_int_t)json_int(before, "term", 0), "bindings", bindings));
}

int batch_keys_begin(struct request *req, const char *realm)
{
    return store_term(req, realm, 0);
}

int batch_keys_require_next(struct request *req)
{
    return store_term(req, realm_of(req), barrier_term(realm_barrier(req)) + 1);
}
