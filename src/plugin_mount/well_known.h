/* SPDX-License-Identifier: Apache-2.0 */
/* well_known.h — where to get the types that Vault or OpenBao has built in, and Coffer has not. */
#ifndef COFFER_PLUGIN_MOUNT_WELL_KNOWN_H
#define COFFER_PLUGIN_MOUNT_WELL_KNOWN_H

#include "core/engine/engine.h"

/* The repository of its plugin; NULL for any other type. */
const char *well_known_source(enum engine_kind kind, const char *type);

#endif
