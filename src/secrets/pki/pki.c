/* SPDX-License-Identifier: Apache-2.0 */
/* pki.c — the table of requests. */
#include "secrets/pki/pki.h"

#include "core/engine/record.h"
#include "core/engine/revocation_list.h"
#include "secrets/pki/acme/acme.h"

/* Certificates for who proves that a name is his (RFC 8555). Each of these directories has its own accounts. */
#define ACME(above)                                                                                                    \
    {above "acme/new-eab",                                                                                             \
     OP_UPDATE,                                                                                                        \
     pki_acme_binding_new,                                                                                             \
     0,                                                                                                                \
     "Create an external account binding (EAB), which allows a client to register an ACME account.",                   \
     NULL,                                                                                                             \
     NULL},                                                                                                            \
        {above "acme/directory",                                                                                       \
         OP_READ,                                                                                                      \
         pki_acme_directory,                                                                                           \
         ROUTE_UNAUTH | ROUTE_PLAIN,                                                                                   \
         "Read the ACME directory, with the URLs for ACME requests.",                                                  \
         NULL,                                                                                                         \
         NULL},                                                                                                        \
        {above "acme/new-nonce",                                                                                       \
         OP_READ,                                                                                                      \
         pki_acme_nonce,                                                                                               \
         ROUTE_UNAUTH | ROUTE_PLAIN,                                                                                   \
         "Get a nonce for an ACME request, in a response header.",                                                     \
         NULL,                                                                                                         \
         NULL},                                                                                                        \
    {                                                                                                                  \
        above "acme/*what", OP_UPDATE, pki_acme_request, ROUTE_UNAUTH | ROUTE_PLAIN | ROUTE_BLOCKS,                    \
            "Handle ACME requests (RFC 8555).", pki_acme_request_fields, NULL                                          \
    }

