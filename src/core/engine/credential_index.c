/* SPDX-License-Identifier: Apache-2.0 */
#include "core/engine/credential_index.h"

#include <string.h>

#include "base/format.h"
#include "base/json.h"
#include "base/str.h"
#include "core/engine/credential_store.h"
#include "core/engine/internal.h"
#include "storage/txn/txn.h"

/*
 * A request that writes no entries relies on the record with which the backfill begins. So it either commits before the
 * backfill reads anything, or runs again.
 */
int credential_index_is_on(struct request *req, bool *ret_is_on)
{
    int rc = request_format(req) >= FORMAT_2_7 ? OK : txn_has(req->txn, "/" INDEX_PROGRESS);
    *ret_is_on = rc == OK;
    return rc == ERR_NOTFOUND ? OK : rc;
}

/* ---- The entities of an origin ---- */

typedef int holder_fn(const char *entity_id, void *arg);

static int call_if_set(const json_t *id, holder_fn *fn, void *arg)
{
    return json_string_length(id) > 0 ? fn(json_string_value(id), arg) : OK;
}

/* Calls fn for each entity that the origin names, perhaps more than once. Stops at the first error. */
static int each_holder(const json_t *origin, holder_fn *fn, void *arg)
{
    int rc = OK;
    for (; rc == OK && origin != NULL; origin = json_map_at(origin, "created_by")) {
        const json_t *ids = json_list_at(origin, "secret_id_creators");
        rc = call_if_set(json_object_get(origin, "entity"), fn, arg);
        for (size_t i = 0; rc == OK && i < json_array_size(ids); i++)
            rc = call_if_set(json_array_get(ids, i), fn, arg);
    }
    return rc;
}

static int stop_at(const char *entity_id, void *wanted)
{
    return strcmp(entity_id, wanted) == 0 ? ERR_EXISTS : OK;
}

bool credential_index_has_holder(const json_t *origin, const char *entity_id)
{
    return each_holder(origin, stop_at, (void *)entity_id) == ERR_EXISTS;
}

/* ---- Entries ---- */

struct change {
    struct request *req;
    struct index_entry entry;
};

static const char *entry_path(struct request *req, struct index_entry entry, const char *entity_id)
{
    return arena_join(&req->arena, entry.dir, entity_id, "/", entry.name, NULL);
}

int credential_index_put_under(struct request *req, struct index_entry entry, const char *entity_id)
{
    const struct buf empty = {.data = (void *)"{}", .len = 2};
    const char *path = entry_path(req, entry, entity_id);
    return entry.value != NULL ? txn_put(req->txn, path, entry.value) : txn_put_text(req->txn, path, &empty);
}

static int put_entry(const char *entity_id, void *arg)
{
    const struct change *change = arg;
    bool is_on;
    int rc = credential_index_is_on(change->req, &is_on);
    return rc == OK && is_on ? credential_index_put_under(change->req, change->entry, entity_id) : rc;
}

static int delete_entry(const char *entity_id, void *arg)
{
    const struct change *change = arg;
    return txn_delete(change->req->txn, entry_path(change->req, change->entry, entity_id));
}

int credential_index_put(struct request *req, struct index_entry entry, const json_t *origin)
{
    return each_holder(origin, put_entry, &(struct change){req, entry});
}

int credential_index_delete(struct request *req, struct index_entry entry, const json_t *origin)
{
    struct change change = {req, entry};
    int rc = each_holder(origin, delete_entry, &change);
    return rc == OK ? delete_entry(HOLDER_UNKNOWN, &change) : rc;
}

/* ---- Credentials that mounts store ---- */

static bool is_credential(const struct mount *mount, const char *path)
{
    const struct credential_store *store = mount->engine != NULL ? mount->engine->credential_store : NULL;
    while (store != NULL && !str_starts_with(path, store->dir))
        store = store->next;
    return store != NULL;
}

struct index_entry credential_index_stored_entry(struct request *req, const struct mount *mount, const char *path)
{
    return (struct index_entry){.dir = arena_join(&req->arena, "logical/", mount->uuid, "/holder/", NULL),
                                .name = path};
}

int credential_index_put_stored(struct request *req, const struct mount *mount, const char *path, const json_t *record)
{
    if (!is_credential(mount, path))
        return OK;
    return credential_index_put(req, credential_index_stored_entry(req, mount, path),
                                json_map_at(record, "created_by"));
}

/* A damaged record can still be deleted, although its entries are then unknown and stay. */
int credential_index_delete_stored(struct request *req, const struct mount *mount, const char *path)
{
    json_t *record = NULL;
    if (!is_credential(mount, path))
        return OK;
    int rc = txn_get(req->txn, arena_join(&req->arena, "logical/", mount->uuid, "/", path, NULL), &record);
    if (rc == OK || rc == ERR_CORRUPT)
        rc = credential_index_delete(req, credential_index_stored_entry(req, mount, path),
                                     json_map_at(record, "created_by"));
    json_decref(record);
    return rc == ERR_NOTFOUND ? OK : rc;
}
