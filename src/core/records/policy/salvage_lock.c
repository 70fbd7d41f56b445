/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/policy/salvage_lock.h"

#include "core/engine/request.h"
#include "core/records/token/token.h"
#include "storage/salvage/losses.h"

int salvage_lock_check(struct request *req)
{
    if (req->token != NULL && req->token->is_root && req->token->namespace->path[0] == '\0')
        return OK;
    int rc = txn_has_losses(req->txn);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    return fail(req, ERR_UNAVAILABLE,
                "the data was salvaged and is incomplete: only root tokens are served until an operator has reviewed "
                "sys/storage/raft/salvage");
}
