/* SPDX-License-Identifier: Apache-2.0 */
/* conditional.h — If-Modified-Since and Last-Modified (RFC 9110, 13.1.3), on mounts that are tuned to pass them. */
#ifndef COFFER_CORE_CONDITIONAL_H
#define COFFER_CORE_CONDITIONAL_H

#include "core/engine/request.h"

bool conditional_is_enabled(const struct request *req);
/* Replaces the reply with 304 if the client's copy is newer than modified_s, a time of request_clock_s(). */
void conditional_reply(struct request *req, int64_t modified_s);

#endif
