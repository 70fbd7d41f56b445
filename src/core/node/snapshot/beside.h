/* SPDX-License-Identifier: Apache-2.0 */
/*
 * beside.h — another state, which is put together beside the present one and then takes its place, as a restored
 * snapshot does: with one entry of the log.
 *
 * What makes it is ordinary code of engines and of the core: beside_request() is a request like any other, but what it
 * reads and writes is the new state. Both states have one keyring, so that nodes stay unsealed. Nothing of it outlives
 * the process but what the log has.
 *
 * Threads: one at a time, which may wait.
 */
#ifndef COFFER_CORE_BESIDE_H
#define COFFER_CORE_BESIDE_H

#include <stdint.h>

#include "base/err.h"

struct core;
struct request;
struct beside;

/*
 * Begins with what belongs to the cluster and not to its users: keys, certificates, settings of its nodes. ERR_BUSY
 * while another one is being made, or a snapshot is being restored; ERR_NOSPACE; ERR_IO.
 */
int beside_begin(struct core *core, struct beside **ret_beside, struct err *err) MUST_CHECK;
/* NULL is fine. */
void beside_free(struct beside *beside);
/* Lasts as long; its transaction until beside_commit(). */
struct request *beside_request(struct beside *beside);
/* Puts what was written by now into the state. The request's memory begins anew, and so does its transaction. */
int beside_commit(struct beside *beside, struct err *err) MUST_CHECK;
/*
 * Has it take the place of the present state. ERR_UNAVAILABLE when the leadership was lost in the last step: then
 * nobody knows whether it has.
 */
int beside_swap(struct beside *beside, uint64_t epoch, struct err *err) MUST_CHECK;

/* At the start of a node: removes what one has left that ended meanwhile. */
int beside_remove_left(const char *data_dir, struct err *err) MUST_CHECK;

#endif
