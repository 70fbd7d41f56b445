/* SPDX-License-Identifier: Apache-2.0 */
#include "core/pipeline/unsupported.h"

#include <string.h>

#include "base/glob.h"
#include "base/json.h"
#include "core/engine/mount.h"
#include "core/engine/field.h"
#include "core/engine/request.h"

/* NULL if it was not given, or if the route has such a field and so implements it. */
static const json_t *value_of(const struct request *req, const char *name)
{
    const char *dot = strchr(name, '.');
    if (dot != NULL)
        return json_object_get(json_object_getn(req->fields, name, (size_t)(dot - name)), dot + 1);
    return field_given(req, name) ? NULL : json_object_get(req->data, name);
}

/* Terraform and the Go clients send every field, set or not. */
static bool is_default(const json_t *value, const char *accepted)
{
    json_t *flag = field_to_bool(value);
    bool is_off = json_is_false(flag) || (json_is_real(value) && json_real_value(value) == 0);
    json_decref(flag);
    if (json_is_array(value))
        return json_array_size(value) == 0;
    return is_off || (accepted != NULL && json_is_string(value) && strcmp(json_string_value(value), accepted) == 0);
}

int unsupported_refuse(struct request *req)
{
    if (json_object_size(req->data) == 0 || req->mount == NULL || req->mount->engine == NULL)
        return OK;
    for (const struct unsupported *row = req->mount->engine->unsupported; row != NULL && row->route != NULL; row++)
        for (const char *const *name = row->names; *name != NULL; name++) {
            const json_t *value = value_of(req, *name);
            if (value != NULL && !is_default(value, row->accepted) && glob_fits(row->route, req->route->path))
                return fail(req, ERR_INVALID, "%s is not supported: %s", *name, row->advice);
        }
    return OK;
}
