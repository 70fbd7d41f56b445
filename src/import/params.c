/* SPDX-License-Identifier: Apache-2.0 */
#include "import/params.h"

#include <string.h>

#include "base/duration.h"
#include "base/json.h"
#include "base/text.h"
#include "core/engine/field.h"
#include "core/engine/request.h"
#include "core/engine/internal.h"
#include "core/engine/router.h"
#include "core/engine/warning_header.h"
#include "import/import.h"
#include "import/import_private.h"

/* ---- Parameters ---- */

static json_t *duration_text(const json_t *value)
{
    char text[40];
    if (!json_is_integer(value))
        return json_incref((json_t *)value);
    duration_format_go(json_integer_value(value), text, sizeof text);
    return json_string(text);
}

/* Converts {"IP", "Mask"}, with the mask in base64, to CIDR notation. Other values are left for the route to check. */
static json_t *network_text(json_t *network)
{
    struct buf mask = BUF_INIT;
    int bits = 0;
    bool is_one = text_bytes(json_str(network, "Mask", ""), &mask) && mask.len > 0;
    for (size_t i = 0; is_one && i < mask.len; i++)
        bits += __builtin_popcount(mask.data[i]);
    buf_close(&mask);
    return is_one ? json_sprintf("%s/%d", json_str(network, "IP", ""), bits) : json_incref(network);
}

static json_t *network_texts(const json_t *networks)
{
    json_t *texts = json_array();
    for (size_t i = 0; i < json_array_size(networks); i++)
        json_array_append_new(texts, network_text(json_array_get(networks, i)));
    return texts;
}

/* Returns a new reference, or NULL if the member is unset. */
static json_t *param_of(const json_t *record, const char *name, enum import_form form)
{
    json_t *value = json_object_get(record, name);
    if (form != IMPORT_AS_IS && form != IMPORT_SECONDS_OR_ZERO && !import_is_set(value))
        return NULL;
    if (form == IMPORT_SECONDS || form == IMPORT_SECONDS_OR_ZERO)
        return json_integer(import_seconds(record, name));
    if (form == IMPORT_DURATION_TEXT)
        return duration_text(value);
    return form == IMPORT_NETWORKS && json_is_array(value) ? network_texts(value) : json_incref(value);
}

static void convert_params(json_t *record, const struct import_param *params)
{
    for (; params != NULL && params->there != NULL; params++) {
        json_t *value = json_object_get(record, params->there);
        if (params->form == IMPORT_DROP_DEFAULT) {
            if (strcmp(json_str(record, params->there, ""), params->here) == 0)
                json_object_del(record, params->there);
            continue;
        }
        json_t *param = value != NULL && params->here != NULL ? param_of(record, params->there, params->form) : NULL;
        json_object_del(record, params->there);
        if (param != NULL)
            json_object_set_new(record, params->here, param);
    }
}

static const struct import_param token_params[] = {
    {"token_ttl", "token_ttl", IMPORT_SECONDS},
    {"token_max_ttl", "token_max_ttl", IMPORT_SECONDS},
    {"token_explicit_max_ttl", "token_explicit_max_ttl", IMPORT_SECONDS},
    {"token_period", "token_period", IMPORT_SECONDS},
    {"token_num_uses", "token_num_uses", IMPORT_IF_SET},
    {"token_policies", "token_policies", IMPORT_IF_SET},
    {"token_bound_cidrs", "token_bound_cidrs", IMPORT_IF_SET},
    {"token_no_default_policy", "token_no_default_policy", IMPORT_IF_SET},
    {"token_strictly_bind_ip", "token_strictly_bind_ip", IMPORT_IF_SET},
    {0},
};

void import_params(json_t *record, const struct import_param *params)
{
    static const char *const types[] = {NULL, "service", "batch", "default-service", "default-batch"};
    json_int_t type = json_integer_value(json_object_get(record, "token_type"));
    convert_params(record, params);
    convert_params(record, token_params);
    if (json_string_length(json_object_get(record, "token_type")) > 0) /* as old versions stored it */
        return;
    json_object_del(record, "token_type");
    if (type > 0 && type < (json_int_t)(sizeof types / sizeof types[0]))
        json_object_set_new(record, "token_type", json_string(types[type]));
}

json_t *import_own_policies(const json_t *token)
{
    json_t *own = json_array(), *policy;
    size_t i;
    json_array_foreach(json_list_at(token, "policies"), i, policy) {
        if (json_is_string(policy) && strcmp(json_string_value(policy), "default") != 0)
            json_array_append(own, policy);
    }
    return own;
}