static const struct route routes[] = {
    /* Certificates. */
    {"issue/:role", OP_UPDATE, pki_issue, 0, "Generate a private key and issue its certificate.", pki_issue_fields,
     .second_path_of = "sign/:role"},
    {"sign/:role", OP_UPDATE, pki_sign, 0, "Issue a certificate for a CSR.", pki_sign_fields,
     .second_path_of = "issue/:role"},
    {"sign-verbatim", OP_UPDATE, pki_sign_verbatim, 0, "Sign a CSR as it is, without checks.", pki_verbatim_fields,
     .second_path_of = "issue/:role sign/:role"},
    {"sign-verbatim/:role", OP_UPDATE, pki_sign_verbatim, 0,
     "Sign a CSR as it is, with the issuer, lifetime and storage settings of a role.", pki_verbatim_fields,
     .second_path_of = "issue/:role sign/:role"},
    {"issuer/:issuer_ref/issue/:role", OP_UPDATE, pki_issue, 0,
     "Generate a private key and issue its certificate with this issuer.", pki_issue_fields,
     .second_path_of = "sign/:role"},
    {"issuer/:issuer_ref/sign/:role", OP_UPDATE, pki_sign, 0, "Issue a certificate for a CSR with this issuer.",
     pki_sign_fields, .second_path_of = "issue/:role"},
    {"issuer/:issuer_ref/sign-verbatim", OP_UPDATE, pki_sign_verbatim, 0,
     "Sign a CSR as it is, without checks, with this issuer.", pki_verbatim_fields,
     .second_path_of = "issue/:role sign/:role"},
    {"issuer/:issuer_ref/sign-verbatim/:role", OP_UPDATE, pki_sign_verbatim, 0,
     "Sign a CSR as it is, with this issuer and the lifetime and storage settings of a role.", pki_verbatim_fields,
     .second_path_of = "issue/:role sign/:role"},

    /* Roles. */
    {"roles/", OP_LIST, record_route_list, 0, "List the roles.", list_fields, .records = &pki_role_records},
    {"roles/:name", OP_UPDATE, record_route_write, 0, "Create or replace a role.", pki_role_fields,
     .records = &pki_role_records},
    {"roles/:name", OP_PATCH, record_route_patch, 0, "Change part of a role.", pki_role_fields,
     .records = &pki_role_records},
    {"roles/:name", OP_READ, record_route_read, ROUTE_CONFIG, "Read a role.", .records = &pki_role_records},
    {"roles/:name", OP_DELETE, record_route_delete, 0, "Delete a role; certificates already issued stay valid.",
     .records = &pki_role_records},

    /* Authorities. */
    {"root/generate/:exported", OP_UPDATE, pki_root_generate, 0, "Generate a root CA.", pki_root_fields, NULL},
    {"root/rotate/:exported", OP_UPDATE, pki_root_generate, 0,
     "Generate a new root CA to replace the current one later.", pki_root_fields, NULL},
    {"root/replace", OP_UPDATE, pki_config_issuers_write, 0,
     "Make another issuer the default; if none is given, the one named next.", pki_default_fields,
     .variant = "replace",
     .loss = "Another CA signs from now on. Clients that do not trust it reject new certificates."},
    {"root", OP_DELETE, pki_root_delete, ROUTE_SUDO, "Delete all issuers and keys.", NULL,
     .second_path_of = "issuer/:issuer_ref key/:key_ref",
     .loss = "The private keys of all CAs are lost for good. Their certificates can no longer be revoked.",
     .is_grave = true},
    {"root/sign-intermediate", OP_UPDATE, pki_intermediate_sign, 0, "Sign the certificate of an intermediate CA.",
     pki_intermediate_fields, NULL},
    {"root/sign-self-issued", OP_UPDATE, pki_sign_self_issued, ROUTE_SUDO, "Cross-sign a self-signed CA certificate.",
     pki_self_issued_fields, NULL},
    {"intermediate/generate/:exported", OP_UPDATE, pki_intermediate_generate, 0,
     "Generate a key and a CSR for an intermediate CA.", pki_csr_fields, NULL},
    {"intermediate/cross-sign", OP_UPDATE, pki_intermediate_generate, 0,
     "Generate a CSR for an existing key, for cross-signing.", pki_csr_fields, NULL},
    {"intermediate/set-signed", OP_UPDATE, pki_import, 0, "Import the signed certificate for a generated CSR.",
     pki_import_fields, NULL},
    {"config/ca", OP_UPDATE, pki_import, 0, "Import CA certificates and their private keys.", pki_import_fields, NULL},

    {"issuers/", OP_LIST, pki_issuers_list, ROUTE_UNAUTH, "List the issuers.", list_fields, NULL},
    {"issuers/generate/root/:exported", OP_UPDATE, pki_root_generate, 0, "Generate a root CA.", pki_root_fields, NULL},
    {"issuers/generate/intermediate/:exported", OP_UPDATE, pki_intermediate_generate, 0,
     "Generate a key and a CSR for an intermediate CA.", pki_csr_fields, NULL},
    {"issuers/import/:type", OP_UPDATE, pki_import, 0, "Import CA certificates and their private keys.",
     pki_import_fields, NULL},
    {"issuer/:issuer_ref", OP_READ, pki_issuer_read, ROUTE_CONFIG, "Read an issuer.", NULL, NULL},
    {"issuer/:issuer_ref", OP_UPDATE, pki_issuer_write, 0, "Replace an issuer's settings.", pki_issuer_fields, NULL},
    {"issuer/:issuer_ref", OP_PATCH, pki_issuer_write, 0, "Change part of an issuer's settings.", pki_issuer_fields,
     NULL},
    {"issuer/:issuer_ref", OP_DELETE, pki_issuer_delete, 0, "Delete an issuer; its key stays.", NULL, NULL,
     .loss = "Roles that use this CA stop issuing, and its revocation list is no longer served.", .is_grave = true},
    {"issuer/:issuer_ref/revoke", OP_UPDATE, pki_issuer_revoke, ROUTE_FREES,
     "Revoke an issuer, so that it can no longer issue certificates.", NULL,
     .second_path_of = "DELETE issuer/:issuer_ref",
     .loss = "Clients that check for revocation reject all certificates of this CA. This cannot be undone.",
     .is_grave = true},
    {"issuer/:issuer_ref/sign-intermediate", OP_UPDATE, pki_intermediate_sign, 0,
     "Sign the certificate of an intermediate CA with this issuer.", pki_intermediate_fields, NULL},
    {"issuer/:issuer_ref/sign-self-issued", OP_UPDATE, pki_sign_self_issued, ROUTE_SUDO,
     "Cross-sign a self-signed CA certificate with this issuer.", pki_self_issued_fields, NULL},

    /* Keys. */
    {"keys/", OP_LIST, pki_keys_list, 0, "List the keys.", list_fields, NULL},
    {"keys/generate/internal", OP_UPDATE, pki_key_generate, 0, "Generate a key.", pki_key_generate_fields, NULL},
    {"keys/generate/exported", OP_UPDATE, pki_key_generate, 0, "Generate a key and return it.", pki_key_generate_fields,
     .variant = "exported"},
    {"keys/generate/kms", OP_UPDATE, pki_key_generate_external, 0,
     "Add a key that stays in an HSM or a KMS. If the mount has the same key pair, that key keeps its ID and issuers, "
     "and signs there from now on; a stored private key is deleted.",
     pki_key_external_fields, NULL},
    {"keys/import", OP_UPDATE, pki_key_import, 0, "Import a key.", pki_key_import_fields, NULL},
    {"key/:key_ref", OP_READ, pki_key_read, ROUTE_CONFIG,
     "Read a key's name and type, without the key itself.", NULL, NULL},
    {"key/:key_ref", OP_UPDATE, pki_key_write, 0, "Rename a key.", pki_key_fields, NULL},
    {"key/:key_ref", OP_DELETE, pki_key_delete, 0, "Delete a key that no issuer uses.", NULL, NULL,
     .loss = "The private key is lost for good.", .is_grave = true},

    /* What anybody may read, who is to believe a certificate. */
    {"ca", OP_READ, pki_fetch_ca, ROUTE_UNAUTH, "Read the default issuer's certificate in DER.", NULL, NULL},
    {"ca/pem", OP_READ, pki_fetch_ca, ROUTE_UNAUTH, "Read the default issuer's certificate in PEM.", NULL, NULL},
    {"ca_chain", OP_READ, pki_fetch_chain, ROUTE_UNAUTH, "Read the default issuer's certificate chain in PEM.", NULL,
     NULL},
    {"crl", OP_READ, pki_fetch_crl, ROUTE_UNAUTH, "Read the default issuer's CRL in DER.", NULL, NULL},
    {"crl/pem", OP_READ, pki_fetch_crl, ROUTE_UNAUTH, "Read the default issuer's CRL in PEM.", NULL, NULL},
    {"crl/delta", OP_READ, pki_fetch_crl, ROUTE_UNAUTH, "Read the default issuer's delta CRL in DER.", NULL, NULL},
    {"crl/delta/pem", OP_READ, pki_fetch_crl, ROUTE_UNAUTH, "Read the default issuer's delta CRL in PEM.", NULL, NULL},
    {"cert/ca", OP_READ, pki_fetch_ca, ROUTE_UNAUTH, "Read the default issuer's certificate.", NULL, NULL},
    {"cert/ca/raw", OP_READ, pki_fetch_ca, ROUTE_UNAUTH, "Read the default issuer's certificate in DER.", NULL, NULL},
    {"cert/ca/raw/pem", OP_READ, pki_fetch_ca, ROUTE_UNAUTH, "Read the default issuer's certificate in PEM.", NULL,
     NULL},
    {"cert/ca_chain", OP_READ, pki_fetch_chain, ROUTE_UNAUTH, "Read the default issuer's certificate chain.", NULL,
     NULL},
    {"cert/crl", OP_READ, pki_fetch_crl, ROUTE_UNAUTH, "Read the default issuer's CRL.", NULL, NULL},
    {"cert/delta-crl", OP_READ, pki_fetch_crl, ROUTE_UNAUTH, "Read the default issuer's delta CRL.", NULL, NULL},
    {"cert/*serial/raw/pem", OP_READ, pki_fetch_certificate, ROUTE_UNAUTH, "Read a certificate in PEM.",
     pki_serial_fields, NULL},
    {"cert/*serial/raw", OP_READ, pki_fetch_certificate, ROUTE_UNAUTH, "Read a certificate in DER.", pki_serial_fields,
     NULL},
    {"cert/*serial", OP_READ, pki_fetch_certificate, ROUTE_UNAUTH, "Read a certificate and whether it is revoked.",
     pki_serial_fields, NULL},
    {"issuer/:issuer_ref/json", OP_READ, pki_fetch_ca, ROUTE_UNAUTH, "Read an issuer's certificate and chain.", NULL,
     NULL},
    {"issuer/:issuer_ref/der", OP_READ, pki_fetch_ca, ROUTE_UNAUTH, "Read an issuer's certificate in DER.", NULL, NULL},
    {"issuer/:issuer_ref/pem", OP_READ, pki_fetch_ca, ROUTE_UNAUTH, "Read an issuer's certificate in PEM.", NULL, NULL},
    {"issuer/:issuer_ref/crl", OP_READ, pki_fetch_crl, ROUTE_UNAUTH, "Read an issuer's CRL.", NULL, NULL},
    {"issuer/:issuer_ref/crl/der", OP_READ, pki_fetch_crl, ROUTE_UNAUTH, "Read an issuer's CRL in DER.", NULL, NULL},
    {"issuer/:issuer_ref/crl/pem", OP_READ, pki_fetch_crl, ROUTE_UNAUTH, "Read an issuer's CRL in PEM.", NULL, NULL},
    {"issuer/:issuer_ref/crl/delta", OP_READ, pki_fetch_crl, ROUTE_UNAUTH, "Read an issuer's delta CRL.", NULL, NULL},
    {"issuer/:issuer_ref/crl/delta/der", OP_READ, pki_fetch_crl, ROUTE_UNAUTH, "Read an issuer's delta CRL in DER.",
     NULL, NULL},
    {"issuer/:issuer_ref/crl/delta/pem", OP_READ, pki_fetch_crl, ROUTE_UNAUTH, "Read an issuer's delta CRL in PEM.",
     NULL, NULL},
    {"ocsp", OP_UPDATE, pki_ocsp, ROUTE_UNAUTH, "Query the status of a certificate with OCSP (RFC 6960).",
     pki_ocsp_fields, NULL},
    {"ocsp/*request", OP_READ, pki_ocsp, ROUTE_UNAUTH,
     "Query the status of a certificate with OCSP, with the request in the path.", pki_ocsp_fields, NULL},

    /* What was given out. */
    {"certs/", OP_LIST, pki_certificates_list, 0, "List the serial numbers of all certificates.", list_fields, NULL},
    {"certs/detailed/", OP_LIST, pki_certificates_describe, 0, "List all certificates with their details.", list_fields,
     NULL},
    {"certs/revoked/", OP_LIST, pki_revoked_list, 0, "List the serial numbers of revoked certificates.", list_fields,
     NULL},
    {"revoke", OP_UPDATE, pki_revoke, ROUTE_FREES, "Revoke a certificate.", pki_revoke_fields, NULL,
     .loss = "Clients that check for revocation reject the certificate. This cannot be undone."},
    {"revoke-with-key", OP_UPDATE, pki_revoke, ROUTE_FREES,
     "Revoke a certificate by proving possession of its private key.", pki_revoke_fields, NULL,
     .loss = "Clients that check for revocation reject the certificate. This cannot be undone."},
    {"crl/rotate", OP_READ, pki_crl_rotate, ROUTE_MUTATES, "Rebuild the CRLs.", NULL, NULL},
    {"crl/rotate-delta", OP_READ, pki_crl_rotate_delta, ROUTE_MUTATES, "Rebuild the delta CRLs.", NULL, NULL},
    {"issuer/:issuer_ref/resign-crls", OP_UPDATE, pki_crl_combine, 0, "Combine several CRLs of an issuer into one.",
     pki_crl_combine_fields, NULL},
    {"issuer/:issuer_ref/sign-revocation-list", OP_UPDATE, pki_crl_sign_given, 0,
     "Sign a CRL with any given entries, without checking them.", pki_crl_sign_fields, NULL},
    {"tidy", OP_UPDATE, pki_tidy, ROUTE_BLOCKS | ROUTE_FREES, "Delete expired certificates and other outdated data.",
     pki_tidy_fields, NULL,
     .loss = "What is tidied away is deleted for good."},
    {"tidy-cancel", OP_UPDATE, pki_tidy_cancel, ROUTE_FREES, "Cancel the running tidy operation.", NULL, NULL},
    {"tidy-status", OP_READ, pki_tidy_status, 0, "Read the status of the latest tidy operation.", NULL, NULL},

    ACME(""),
    ACME("roles/:role/"),
    ACME("issuer/:issuer_ref/"),
    ACME("issuer/:issuer_ref/roles/:role/"),
    {"eab/", OP_LIST, pki_acme_bindings_list, 0, "List the unused external account bindings (EABs) for ACME.",
     list_fields, NULL},
    {"eab/:key_id", OP_DELETE, pki_acme_binding_delete, 0, "Delete an unused external account binding.", NULL, NULL},
    {"revoke-acme", OP_UPDATE, pki_acme_revoke, ROUTE_FREES,
     "Revoke an ACME account or an unused binding. The account's certificates stay valid.", pki_acme_revoke_fields,
     NULL,
     .loss = "The account or binding can no longer be used. This cannot be undone."},

    /* Settings. */
    {"config/acme", OP_READ, record_route_read, ROUTE_CONFIG, "Read the ACME configuration.",
     .records = &pki_acme_config},
    {"config/acme", OP_UPDATE, record_route_write, 0, "Configure ACME.", pki_acme_fields, .records = &pki_acme_config},
    {"config/urls", OP_READ, record_route_read, ROUTE_CONFIG,
     "Read the issuer, CRL and OCSP URLs that are included in certificates.", .records = &pki_urls_config},
    {"config/urls", OP_UPDATE, record_route_write, 0,
     "Set the issuer, CRL and OCSP URLs that are included in certificates.", pki_urls_fields,
     .records = &pki_urls_config},
    {"config/cluster", OP_READ, record_route_read, ROUTE_CONFIG, "Read the URLs of this mount.",
     .records = &pki_cluster_config},
    {"config/cluster", OP_UPDATE, record_route_write, 0, "Set the URLs of this mount.", pki_cluster_fields,
     .records = &pki_cluster_config},
    {"config/crl", OP_READ, record_route_read, ROUTE_CONFIG, "Read the CRL and OCSP configuration.",
     .records = &pki_crl_config},
    {"config/crl", OP_UPDATE, record_route_write, 0, "Configure CRLs and OCSP.", pki_crl_fields,
     .records = &pki_crl_config},
    {"config/auto-tidy", OP_READ, record_route_read, ROUTE_CONFIG, "Read the configuration of automatic tidying.",
     .records = &pki_auto_tidy_config},
    {"config/auto-tidy", OP_UPDATE, record_route_write, 0, "Configure automatic tidying.", pki_auto_tidy_fields,
     .records = &pki_auto_tidy_config},
    {"config/issuers", OP_READ, pki_config_issuers_read, ROUTE_CONFIG, "Read which issuer is the default.", NULL, NULL},
    {"config/issuers", OP_UPDATE, pki_config_issuers_write, 0, "Set the default issuer.", pki_default_fields, NULL,
     .loss = "If the default changes, clients that do not trust that CA reject new certificates."},
    {"config/keys", OP_READ, pki_config_keys_read, ROUTE_CONFIG, "Read which key is the default.", NULL, NULL},
    {"config/keys", OP_UPDATE, pki_config_keys_write, 0, "Set the default key.", pki_default_fields, NULL},
    {0},
};

