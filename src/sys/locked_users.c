/* SPDX-License-Identifier: Apache-2.0 */
/*
 * locked_users.c — sys/locked-users: who is locked out for having been tried with wrong secrets, and letting them in.
 */
#include <string.h>

#include "base/json.h"
#include "core/engine/request.h"
#include "core/node/namespace/namespace_admin.h"
#include "core/records/token/lockout.h"
#include "storage/txn/names.h"
#include "sys/handlers.h"

const struct field sys_locked_users_fields[] = {
    {"mount_accessor", FIELD_STRING, "The accessor of the auth mount. Default: all auth mounts."},
    {"alias_identifier", FIELD_STRING, "The locked user: a username or a role_id."},
    {0},
};

/* ---- In the order of how many there are ---- */

static const char *name_of(const json_t *row)
{
    return json_str(row, "namespace_path", json_str(row, "mount_accessor", ""));
}

static int most_first(const void *a, const void *b)
{
    const json_t *first = *(json_t *const *)a, *second = *(json_t *const *)b;
    int64_t more = json_int(second, "counts", 0) - json_int(first, "counts", 0);
    return more != 0 ? (more > 0 ? 1 : -1) : strcmp(name_of(first), name_of(second));
}

/* ---- Who is locked out ---- */

/* Adds a mount's to the list, if it has any or was asked for. */
static int add_mount(struct request *req, const struct mount *mount, bool is_asked, json_t *accessors, size_t *total)
{
    json_t *aliases;
    int rc = lockout_list(req, mount, &aliases);
    if (rc != OK)
        return rc;
    size_t n = json_array_size(aliases);
    if (n > 0 || is_asked)
        json_array_append_new(accessors, json_pack("{s:s, s:I, s:O}", "mount_accessor", mount->accessor, "counts",
                                                   (json_int_t)n, "alias_identifiers", aliases));
    json_decref(aliases);
    *total += n;
    return OK;
}

/* Adds the request's namespace. asked: the accessor of one mount, or "". */
static int add_namespace(struct request *req, const char *asked, json_t *namespaces, size_t *total)
{
    struct mount_table *table;
    size_t n = 0;
    int rc = mount_table_get(req, &table);
    if (rc != OK)
        return rc;
    json_t *accessors = json_array();
    for (size_t i = 0; rc == OK && i < mount_table_count(table); i++) {
        const struct mount *mount = mount_table_at(table, i);
        if (lockout_has(mount->engine) && (asked[0] == '\0' || strcmp(asked, mount->accessor) == 0))
            rc = add_mount(req, mount, asked[0] != '\0', accessors, &n);
    }
    mount_table_unref(table);
    sys_sort_rows(req, accessors, most_first);
    json_array_append_new(namespaces,
                          json_pack("{s:s, s:s, s:I, s:o}", "namespace_id", req->namespace->id, "namespace_path",
                                    req->namespace->path, "counts", (json_int_t)n, "mount_accessors", accessors));
    *total += n;
    return rc;
}

static int add_below(struct request *req, const char *path, json_t *namespaces, size_t *total)
{
    const struct namespace *below, *own = req->namespace;
    size_t len;
    int rc = namespace_resolve(req, request_whole_path(req, path), &below, &len);
    if (rc != OK || below->is_tainted || below->is_sealed)
        return rc;
    namespace_visit(req, below);
    rc = add_namespace(req, "", namespaces, total);
    namespace_visit(req, own);
    return rc;
}

static int add_all_below(struct request *req, json_t *namespaces, size_t *total)
{
    struct names *paths = names_new(NULL, 0);
    int rc = namespace_names(req, true, paths);
    for (size_t i = 0; rc == OK && i < names_count(paths); i++)
        rc = add_below(req, names_at(paths, i), namespaces, total);
    names_free(paths);
    return rc;
}

/* Of one mount, those of the request's namespace; without, also those of all below. */
int sys_locked_users_read(struct request *req)
{
    const char *asked = field_str(req, "mount_accessor", "");
    json_t *namespaces = json_array();
    size_t total = 0;
    int rc = add_namespace(req, asked, namespaces, &total);
    if (rc == OK && asked[0] == '\0')
        rc = add_all_below(req, namespaces, &total);
    if (rc != OK) {
        json_decref(namespaces);
        return rc;
    }
    sys_sort_rows(req, namespaces, most_first);
    reply_data(req, json_pack("{s:o, s:I}", "by_namespace", namespaces, "total", (json_int_t)total));
    return OK;
}

/* An accessor of no mount has nobody locked out: as for a name that is not, there is nothing to do. */
int sys_locked_users_unlock(struct request *req)
{
    const char *accessor = capture(req, "mount_accessor");
    for (size_t i = 0; i < mount_table_count(req->mounts); i++) {
        const struct mount *mount = mount_table_at(req->mounts, i);
        if (lockout_has(mount->engine) && strcmp(accessor, mount->accessor) == 0)
            return lockout_unlock(req, mount, capture(req, "alias_identifier"));
    }
    return OK;
}
