# SPDX-License-Identifier: Apache-2.0
coffer_layer(coffer_secrets_pki SOURCES pki.c answer.c ca.c certificate.c certificates.c client_logins.c config.c crl.c crl_given.c domain.c extensions.c
    fetch.c fields.c general_names.c idn.c import.c issue.c issuer.c issuers.c key.c keys.c chain_check.c name_constraints.c names.c ocsp.c ocsp_external.c order.c rebind.c revoke.c
    acme/acme.c acme/acme_account.c acme/acme_archive.c acme/acme_certificate.c acme/acme_challenge.c acme/acme_check.c
    acme/acme_clear.c acme/acme_credentials.c acme/acme_dns.c acme/acme_import.c acme/acme_lifetime.c acme/acme_order.c acme/acme_place.c acme/acme_request.c role.c role_check.c tidy.c tidy_when.c urls.c validity.c policies.c
    certificate_peek.c certificate_summary.c public_key_peek.c issuer_deadline.c credentials.c crl_entries.c crl_move.c crl_restore.c expiring.c lease.c signer.c unlisted.c pki_import.c
    LINK coffer_import coffer_secrets_item coffer_core PkgConfig::OPENSSL PkgConfig::CARES)
target_include_directories(coffer_secrets_pki SYSTEM PRIVATE ${IDN2_INCLUDE})
