/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/upgrade/detect.h"

#include <string.h>

#include "base/buf.h"
#include "config/hcl.h"
#include "config/hcl_compat.h"

#define ANY_OF(...) ((const char *const[]){__VA_ARGS__, NULL})

static bool is_set(const json_t *object, const char *name)
{
    const json_t *value = json_object_get(object, name);
    return json_is_true(value) || json_string_length(value) + json_array_size(value) + json_object_size(value) > 0;
}

static bool contains_any(const char *text, const char *const *parts)
{
    while (*parts != NULL && strcasestr(text, *parts) == NULL)
        parts++;
    return *parts != NULL;
}

static bool list_contains_any(const json_t *texts, const char *const *parts)
{
    for (size_t i = 0; i < json_array_size(texts); i++) {
        const char *text = json_string_value(json_array_get(texts, i));
        if (text != NULL && contains_any(text, parts))
            return true;
    }
    return false;
}

bool detect_namespaced(const struct upgrade_record *record)
{
    return record->namespace[0] != '\0';
}

/* ---- Policies ---- */

typedef bool rule_test(const char *path, const json_t *rule);

/* A policy that cannot be parsed is reported too. */
static bool has_rule(const struct upgrade_record *record, rule_test *test)
{
    const char *text = json_str(record->data, "policy", "");
    struct err err = {0};
    struct hcl *hcl;
    if (hcl_parse(text, strlen(text), &hcl, &err) != OK)
        return true;
    bool is_found = false;
    for (size_t i = 0; !is_found && i < hcl_root(hcl)->n_items; i++) {
        const struct hcl_item *item = &hcl_root(hcl)->items[i];
        json_t *rule = hcl_item_json(&(struct hcl_item){.value = item->value, .body = item->body});
        is_found = item->n_labels > 0 && test(item->labels[0], rule);
        json_decref(rule);
    }
    hcl_free(hcl);
    return is_found;
}

static bool is_deny_rule(const json_t *rule)
{
    return json_list_has(json_list_at(rule, "capabilities"), "deny") ||
           strcmp(json_str(rule, "policy", ""), "deny") == 0;
}

static bool is_templated_deny(const char *path, const json_t *rule)
{
    return strstr(path, "{{") != NULL && is_deny_rule(rule);
}

/*
 * Whether a rule grants access through a template whose value may contain special characters: a name or metadata, but
 * not an ID. Excludes the default policy's read-only rule for the entity's own name.
 */
static bool is_templated_grant(const char *path, const json_t *rule)
{
    const char *template = strstr(path, "{{");
    return template != NULL && !is_deny_rule(rule) && contains_any(template, ANY_OF(".name", "metadata.")) &&
           strcmp(path, "identity/entity/name/{{identity.entity.name}}") != 0;
}

static bool limits_parameters(const char *path, const json_t *rule)
{
    (void)path;
    return is_set(rule, "allowed_parameters") || is_set(rule, "denied_parameters");
}

static bool names_one_below(const char *path, const char *directory)
{
    const char *at = strstr(path, directory), *name = at != NULL ? at + strlen(directory) : "";
    return name[0] != '\0' && strcmp(name, "*") != 0;
}

static bool names_namespace_or_ui_header(const char *path, const json_t *rule)
{
    (void)rule;
    return names_one_below(path, "sys/namespaces/") || names_one_below(path, "sys/config/ui/headers/");
}

static bool has_control_group(const char *path, const json_t *rule)
{
    (void)path;
    return json_object_get(rule, "control_group") != NULL;
}

bool detect_respelled_name(const struct upgrade_record *record)
{
    return has_rule(record, names_namespace_or_ui_header);
}

bool detect_serious_findings(const struct upgrade_record *record)
{
    const char *text = json_str(record->data, "policy", "");
    bool is_json = text[strspn(text, " \t\r\n")] == '{';
    return has_rule(record, has_control_group) ||
           (is_json && hcl_check_unique_keys(text, strlen(text), &(struct err){0}) != OK);
}

bool detect_templated_deny(const struct upgrade_record *record)
{
    return has_rule(record, is_templated_deny);
}

bool detect_templated_grant(const struct upgrade_record *record)
{
    return has_rule(record, is_templated_grant);
}

bool detect_parameter_limits(const struct upgrade_record *record)
{
    return has_rule(record, limits_parameters);
}

/* ---- Logins ---- */

bool detect_inherited_mfa(const struct upgrade_record *record)
{
    return record->has_child_namespaces && is_set(record->data, "auth_method_types");
}

bool detect_pod_token(const struct upgrade_record *record)
{
    return !is_set(record->data, "token_reviewer_jwt_set") && !is_set(record->data, "disable_local_ca_jwt");
}

bool detect_ignored_userfilter(const struct upgrade_record *record)
{
    const json_t *config = record->data;
    return is_set(config, "userfilter") &&
           strcmp(json_str(config, "userfilter", ""), "({{.UserAttr}}={{.Username}})") != 0 &&
           (!is_set(config, "binddn") || is_set(config, "enable_samaccountname_login"));
}

/* ---- kv and pki ---- */

