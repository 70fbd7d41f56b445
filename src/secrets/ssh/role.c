/* SPDX-License-Identifier: Apache-2.0 */
/* role.c — who may have what signed, or a password for which hosts. A role is stored as it is shown. */
#include <string.h>

#include "core/engine/field.h"
#include "core/engine/record.h"
#include "core/engine/settings.h"
#include "secrets/ssh/ssh_private.h"
#include "storage/txn/names.h"

/* What a role is that says nothing; its members are all that there are. */
static const char usual_ca[] =
    "{\"key_type\": \"ca\", \"issuer_ref\": \"default\", \"algorithm_signer\": \"default\", \"ttl\": 0, \"max_ttl\": 0,"
    "\"not_before_duration\": 30, \"allow_user_certificates\": false, \"allow_host_certificates\": false,"
    "\"allowed_users\": \"\", \"allowed_users_template\": false, \"default_user\": \"\","
    "\"default_user_template\": false, \"allowed_domains\": \"\", \"allowed_domains_template\": false,"
    "\"allow_bare_domains\": false, \"allow_subdomains\": false, \"allow_empty_principals\": false,"
    "\"allow_commas_in_identity_templates\": false, \"allow_wildcards_in_identity_templates\": false, "
    "\"allow_user_key_ids\": false, \"key_id_format\": \"\","
    "\"allowed_critical_options\": \"\", \"default_critical_options\": {}, \"allowed_extensions\": \"\","
    "\"default_extensions\": {}, \"default_extensions_template\": false, \"allowed_user_key_lengths\": {}}";
static const char usual_otp[] =
    "{\"key_type\": \"otp\", \"default_user\": \"\", \"allowed_users\": \"\", \"cidr_list\": \"\","
    "\"exclude_cidr_list\": \"\", \"port\": 22}";

static const struct record_kind role_records = {.dir = "roles/", .capture = "role"};

int ssh_role_load(struct request *req, const char *name, json_t **ret_role)
{
    return record_load(req, &role_records, name, ret_role);
}

json_t *ssh_names(struct request *req, const char *text)
{
    json_t *whole = json_string(text), *list = field_to_list(whole), *names = json_list_sorted(list);
    json_decref(whole);
    json_decref(list);
    request_own(req, names);
    if (json_array_size(names) > 0 && json_string_length(json_array_get(names, 0)) == 0)
        json_array_remove(names, 0);
    return names;
}

/* ---- Requests ---- */

static const char *const lease_fields[] = {"generate_lease", "outlives_token", NULL};

/* Copies these members from the role that is being replaced, if there is one. */
static int keep_members(struct request *req, const char *const *names, json_t *role)
{
    json_t *before;
    int rc = ssh_role_load(req, capture(req, "role"), &before);
    for (; rc == OK && *names != NULL; names++)
        if (json_object_get(before, *names) != NULL)
            json_object_set(role, *names, json_object_get(before, *names));
    return rc == ERR_NOTFOUND ? OK : rc;
}

/* Terraform cannot send these fields, so replacing a role keeps them: otherwise it would stop giving leases. */
static int take_lease_fields(struct request *req, json_t *role)
{
    int rc = keep_members(req, lease_fields, role);
    optional_fields_into(req, lease_fields, role);
    return rc == OK ? ssh_role_check_lease(req, role) : rc;
}

static int store(struct request *req)
{
    const char *type = arena_lower(&req->arena, field_str(req, "key_type", ""));
    bool is_otp = strcmp(type, "otp") == 0;
    if (type[0] == '\0')
        return fail(req, ERR_INVALID, "missing key type");
    if (strcmp(type, "dynamic") == 0)
        return fail(req, ERR_INVALID, "dynamic key type roles are no longer supported");
    if (!is_otp && strcmp(type, "ca") != 0)
        return fail(req, ERR_INVALID, "invalid key type");
    json_t *role = is_otp ? json_read(usual_otp, sizeof usual_otp - 1) : json_read(usual_ca, sizeof usual_ca - 1);
    request_own(req, role);
    fields_into(req, role);
    json_object_set_new(role, "key_type", json_string(type));
    int rc = is_otp ? ssh_role_check_otp(req, role) : ssh_role_check_ca(req, role);
    if (rc == OK && !is_otp)
        rc = take_lease_fields(req, role);
    if (is_otp && field_bool(req, "outlives_token", false))
        reply_warn(req, "outlives_token has no effect on one-time passwords");
    if (rc == OK)
        rc = keep_members(req, PARAMETERS(ROLE_REQUIRES), role);
    return rc == OK ? record_save(req, &role_records, capture(req, "role"), role) : rc;
}

/* A write with key_type replaces the role: Terraform takes a permission away by leaving it out. */
int ssh_role_write(struct request *req)
{
    int rc = field_given(req, "key_type")
                 ? OK
                 : settings_keep_record(req, record_path(req, &role_records, capture(req, "role")));
    return rc == OK ? store(req) : rc;
}

int ssh_role_read(struct request *req)
{
    json_t *role;
    int rc = ssh_role_load(req, capture(req, "role"), &role);
    if (rc != OK)
        return rc;
    json_t *shown = json_copy(role);
    json_object_del(shown, ROLE_REQUIRES);
    reply_data(req, shown);
    return OK;
}

int ssh_role_delete(struct request *req)
{
    json_t *config, *roles, *name;
    size_t i;
    int rc = mount_get(req, "config/zeroaddress", &config);
    if (rc == OK) {
        request_own(req, config);
        roles = json_list_at(config, "roles");
        json_array_foreach(roles, i, name)
            if (strcmp(json_string_value(name), capture(req, "role")) == 0)
                json_array_remove(roles, i--);
        rc = mount_put(req, "config/zeroaddress", config);
    }
    return rc == OK || rc == ERR_NOTFOUND ? record_delete(req, &role_records) : rc;
}

static int describe_in_list(struct request *req, const char *name, json_t **ret_info)
{
    json_t *role;
    int rc = mount_get(req, record_path(req, &role_records, name), &role);
    if (rc != OK)
        return rc;
    *ret_info = json_pack("{s:O, s:O*}", "key_type", json_object_get(role, "key_type"), "issuer_ref",
                          json_object_get(role, "issuer_ref"));
    json_decref(role);
    return OK;
}

int ssh_role_list(struct request *req)
{
    int rc = mount_names(req, "roles/", request_names(req));
    return rc == OK ? reply_names(req, describe_in_list) : rc;
}
