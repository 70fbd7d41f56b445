/* SPDX-License-Identifier: Apache-2.0 */
/* host.c — sys/host-info. */
#include "base/clock.h"
#include "base/text.h"
#include "core/engine/request.h"
#include "sys/handlers.h"
#include "telemetry/host_info.h"

int sys_host_info(struct request *req)
{
    static const struct {
        const char *name;
        json_t *(*read)(void);
    } parts[] = {{"cpu", host_cpus},
                 {"cpu_times", host_cpu_times},
                 {"disk", host_disks},
                 {"host", host_machine},
                 {"memory", host_memory}};
    json_t *data = json_pack("{s:o}", "timestamp", text_time(clock_wall_ns()));
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        json_t *part = parts[i].read();
        if (part != NULL)
            json_object_set_new(data, parts[i].name, part);
        else
            reply_warn(req, "%s: cannot be read on this host", parts[i].name);
    }
    reply_data(req, data);
    return OK;
}
