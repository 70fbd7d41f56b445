/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gnutls.h — TLS settings for a libldap that is built with GnuTLS, as in Debian 12 and Ubuntu.
 *
 * That libldap ignores LDAP_OPT_X_TLS_PROTOCOL_MAX. It leaks memory with each LDAP_OPT_X_TLS_CIPHER_SUITE, and leaks
 * the client's certificate and key for each connection. So a callback makes these settings on the TLS session.
 */
#ifndef COFFER_AUTH_LDAP_GNUTLS_H
#define COFFER_AUTH_LDAP_GNUTLS_H

#include <ldap.h>

#include "base/err.h"

int ldap_gnutls_load(struct err *err) MUST_CHECK;

/*
 * The value for LDAP_OPT_X_TLS_CONNECT_CB; LDAP_OPT_X_TLS_CONNECT_ARG is the mount's configuration. libldap ignores
 * the result, so the caller must check the negotiated version.
 */
int ldap_gnutls_configure(LDAP *ldap, void *session, void *context, void *config);

#endif
