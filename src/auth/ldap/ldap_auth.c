/* SPDX-License-Identifier: Apache-2.0 */
#include "auth/ldap/ldap_auth.h"

#include "auth/ldap/directory.h"
#include "auth/ldap/ldap_private.h"
#include "core/engine/library_need.h"
#include "core/engine/policy_source.h"
#include "core/engine/record.h"

static const struct field login_fields[] = {
    {"username", FIELD_STRING, "The username."},
    {"password", FIELD_STRING, "The user's password in the directory.", .flags = FIELD_SENSITIVE},
    {0}};

static const struct route ldap_routes[] = {
    {"login/*username", OP_UPDATE, ldap_login, ROUTE_UNAUTH | ROUTE_LOGIN | ROUTE_BLOCKS | ROUTE_FOLDS, "Log in.",
     login_fields, NULL},
    {"config", OP_READ, record_route_read, ROUTE_CONFIG, "Read how Coffer uses the directory.", ldap_config_fields,
     .records = &ldap_config_record},
    {"config", OP_UPDATE, record_route_write, 0, "Configure how Coffer uses the directory.", ldap_config_fields,
     .records = &ldap_config_record},
    {"config/rotate-root", OP_UPDATE, ldap_rotate_root, ROUTE_BLOCKS | ROUTE_FREES,
     "Change the password of binddn to a new one known only to this server.", NULL, NULL,
     .loss = "The old password stops working. Afterwards only Coffer knows the new one."},
    {"groups/", OP_LIST, record_route_list, 0, "List the groups that have policies.",
     list_fields, .records = &ldap_group_records},
    {"groups/*name", OP_READ, record_route_read, ROUTE_FOLDS | ROUTE_CONFIG, "Read a group's policies.",
     ldap_group_fields, .records = &ldap_group_records},
    {"groups/*name", OP_UPDATE, record_route_write, ROUTE_FOLDS, "Set a group's policies.",
     ldap_group_fields, .records = &ldap_group_records},
    {"groups/*name", OP_DELETE, record_route_delete, ROUTE_FOLDS, "Remove a group's policies.",
     ldap_group_fields, .records = &ldap_group_records},
    {"users/", OP_LIST, record_route_list, 0, "List the users who have policies or groups of their own.",
     list_fields, .records = &ldap_user_records},
    {"users/*name", OP_READ, record_route_read, ROUTE_FOLDS | ROUTE_CONFIG, "Read a user's policies and groups.",
     ldap_user_fields, .records = &ldap_user_records},
    {"users/*name", OP_UPDATE, record_route_write, ROUTE_FOLDS, "Set a user's policies and groups.",
     ldap_user_fields, .records = &ldap_user_records},
    {"users/*name", OP_DELETE, record_route_delete, ROUTE_FOLDS, "Remove a user's policies and groups.",
     ldap_user_fields, .records = &ldap_user_records},
    {0},
};

static const struct unsupported unsupported[] = {
    {"config", PARAMETERS("rotation_url"), "bindpass is rotated at url", NULL},
    {0},
};

static const struct library_need libraries[] = {{"libldap", directory_load_library, NULL}, {0}};

const struct engine ldap_engine = {
    .type = "ldap",
    .kind = ENGINE_AUTH,
    .policy_sources = POLICY_SOURCES(
        {.storage = "config", .route = "config"},
        {.storage = "group/", .route = "groups/", .member = "policies", .base = "config", .is_group = true},
        {.storage = "user/", .route = "users/", .member = "policies", .base = "config"}),
    .description = "",
    .routes = ldap_routes,
    .run_timer = ldap_run_timer,
    .tidy = ldap_finish_rotation,
    .renew = ldap_renew,
    .has_groups = true,
    .keeps_case = ldap_keeps_case,
    .ignores_case = true,
    .libraries = libraries,
    .import = &ldap_importer,
    .unsupported = unsupported,
    .lockout = LOCKOUT_LOWER_CASE,
};
