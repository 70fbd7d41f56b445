/* SPDX-License-Identifier: Apache-2.0 */
/*
 * revocations.h — carries the mounts' lists of revoked certificates over a restore: see core/engine/revocation_list.h.
 *
 * They wait in the memory of the node that restores, because the restored keyring may lack the key that would encrypt
 * them. That node writes them before it serves again.
 */
#ifndef COFFER_CORE_SNAPSHOT_REVOCATIONS_H
#define COFFER_CORE_SNAPSHOT_REVOCATIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

struct core;

/*
 * Saves the lists. Call it between core_pause() and the swap of the states. A mount that cannot be read is logged and
 * left out, because the restore may be meant to repair it.
 */
void revocations_save(struct core *core);
/* Writes the saved lists back when the node becomes active. After an error, the next activation tries again. */
int revocations_restore(struct core *core, uint64_t epoch, struct err *err) MUST_CHECK;
/* Whether any revocations are saved, and not yet restored. */
bool revocations_are_waiting(struct core *core);

#endif
