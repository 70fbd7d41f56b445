/* SPDX-License-Identifier: Apache-2.0 */
/*
 * jwt_auth.h — who brings a token that somebody else has signed (a CI server, Kubernetes, an identity provider) logs
 * in. https://developer.hashicorp.com/vault/api-docs/auth/jwt
 */
#ifndef COFFER_AUTH_JWT_JWT_AUTH_H
#define COFFER_AUTH_JWT_JWT_AUTH_H

#include "core/engine/engine.h"

extern const struct engine jwt_engine, oidc_engine;

#endif
