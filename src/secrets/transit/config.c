/* SPDX-License-Identifier: Apache-2.0 */
/* config.c — the mount's settings. */
#include "base/json.h"
#include "core/engine/request.h"
#include "secrets/transit/transit_private.h"

#define CACHE_SIZE_MIN 10

static const char default_keys[] = "{\"disable_upsert\": false}";

static int answer(struct request *req, const char *path, const char *name, const char *defaults)
{
    json_t *config;
    int rc = mount_get_settings(req, path, defaults, &config);
    if (rc == OK)
        reply_data(req, json_pack("{s:O}", name, json_object_get(config, name)));
    return rc;
}

static int store(struct request *req, const char *path, const char *name, json_t *value)
{
    json_t *record = json_pack("{s:o}", name, value);
    int rc = mount_put(req, path, record);
    if (rc == OK)
        reply_data(req, record);
    else
        json_decref(record);
    return rc;
}

int config_allows_upsert(struct request *req, bool *ret_allows)
{
    json_t *config;
    int rc = mount_get_settings(req, "config/keys", default_keys, &config);
    *ret_allows = !json_is_true(json_object_get(config, "disable_upsert"));
    return rc;
}

int transit_config_read(struct request *req)
{
    return answer(req, "config/keys", "disable_upsert", default_keys);
}

int transit_config_write(struct request *req)
{
    return store(req, "config/keys", "disable_upsert", json_boolean(field_bool(req, "disable_upsert", false)));
}

/* Clients may set how many keys are kept ready. Here a key costs as much to find in any case, so that nothing goes by
 * it. */
int transit_cache_read(struct request *req)
{
    return answer(req, "config/cache", "size", "{\"size\": 0}");
}

int transit_cache_write(struct request *req)
{
    int64_t size = field_int(req, "size", 0);
    if (size != 0 && size < CACHE_SIZE_MIN)
        return fail(req, ERR_INVALID, "size must be 0 or a value greater or equal to %d", CACHE_SIZE_MIN);
    return store(req, "config/cache", "size", json_integer(size));
}
