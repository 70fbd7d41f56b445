/* SPDX-License-Identifier: Apache-2.0 */
/* role.c — which service accounts may log in, and what they may do then. */
#include <string.h>

#include "auth/kubernetes/kubernetes_private.h"
#include "base/json.h"
#include "core/engine/record.h"
#include "core/engine/settings.h"
#include "core/engine/token_params.h"
#include "core/engine/ttl.h"

static const char *const lists[] = {"bound_service_account_names", "bound_service_account_namespaces", NULL};

const struct record_kind kubernetes_role_records = {.dir = "role/", .ignores_case = true};

int kubernetes_role_load(struct request *req, const char *name, json_t **ret_role)
{
    return record_load(req, &kubernetes_role_records, name, ret_role);
}

/* ---- Writing ---- */

static int check(struct request *req, const json_t *role)
{
    const json_t *names = json_list_at(role, lists[0]), *namespaces = json_list_at(role, lists[1]);
    const char *source = json_str(role, "alias_name_source", "");
    if (json_array_size(names) == 0)
        return fail(req, ERR_INVALID, "\"bound_service_account_names\" can not be empty");
    if (json_array_size(names) > 1 && json_list_has(names, "*"))
        return fail(req, ERR_INVALID, "can not mix \"*\" with values");
    if (json_array_size(namespaces) == 0 && field_str(req, "bound_service_account_namespace_selector", "")[0] == '\0')
        return fail(req, ERR_INVALID,
                    "\"bound_service_account_namespaces\" can not be empty if "
                    "\"bound_service_account_namespace_selector\" is not set");
    if (json_array_size(namespaces) > 1 && json_list_has(namespaces, "*"))
        return fail(req, ERR_INVALID, "can not mix \"*\" with values");
    if (strcmp(source, "serviceaccount_uid") != 0 && strcmp(source, "serviceaccount_name") != 0)
        return fail(req, ERR_INVALID,
                    "invalid alias_name_source, must be one of: serviceaccount_uid, serviceaccount_name");
    return OK;
}

/* The list and the selector are one bound. If a new list left the selector in place, it would not narrow the role. */
static void keep_selector(struct request *req, const json_t *role)
{
    const char *name = "bound_service_account_namespace_selector";
    if (field_given(req, lists[1]))
        return;
    json_t *kept = json_pack("{s:O*}", name, json_object_get(role, name));
    settings_keep(req, kept);
    json_decref(kept);
}

int kubernetes_role_write(struct request *req)
{
    const char *name = capture(req, "name");
    json_t *role;
    int rc = kubernetes_role_load(req, name, &role);
    bool is_new = rc == ERR_NOTFOUND;
    if (rc != OK && !is_new)
        return rc;
    if (is_new) {
        role = json_pack("{s:s, s:s}", "audience", "", "alias_name_source", "serviceaccount_uid");
        request_own(req, role);
    }
    keep_selector(req, role);
    rc = token_params_take(req, role, token_old_names);
    if (rc == OK)
        rc = ttl_check_period(req, json_int(role, "token_period", 0));
    optional_fields_into(req, lists, role);
    if (field_given(req, "audience"))
        json_object_set_new(role, "audience", json_string(field_str(req, "audience", "")));
    if (field_given(req, "alias_name_source") && !(is_new && field_str(req, "alias_name_source", "")[0] == '\0'))
        json_object_set_new(role, "alias_name_source", json_string(field_str(req, "alias_name_source", "")));
    if (rc == OK)
        rc = check(req, role);
    if (rc == OK)
        rc = namespace_selector_take(req, role);
    return rc == OK ? record_save(req, &kubernetes_role_records, name, role) : rc;
}

/* ---- The rest ---- */

int kubernetes_role_read(struct request *req)
{
    json_t *role;
    int rc = kubernetes_role_load(req, capture(req, "name"), &role);
    if (rc != OK)
        return rc;
    json_t *data = json_pack("{s:O, s:O?, s:O, s:s}", lists[0], json_object_get(role, lists[0]), lists[1],
                             json_object_get(role, lists[1]), "alias_name_source",
                             json_object_get(role, "alias_name_source"), "bound_service_account_namespace_selector",
                             json_str(role, "bound_service_account_namespace_selector", ""));
    if (json_str(role, "audience", "")[0] != '\0')
        json_object_set(data, "audience", json_object_get(role, "audience"));
    token_params_describe(role, token_old_names, data);
    reply_data(req, data);
    return OK;
}
