/* SPDX-License-Identifier: Apache-2.0 */
/* rules.c — the detectors, and the table of rules. Each release starts this file anew. */
#include "cli/upgrade/rules.h"

#include <string.h>

#include "base/json_text.h"
#include "cli/upgrade/engine_limits.h"
#include "cli/upgrade/logins.h"
#include "cli/upgrade/policy.h"
#include "cli/upgrade/policy_exceptions.h"

static bool is_set(const json_t *object, const char *name)
{
    return *json_str(object, name, "") != '\0';
}

static bool is_any(const struct upgrade_record *record)
{
    (void)record;
    return true;
}

static bool is_in_root(const struct upgrade_record *record)
{
    return record->namespace[0] == '\0';
}

/* ---- Policies ---- */

static bool lacks_entity_search(const struct upgrade_record *policy)
{
    return upgrade_policy_grants(policy, "update", "identity/lookup/entity") &&
           !(upgrade_policy_grants(policy, "update", "identity/lookup/entities") &&
             upgrade_policy_grants(policy, "sudo", "identity/lookup/entities"));
}

static bool may_lead_to_kv(const struct upgrade_record *policy, const char *pattern)
{
    const char *path;
    json_t *mount;
    json_object_foreach((json_t *)upgrade_related(policy, "mounts"), path, mount) {
        if (json_str_is(mount, "type", "kv") && strncmp(pattern, path, strnlen(path, strcspn(pattern, "+*{"))) == 0)
            return true;
    }
    return false;
}

static bool holds_kv_writes(const struct upgrade_record *policy)
{
    json_t *rules = upgrade_policy_rules(policy), *rule;
    bool holds = false;
    size_t i;
    json_array_foreach(rules, i, rule) {
        const json_t *capabilities = json_list_at(rule, "capabilities");
        bool writes = json_list_has(capabilities, "create") || json_list_has(capabilities, "update") ||
                      json_list_has(capabilities, "patch");
        holds |= writes && json_object_get(rule, "control_group") != NULL &&
                 may_lead_to_kv(policy, json_str(rule, "path", ""));
    }
    json_decref(rules);
    return holds;
}

/* ---- Secrets engines ---- */

/* The server shows its default template if none is set. The default has only ever given one session name. */
static bool has_two_session_names(const struct upgrade_record *role)
{
    static const char default_template[] =
        "{{ if (eq .Type \"STS\") }}{{ printf \"vault-%s-%s\" (unix_time) (random 20) | truncate 32 }}{{ else }}"
        "{{ printf \"vault-%s-%s-%s\" (printf \"%s-%s\" (.DisplayName) (.PolicyName) | truncate 42) (unix_time) "
        "(random 20) | truncate 64 }}{{ end }}";
    if (strstr(json_str(role->data, "credential_type", ""), "assumed_role") == NULL)
        return false;
    const json_t *config = upgrade_related(role, "config/root");
    const char *template = json_str(config, "username_template", "");
    return !is_set(config, "session_name_type") && strstr(template, ".Type") != NULL &&
           strcmp(template, default_template) != 0;
}

static bool issues_sessions(const struct upgrade_record *role)
{
    return !json_str_is(role->data, "credential_type", "iam_user");
}

static bool has_username(const struct upgrade_record *role)
{
    return is_set(role->data, "username");
}

static bool lacks_mysql_tls(const struct upgrade_record *connection)
{
    const json_t *details = json_map_at(connection->data, "connection_details");
    const char *url = json_str(details, "connection_url", "");
    return strstr(json_str(connection->data, "plugin_name", ""), "mysql") != NULL && strstr(url, "tls=") == NULL &&
           strstr(url, "unix(") == NULL && !is_set(details, "tls_ca");
}

/* A URL without a host leads to 127.0.0.1. */
static bool verifies_mysql_at_loopback(const struct upgrade_record *connection)
{
    const json_t *details = json_map_at(connection->data, "connection_details");
    const char *url = json_str(details, "connection_url", "");
    return strstr(json_str(connection->data, "plugin_name", ""), "mysql") != NULL &&
           (strstr(url, "tls=true") != NULL || is_set(details, "tls_ca")) && !is_set(details, "tls_server_name") &&
           (strstr(url, "(127.0.0.1") != NULL || strstr(url, "([::1]") != NULL || strstr(url, "@/") != NULL);
}

