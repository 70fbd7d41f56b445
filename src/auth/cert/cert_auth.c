/* SPDX-License-Identifier: Apache-2.0 */
#include "auth/cert/cert_auth.h"

#include "auth/cert/cert_private.h"
#include "core/engine/policy_source.h"
#include "core/engine/record.h"

static const struct field crl_fields[] = {
    {"name", FIELD_STRING, "The name of the revocation list."},
    {"crl", FIELD_STRING, "A CA's certificate revocation list (CRL), in PEM. It stays in force after it expires.",
     .flags = FIELD_PLAIN | FIELD_MULTILINE},
    {"url", FIELD_LINE,
     "The URL that the CA publishes the list at, instead of crl. Coffer fetches it now and every hour.", FIELD_PLAIN},
    {0}};

static const struct field config_fields[] = {
    {"disable_binding", FIELD_BOOL,
     "Whether tokens can be renewed without the certificate that they were created with."},
    {"enable_identity_alias_metadata", FIELD_BOOL,
     "Whether to make the certificate's metadata available to policy templates.", FIELD_PLAIN},
    {"ocsp_cache_size", FIELD_INT, "Has no effect.", .flags = FIELD_PLAIN | FIELD_OBSOLETE},
    {0}};

const struct record_kind cert_config_record = {.path = "config", .fields = config_fields, .always_exists = true};

static const struct field login_fields[] = {
    {"name", FIELD_STRING, "The entry to log in with. Default: any that matches."}, {0}};

static const struct route routes[] = {
    {"login", OP_UPDATE, cert_login, ROUTE_UNAUTH | ROUTE_LOGIN | ROUTE_BLOCKS,
     "Log in with the client certificate of the connection.", login_fields, NULL},
    {"certs/", OP_LIST, record_route_list, 0, "List the entries.", list_fields, .records = &cert_entry_records},
    {"certs/:name", OP_READ, record_route_read, ROUTE_FOLDS | ROUTE_CONFIG, "Read an entry.", cert_entry_fields,
     .records = &cert_entry_records},
    {"certs/:name", OP_UPDATE, record_route_write, ROUTE_FOLDS,
     "Create or update an entry that lets clients log in by their certificate or its CA.", cert_entry_fields,
     .records = &cert_entry_records},
    {"certs/:name", OP_DELETE, record_route_delete, ROUTE_FOLDS, "Delete an entry.", cert_entry_fields,
     .records = &cert_entry_records},
    {"crls/", OP_LIST, cert_crl_list, 0, "List the certificate revocation lists.", list_fields, NULL},
    {"crls/:name", OP_READ, cert_crl_read, ROUTE_FOLDS | ROUTE_CONFIG,
     "Read a certificate revocation list.", crl_fields, NULL},
    {"crls/:name", OP_UPDATE, cert_crl_write, ROUTE_FOLDS, "Create or update a certificate revocation list.",
     crl_fields, NULL,
     .loss = "What is stored there now is overwritten."},
    {"crls/:name", OP_DELETE, cert_crl_delete, ROUTE_FOLDS, "Delete a certificate revocation list.", crl_fields, NULL},
    {"config", OP_READ, record_route_read, ROUTE_CONFIG, "Read the settings of the auth method.", config_fields,
     .records = &cert_config_record},
    {"config", OP_UPDATE, record_route_write, 0, "Change the settings of the auth method.", config_fields,
     .records = &cert_config_record},
    {0},
};

static const struct unsupported unsupported[] = {
    {"certs/*", PARAMETERS("allowed_organizations"), "use allowed_organizational_units or allowed_common_names", NULL},
    {0},
};

const struct engine cert_engine = {
    .type = "cert",
    .kind = ENGINE_AUTH,
    .policy_sources = POLICY_SOURCES({.storage = "certs/", .route = "certs/"}),
    .description = "",
    .routes = routes,
    .run_timer = cert_crl_refresh,
    .renew = cert_renew,
    .login_role = cert_login_role,
    .expiring = &cert_expiring,
    .forget = cert_crl_forget_filters,
    .import = &cert_importer,
    .unsupported = unsupported,
};
