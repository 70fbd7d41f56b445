/* SPDX-License-Identifier: Apache-2.0 */
/*
 * closing.h — the two halves of core_close(), for a caller that limits how long the first one may take.
 */
#ifndef COFFER_CORE_CLOSING_H
#define COFFER_CORE_CLOSING_H

struct core;

/* Waits up to drain_ms for requests, then for all threads that call other services. Blocks while such a call hangs. */
void core_end_work(struct core *core, int drain_ms);
/* Call after core_end_work(). Closes the log and the state, and frees the core. Waits only for the disk. */
void core_close_files(struct core *core);

#endif
