/* SPDX-License-Identifier: Apache-2.0 */
#include "auth/approle/approle.h"

#include "auth/approle/approle_private.h"
#include "core/engine/policy_source.h"
#include "core/engine/record.h"

#define NAME                                                                                                           \
    {                                                                                                                  \
        "role_name", FIELD_STRING, "The name of the role."                                                             \
    }

static const struct field role_fields[] = {
    NAME,
    {"bind_secret_id", FIELD_BOOL, "Whether a login needs a secret ID. Default: true.",
     .flags = FIELD_DEFAULT_TRUE | FIELD_SPARSE},
    {"secret_id_bound_cidrs", FIELD_LIST, "The addresses that logins may come from.", .flags = FIELD_NULLABLE},
    {"bound_cidr_list", FIELD_LIST, "The former name of secret_id_bound_cidrs.",
     .flags = FIELD_OBSOLETE | FIELD_UNSTORED},
    {"secret_id_num_uses", FIELD_INT, "The number of logins that a secret ID is valid for; 0 for no limit.",
     .flags = FIELD_SPARSE},
    {"secret_id_ttl", FIELD_DURATION,
     "The time to live of a secret ID, at most the mount's max_lease_ttl; 0 for no expiry.", .flags = FIELD_SPARSE},
    {"local_secret_ids", FIELD_BOOL, "Stored and returned, but has no effect.", .flags = FIELD_PLAIN | FIELD_OBSOLETE},
    {"role_id", FIELD_STRING, "The role ID that identifies the role at login. Default: a random one.",
     .flags = FIELD_PLAIN | FIELD_UNSTORED},
    TOKEN_OLD_POLICIES_FIELD,
    TOKEN_OLD_FIELD("period", FIELD_DURATION),
    TOKEN_PARAM_FIELDS,
    {0},
};

const struct record_kind approle_role_records = {
    .dir = "role/",
    .capture = "role_name",
    .ignores_case = true,
    .fields = role_fields,
    .check = role_check,
    .saved = role_saved,
    .show = token_params_show,
    .deleting = role_deleting,
};

static const struct field role_id_fields[] = {
    NAME,
    {"role_id", FIELD_STRING, "The role ID that identifies the role at login.", FIELD_PLAIN},
    {0},
};

static const struct field secret_fields[] = {
    NAME,
    {"metadata", FIELD_KV_TEXT,
     "Metadata for the tokens created with the secret ID: a string that contains a JSON object.",
     .flags = FIELD_MULTILINE},
    {"cidr_list", FIELD_LIST, "The addresses that logins with the secret ID may come from."},
    {"token_bound_cidrs", FIELD_LIST, "The addresses that tokens created with the secret ID can be used from."},
    {"num_uses", FIELD_INT, "The number of logins that the secret ID is valid for."},
    {"ttl", FIELD_DURATION, "The time to live of the secret ID."},
    {"secret_id", FIELD_STRING, "The secret ID to set.", .flags = FIELD_SENSITIVE},
    {0},
};

static const struct field lookup_fields[] = {
    NAME,
    {"secret_id", FIELD_SECRET, "The secret ID."},
    {"secret_id_accessor", FIELD_STRING, "The accessor of the secret ID."},
    {0},
};

static const struct field login_fields[] = {
    {"role_id", FIELD_STRING, "The role ID."},
    {"secret_id", FIELD_STRING, "A secret ID of the role.", .flags = FIELD_SENSITIVE},
    {0},
};

#define ROLE "role/:role_name"

/* A parameter of a role with a path of its own. */
/* clang-format off */
#define ROLE_FIELD(name, help)                                                                                         \
    {ROLE "/" name, OP_READ, role_field_read, ROUTE_FOLDS, "Read " help, role_fields,                                  \
     .variant = (name), .second_path_of = ROLE},                                                                       \
    {ROLE "/" name, OP_UPDATE, role_field_write, ROUTE_FOLDS, "Set " help, role_fields,                                \
     .variant = (name), .second_path_of = ROLE},                                                                       \
    {ROLE "/" name, OP_DELETE, role_field_reset, ROUTE_FOLDS, "Reset " help, role_fields,                              \
     .variant = (name), .second_path_of = "POST " ROLE}
/* clang-format on */

