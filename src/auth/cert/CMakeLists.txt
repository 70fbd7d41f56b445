# SPDX-License-Identifier: Apache-2.0
coffer_layer(coffer_auth_cert SOURCES cert_auth.c client.c crl.c crl_filter.c crl_record.c entry.c expiring.c crl_url.c login.c names.c ocsp.c
    cert_import.c
    LINK coffer_import coffer_auth_fetch coffer_core PkgConfig::OPENSSL)
