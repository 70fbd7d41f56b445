/* SPDX-License-Identifier: Apache-2.0 */
/*
 * state.c — what this node is working on, how it is configured, and whether other clusters have a copy.
 */
#include "core/context/core.h"
#include "core/pipeline/in_flight.h"
#include "core/engine/request.h"
#include "sys/handlers.h"

int sys_in_flight(struct request *req)
{
    reply_data(req, in_flight_describe(req->core));
    return OK;
}

int sys_config_sanitized(struct request *req)
{
    const json_t *config = core_options(req->core)->sanitized_config;
    reply_data(req, config != NULL ? json_deep_copy(config) : json_object());
    return OK;
}

const struct field sys_config_reload_fields[] = {
    {"subsystem", FIELD_STRING, "The subsystem to reload."},
    {0},
};

/* A path that clients know. Vault reads its licence again here; SIGHUP is what reads a configuration again. */
int sys_config_reload(struct request *req)
{
    return fail(req, ERR_NOTFOUND, "1 error occurred:\n\t* unsupported path\n\n");
}
