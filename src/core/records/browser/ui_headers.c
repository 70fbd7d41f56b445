/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/browser/ui_headers.h"

#include "core/context/core_private.h"
#include "storage/txn/txn.h"

json_t *ui_headers(struct core *core)
{
    struct txn *txn;
    json_t *headers = NULL;
    if (txn_begin(core->store, core->barrier, &txn, NULL) != OK)
        return NULL;
    if (txn_get(txn, UI_HEADERS_PATH, &headers) != OK)
        headers = NULL;
    txn_free(txn);
    return headers;
}