#define UNSUPPORTED_MANAGED_KEYS PARAMETERS("managed_key_name", "managed_key_id"), "use external_key_ref with kms", NULL

static const struct unsupported unsupported[] = {
    {"keys/generate/internal", PARAMETERS("external_key_ref"), "use keys/generate/kms", NULL},
    {"keys/generate/exported", PARAMETERS("external_key_ref"), "use keys/generate/kms", NULL},
    {"*generate/*", UNSUPPORTED_MANAGED_KEYS},
    {"root/rotate/*", UNSUPPORTED_MANAGED_KEYS},
    {"intermediate/cross-sign", UNSUPPORTED_MANAGED_KEYS},
    {"roles/:name", PARAMETERS("serial_number_source"), "restrict them with allowed_serial_numbers", "json-csr"},
    {"issuer/:issuer_ref", PARAMETERS("enable_time_checks"), "an expired issuer is reported in a warning", NULL},
    {"*sign-self-issued", PARAMETERS("require_matching_certificate_algorithms"), "the algorithms are not compared",
     NULL},
    {0},
};

static const struct revocation_list revocation_list = {crl_is_in_use, crl_save, crl_restore};

const struct engine pki_engine = {
    .type = "pki",
    .kind = ENGINE_SECRET,
    .description = "X.509 certificates",
    .routes = routes,
    .revoke = pki_lease_revoke,
    .clean_up = pki_lease_clean_up,
    .outlasts = OUTLASTS_OPEN_SESSION | OUTLASTS_STALE_LIST,
    .run_timer = tidy_run_timer,
    .no_leases_by_renew = true,
    .tidy = acme_tidy_nonces,
    .credential_names = PARAMETERS("serial_number"),
    .credential_store = &pki_credential_store,
    .expiring = &pki_expiring,
    .revocation_list = &revocation_list,
    .forget = ocsp_forget_responses,
    .import = &pki_importer,
    .unsupported = unsupported,
};
