/* SPDX-License-Identifier: Apache-2.0 */
/*
 * room.h — what a handler may write at a storage quota, or on a nearly full disk.
 *
 * Writes that add data are refused there, except those of OP_DELETE and ROUTE_FREES.
 */
#ifndef COFFER_CORE_ENGINE_ROOM_H
#define COFFER_CORE_ENGINE_ROOM_H

#include "core/engine/engine.h"

/* ROUTE_FREES for one request of a route that does other things too. It must add little, and only once. */
void request_takes_access_away(struct request *req);
bool request_is_freeing(const struct request *req);

/* This read stores only what it can compute again. No quota refuses that, and on a nearly full disk it is dropped. */
void request_only_caches(struct request *req);

/* ERR_TOO_LARGE, naming the limit, if so many bytes do not fit into one commit: to refuse before they are copied. */
int request_check_write_size(struct request *req, size_t bytes) MUST_CHECK;

#endif
