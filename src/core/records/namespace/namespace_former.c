/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/namespace/namespace_former.h"

#include "base/json.h"
#include "core/records/namespace/namespace.h"
#include "core/engine/request.h"
#include "storage/txn/txn.h"

static const char *former_path(struct request *req, const char *old_id)
{
    return arena_join(&req->arena, "/core/namespace/former/", old_id, NULL);
}

int namespace_put_former(struct request *req, const char *old_id, const char *id)
{
    return txn_put_new(req->txn, former_path(req, old_id), json_pack("{s:s}", "id", id));
}

const char *namespace_current_name(struct request *req, const char *name)
{
    const char *id = namespace_id_in(name);
    json_t *record;
    if (strlen(id) != NAMESPACE_ID_LENGTH || strcmp(id, req->namespace->id) == 0 || req->txn == NULL ||
        txn_get_shared(req->txn, former_path(req, id), &record) != OK)
        return name;
    const char *stem = arena_strndup(&req->arena, name, (size_t)(id - name));
    name = arena_join(&req->arena, stem, json_str(record, "id", id), NULL);
    json_decref(record);
    return name;
}

bool namespace_owns_name(struct request *req, const char *name)
{
    return namespace_has_name(req->namespace, namespace_current_name(req, name));
}
