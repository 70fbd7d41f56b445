/* SPDX-License-Identifier: Apache-2.0 */
/*
 * audit.c — sys/audit, sys/audit-hash.
 */
#include <string.h>

#include "core/context/core.h"
#include "core/engine/field.h"
#include "core/records/audit/audit.h"
#include "core/engine/request.h"
#include "sys/handlers.h"

const struct field sys_audit_fields[] = {
    {"type", FIELD_STRING, "The type of the device: file, socket or syslog.", .choices = "file socket syslog"},
    {"description", FIELD_STRING, "A human-readable description."},
    {"options", FIELD_KV, "The device's settings, such as file_path and log_raw."},
    {"local", FIELD_BOOL, "Stored and returned, but has no effect.", .flags = FIELD_OBSOLETE},
    {0},
};

const struct field sys_audit_hash_fields[] = {
    {"input", FIELD_STRING, "The string to hash."},
    {0},
};

static const char *device_path(struct request *req)
{
    return arena_join(&req->arena, capture(req, "path"), "/", NULL);
}

int sys_audit_list(struct request *req)
{
    json_t *devices;
    int rc = audit_describe(req, &devices);
    if (rc == OK)
        reply_data(req, devices);
    return rc;
}

int sys_audit_write(struct request *req)
{
    if (core_options(req->core)->deny_audit_creation)
        return fail(req, ERR_INVALID,
                    "cannot enable audit device via API: unsafe_allow_api_audit_creation is false. Add an audit block "
                    "to the configuration");
    json_t *params = json_copy(request_data(req));
    request_own(req, params);
    json_object_set_new(params, "options", field_to_map(json_object_get(params, "options")));
    return audit_enable(req, device_path(req), params);
}

int sys_audit_delete(struct request *req)
{
    return audit_disable(req, device_path(req));
}

int sys_audit_hash(struct request *req)
{
    const char *hash;
    if (field_str(req, "input", "")[0] == '\0')
        return fail(req, ERR_INVALID, "the \"input\" parameter is empty");
    int rc = audit_hash(req, device_path(req), field_str(req, "input", ""), &hash);
    if (rc == OK)
        reply_data(req, json_pack("{s:s}", "hash", hash));
    return rc;
}
