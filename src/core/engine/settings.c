/* SPDX-License-Identifier: Apache-2.0 */
#include "core/engine/settings.h"

#include "core/engine/request.h"

void settings_keep(struct request *req, const json_t *stored)
{
    for (const struct field *field = req->route->fields; field->name != NULL; field++) {
        json_t *value = json_object_get(stored, field->name);
        if (value != NULL && !json_is_null(value) && !field_given(req, field->name))
            json_object_set(req->fields, field->name, value);
    }
}

int settings_keep_record(struct request *req, const char *path)
{
    json_t *stored;
    int rc = mount_get(req, path, &stored);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    settings_keep(req, stored);
    json_decref(stored);
    return OK;
}