/* Whether a server is part of a Galera cluster does not show in its connection. */
static bool may_have_other_nodes(const struct upgrade_record *connection)
{
    const char *plugin = json_str(connection->data, "plugin_name", "");
    const char *url = json_str(json_map_at(connection->data, "connection_details"), "connection_url", "");
    return strstr(plugin, "mysql") != NULL || strstr(plugin, "mariadb") != NULL ||
           (strstr(plugin, "postgresql") != NULL && memchr(url, ',', strcspn(url, "?")) != NULL);
}

static bool may_leave_login(const struct upgrade_record *role)
{
    const json_t *statements = json_list_at(role->data, "revocation_statements");
    bool has_revoke = false, ends_login = false;
    for (size_t i = 0; i < json_array_size(statements); i++) {
        const char *text =
            json_is_string(json_array_get(statements, i)) ? json_string_value(json_array_get(statements, i)) : "";
        has_revoke |= strcasestr(text, "REVOKE") != NULL;
        ends_login |= strcasestr(text, "DROP ROLE") != NULL || strcasestr(text, "DROP USER") != NULL ||
                      strcasestr(text, "NOLOGIN") != NULL || strcasestr(text, "ACCOUNT LOCK") != NULL;
    }
    return has_revoke && !ends_login;
}

/* ---- Namespaces ---- */

static bool is_below_root(const struct upgrade_record *record)
{
    return !is_in_root(record);
}

/* Looks for loopback where a URL or a connection string has its host. MySQL's "@/" has none, which means loopback. */
static bool names_loopback(const struct upgrade_record *config)
{
    static const char *const marks[] = {"/127.",    "@127.",     "(127.", "=127.", ",127.", ":127.",
                                        "/0.0.0.0", "localhost", "[::1]", "=::1",  "@/"};
    char *text = json_format(config->data);
    bool is_named = false;
    for (size_t i = 0; i < sizeof marks / sizeof marks[0]; i++)
        is_named |= strcasestr(text, marks[i]) != NULL;
    json_text_free(text);
    return is_named;
}

#define LOOPBACK_RULE                                                                                                  \
    .needs_action = true,                                                                                              \
    .change = "Mounts in a namespace no longer connect to the server's loopback, except to revoke existing leases.",   \
    .advice = "Add `loopback` to `lend` in the namespace's block, as you upgrade each node. 2.6.0 refuses that word.", \
    .affects_mount = is_below_root, .affects = names_loopback

/* ---- Servers ---- */

static json_t *nodes_with_seal_fallback(const struct upgrade_record *cluster)
{
    json_t *nodes = json_array(), *finding;
    size_t i;
    json_array_foreach(json_list_at(cluster->data, "findings"), i, finding) {
        if (json_str_is(finding, "kind", "seal_fallback"))
            json_array_append_new(nodes, json_sprintf("%s (seal %s)", json_str(finding, "node_id", ""),
                                                      json_str(finding, "subject", "")));
    }
    return nodes;
}

static bool has_default_s3_endpoint(const struct upgrade_record *schedule)
{
    return json_str_is(schedule->data, "storage_type", "aws-s3") && !is_set(schedule->data, "aws_s3_endpoint");
}

