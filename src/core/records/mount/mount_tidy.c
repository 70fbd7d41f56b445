/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mount_tidy.c — the leader's own work on all mounts. Now and then engines clear away what has ended by itself:
 * engine.h's tidy().
 */
#include <string.h>

#include "base/json.h"
#include "base/log.h"
#include "core/context/core_private.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "core/engine/request.h"
#include "core/records/request/request_run.h"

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

static void note(struct mount_work *work, int rc)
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
    note(work, rc);
    json_array_foreach(search.uuids, i, uuid)
    {
        if (work->rc != OK && work->stops_at_error)
            break;
        rc = request_run_engine(core, epoch, namespace_id, json_string_value(uuid), OP_UPDATE, work->fn, work->arg,
                                &work->err);
        note(work, rc);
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

static bool can_tidy(const struct mount *mount)
{
    return mount->engine != NULL && mount->engine->tidy != NULL;
}

static int tidy_mount(struct request *req, void *arg)
{
    (void)arg;
    return req->mount->engine->tidy(req);
}

void mount_tidy_all(void *arg)
{
    struct core *core = arg;
    uint64_t epoch = core_epoch(core);
    struct mount_work work = {.fits = can_tidy, .fn = tidy_mount};
    if (epoch != 0 && mount_work_on_all(core, epoch, &work) != OK && core_epoch(core) == epoch)
        log_info("core", "not all expired data could be deleted: %s. Retrying in an hour", err_text(&work.err));
}
