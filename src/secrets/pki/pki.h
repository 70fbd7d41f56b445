/* SPDX-License-Identifier: Apache-2.0 */
/* pki.h — a certificate authority: certificates for whoever a role allows them, and the lists of revoked ones. */
#ifndef COFFER_SECRETS_PKI_H
#define COFFER_SECRETS_PKI_H

#include "core/engine/engine.h"

extern const struct engine pki_engine;

#endif
