# SPDX-License-Identifier: Apache-2.0
coffer_layer(coffer_auth_ldap SOURCES config.c directory.c gnutls.c groups.c ldap_auth.c login.c map.c person.c rotate.c spelling.c tls_version.c token_groups.c
    ldap_import.c LINK coffer_import coffer_core)
target_include_directories(coffer_auth_ldap SYSTEM PRIVATE ${LDAP_INCLUDE})
