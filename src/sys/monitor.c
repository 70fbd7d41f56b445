/* SPDX-License-Identifier: Apache-2.0 */
/*
 * monitor.c — sys/monitor: this node's log as it is written, until the client has seen enough.
 */
#include <strings.h>

#include "core/engine/request.h"
#include "core/node/health/log_stream.h"
#include "sys/handlers.h"

const struct field sys_monitor_fields[] = {
    {"log_level", FIELD_STRING, "The lowest level to return. Default: info."},
    {"log_format", FIELD_STRING, "The format of the log: standard or json. Default: standard."},
    {0},
};

int sys_monitor(struct request *req)
{
    const char *format = field_str(req, "log_format", "standard");
    struct file_range log = {.size = FILE_SIZE_PIPE};
    enum log_level level;
    bool as_json = strcasecmp(format, "json") == 0;
    if (log_parse_level(field_str(req, "log_level", ""), &level) != OK)
        return fail(req, ERR_INVALID, "unknown log level");
    if (!as_json && strcasecmp(format, "standard") != 0)
        return fail(req, ERR_INVALID, "unknown log format");
    int rc = log_stream_open(req, level, as_json, &log.fd);
    if (rc == OK)
        reply_file(req, &log, "text/plain; charset=utf-8");
    return rc;
}
