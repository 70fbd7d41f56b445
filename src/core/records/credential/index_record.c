/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/credential/index_record.h"

#include <string.h>

#include "base/json.h"
#include "base/str.h"
#include "core/records/credential/credential.h"
#include "core/records/identity/holder.h"
#include "core/records/identity/registry.h"
#include "core/records/lease/lease_index.h"
#include "core/records/mount/mount.h"
#include "core/records/namespace/namespace.h"
#include "core/records/namespace/namespace_former.h"

/* ---- Whether the entities of an origin still have their logins ---- */

/* ERR_NOTFOUND if the entity is gone, or has no alias that fits the path of the login. */
static int check_login(struct request *req, void *origin)
{
    const char *path = json_str(origin, "path", "");
    const struct mount *mount = mount_table_find(req->mounts, path);
    const json_t *entity, *alias;
    int rc = holder_find(req, json_str(origin, "entity", ""), &entity);
    if (rc != OK || mount == NULL || !mount_is_auth(mount) || strcmp(mount->type, "token") == 0)
        return rc;
    if ((rc = registry_alias_at(req, entity, mount->accessor, &alias)) != OK || alias == NULL)
        return rc == OK ? ERR_NOTFOUND : rc;
    const char *route = path + strlen(mount->path);
    bool is_renamed =
        str_starts_with(route, "login/") && strcasecmp(route + strlen("login/"), json_str(alias, "name", "")) != 0;
    return is_renamed ? ERR_NOTFOUND : OK;
}

/* Whether the entity still has the origin's login. A failure counts as no, which only costs an index entry. */
static bool has_login(struct request *req, json_t *origin, json_t *known)
{
    const char *id = json_str(origin, "entity", "");
    const char *key = arena_join(&req->arena, id, json_str(origin, "path", ""), NULL);
    const struct namespace *namespace;
    if (*id != '\0' && json_object_get(known, key) == NULL) {
        bool has = namespace_find(req, namespace_id_in(namespace_current_name(req, id)), &namespace) == OK &&
                   credential_in_namespace(req, namespace, check_login, origin) == OK;
        req->err = (struct err){0};
        json_object_set_nocheck(known, key, json_boolean(has));
    }
    return json_flag(known, key, true);
}

static bool is_attributed(struct request *req, json_t *origin, json_t *known)
{
    json_t *at = origin;
    while (at != NULL && has_login(req, at, known))
        at = json_map_at(at, "created_by");
    return origin != NULL && at == NULL;
}

/* ---- The entries ---- */

static const char *last_segment(const char *name)
{
    const char *slash = strrchr(name, '/');
    return slash != NULL ? slash + 1 : name;
}

/* Uses only what credential_load() sets before it reads the record, which may be damaged. */
static struct index_entry entry_of(struct request *req, const struct credential *credential)
{
    if (credential->kind == CREDENTIAL_STORED)
        return credential_index_stored_entry(req, credential->mount,
                                             arena_join(&req->arena, credential->store->dir, credential->name, NULL));
    if (credential->kind == CREDENTIAL_TOKEN)
        return (struct index_entry){.dir = TOKEN_HOLDER_DIR, .name = last_segment(credential->name)};
    json_t *id = json_string(credential->name);
    request_own(req, id);
    return (struct index_entry){.dir = LEASE_HOLDER_DIR, .name = last_segment(credential->name), .value = id};
}

int index_record(struct request *req, const char *dir, const char *name, json_t *known)
{
    struct credential credential;
    int rc = credential_load(req, dir, name, &credential);
    if (rc == OK && credential.kind == CREDENTIAL_LEASE)
        rc = lease_index_backfill(req, credential.lease);
    else if (rc == OK)
        rc = credential_index_put(req, entry_of(req, &credential), credential.origin);
    if (rc == ERR_CORRUPT || (rc == OK && !is_attributed(req, credential.origin, known)))
        rc = credential_index_put_under(req, entry_of(req, &credential), HOLDER_UNKNOWN);
    return rc == ERR_NOTFOUND ? OK : rc;
}