static const struct route approle_routes[] = {
    {"login", OP_UPDATE, approle_login, ROUTE_UNAUTH | ROUTE_LOGIN, "Log in.", login_fields, NULL},
    {"role/", OP_LIST, record_route_list, 0, "List the roles.", list_fields, .records = &approle_role_records},
    {ROLE, OP_READ, record_route_read, ROUTE_FOLDS | ROUTE_CONFIG, "Read a role.", role_fields,
     .records = &approle_role_records},
    {ROLE, OP_UPDATE, record_route_write, ROUTE_FOLDS, "Create or update a role.", role_fields, record_route_exists,
     &approle_role_records},
    {ROLE, OP_DELETE, record_route_delete, ROUTE_FOLDS, "Delete a role and its secret IDs.", role_fields,
     .records = &approle_role_records},
    {ROLE "/role-id", OP_READ, role_id_read, ROUTE_FOLDS, "Read the role ID of a role.", role_id_fields, NULL},
    {ROLE "/role-id", OP_UPDATE, role_id_write, ROUTE_FOLDS, "Set the role ID of a role.", role_id_fields,
     .second_path_of = ROLE,
     .loss = "Applications that log in with the old role ID are refused."},
    {ROLE "/secret-id/", OP_LIST, secret_list, ROUTE_FOLDS, "List the accessors of a role's secret IDs.", list_fields,
     NULL},
    {ROLE "/secret-id", OP_UPDATE, secret_create, ROUTE_FOLDS, "Create a secret ID; earlier ones stay valid.",
     secret_fields,
     .second_path_of = ROLE "/custom-secret-id"},
    {ROLE "/custom-secret-id", OP_UPDATE, secret_create_custom, ROUTE_FOLDS, "Set a secret ID of your own.",
     secret_fields,
     .second_path_of = ROLE "/secret-id"},
    {ROLE "/secret-id/lookup", OP_UPDATE, secret_lookup, ROUTE_FOLDS, "Read the details of a secret ID.", lookup_fields,
     NULL},
    {ROLE "/secret-id/destroy", OP_UPDATE, secret_destroy, ROUTE_FOLDS, "Delete a secret ID.", lookup_fields, NULL,
     .loss = "Nobody can log in with this secret ID any more."},
    {ROLE "/secret-id/destroy", OP_DELETE, secret_destroy, ROUTE_FOLDS, "Delete a secret ID.", lookup_fields, NULL},
    {ROLE "/secret-id-accessor/lookup", OP_UPDATE, secret_accessor_lookup, ROUTE_FOLDS,
     "Read the details of a secret ID by its accessor.", lookup_fields, NULL},
    {ROLE "/secret-id-accessor/destroy", OP_UPDATE, secret_accessor_destroy, ROUTE_FOLDS,
     "Delete a secret ID by its accessor.", lookup_fields, NULL,
     .loss = "Nobody can log in with this secret ID any more."},
    {ROLE "/secret-id-accessor/destroy", OP_DELETE, secret_accessor_destroy, ROUTE_FOLDS,
     "Delete a secret ID by its accessor.", lookup_fields, NULL},
    ROLE_FIELD("policies", "the policies of a role's tokens."),
    ROLE_FIELD("bind-secret-id", "whether a login needs a secret ID."),
    ROLE_FIELD("secret-id-bound-cidrs", "the addresses that logins may come from."),
    ROLE_FIELD("bound-cidr-list", "the addresses that logins may come from, by the parameter's former name."),
    ROLE_FIELD("secret-id-num-uses", "the number of logins that a secret ID is valid for."),
    ROLE_FIELD("secret-id-ttl", "the time to live of secret IDs."),
    ROLE_FIELD("period", "the period of a role's tokens."),
    ROLE_FIELD("token-num-uses", "the number of requests that a token is valid for."),
    ROLE_FIELD("token-ttl", "the initial time to live of tokens."),
    ROLE_FIELD("token-max-ttl", "the maximum time to live of tokens."),
    ROLE_FIELD("token-bound-cidrs", "the addresses that tokens can be used from."),
    {ROLE "/local-secret-ids", OP_READ, role_field_read, ROUTE_FOLDS, "Read local_secret_ids.", role_fields,
     .variant = "local-secret-ids", .second_path_of = ROLE},
    {"tidy/secret-id", OP_UPDATE, secret_tidy, ROUTE_BLOCKS, "Delete expired secret IDs.", NULL, NULL,
     .loss = "Expired secret IDs are deleted for good."},
    {0},
};

const struct engine approle_engine = {
    .type = "approle",
    .kind = ENGINE_AUTH,
    .policy_sources = POLICY_SOURCES({.storage = "role/", .route = "role/", .alias_member = "role_id"}),
    .description = "",
    .routes = approle_routes,
    .renew = approle_renew,
    .login_role = approle_login_role,
    .tidy = secret_tidy_all,
    .credential_store = &approle_credential_store,
    .expiring = &approle_expiring,
    .import = &approle_importer,
    .lockout = LOCKOUT_EXACT,
    .wrapped_accessor = "secret_id_accessor",
};
