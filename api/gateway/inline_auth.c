/* SPDX-License-Identifier: Apache-2.0 */
#include "api/gateway/inline_auth.h"

#include <string.h>

#include "api/gateway/path.h"
#include "base/encoding.h"
#include "base/json.h"

#define PREFIX    "x-vault-inline-auth-"
#define PARAMETER PREFIX "parameter-"
#define WHY       "failed to perform inline authentication: "

/* {"key": …, "value": …}, in base64url: names of headers would not keep a key's letters as they are. */
static int add_parameter(struct request *req, const char *encoded, json_t *data)
{
    size_t size;
    json_t *pair = NULL;
    const unsigned char *text = base64url_bytes(&req->arena, encoded, &size);
    int rc = text != NULL ? json_parse((const char *)text, size, &pair, NULL) : ERR_INVALID;
    const char *key = json_str(pair, "key", NULL);
    json_t *value = json_object_get(pair, "value");
    if (rc != OK || key == NULL || value == NULL || json_object_size(pair) != 2)
        rc = ERR_INVALID;
    else
        json_object_set(data, key, value);
    json_decref(pair);
    return rc;
}

static int read_parameters(const struct http_call *call, struct request *req, json_t *data)
{
    int rc = OK;
    for (size_t i = 0; rc == OK && i < call->n_headers; i++)
        if (strncmp(call->headers[i].name, PARAMETER, sizeof PARAMETER - 1) == 0)
            rc = add_parameter(req, call->headers[i].value, data);
    return rc;
}

static bool is_login_operation(const char *operation)
{
    return strcmp(operation, "update") == 0 || strcmp(operation, "create") == 0 || strcmp(operation, "read") == 0;
}

const char *inline_auth_read(const struct http_call *call, struct request *req)
{
    struct err err = {0};
    const char *given = http_call_header(call, PREFIX "path"), *operation = http_call_header(call, PREFIX "operation");
    if (given == NULL)
        return NULL;
    char *path = arena_alloc(&req->arena, REQUEST_PATH_MAX + 1);
    if (req->client_token != NULL)
        return WHY "cannot layer inline authentication with token authentication";
    if (operation != NULL && !is_login_operation(operation))
        return WHY "expected a valid login operation in X-Vault-Inline-Auth-Operation";
    if (path_canonical(given, path, REQUEST_PATH_MAX, &err) != OK)
        return WHY "X-Vault-Inline-Auth-Path is not a path";
    json_t *data = json_object();
    req->inline_login =
        json_pack("{s:s, s:s, s:o}", "path", path, "operation", operation != NULL ? operation : "update", "data", data);
    return read_parameters(call, req, data) == OK ? NULL
                                                  : WHY
               "a parameter must be the base64url of {\"key\": …, \"value\": …}";
}
