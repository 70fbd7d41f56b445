/* SPDX-License-Identifier: Apache-2.0 */
/*
 * github.h — people of an organisation on GitHub log in with a personal access token.
 * https://developer.hashicorp.com/vault/api-docs/auth/github
 */
#ifndef COFFER_AUTH_GITHUB_GITHUB_H
#define COFFER_AUTH_GITHUB_GITHUB_H

#include "core/engine/engine.h"

extern const struct engine github_engine;

#endif
