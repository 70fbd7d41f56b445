/* SPDX-License-Identifier: Apache-2.0 */
/* transit.h — encryption, signatures and HMACs as a service, with keys that never leave unless they are meant to. */
#ifndef COFFER_SECRETS_TRANSIT_H
#define COFFER_SECRETS_TRANSIT_H

#include "core/engine/engine.h"

extern const struct engine transit_engine;

#endif
