/* SPDX-License-Identifier: Apache-2.0 */
/* seal_reload.h — new seal stanzas without a restart, which a node whose seal is lost would not survive unsealed. */
#ifndef COFFER_CORE_SEAL_RELOAD_H
#define COFFER_CORE_SEAL_RELOAD_H

#include "core/context/core.h"

/*
 * Takes a copy of fresh->seals; of the other options only those about seals are read. After an error nothing has
 * changed. Call it on the thread that closes the core. May wait for a seal.
 */
int seal_reload(struct core *core, const struct core_options *fresh, struct err *err) MUST_CHECK;

#endif
