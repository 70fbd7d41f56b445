/* SPDX-License-Identifier: Apache-2.0 */
/* tls_version.h — the TLS versions that a configuration allows, as minor numbers: 2 is TLS 1.2. */
#ifndef COFFER_AUTH_LDAP_TLS_VERSION_H
#define COFFER_AUTH_LDAP_TLS_VERSION_H

#include <jansson.h>
#include <stdbool.h>

#define TLS_NEWEST 3

/*
 * A flag in the stored configuration, set once a client has written tls_max_version. The default, tls12, is stored in
 * every configuration, and enforcing it would break those that rely on TLS 1.3.
 */
#define TLS_MAX_IS_SET "tls_max_version_is_set"

int tls_version_max(const json_t *config);
/* `negotiated` is the version as libldap names it ("TLS1.2" or "TLSv1.2"), or NULL. */
bool tls_version_is_allowed(const json_t *config, const char *negotiated);

#endif
