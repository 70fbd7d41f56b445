/* SPDX-License-Identifier: Apache-2.0 */
/* ldap_import.c — settings, groups and users of OpenBao and Vault. */
#include "auth/ldap/ldap_private.h"
#include "base/json.h"
#include "core/engine/request.h"
#include "import/import.h"
#include "import/names.h"
#include "import/params.h"

static const struct import_param config_params[] = {
    {"CaseSensitiveNames", "case_sensitive_names", IMPORT_IF_SET},
    {"ClientTLSCert", "client_tls_cert", IMPORT_IF_SET},
    {"ClientTLSKey", "client_tls_key", IMPORT_IF_SET},
    {"UsePre111GroupCNBehavior", "use_pre111_group_cn_behavior", IMPORT_IF_SET},
    {"EnableSamaccountnameLogin", "enable_samaccountname_login", IMPORT_IF_SET},
    {"schema", "openldap", IMPORT_DROP_DEFAULT},
    {"request_timeout", "request_timeout", IMPORT_IF_SET}, /* in seconds */
    {"connection_timeout", "connection_timeout", IMPORT_IF_SET},
    {"max_page_size", "max_page_size", IMPORT_IF_SET},
    {"dereference_aliases", "dereference_aliases", IMPORT_IF_SET},
    {0},
};
static const struct import_param map_params[] = {
    {"Policies", "policies", IMPORT_IF_SET}, {"Groups", "groups", IMPORT_IF_SET}, {0}};

static const struct import_records records[] = {{"config", "config", config_params, NULL},
                                                {"group/", "groups/", map_params, "groups"},
                                                {"user/", "users/", map_params, "users"},
                                                {0}};

/* What renewing a token asks for: the directory is asked again who he is. */
static json_t *import_login(const json_t *token, const json_t *auth)
{
    return json_pack("{s:s, s:s, s:o}", "username", json_str(json_map_at(token, "meta"), "username", ""), "password",
                     json_str(json_map_at(auth, "internal_data"), "password", ""), "policies",
                     import_own_policies(token));
}

static int check_name(struct import *import, const char *name, const struct buf *value, void *route)
{
    (void)value;
    import_check_case(import, import_path(import, route, name), name);
    return OK;
}

static int check_names(struct import *import)
{
    if (ldap_keeps_case(import_request(import)))
        return OK;
    int rc = import_each(import, "group/", check_name, (void *)"groups/");
    return rc == OK ? import_each(import, "user/", check_name, (void *)"users/") : rc;
}

static int import_all(struct import *import)
{
    int rc = import_records(import, records);
    return rc == OK ? check_names(import) : rc;
}

static const char *const restrictions[] = {"group", "user", NULL};

const struct importer ldap_importer = {.records = import_all, .login = import_login, .restrictions = restrictions};
