/* SPDX-License-Identifier: Apache-2.0 */
/* map.c — which policies a group, or somebody, has. "groups/x" and "users/x" are one thing with two names. */
#include <string.h>

#include "auth/ldap/ldap_private.h"
#include "base/json.h"
#include "core/engine/token_params.h"

static bool is_about_groups(const struct request *req)
{
    return strncmp(req->mount_relative, "groups/", 7) == 0;
}

static int path_of(struct request *req, const char *kind, const char *name, const char **ret_path)
{
    json_t *config;
    int rc = ldap_config_load(req, &config);
    if (rc == OK)
        *ret_path = arena_join(&req->arena, kind, "/", ldap_fold(req, config, name), NULL);
    return rc;
}

static int path_of_request(struct request *req, const char **ret_path)
{
    return path_of(req, is_about_groups(req) ? "group" : "user", capture(req, "name"), ret_path);
}

static json_t *joined(const json_t *list)
{
    struct buf text = BUF_INIT;
    json_t *one;
    size_t i;
    json_array_foreach(list, i, one) buf_printf(&text, "%s%s", i > 0 ? "," : "", json_string_value(one));
    json_t *value = json_string(buf_str(&text));
    buf_close(&text);
    return value;
}

int ldap_map_read(struct request *req)
{
    const char *path;
    json_t *entry;
    int rc = path_of_request(req, &path);
    if (rc == OK)
        rc = mount_get(req, path, &entry);
    if (rc != OK)
        return rc;
    if (!is_about_groups(req))
        json_object_set_new(entry, "groups", joined(json_list_at(entry, "groups")));
    reply_data(req, entry);
    return OK;
}

int ldap_map_write(struct request *req)
{
    const char *path;
    int rc = path_of_request(req, &path);
    if (rc != OK)
        return rc;
    json_t *given = field_json(req, "policies"), *groups = field_json(req, "groups");
    json_t *entry = json_pack("{s:o}", "policies", given != NULL ? token_policies_clean(given) : json_array());
    if (!is_about_groups(req))
        json_object_set_new(entry, "groups", groups != NULL ? json_list_sorted(groups) : json_array());
    return mount_put_new(req, path, entry);
}

int ldap_map_delete(struct request *req)
{
    const char *path;
    int rc = path_of_request(req, &path);
    return rc == OK ? mount_delete(req, path) : rc;
}

int ldap_map_list(struct request *req)
{
    return reply_list(req, is_about_groups(req) ? "group/" : "user/");
}

int ldap_map_add(struct request *req, const char *kind, const char *name, json_t *policies, json_t *groups)
{
    const char *path;
    json_t *entry;
    int rc = path_of(req, kind, name, &path);
    if (rc == OK)
        rc = mount_get(req, path, &entry);
    if (rc == ERR_NOTFOUND || rc == ERR_INVALID) /* a name that no record can have has none */
        return OK;
    if (rc != OK)
        return rc;
    json_array_extend(policies, json_list_at(entry, "policies"));
    if (groups != NULL)
        json_array_extend(groups, json_list_at(entry, "groups"));
    json_decref(entry);
    return OK;
}
