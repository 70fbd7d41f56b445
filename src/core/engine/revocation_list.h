/* SPDX-License-Identifier: Apache-2.0 */
/*
 * revocation_list.h — a list of revoked certificates that a mount serves, such as a CRL. Verifiers know its path, and
 * accept what it lacks. So a move must not take it from them, and a snapshot restore must not take entries off it.
 */
#ifndef COFFER_CORE_ENGINE_REVOCATION_LIST_H
#define COFFER_CORE_ENGINE_REVOCATION_LIST_H

#include "core/engine/engine.h"

/* Each callback runs in an internal request of its own, and must not wait for anything. */
struct revocation_list {
    /* Before a move: whether unexpired certificates may depend on the list's present path. */
    int (*is_in_use)(struct request *req, bool *ret_is_in_use);
    /* Before a restore, on the state that is being replaced: adds a member to `entries` for all that must survive. */
    int (*save)(struct request *req, json_t *entries);
    /* After a restore: puts one saved member back, if the snapshot has the mount. The call may be repeated. */
    int (*restore)(struct request *req, const char *name, const json_t *entry);
};

#endif
