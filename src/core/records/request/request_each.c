/* SPDX-License-Identifier: Apache-2.0 */
/* request_each.c — runs the leader's background work on all namespaces or on all mounts. */
#include <string.h>

#include "base/json.h"
#include "core/context/core_private.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "core/engine/request.h"
#include "core/records/namespace/namespace_private.h"
#include "core/records/namespace/realm.h"
#include "core/records/request/request_read_only.h"
#include "core/records/request/request_run.h"
#include "storage/barrier/realm.h"

/* ---- Namespaces ---- */

#define IDS_AT_ONCE 256

struct page {
    const char *dir; /* the registry that is being listed */
    char after[NAMESPACE_ID_MAX + 1];
    json_t *ids;
};

static int list_some(struct request *req, void *arg)
{
    struct page *page = arg;
    json_decref(page->ids);
    page->ids = NULL;
    return txn_list_next(req->txn, page->dir, page->after[0] != '\0' ? page->after : NULL, IDS_AT_ONCE, &page->ids);
}

typedef void visit_fn(struct core *core, uint64_t epoch, const char *namespace_id, void *arg);

static void each_in(struct core *core, uint64_t epoch, const char *dir, visit_fn *fn, void *arg)
{
    struct page page = {.dir = dir};
    size_t n;
    do {
        json_t *id;
        size_t i;
        n = request_run_internal(core, epoch, list_some, &page, NULL) == OK ? json_array_size(page.ids) : 0;
        json_array_foreach(page.ids, i, id) {
            snprintf(page.after, sizeof page.after, "%s", json_string_value(id));
            if (strlen(page.after) != NAMESPACE_ID_MAX || barrier_realm_is_open(core->barrier, page.after))
                fn(core, epoch, page.after, arg);
        }
    } while (n == IDS_AT_ONCE && (epoch == EPOCH_READ_ONLY || core_leader_epoch(core) == epoch));
    json_decref(page.ids);
}

void namespace_each(struct core *core, uint64_t epoch, visit_fn *fn, void *arg)
{
    fn(core, epoch, "", arg);
    json_t *registries = realm_open_dirs(core, REGISTRY);
    for (size_t i = 0; i < json_array_size(registries); i++)
        each_in(core, epoch, json_string_value(json_array_get(registries, i)), fn, arg);
    json_decref(registries);
}

/* ---- Mounts ---- */

struct search {
    bool (*fits)(const struct mount *mount);
    json_t *uuids;
};

static int find_mounts(struct request *req, void *arg)
{
    const struct search *search = arg;
    struct mount_table *table;
    json_array_clear(search->uuids);
    int rc = mount_table_get(req, &table);
    if (rc != OK)
        return rc;
    for (size_t i = 0; i < mount_table_count(table); i++) {
        const struct mount *mount = mount_table_at(table, i);
        if (!mount->is_tainted && search->fits(mount))
            json_array_append_new(search->uuids, json_string(mount->uuid));
    }
    mount_table_unref(table);
    return OK;
}

static void note_error(struct mount_work *work, int rc)
{
    if (rc != OK && rc != ERR_NOTFOUND)
        work->rc = rc;
}

static void run_within(struct core *core, uint64_t epoch, const char *namespace_id, void *arg)
{
    struct mount_work *work = arg;
    struct search search = {.fits = work->fits, .uuids = json_array()};
    json_t *uuid;
    size_t i;
    int rc = request_run_within(core, epoch, namespace_id, find_mounts, &search, &work->err);
    note_error(work, rc);
    json_array_foreach(search.uuids, i, uuid) {
        if (work->rc != OK && work->stops_at_error)
            break;
        rc = request_run_engine(core, epoch, namespace_id, json_string_value(uuid), OP_UPDATE, work->fn, work->arg,
                                &work->err);
        note_error(work, rc);
    }
    json_decref(search.uuids);
}

int mount_work_on_all(struct core *core, uint64_t epoch, struct mount_work *work)
{
    namespace_each(core, epoch, run_within, work);
    return work->rc;
}

int mount_work_within(struct core *core, uint64_t epoch, const char *namespace_id, struct mount_work *work)
{
    run_within(core, epoch, namespace_id, work);
    return work->rc;
}