bool detect_enabled(const struct upgrade_record *record)
{
    return is_set(record->data, "enabled");
}

bool detect_kv_mount_limit(const struct upgrade_record *record)
{
    return json_int(upgrade_related(record, "config"), "max_versions", 0) > 0;
}

bool detect_kv_smaller_limit(const struct upgrade_record *record)
{
    int64_t own = json_int(record->data, "max_versions", 0);
    return own > 0 && own < json_int(upgrade_related(record, "config"), "max_versions", 0);
}

bool detect_reordered_subject(const struct upgrade_record *record)
{
    const json_t *role = record->data;
    bool has_locality = is_set(role, "locality"), has_province = is_set(role, "province");
    bool has_address = has_locality || has_province || is_set(role, "street_address") || is_set(role, "postal_code");
    return !is_set(role, "subject_order") &&
           ((has_locality && has_province) || (has_address && (is_set(role, "organization") || is_set(role, "ou"))));
}

static bool has_key_usage(const struct upgrade_record *record, const char *const *names)
{
    return list_contains_any(json_list_at(record->data, "key_usage"), names);
}

bool detect_dropped_key_usage(const struct upgrade_record *record)
{
    return has_key_usage(record, ANY_OF("EncipherOnly", "DecipherOnly")) &&
           !has_key_usage(record, ANY_OF("KeyAgreement"));
}

bool detect_acme_without_server_auth(const struct upgrade_record *record)
{
    return !json_flag(record->data, "server_flag", true) &&
           !list_contains_any(json_list_at(record->data, "ext_key_usage"), ANY_OF("ServerAuth")) &&
           json_flag(upgrade_related(record, "config/acme"), "allow_role_ext_key_usage", false);
}

/* ---- AWS ---- */

bool detect_aws_engine_without_key(const struct upgrade_record *record)
{
    return !is_set(upgrade_related(record, "config/root"), "access_key");
}

bool detect_aws_auth_without_key(const struct upgrade_record *record)
{
    return !is_set(upgrade_related(record, "config/client"), "access_key");
}

bool detect_renamed_session(const struct upgrade_record *record)
{
    if (strstr(json_str(record->data, "credential_type", ""), "assumed_role") == NULL)
        return false;
    const char *template = json_str(upgrade_related(record, "config/root"), "username_template", "");
    return *template == '\0' || strstr(template, ".Type") != NULL;
}

bool detect_revoked_sessions(const struct upgrade_record *record)
{
    return json_flag(record->data, "revoke_sessions", false);
}

bool detect_iam_endpoint(const struct upgrade_record *record)
{
    return is_set(record->data, "iam_endpoint");
}

bool detect_default_region(const struct upgrade_record *record)
{
    return !is_set(upgrade_related(record, "config/root"), "region");
}

bool detect_iam_user(const struct upgrade_record *record)
{
    return strstr(json_str(record->data, "credential_type", ""), "iam_user") != NULL;
}

bool detect_iam_user_with_several_policies(const struct upgrade_record *record)
{
    const json_t *role = record->data;
    size_t n_attached =
        json_array_size(json_list_at(role, "policy_arns")) + json_array_size(json_list_at(role, "iam_groups"));
    return detect_iam_user(record) && n_attached + is_set(role, "policy_document") > 1;
}

/* ---- Databases ---- */

/* Returns the record itself if it is a connection, otherwise the role's connection. NULL if that is missing. */
static const json_t *connection_of(const struct upgrade_record *record)
{
    if (!is_set(record->data, "db_name"))
        return record->data;
    struct buf path = BUF_INIT;
    buf_printf(&path, "config/%s", json_str(record->data, "db_name", ""));
    const json_t *connection = upgrade_related(record, buf_str(&path));
    buf_close(&path);
    return connection;
}

/*
 * Whether the connection uses one of these built-in drivers. An external plugin with a matching name and no version
 * cannot be told apart from the driver, so it matches too.
 */
static bool has_builtin_driver(const struct upgrade_record *record, const char *const *names)
{
    const json_t *connection = connection_of(record);
    return !is_set(connection, "plugin_version") && contains_any(json_str(connection, "plugin_name", ""), names);
}

bool detect_postgresql(const struct upgrade_record *record)
{
    return has_builtin_driver(record, ANY_OF("postgresql-"));
}

bool detect_mysql(const struct upgrade_record *record)
{
    return has_builtin_driver(record, ANY_OF("mysql-", "mariadb-"));
}

bool detect_builtin_database(const struct upgrade_record *record)
{
    return detect_postgresql(record) || detect_mysql(record);
}

bool detect_no_object_owner(const struct upgrade_record *record)
{
    return !is_set(record->data, "object_owner") && detect_builtin_database(record);
}

bool detect_custom_revocation(const struct upgrade_record *record)
{
    return is_set(record->data, "revocation_statements") && detect_builtin_database(record);
}

bool detect_custom_postgresql_revocation(const struct upgrade_record *record)
{
    return detect_custom_revocation(record) && detect_postgresql(record);
}

