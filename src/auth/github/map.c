/* SPDX-License-Identifier: Apache-2.0 */
/* map.c — which policies a team, or somebody, has. */
#include <string.h>

#include "auth/github/github_private.h"
#include "base/json.h"
#include "core/engine/record.h"
#include "core/engine/router.h"

/* kind: "teams" or "users". */
static struct record_kind records_of(struct request *req, const char *kind)
{
    return (struct record_kind){
        .dir = arena_printf(&req->arena, "map/%s/", kind), .capture = "key", .ignores_case = true};
}

static int entry_read(struct request *req, const char *kind)
{
    const struct record_kind records = records_of(req, kind);
    json_t *entry;
    const char *key = capture(req, "key");
    int rc = record_load(req, &records, key, &entry);
    if (rc != OK)
        return rc;
    json_object_set_new(entry, "key", json_string(capture_as_sent(req, "key")));
    reply_data(req, json_incref(entry));
    return OK;
}

static int entry_write(struct request *req, const char *kind)
{
    const struct record_kind records = records_of(req, kind);
    return mount_put_new(req, record_path(req, &records, capture(req, "key")),
                         json_pack("{s:s}", "value", field_str(req, "value", "")));
}

static int entry_delete(struct request *req, const char *kind)
{
    const struct record_kind records = records_of(req, kind);
    return record_delete(req, &records);
}

int map_team_read(struct request *req)
{
    return entry_read(req, "teams");
}

int map_team_write(struct request *req)
{
    return entry_write(req, "teams");
}

int map_team_delete(struct request *req)
{
    return entry_delete(req, "teams");
}

int map_team_list(struct request *req)
{
    return reply_list(req, "map/teams/");
}

int map_user_read(struct request *req)
{
    return entry_read(req, "users");
}

int map_user_write(struct request *req)
{
    return entry_write(req, "users");
}

int map_user_delete(struct request *req)
{
    return entry_delete(req, "users");
}

int map_user_list(struct request *req)
{
    return reply_list(req, "map/users/");
}

int map_policies(struct request *req, const char *kind, const char *name, json_t *policies)
{
    const struct record_kind records = records_of(req, kind);
    json_t *entry;
    int rc = record_load(req, &records, name, &entry);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    char *rest = arena_strdup(&req->arena, json_str(entry, "value", "")), *policy;
    while ((policy = strsep(&rest, ",")) != NULL)
        json_array_append_new(policies, json_string(policy));
    return OK;
}
