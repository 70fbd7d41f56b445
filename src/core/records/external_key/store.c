/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/external_key/store.h"

#include <string.h>

#include "base/json.h"
#include "core/engine/external_key.h"
#include "core/records/mount/mount.h"
#include "storage/txn/txn.h"

static const char *config_path(struct request *req, const char *name)
{
    return arena_join(&req->arena, EXTERNAL_CONFIGS_DIR, name, NULL);
}

static const char *key_path(struct request *req, const char *config_name, const char *name)
{
    return arena_join(&req->arena, EXTERNAL_KEYS_DIR, config_name, "/", name, NULL);
}

static const char *claims_path(struct request *req, const char *ref)
{
    return arena_join(&req->arena, "core/external-keys/claims/", ref, NULL);
}

static int load(struct request *req, const char *path, json_t **ret_record)
{
    int rc = txn_get(req->txn, path, ret_record);
    if (rc == OK)
        request_own(req, *ret_record);
    return rc;
}

int external_config_load(struct request *req, const char *name, struct external_key *ret)
{
    *ret = (struct external_key){.config_name = name};
    int rc = load(req, config_path(req, name), &ret->config);
    if (rc == OK && key_provider_find(json_str(ret->config, "plugin", "")) == NULL)
        return fail(req, ERR_CORRUPT, "config \"%.128s\" has a provider that this version lacks", name);
    return rc;
}

int external_key_load(struct request *req, const char *name, struct external_key *key)
{
    key->name = name;
    key->record = NULL;
    return load(req, key_path(req, key->config_name, name), &key->record);
}

int external_key_look_up(struct request *req, const char *config_name, const char *name, struct external_key *ret)
{
    int rc = external_config_load(req, config_name, ret);
    return rc == OK && name != NULL ? external_key_load(req, name, ret) : rc;
}

/* The messages are OpenBao's. */
int external_key_find(struct request *req, const char *config_name, const char *name, struct external_key *ret)
{
    int rc = external_key_look_up(req, config_name, name, ret);
    if (rc != ERR_NOTFOUND)
        return rc;
    if (name != NULL && ret->config == NULL && operation_writes(req->operation))
        return fail(req, ERR_INVALID, "config \"%.128s\" does not exist", config_name);
    return name != NULL ? fail(req, ERR_INVALID, "key \"%.128s\" not found", name)
                        : fail(req, ERR_INVALID, "config \"%.128s\" not found", config_name);
}

int external_config_save(struct request *req, const struct external_key *key)
{
    return txn_put(req->txn, config_path(req, key->config_name), key->config);
}

int external_key_save(struct request *req, const struct external_key *key)
{
    return txn_put(req->txn, key_path(req, key->config_name, key->name), key->record);
}

int external_config_delete(struct request *req, const struct external_key *key)
{
    return txn_delete(req->txn, config_path(req, key->config_name));
}

int external_key_delete(struct request *req, const struct external_key *key)
{
    int rc = txn_delete(req->txn, claims_path(req, external_key_ref(req, key)));
    return rc == OK ? txn_delete(req->txn, key_path(req, key->config_name, key->name)) : rc;
}

int external_key_names(struct request *req, const char *config_name, json_t **ret_names)
{
    const char *dir = config_name != NULL ? key_path(req, config_name, "") : EXTERNAL_CONFIGS_DIR;
    int rc = txn_list(req->txn, dir, NULL, 0, ret_names);
    if (rc == OK)
        request_own(req, *ret_names);
    return rc;
}

int external_key_each(struct request *req, const struct external_key *config, external_key_visit *visit, void *arg)
{
    json_t *names = NULL;
    int rc = external_key_names(req, config->config_name, &names);
    for (size_t i = 0; rc == OK && i < json_array_size(names); i++) {
        struct external_key key = *config;
        rc = external_key_load(req, json_string_value(json_array_get(names, i)), &key);
        if (rc == OK)
            rc = visit(req, &key, arg);
    }
    return rc;
}

const char *external_key_ref(struct request *req, const struct external_key *key)
{
    return arena_join(&req->arena, key->config_name, ":", key->name, NULL);
}

/* ---- Claims ---- */

/* Without those of mounts that are gone. Also loads req->mounts. */
static int load_claims(struct request *req, const char *ref, json_t **ret_claims)
{
    const char *uuid;
    json_t *value;
    void *next;
    int rc = req->mounts == NULL ? mount_table_get(req, &req->mounts) : OK;
    if (rc == OK)
        rc = load(req, claims_path(req, ref), ret_claims);
    if (rc == ERR_NOTFOUND)
        request_own(req, *ret_claims = json_object());
    else if (rc != OK)
        return rc;
    json_object_foreach_safe(*ret_claims, next, uuid, value) {
        if (mount_table_by_uuid(req->mounts, uuid) == NULL &&
            (req->mount == NULL || strcmp(uuid, req->mount->uuid) != 0))
            json_object_del(*ret_claims, uuid);
    }
    return OK;
}

int external_key_claim(struct request *req, const char *ref, const char *public_key)
{
    json_t *claims;
    int rc = load_claims(req, ref, &claims);
    if (rc != OK || json_str_is(claims, req->mount->uuid, public_key))
        return rc;
    json_object_set_new(claims, req->mount->uuid, json_string(public_key));
    return txn_put(req->txn, claims_path(req, ref), claims);
}

int external_key_release(struct request *req, const char *ref)
{
    json_t *claims;
    int rc = load_claims(req, ref, &claims);
    if (rc != OK)
        return rc;
    json_object_del(claims, req->mount->uuid);
    return json_object_size(claims) > 0 ? txn_put(req->txn, claims_path(req, ref), claims)
                                        : txn_delete(req->txn, claims_path(req, ref));
}

int external_key_find_claim(struct request *req, const struct external_key *key, struct external_claim *ret)
{
    json_t *claims;
    int rc = load_claims(req, external_key_ref(req, key), &claims);
    void *first = rc == OK ? json_object_iter(claims) : NULL;
    const struct mount *mount = first != NULL ? mount_table_by_uuid(req->mounts, json_object_iter_key(first)) : NULL;
    *ret = (struct external_claim){0};
    if (mount != NULL)
        *ret = (struct external_claim){mount->path, json_string_value(json_object_iter_value(first))};
    return rc;
}
