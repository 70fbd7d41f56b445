/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/namespace/realm_usage.h"

#include <stdio.h>

#include "base/json.h"
#include "core/engine/request.h"
#include "core/records/namespace/realm_private.h"
#include "storage/txn/path.h"
#include "storage/txn/txn.h"

struct realm_usage realm_usage_of(struct txn *txn, const char *namespace_id)
{
    char path[sizeof REALM_RECORDS + REALM_ID_SIZE];
    json_t *record;
    snprintf(path, sizeof path, REALM_RECORDS "%.*s", REALM_ID_SIZE, namespace_id);
    if (txn_get_shared(txn, path, &record) != OK)
        return (struct realm_usage){0};
    struct realm_usage usage = {.bytes = json_int(record, "bytes", 0), .leases = json_int(record, "leases", 0)};
    json_decref(record);
    return usage;
}