/* Matches MySQL connections without allow_read_only. If it is set to any value, the operator has already decided. */
bool detect_possible_replica(const struct upgrade_record *record)
{
    return detect_mysql(record) &&
           json_object_get(json_map_at(record->data, "connection_details"), "allow_read_only") == NULL;
}

bool detect_forced_rotation(const struct upgrade_record *record)
{
    const char *field = is_set(record->data, "db_name") ? "rotation_statements" : "root_credentials_rotate_statements";
    return list_contains_any(json_list_at(record->data, field), ANY_OF("READ WRITE", "transaction_read_only")) &&
           detect_postgresql(record) &&
           json_object_get(json_map_at(connection_of(record), "connection_details"), "allow_read_only") == NULL;
}

bool detect_ended_sessions(const struct upgrade_record *record)
{
    return detect_custom_revocation(record) && json_object_get(record->data, "keep_sessions") == NULL &&
           !list_contains_any(json_list_at(record->data, "revocation_statements"), ANY_OF("DROP USER", "DROP ROLE"));
}

bool detect_unverified_rotation(const struct upgrade_record *record)
{
    return !json_flag(record->data, "verify_password", true);
}

bool detect_mongodb(const struct upgrade_record *record)
{
    const json_t *details = json_map_at(connection_of(record), "connection_details");
    return strncmp(json_str(details, "connection_url", ""), "mongodb", strlen("mongodb")) == 0;
}

static bool has_expiration(const struct upgrade_record *record, const char *statements)
{
    return list_contains_any(json_list_at(record->data, statements), ANY_OF("{{expiration}}"));
}

bool detect_expiration(const struct upgrade_record *record)
{
    return has_expiration(record, "creation_statements");
}

bool detect_expiration_without_renewal(const struct upgrade_record *record)
{
    return detect_expiration(record) && !has_expiration(record, "renew_statements") && detect_builtin_database(record);
}

static const char *connection_url(const struct upgrade_record *record)
{
    return json_str(json_map_at(record->data, "connection_details"), "connection_url", "");
}

static bool is_postgresql(const struct upgrade_record *record)
{
    return strstr(json_str(record->data, "plugin_name", ""), "postgresql") != NULL;
}

/*
 * Returns a pointer to the option's value within the connection string, or NULL if the option is absent. The result is
 * not cut at the value's end. Accepts both a URL and the form "name = 'value'".
 */
static const char *libpq_option(const char *url, const char *name)
{
    for (const char *at = strstr(url, name); at != NULL; at = strstr(at + 1, name)) {
        const char *rest = at + strlen(name) + strspn(at + strlen(name), " ");
        if ((at == url || strchr("?& \t\n", at[-1]) != NULL) && *rest == '=')
            return rest + strspn(rest, "= '");
    }
    return NULL;
}

static bool has_any_option(const char *url, const char *const *names)
{
    while (*names != NULL && libpq_option(url, *names) == NULL)
        names++;
    return *names != NULL;
}

static bool value_is(const char *value, const char *text)
{
    return value != NULL && strcspn(value, "& '") == strlen(text) && strncmp(value, text, strlen(text)) == 0;
}

bool detect_connection_files(const struct upgrade_record *record)
{
    const char *url = connection_url(record), *ca = libpq_option(url, "sslrootcert");
    return (ca != NULL && !value_is(ca, "system")) ||
           has_any_option(url, ANY_OF("passfile", "sslcert", "sslkey", "sslcrl", "sslcrldir"));
}

/* Returns the part of the URL that begins with the host, or "" if there is no host. */
static const char *libpq_host(const char *url)
{
    const char *host = libpq_option(url, "host"), *scheme_end = strstr(url, "://");
    if (host != NULL || scheme_end == NULL)
        return host != NULL ? host : "";
    const char *user_end = scheme_end + 3 + strcspn(scheme_end + 3, "@/");
    return *user_end == '@' ? user_end + 1 : scheme_end + 3;
}

bool detect_connection_socket(const struct upgrade_record *record)
{
    const char *url = connection_url(record), *host = libpq_host(url);
    if (!is_postgresql(record))
        return strstr(url, "unix(") != NULL;
    return libpq_option(url, "hostaddr") == NULL && (*host == '\0' || strchr("/@%:?&", *host) != NULL);
}

bool detect_connection_environment(const struct upgrade_record *record)
{
    const char *url = connection_url(record);
    return has_any_option(url, ANY_OF("service", "krbsrvname", "gsslib", "gssdelegation")) ||
           value_is(libpq_option(url, "gssencmode"), "require");
}

bool detect_refused_connection(const struct upgrade_record *record)
{
    const char *url = connection_url(record), *key = libpq_option(url, "sslkey"), *host = strstr(url, "tcp(");
    if (!is_postgresql(record))
        return host != NULL && strcspn(host, ";=/") < strcspn(host, ")");
    return (key != NULL && key[strcspn(key, ":& ")] == ':') ||
           has_any_option(url, ANY_OF("sslkeylogfile", "oauth_issuer", "oauth_client_id", "oauth_client_secret",
                                      "oauth_scope", "scram_client_key", "scram_server_key"));
}
