/* SPDX-License-Identifier: Apache-2.0 */
/* policy_place.c — finds the mount and the route table that serve a whole path. */
#include <string.h>

#include "base/str.h"
#include "core/engine/internal.h"
#include "core/engine/request.h"
#include "core/engine/router.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "core/records/policy/policy_sample.h"

static bool is_in_own_mount(const struct request *req, const char *path)
{
    return req->mount != NULL && str_starts_with(path, req->namespace->path) &&
           str_starts_with(path + strlen(req->namespace->path), req->mount->path);
}

static struct acl_place place_in_own_mount(const struct request *req, const char *path)
{
    const struct engine *engine = req->mount->engine;
    if (engine == NULL || engine->external != NULL)
        return (struct acl_place){.path = path};
    return (struct acl_place){path, strlen(req->namespace->path) + strlen(req->mount->path), request_routes(req)};
}

struct acl_place acl_place_of_request(const struct request *req, const char *path)
{
    if (!is_in_own_mount(req, path))
        return (struct acl_place){.path = path};
    struct acl_place place = place_in_own_mount(req, path);
    place.keeps_case = place.routes != NULL && req->mount->engine->keeps_case != NULL && req->folds_behind == 0;
    return place;
}

struct acl_place acl_place_in(struct request *req, const struct mount *mount, const char *path)
{
    const struct mount *was = req->mount;
    req->mount = mount;
    struct acl_place place = is_in_own_mount(req, path) ? place_in_own_mount(req, path) : (struct acl_place){path};
    place.keeps_case = place.routes != NULL && mount->engine->keeps_case != NULL && mount->engine->keeps_case(req);
    req->mount = was;
    return place;
}

/* req->mounts would be another namespace's during a namespace_visit(). */
static int find_in_namespace(struct request *req, const char *path, struct acl_place *ret_place)
{
    struct mount_table *mounts;
    int rc = mount_table_get(req, &mounts);
    if (rc != OK)
        return rc;
    *ret_place = acl_place_in(req, mount_table_find(mounts, path + strlen(req->namespace->path)), path);
    mount_table_unref(mounts);
    return OK;
}

int acl_place_find(struct request *req, const char *path, struct acl_place *ret_place)
{
    const struct namespace *namespace;
    size_t len;
    *ret_place = acl_place_in(req, req->mount, path);
    if (is_in_own_mount(req, path) || req->txn == NULL)
        return OK;
    int rc = namespace_resolve(req, path, &namespace, &len);
    if (rc != OK || namespace->is_sealed)
        return rc;
    const struct namespace *was = namespace_visit(req, namespace);
    rc = find_in_namespace(req, path, ret_place);
    namespace_visit(req, was);
    return rc;
}

const struct acl_place *acl_mounts(struct request *req, struct arena *arena, const struct acl *acl, size_t *ret_n)
{
    size_t n = mount_table_count(req->mounts);
    struct acl_place *mounts = arena_alloc(arena, (n + acl->n_rules + 1) * sizeof *mounts);
    for (size_t i = 0; i < n; i++) {
        const struct mount *mount = mount_table_at(req->mounts, i);
        mounts[i] = acl_place_in(req, mount, arena_join(arena, req->namespace->path, mount->path, NULL));
    }
    for (const struct acl_rule *rule = acl->rules; rule < acl->rules + acl->n_rules; rule++) {
        struct acl_place place;
        if (sample_place(mounts, n, rule->pattern.text).routes == NULL &&
            acl_place_find(req, rule->pattern.text, &place) == OK && place.routes != NULL)
            mounts[n++] = acl_place_at(arena, &place, "");
    }
    *ret_n = n;
    return mounts;
}

struct acl_place acl_place_at(struct arena *arena, const struct acl_place *place, const char *below)
{
    struct acl_place other = *place;
    char *path = arena_alloc(arena, place->mount_len + strlen(below) + 1);
    memcpy(mempcpy(path, place->path, place->mount_len), below, strlen(below) + 1);
    other.path = path;
    return other;
}

const struct route *acl_place_route(const struct acl_place *place, unsigned capability)
{
    for (enum operation operation = OP_READ; operation <= OP_DELETE; operation++)
        if (capability_for(operation) == capability)
            return router_find(place->routes, place->path + place->mount_len, operation);
    return NULL;
}
