/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/token/index_progress.h"

#include "base/failpoint.h"
#include "base/format.h"
#include "base/json.h"
#include "core/engine/credential_index.h"
#include "core/records/namespace/namespace.h"
#include "core/records/namespace/realm.h"
#include "storage/salvage/losses.h"
#include "storage/txn/txn.h"

#define ROUND_PATH "/core/credential-index-round"

static const char *progress_path(struct request *req)
{
    return arena_join(&req->arena, namespace_common_of(req, namespace_suffix(req)), INDEX_PROGRESS, NULL);
}

/* Sets *ret_value to NULL if there is no record. A damaged record counts as none, so that searches still work. */
static int read_record(struct request *req, const char *path, json_t **ret_value)
{
    *ret_value = NULL;
    int rc = txn_get_shared(req->txn, path, ret_value);
    request_own(req, *ret_value);
    return rc == ERR_NOTFOUND || rc == ERR_CORRUPT ? OK : rc;
}

int index_progress_read(struct request *req, json_t **ret_progress)
{
    json_t *round, *stored;
    int rc = read_record(req, ROUND_PATH, &round);
    if (rc != OK || (rc = read_record(req, progress_path(req), &stored)) != OK)
        return rc;
    bool is_current = stored != NULL && json_int(stored, "round", 0) == json_integer_value(round);
    *ret_progress = is_current ? json_copy(stored) : json_pack("{s:I}", "round", json_integer_value(round));
    return OK;
}

int index_progress_write(struct request *req, const json_t *progress)
{
    return txn_put(req->txn, progress_path(req), progress);
}

int index_is_complete(struct request *req, bool *ret_is_complete)
{
    json_t *progress;
    int rc = index_progress_read(req, &progress);
    if (rc != OK)
        return rc;
    *ret_is_complete = json_flag(progress, "complete", false) && txn_has_losses(req->txn) == ERR_NOTFOUND &&
                       !failpoint("index.ignore");
    json_decref(progress);
    return OK;
}

int index_progress_skip(struct request *req)
{
    if (request_format(req) < FORMAT_2_7)
        return OK;
    return txn_put_new(req->txn, progress_path(req), json_pack("{s:i, s:b}", "round", 0, "complete", true));
}

int index_progress_restart(struct request *req)
{
    return txn_put_new(req->txn, ROUND_PATH, json_integer(request_time_ns(req)));
}
