/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unleased.c — users that a plugin may have created, and that Coffer cannot drop. Each is logged and counted once.
 *
 * A lease that never became active is revoked repeatedly, until its request cannot be running any more. So a record
 * "unleased/<request ID>" remembers that it was reported, until the mount is tidied.
 */
#include "base/json.h"
#include "base/log.h"
#include "core/engine/plugin_lookup.h"
#include "core/engine/request.h"
#include "secrets/database/database_private.h"

#define DIR    "unleased/"
#define KEEP_S 3600

int database_report_unleased(struct request *req, const json_t *data, const char *why)
{
    const char *id = json_str(data, "request", ""), *path = arena_join(&req->arena, DIR, id, NULL);
    int rc = mount_has(req, path);
    if (rc != ERR_NOTFOUND)
        return rc;
    log_warn("database",
             "request %s may have left a user of the role %s without a lease in %sconfig/%s. No client has seen its "
             "password. %s",
             id, json_str(data, "role", ""), request_whole_path(req, req->mount->path), json_str(data, "db_name", ""),
             why);
    plugin_count_unanswered(req);
    return mount_put_new(req, path, json_pack("{s:I}", "reported", (json_int_t)request_time_s(req)));
}

static int tidy_one(struct request *req, const char *path)
{
    json_t *record;
    int rc = mount_get(req, path, &record);
    if (rc != OK)
        return rc;
    request_own(req, record);
    return json_int(record, "reported", 0) + KEEP_S < request_time_s(req) ? mount_delete(req, path) : OK;
}

int database_tidy_unleased(struct request *req)
{
    json_t *names;
    int rc = mount_list(req, DIR, &names);
    if (rc != OK)
        return rc;
    request_own(req, names);
    for (size_t i = 0; rc == OK && i < json_array_size(names); i++)
        rc = tidy_one(req, arena_join(&req->arena, DIR, json_string_value(json_array_get(names, i)), NULL));
    return rc;
}
