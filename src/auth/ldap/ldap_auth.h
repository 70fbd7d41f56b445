/* SPDX-License-Identifier: Apache-2.0 */
/* ldap_auth.h — logins by the password that somebody has in a directory: OpenLDAP, Active Directory. */
#ifndef COFFER_AUTH_LDAP_LDAP_AUTH_H
#define COFFER_AUTH_LDAP_LDAP_AUTH_H

#include "core/engine/engine.h"

extern const struct engine ldap_engine;

#endif
