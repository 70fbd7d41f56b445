/* SPDX-License-Identifier: Apache-2.0 */
/*
 * recovered.h — the file raft/recovered: this node was recovered with peers.json, and what must follow from that may
 * not have been done yet. It outlives restarts, which peers.json does not.
 */
#ifndef COFFER_RAFT_RECOVERED_H
#define COFFER_RAFT_RECOVERED_H

#include <stdint.h>

#include "base/err.h"

/* dir: the data directory. last_index: where this node's log ended. Durable when it returns. */
int recovered_write(const char *dir, uint64_t last_index, struct err *err) MUST_CHECK;
/* ERR_NOTFOUND if there is no such file. One that makes no sense gives UINT64_MAX. */
int recovered_read(const char *dir, uint64_t *ret_last_index, struct err *err) MUST_CHECK;
void recovered_remove(const char *dir);

#endif
