/* SPDX-License-Identifier: Apache-2.0 */
#include "core/records/browser/cors.h"

#include "base/buf.h"
#include "base/json.h"
#include "base/str.h"
#include "core/context/core_private.h"
#include "storage/txn/txn.h"

#define RECORD_PATH "core/cors"
#define NAMES_MAX   100 /* of origins, and of headers */
#define NAME_MAX    256

/* What clients of this API send. */
static const char *const usual_headers[] = {"Content-Type",
                                            "Authorization",
                                            "X-Vault-Token",
                                            "X-Vault-MFA",
                                            "X-Vault-No-Request-Forwarding",
                                            "X-Vault-Wrap-Format",
                                            "X-Vault-Wrap-TTL",
                                            "X-Requested-With",
                                            "X-Vault-AWS-IAM-Server-ID",
                                            "X-Vault-Policy-Override",
                                            NULL};

/* ---- Judging ---- */

static const char *joined(const json_t *list, struct arena *arena)
{
    struct buf text = BUF_INIT;
    const json_t *item;
    size_t i;
    json_array_foreach(list, i, item)
        buf_printf(&text, "%s%s", i > 0 ? "," : "", json_string_value(item));
    const char *result = arena_strdup(arena, buf_str(&text));
    buf_close(&text);
    return result;
}

static void judge(const json_t *config, const char *origin, struct arena *arena, struct cors_verdict *ret)
{
    const json_t *origins = json_list_at(config, "allowed_origins");
    ret->is_enabled = true;
    ret->is_allowed = json_list_has(origins, "*") || json_list_has(origins, origin);
    ret->allows_credentials = json_flag(config, "allow_credentials", false);
    ret->headers = joined(json_list_at(config, "allowed_headers"), arena);
}

void cors_judge(struct core *core, const char *origin, struct arena *arena, struct cors_verdict *ret)
{
    struct txn *txn;
    json_t *config;
    *ret = (struct cors_verdict){.is_enabled = false};
    if (txn_begin(core->store, core->barrier, &txn, NULL) != OK)
        return;
    if (txn_get_shared(txn, RECORD_PATH, &config) == OK) {
        judge(config, origin, arena, ret);
        json_decref(config);
    }
    txn_free(txn);
}

/* ---- Setting ---- */

int cors_read(struct request *req, json_t **ret_config)
{
    int rc = txn_get(req->txn, RECORD_PATH, ret_config);
    if (rc == ERR_NOTFOUND) {
        *ret_config = json_pack("{s:b}", "enabled", 0);
        return OK;
    }
    if (rc != OK)
        return rc;
    json_object_set_new(*ret_config, "enabled", json_true());
    return OK;
}

int cors_settings(struct request *req, json_t **ret_settings)
{
    int rc = cors_read(req, ret_settings);
    json_t *headers = rc == OK ? json_list_at(*ret_settings, "allowed_headers") : NULL;
    for (size_t i = json_array_size(headers); i-- > 0;)
        if (str_is_one_of(json_string_value(json_array_get(headers, i)), usual_headers))
            json_array_remove(headers, i);
    return rc;
}

/* They stand in headers of answers. */
static int check_names(struct request *req, const char *what, const json_t *names)
{
    const json_t *name;
    size_t i;
    if (json_array_size(names) > NAMES_MAX)
        return fail(req, ERR_INVALID, "no more than %d %s can be given", NAMES_MAX, what);
    json_array_foreach(names, i, name)
    {
        size_t len = json_string_length(name);
        if (len == 0 || len > NAME_MAX)
            return fail(req, ERR_INVALID, "%s have 1 to %d characters", what, NAME_MAX);
        for (const char *at = json_string_value(name); *at != '\0'; at++)
            if (*at <= ' ' || *at > '~' || *at == ',')
                return fail(req, ERR_INVALID, "%s are words of ASCII", what);
    }
    return OK;
}

static int check_origins(struct request *req, const json_t *origins)
{
    if (json_array_size(origins) == 0)
        return fail(req, ERR_INVALID,
                    "1 error occurred:\n\t* at least one origin or the wildcard must be provided\n\n");
    if (json_array_size(origins) > 1 && json_list_has(origins, "*"))
        return fail(
            req, ERR_INVALID,
            "1 error occurred:\n\t* to allow all origins the '*' must be the only value for allowed_origins\n\n");
    return check_names(req, "allowed_origins", origins);
}

int cors_enable(struct request *req, const json_t *origins, const json_t *headers, bool allows_credentials)
{
    int rc = check_origins(req, origins);
    if (rc == OK)
        rc = check_names(req, "allowed_headers", headers);
    if (rc != OK)
        return rc;
    json_t *all = json_array();
    for (size_t i = 0; usual_headers[i] != NULL; i++)
        json_array_append_new(all, json_string(usual_headers[i]));
    for (size_t i = 0; i < json_array_size(headers); i++) /* a read includes the usual ones, and may be written back */
        if (!str_is_one_of(json_string_value(json_array_get(headers, i)), usual_headers))
            json_array_append(all, json_array_get(headers, i));
    json_t *config = json_pack("{s:O, s:o, s:b}", "allowed_origins", origins, "allowed_headers", all,
                               "allow_credentials", allows_credentials);
    return txn_put_new(req->txn, RECORD_PATH, config);
}

int cors_disable(struct request *req)
{
    return txn_delete(req->txn, RECORD_PATH);
}
