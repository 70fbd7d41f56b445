/* SPDX-License-Identifier: Apache-2.0 */
/*
 * aws_auth.h — whoever has a role or a user in AWS logs in by it, with no secret of ours.
 * https://developer.hashicorp.com/vault/api-docs/auth/aws
 */
#ifndef COFFER_AUTH_AWS_AWS_AUTH_H
#define COFFER_AUTH_AWS_AWS_AUTH_H

#include "core/engine/engine.h"

extern const struct engine aws_auth_engine;

#endif