const struct upgrade_rule upgrade_rules[] = {
    /* ---- Policies ---- */
    {.id = "entity-lookup",
     .change = "Commands that take an entity's name or alias, such as `entity revoke`, no longer fall back to "
               "`identity/lookup/entity`, which is all that these policies allow.",
     .advice = "If their holders use such commands, grant `update` and `sudo` on `identity/lookup/entities`.",
     .mount = "sys",
     .path = "policies/acl/",
     .affects = lacks_entity_search},
    {.id = "policy-exceptions",
     .change = "These rules now take access away from a grant of their own policy: on a second path, inside that "
               "grant, or as they were meant. Each is shown with one such path.",
     .advice = "If holders need that path, give it a rule that spells out as much of the name as the exception does.",
     .mount = "sys",
     .path = "policies/acl/",
     .affected_items = upgrade_own_exceptions},
    {.id = "policy-guards",
     .change = "These denials and control groups now do the same to a wider grant that their holders have from "
               "another policy.",
     .advice = "Find the holders with `policy holders`, and see whether they need that path.",
     .mount = "sys",
     .path = "policies/acl/",
     .affected_items = upgrade_guards_against_others},
    {.id = "policy-repeated-keys",
     .change = "These JSON policies have a key twice. A denial or control group under the earlier one now holds.",
     .advice = "Write each key once.",
     .mount = "sys",
     .path = "policies/acl/",
     .affects = upgrade_repeats_guard},
    {.id = "held-kv-values",
     .change = "If these policies hold a write to `kv` for approval, only approvers who may read the secret see its "
               "values.",
     .advice = "Give `read` on those secrets to approvers who must check the values.",
     .mount = "sys",
     .path = "policies/acl/",
     .affects = holds_kv_writes},

    /* ---- Tokens and logins ---- */
    {.id = "child-token-policies",
     .change = "These policies allow creating tokens. A new token with named policies no longer gets those of its "
               "creator's entity and groups.",
     .advice = "Name every policy that the token needs, or none.",
     .mount = "sys",
     .path = "policies/acl/",
     .affects = upgrade_creates_tokens},
    {.id = "left-out-policies",
     .change = "These policies allow creating tokens. If a holder's policies deny or narrow a path, that now holds for "
               "the new token too, even if it lacks those policies.",
     .advice = "Where new tokens need what their creator is denied, use a role with `allowed_policies`.",
     .mount = "sys",
     .path = "policies/acl/",
     .affects = upgrade_creates_any_tokens},
    {.id = "left-out-policies-roles",
     .change = "If a creator's policies deny or narrow a path, that now holds for the tokens of these roles too, even "
               "if they lack those policies.",
     .advice = "Where their tokens need what the creator is denied, set `allowed_policies`.",
     .mount = "auth/token",
     .path = "roles/",
     .affects = upgrade_allows_no_policies},
    {.id = "token-role-policies",
     .change = "If these roles or their requests name policies, a new token no longer gets those of its creator's "
               "entity and groups.",
     .advice = "Add every policy that their tokens need to `allowed_policies`.",
     .mount = "auth/token",
     .path = "roles/",
     .affects = upgrade_passes_on_entity},
    {.id = "alias-metadata-policies",
     .change = "In these policies, a template on alias metadata keeps the values of a new token's own login. It "
               "followed the latest login.",
     .advice = "To withdraw a value from a token, revoke the token.",
     .mount = "sys",
     .path = "policies/acl/",
     .affects = upgrade_uses_alias_metadata},
    {.id = "alias-metadata-roles",
     .change = "In these roles, a template on alias metadata gives the values of the caller's own login.",
     .mount = "aws pki ssh",
     .path = "roles/",
     .affects = upgrade_uses_alias_metadata},
    {.id = "alias-metadata-claims",
     .change = "In these identity tokens, a template on alias metadata gives the values of the caller's own login.",
     .mount = "identity",
     .path = "oidc/role/ oidc/scope/",
     .is_optional = true,
     .affects = upgrade_uses_alias_metadata},
    {.id = "missing-groups-claim",
     .change = "If a group of the mount has a denial, a control group or a narrower rule, these roles refuse a login "
               "that may lack that group: its token has no groups claim, or userinfo fails. Roles without "
               "`groups_claim` refuse the group's members.",
     .advice = "Have the provider always send the claim. If it leaves it out for users without groups, write "
               "`require_groups=false`.",
     .mount = "auth/jwt auth/oidc",
     .path = "role/",
     .affects = upgrade_role_may_lack_groups},
    {.id = "hidden-groups",
     .change = "If a group of these mounts has a denial, a control group or a narrower rule, a login or renewal is "
               "refused when the directory or GitHub's single sign-on may be hiding that group.",
     .advice = "Look for `groups may be missing` in the server's log, and let Coffer see those users' groups.",
     .mount = "auth/ldap auth/github",
     .path = "config",
     .affects = upgrade_mount_may_lack_groups},
    {.id = "jwt-public-issuer",
     .needs_action = true,
     .change = "These roles name no owner, although anybody can have an account with their issuer. Their logins and "
               "renewals will be refused.",
     .advice = "Bind a claim such as `repository_owner_id` (GitHub), `namespace_id` or `groups_direct` (GitLab), or "
               "`hd` (Google), with no `*` in the owner's name. To admit everybody, bind `sub` to `*` with "
               "`bound_claims_type=glob`.",
     .mount = "auth/jwt auth/oidc",
     .path = "role/",
     .affects = upgrade_admits_everybody},
    {.id = "userpass-logins",
     .change = "Deleting a user of these mounts, or changing its password, revokes its tokens and their leases. "
               "Deleting it also deletes its alias.",
     .advice = "Add `keep_tokens=true` where a service rotates its password, or a tool sends a new `password_hash` at "
               "every run. Have tools update users instead of replacing them: a new user has none of the former's "
               "groups, denials and MFA.",
     .mount = "auth/userpass",
     .path = "",
     .affects = is_any},
    {.id = "cert-own-revocations",
     .change = "These mounts refuse a certificate if one of the server's `pki` mounts has revoked it or its CA.",
     .advice =
         "Give new certificates to clients that still log in with revoked ones. If a pki mount has or gets a role with "
         "`generate_lease`, its earlier revocations do not count: repeat those that must keep a client out.",
     .mount = "auth/cert",
     .path = "",
     .affects = is_any},

    /* ---- Secrets engines ---- */
    {.id = "aws-session-name",
     .needs_action = true,
     .change = "If AWS refuses a session of these roles, it is no longer tried again under the name that "
               "`username_template` gives with the `.Type` STS.",
     .advice = "Write `session_name_type` to the mount's `config/root`: `STS` if the trust policies demand that "
               "name, otherwise `IAM`.",
     .mount = "aws",
     .path = "roles/",
     .affects = has_two_session_names},
    {.id = "aws-session-revocation",
     .change = "Revoking a session of these roles now denies it in IAM, or fails. A deny takes room in the AWS role's "
               "inline policies until 12 hours after the session, also with `revoke_sessions`.",
     .advice = "For `assumed_role`, allow the mount `iam:PutRolePolicy` and `iam:DeleteRolePolicy` on the AWS roles.",
     .mount = "aws",
     .path = "roles/",
     .affects = issues_sessions},
    {.id = "aws-static-keys",
     .change = "Disabling the mount now deletes the keys of these static roles, once they have been rotated.",
     .advice = "Before you disable the mount, give the programs that use them another key.",
     .mount = "aws",
     .path = "static-roles/",
     .affects = has_username},
    {.id = "aws-mount-ttl",
     .change = "Sessions of these roles end within the mount's maximum TTL, which is shorter than `max_sts_ttl`.",
     .advice = "If clients need longer sessions, raise the mount's `-max-lease-ttl`.",
     .mount = "aws",
     .path = "roles/",
     .affects = upgrade_aws_exceeds_mount},
    {.id = "ssh-options",
     .change = "Requests to these roles no longer replace `default_critical_options`, or extensions that have a value.",
     .advice = "If clients send other values, name those in `allowed_critical_options` or `allowed_extensions`. If "
               "they must do without one, give them another role.",
     .mount = "ssh",
     .path = "roles/",
     .affects = upgrade_ssh_imposes_options},
    {.id = "ssh-default-ttl",
     .needs_action = true,
     .change =
         "User certificates and one-time passwords of these roles last 1 hour, instead of the server's default TTL.",
     .advice = "Choose their lifetime: set the role's `ttl` or, for passwords, the mount's `-default-lease-ttl`.",
     .mount = "ssh",
     .path = "roles/",
     .affects = upgrade_ssh_has_shorter_default},
    {.id = "ssh-max-ttl",
     .change = "User certificates of these roles end within the mount's maximum TTL. Without a lease and a `max_ttl`, "
               "requests for more than 24 hours or the role's `ttl` get 400.",
     .advice =
         "If clients need longer, set the role's `max_ttl`, and a `-max-lease-ttl` of the mount that is no shorter.",
     .mount = "ssh",
     .path = "roles/",
     .affects = upgrade_ssh_has_shorter_maximum},
    {.id = "pki-not-after",
     .change = "These roles cut a requested `not_after` to their `max_ttl` or else the mount's, and refuse the year "
               "9999. So does `sign-verbatim` without a role.",
     .advice = "If clients need later dates, set the role's `not_after_bound` to the latest one now, or write "
               "`not_after_bound=permit` after the upgrade.",
     .mount = "pki",
     .path = "roles/",
     .affects = upgrade_pki_permits_any_date},
    {.id = "acme-mount-ttl",
     .change = "ACME certificates of these roles and default directories end within the mount's maximum TTL.",
     .advice = "If they must last longer, set a role's `max_ttl`, or raise the mount's `-max-lease-ttl`.",
     .mount = "pki",
     .path = "roles/ config/acme",
     .affects = upgrade_acme_exceeds_mount},
    {.id = "mysql-tls",
     .change = "These connections use TLS if their server offers it.",
     .advice = "If a server's TLS does not work with today's clients, add `tls=false` to `connection_url`.",
     .mount = "database",
     .path = "config/",
     .affects = lacks_mysql_tls},
    {.id = "mysql-loopback-name",
     .change = "These connections verify the name in their server's certificate, also with libmariadb 3.4.",
     .advice = "If the certificate is not for the loopback address, set `tls_server_name` to a name in it.",
     .mount = "database",
     .path = "config/",
     .affects = verifies_mysql_at_loopback},
    {.id = "database-nodes",
     .change = "If these connections lead to Galera, multi-primary Group Replication or several PostgreSQL hosts, a "
               "revocation ends sessions at every node, and fails if it cannot reach one.",
     .advice = "Let Coffer's hosts reach every node, or write `skip_other_nodes=true` after the upgrade. In Galera, "
               "set `wsrep_node_incoming_address` unless all nodes are in `wsrep_cluster_address` and have one port.",
     .mount = "database",
     .path = "config/",
     .affects = may_have_other_nodes},
    {.id = "database-remaining-users",
     .change = "The users that these roles' `revocation_statements` leave are locked, and their sessions end.",
     .advice = "If running jobs must finish, set `keep_sessions=true` in the role.",
     .mount = "database",
     .path = "roles/",
     .affects = may_leave_login},

    /* ---- Namespaces ---- */
    {.id = "loopback-database", LOOPBACK_RULE, .mount = "database", .path = "config/"},
    {.id = "loopback-aws", LOOPBACK_RULE, .mount = "aws", .path = "config/root"},
    {.id = "loopback-login",
     LOOPBACK_RULE,
     .mount = "auth/jwt auth/oidc auth/ldap auth/kubernetes auth/github",
     .path = "config"},

    /* ---- Servers ---- */
    {.id = "awskms-fallback",
     .needs_action = true,
     .change = "These nodes reach KMS only by ignoring the identity or endpoint that is configured for their "
               "`awskms` seal. They will stay sealed after the upgrade.",
     .advice = "Correct or remove that setting or variable; the node's log has the reason. Then run the new "
               "program's `operator diagnose` on the node.",
     .mount = "sys",
     .affects_mount = is_in_root,
     .path = "storage/raft/configuration",
     .flag = "findings",
     .is_optional = true,
     .affected_items = nodes_with_seal_fallback},
    {.id = "snapshot-s3-endpoint",
     .change = "These schedules follow the server's `AWS_ENDPOINT_URL_S3`, `AWS_ENDPOINT_URL`, `AWS_USE_FIPS_ENDPOINT` "
               "and `AWS_USE_DUALSTACK_ENDPOINT`, even if they were created before 2.6.0. One whose host would change "
               "fails instead.",
     .advice = "If a node has such a variable, set `aws_s3_endpoint`.",
     .mount = "sys",
     .affects_mount = is_in_root,
     .path = "storage/raft/snapshot-auto/config/",
     .is_optional = true,
     .affects = has_default_s3_endpoint},
    {0},
};
