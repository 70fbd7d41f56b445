/* SPDX-License-Identifier: Apache-2.0 */
/*
 * seal_peers.h — which copies of the unseal key the other members are configured for.
 *
 * Every node with auto-unseal reports that once a second. The active node drops a copy only if no member needs it, so
 * that a node with an outdated configuration removes no seal by winning an election. Sets are those of seal_copies.h,
 * and `config` is seal_config()'s.
 *
 * Threads: any.
 */
#ifndef COFFER_CORE_SEAL_PEERS_H
#define COFFER_CORE_SEAL_PEERS_H

#include <jansson.h>
#include <stdbool.h>

#include "base/err.h"

struct core;

void seal_peers_report(struct core *core, const json_t *config, unsigned configured);

/* ERR_INVALID, naming the member, if one needs any of these copies; with needs_all, also if one has not reported. */
int seal_peers_check_drop(struct core *core, const json_t *config, unsigned dropped, bool needs_all,
                          struct err *err) MUST_CHECK;
/* Whether the last check with needs_all failed, and would pass now. */
bool seal_peers_agree_now(struct core *core, const json_t *config);

#endif
