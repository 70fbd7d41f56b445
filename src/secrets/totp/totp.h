/* SPDX-License-Identifier: Apache-2.0 */
/*
 * totp.h — passwords by the clock: what an authenticator app shows, made here, or checked.
 */
#ifndef COFFER_SECRETS_TOTP_TOTP_H
#define COFFER_SECRETS_TOTP_TOTP_H

#include "core/engine/engine.h"

extern const struct engine totp_engine;

#endif
