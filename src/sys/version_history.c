/* SPDX-License-Identifier: Apache-2.0 */
#include "base/json.h"
#include "base/text.h"
#include "core/engine/request.h"
#include "core/node/state/version.h"
#include "sys/handlers.h"

#define SECOND_NS 1000000000

/* Vault calls the date that of the build, OpenBao that of the commit. */
static json_t *describe(const json_t *entry, const json_t *previous)
{
    const char *date = json_str(entry, "date", "");
    json_t *installed = text_time(json_int(entry, "installed", 0) / SECOND_NS * SECOND_NS);
    return json_pack("{s:o, s:s?, s:s, s:s}", "timestamp_installed", installed, "previous_version",
                     json_str(previous, "version", NULL), "build_date", date, "commit_date", date);
}

int sys_version_history(struct request *req)
{
    json_t *history, *entry, *previous = NULL, *keys = json_array(), *info = json_object();
    size_t i;
    request_own(req, keys);
    request_own(req, info);
    int rc = version_history(req, &history);
    if (rc != OK)
        return rc;
    json_array_foreach(history, i, entry)
    {
        json_array_append(keys, json_object_get(entry, "version"));
        json_object_set_new(info, json_str(entry, "version", ""), describe(entry, previous));
        previous = entry;
    }
    json_decref(history);
    reply_data(req, json_pack("{s:O, s:O}", "keys", keys, "key_info", info));
    return OK;
}
