/* SPDX-License-Identifier: Apache-2.0 */
/*
 * visibility.h — for engines that record who did something. A caller may learn only the names of its own namespace and
 * of those below it, so a tenant does not learn who administers it.
 */
#ifndef COFFER_CORE_ENGINE_VISIBILITY_H
#define COFFER_CORE_ENGINE_VISIBILITY_H

#include "core/engine/engine.h"

/* The ID of the namespace of the caller's token, to store with its name. The request must have a token. */
const char *request_token_namespace_id(const struct request *req);
/* Whether the caller may learn a name that was stored with this ID. */
bool request_sees_namespace(struct request *req, const char *id);

#endif
