/* SPDX-License-Identifier: Apache-2.0 */
/*
 * metrics.c — sys/metrics: what this node counts, for Prometheus and for people.
 */
#include <string.h>

#include "base/json.h"
#include "core/context/core.h"
#include "core/engine/request.h"
#include "sys/handlers.h"
#include "telemetry/metrics_format.h"
#include "telemetry/metrics_gather.h"

/* These refusals are not JSON; clients know them so. */
static int refuse(struct request *req, const char *text)
{
    reply_copy(req, 400, "text/plain", text);
    return OK;
}

const struct field sys_metrics_fields[] = {
    {"format", FIELD_STRING, "prometheus for the Prometheus text format. Default: JSON."},
    {0},
};

/* Prometheus says what it reads; version 0.0.4 is its own text, as what asks for no more than text may not mean. */
static bool accepts_text(const struct request *req)
{
    static const char *const types[] = {"application/openmetrics-text", "prometheus/telemetry", "version=0.0.4"};
    json_t *values = req->header_values != NULL ? req->header_values(req, "accept") : NULL, *value;
    bool accepts = false;
    size_t i;
    json_array_foreach(values, i, value)
    {
        for (size_t k = 0; k < sizeof types / sizeof types[0]; k++)
            accepts = accepts || strstr(json_string_value(value), types[k]) != NULL;
    }
    json_decref(values);
    return accepts;
}

int sys_metrics(struct request *req)
{
    const char *format = json_str(request_data(req), "format", "");
    bool as_text = strcmp(format, "prometheus") == 0 || (format[0] == '\0' && accepts_text(req));
    if (format[0] != '\0' && !as_text)
        return refuse(req, arena_printf(&req->arena, "metric response format \"%s\" unknown", format));
    if (as_text && core_options(req->core)->prometheus_disable)
        return refuse(req, "prometheus is not enabled");
    json_t *list = metrics_gather(req->core);
    if (as_text) {
        reply_text(req, METRICS_TEXT_TYPE, metrics_format_text(list));
    } else {
        reply_data(req, metrics_format_json(list));
        req->is_plain = true;
    }
    json_decref(list);
    return OK;
}
