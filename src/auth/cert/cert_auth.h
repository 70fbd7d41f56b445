/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cert_auth.h — who shows a certificate when his TLS connection begins, and has the key of it, logs in.
 * https://developer.hashicorp.com/vault/api-docs/auth/cert
 */
#ifndef COFFER_AUTH_CERT_CERT_AUTH_H
#define COFFER_AUTH_CERT_CERT_AUTH_H

#include "core/engine/engine.h"

extern const struct engine cert_engine;

#endif
