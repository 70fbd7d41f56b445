/* SPDX-License-Identifier: Apache-2.0 */
/* mfa_show.c — methods and enforcements as clients see them. */
#include "core/records/namespace/namespace.h"
#include "secrets/identity/mfa_private.h"

static json_t *describe(const struct request *req, const json_t *record)
{
    json_t *shown = json_copy((json_t *)record);
    json_object_set_new(shown, "namespace_id", json_string(req->namespace->id));
    json_object_set_new(shown, "namespace_path", json_string(req->namespace->path));
    return shown;
}

int mfa_show_all(struct request *req, enum mfa_kind kind)
{
    const json_t *all;
    json_t *record;
    const char *key;
    int rc = mfa_all(req, kind, &all);
    if (rc != OK)
        return rc;
    if (json_object_size(all) == 0)
        return reply_keys(req, json_array());
    json_t *keys = json_array(), *info = json_object();
    json_object_foreach((json_t *)all, key, record)
    {
        json_array_append_new(keys, json_string(key));
        json_object_set_new(info, key, describe(req, record));
    }
    reply_data(req, json_pack("{s:o, s:o}", "keys", keys, "key_info", info));
    return OK;
}

int mfa_show(struct request *req, enum mfa_kind kind, const char *key)
{
    const json_t *all;
    int rc = mfa_all(req, kind, &all);
    if (rc != OK)
        return rc;
    if (json_object_get(all, key) == NULL)
        return ERR_NOTFOUND;
    reply_data(req, describe(req, json_object_get(all, key)));
    return OK;
}
