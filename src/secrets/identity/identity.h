/* SPDX-License-Identifier: Apache-2.0 */
/*
 * identity.h — the engine at identity/: entities, their aliases, and groups, for whoever manages them. What they mean
 * for a token is core/records/identity's.
 */
#ifndef COFFER_SECRETS_IDENTITY_IDENTITY_H
#define COFFER_SECRETS_IDENTITY_IDENTITY_H

#include "core/engine/engine.h"

extern const struct engine identity_engine;

#endif
