/* SPDX-License-Identifier: Apache-2.0 */
/* mfa_key.c — what an entity's app computes its codes with: shown once, to himself or to who sets it up for him. */
#include <string.h>

#include "base/json.h"
#include "core/engine/warning_header.h"
#include "core/records/identity/holder.h"
#include "core/records/identity/person.h"
#include "core/records/token/token.h"
#include "core/engine/totp/totp.h"
#include "secrets/identity/mfa_private.h"
#include "core/records/namespace/namespace_former.h"

#define LABEL_MAX 64 /* a longer label may not fit the QR code */

static int find_keys(struct request *req, const char *entity_id, const char **ret_entity_id, json_t **ret_keys)
{
    const json_t *entity;
    int rc =
        *entity_id != '\0' && namespace_owns_name(req, entity_id) ? holder_find(req, entity_id, &entity) : ERR_NOTFOUND;
    if (rc == ERR_NOTFOUND)
        return fail(req, ERR_INVALID, "invalid entity ID");
    if (rc != OK)
        return rc;
    *ret_entity_id = json_str(entity, "id", "");
    return mfa_keys(req, *ret_entity_id, ret_keys);
}

/* ret_method, ret_keys: of the entity; both the request's. */
static int find(struct request *req, const char *entity_id, const char **ret_entity_id, const json_t **ret_method,
                json_t **ret_keys)
{
    const char *id = field_str(req, "method_id", "");
    const json_t *methods;
    if (id[0] == '\0')
        return fail(req, ERR_INVALID, "missing method ID");
    if (entity_id[0] == '\0')
        return fail(req, ERR_INVALID, "missing entityID");
    int rc = mfa_usable_methods(req, &methods);
    if (rc == OK && (*ret_method = json_object_get(methods, id)) == NULL)
        return fail(req, ERR_INVALID, "configuration for method ID \"%.64s\" does not exist", id);
    return rc == OK ? find_keys(req, entity_id, ret_entity_id, ret_keys) : rc;
}

/* Where a key is stored until a code confirms it. Logins look only under a method's ID, so they do not find it. */
static const char *pending_name(struct request *req, const json_t *method)
{
    return arena_printf(&req->arena, "pending/%s", json_str(method, "id", ""));
}

/* The account that the app shows. Clients of Vault expect the ID. In a key's URL, a colon ends the issuer. */
static const char *label_of(struct request *req, const char *entity_id)
{
    const char *name = request_prefers_body(req) ? person_name(req, entity_id) : NULL;
    return name != NULL && strlen(name) <= LABEL_MAX && strchr(name, ':') == NULL ? name : entity_id;
}

static int add_key(struct request *req, const char *entity_id, const json_t *method, bool is_pending, json_t *keys)
{
    const char *label = label_of(req, entity_id);
    json_t *key = json_pack("{s:s, s:O, s:O, s:O, s:O, s:O, s:[]}", "account_name", label, "issuer",
                            json_object_get(method, "issuer"), "period", json_object_get(method, "period"), "algorithm",
                            json_object_get(method, "algorithm"), "digits", json_object_get(method, "digits"), "skew",
                            json_object_get(method, "skew"), "spent");
    json_object_del(keys, pending_name(req, method));
    json_object_set_new(keys, is_pending ? pending_name(req, method) : json_str(method, "id", ""), key);
    int rc = totp_make(req, (size_t)json_int(method, "key_size", 20), key);
    return rc == OK ? totp_show(req, key, json_int(method, "qr_size", 0)) : rc;
}

static int confirm_key(struct request *req, const json_t *method, const char *code, json_t *keys)
{
    json_t *key = json_object_get(keys, pending_name(req, method));
    int64_t period;
    if (key == NULL)
        return fail(req, ERR_INVALID, "there is no pending key to confirm");
    int rc = totp_find_period(req, key, code, &period);
    if (rc != OK)
        return rc;
    if (period == 0 || !totp_spend(key, period))
        return fail(req, ERR_INVALID, "the code does not match the newest key; check the device's clock");
    json_object_set(keys, json_str(method, "id", ""), key);
    json_object_del(keys, pending_name(req, method));
    return OK;
}

/* code: confirms the pending key; NULL: a key is generated. */
static int enrol(struct request *req, const char *of, bool is_pending, const char *code)
{
    const char *entity_id;
    const json_t *method;
    json_t *keys;
    int rc = find(req, of, &entity_id, &method, &keys);
    if (rc != OK)
        return rc;
    bool has_key = json_object_get(keys, json_str(method, "id", "")) != NULL;
    if (has_key && code == NULL) {
        reply_warn(req, "Entity already has a secret for MFA method \"%s\"", json_str(method, "name", ""));
        reply_data(req, NULL);
        return OK;
    }
    if (has_key)
        return fail(req, ERR_INVALID, "the entity already has a key for this method");
    rc = code != NULL ? confirm_key(req, method, code, keys) : add_key(req, entity_id, method, is_pending, keys);
    return rc == OK ? mfa_keys_put(req, entity_id, keys) : rc;
}

int mfa_key_generate(struct request *req)
{
    return enrol(req, req->token->entity_id, field_bool(req, "pending", false), field_str(req, "pending_code", NULL));
}

int mfa_key_admin_generate(struct request *req)
{
    return enrol(req, field_str(req, "entity_id", ""), false, NULL);
}

int mfa_key_admin_destroy(struct request *req)
{
    const char *entity_id;
    const json_t *method;
    json_t *keys;
    int rc = find(req, field_str(req, "entity_id", ""), &entity_id, &method, &keys);
    if (rc != OK)
        return rc;
    json_object_del(keys, json_str(method, "id", ""));
    json_object_del(keys, pending_name(req, method));
    return mfa_keys_put(req, entity_id, keys);
}

/* ---- Who has a key ---- */

/* entity_id: NULL for the caller. */
static int check_may_generate(struct request *req, const char *entity_id)
{
    const char *path = entity_id != NULL ? "mfa/method/totp/admin-generate" : "mfa/method/totp/generate";
    json_t *body = json_pack("{s:s*}", "entity_id", entity_id);
    bool is_allowed = false;
    int rc = request_would_be_allowed(req, OP_UPDATE, path, body, &is_allowed);
    json_decref(body);
    return rc == OK && !is_allowed ? fail(req, ERR_DENIED, "permission denied") : rc;
}

static json_t *describe_methods(const json_t *methods, const json_t *keys)
{
    json_t *list = json_array(), *method;
    const char *id;
    json_object_foreach((json_t *)methods, id, method)
    {
        json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:b}", "method_id", id, "name",
                                              json_str(method, "name", ""), "issuer", json_str(method, "issuer", ""),
                                              "has_key", json_object_get(keys, id) != NULL));
    }
    return list;
}

int mfa_key_status(struct request *req)
{
    const char *entity_id = field_str(req, "entity_id", NULL);
    const json_t *methods = NULL;
    json_t *keys = NULL;
    int rc = check_may_generate(req, entity_id);
    if (rc == OK)
        rc = find_keys(req, entity_id != NULL ? entity_id : req->token->entity_id, &entity_id, &keys);
    if (rc == OK)
        rc = mfa_usable_methods(req, &methods);
    if (rc == OK)
        reply_data(req, json_pack("{s:o}", "methods", describe_methods(methods, keys)));
    return rc;
}