/* ---- Writing ---- */

static int call_route(struct request *req, const char *path)
{
    req->operation = OP_UPDATE;
    req->mount_relative = path;
    int rc = router_route(req, OP_UPDATE);
    req->path = arena_join(&req->arena, req->mount->path, path, NULL);
    if (rc == OK)
        rc = field_convert(req);
    return rc == OK ? req->route->handler(req) : rc;
}

/* Reports parameters that the route does not know. The record's kind is the route's path up to the name: "roles". */
static void check_parameters(struct import *import, struct request *req)
{
    const char *route = req->route->path, *name;
    size_t len = strcspn(route, ":@*");
    const char *kind = arena_strndup(&req->arena, route, len - (len > 0 && route[len - 1] == '/'));
    json_t *value;
    json_object_foreach(req->data, name, value) {
        if (import_is_set(value) && json_object_get(req->captures, name) == NULL &&
            field_find(req->route->fields, name) == NULL && json_object_get(req->fields, name) == NULL)
            import_lose_member(import, kind, name);
    }
}

static void pass_on_warnings(struct import *import, struct request *req, const char *path)
{
    const char *place = import_place(import), *in_header = reply_header_warning(req);
    for (size_t i = 0; i < json_array_size(req->warnings); i++)
        import_report_warning(import->report, place, path, json_string_value(json_array_get(req->warnings, i)));
    if (in_header != NULL)
        import_report_warning(import->report, place, path, in_header);
}

/* Resets the request, which is reused for the next record. */
static void end_call(struct request *req, json_t *data)
{
    json_decref(req->captures);
    json_decref(req->fields);
    json_decref(req->warnings);
    json_decref(req->data);
    req->captures = req->fields = req->warnings = NULL;
    req->data = data;
    req->route = NULL;
    req->n_headers = 0;
    reply_drop(req);
}

/*
 * Whether the error is caused by the record rather than by this server. A handler that tries to call an external
 * service gets ERR_NOTLEADER.
 */
static bool is_refusal(int rc)
{
    return rc == ERR_INVALID || rc == ERR_NOTFOUND || rc == ERR_UNSUPPORTED || rc == ERR_INTERNAL || rc == ERR_DENIED ||
           rc == ERR_NOTLEADER;
}

static const char *reason_of(struct request *req, int rc)
{
    if (rc == ERR_NOTLEADER)
        return "Writing it needs an answer from another service, and the import calls none.";
    const char *message = req->err.code != OK ? err_text(&req->err) : err_default_text(rc);
    return arena_join(&req->arena, "It is refused here: ", message, NULL);
}

int import_write(struct import *import, const char *path, json_t *params, const char *what, bool *ret_done)
{
    struct request *req = import_request(import);
    json_t *data = req->data;
    req->data = params;
    int rc = call_route(req, path);
    if (ret_done != NULL)
        *ret_done = rc == OK;
    if (rc == OK && req->route->fields != NULL)
        check_parameters(import, req);
    if (rc == OK)
        pass_on_warnings(import, req, path);
    if (rc == OK && what != NULL)
        import_count(import, what);
    if (is_refusal(rc))
        import_lose_record(import, path, reason_of(req, rc),
                           "Change it on the old server so that it fits, or write it again here.");
    else if (rc != OK)
        rc = err_set(import->err, rc, "%s cannot be written: %s", path, err_text(&req->err));
    end_call(req, data);
    req->err = (struct err){0};
    return is_refusal(rc) ? OK : rc;
}

/* ---- Records ---- */

static int import_record(struct import *import, const char *name, json_t *value, void *arg)
{
    const struct import_records *records = arg;
    import_params(value, records->params);
    return import_write(import, import_path(import, records->here, name), json_incref(value), records->what, NULL);
}

static int import_one(struct import *import, const struct import_records *record)
{
    json_t *value;
    int rc = import_get_json(import, record->there, &value);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    rc = import_record(import, "", value, (void *)record);
    json_decref(value);
    return rc;
}

int import_records(struct import *import, const struct import_records *table)
{
    int rc = OK;
    for (; rc == OK && table->there != NULL; table++) {
        bool is_dir = table->there[strlen(table->there) - 1] == '/';
        rc = is_dir ? import_each_json(import, table->there, import_record, (void *)table) : import_one(import, table);
    }
    return rc;
}
