/* SPDX-License-Identifier: Apache-2.0 */
/* sign.c — certificates for keys that others have, or for one that is made here. */
#include <inttypes.h>
#include <string.h>

#include "base/secret.h"
#include "core/engine/mount_keys.h"
#include "secrets/ssh/ssh_private.h"

/* private: of a key that was made here; or NULL. Takes over the reference. */
static int sign(struct request *req, const json_t *role, const struct ssh_key *key, json_t *private)
{
    struct ssh_order order = {.role = role, .key = *key};
    json_t *issuer, *line;
    uint64_t serial;
    request_own(req, private);
    random_bytes(&serial, sizeof serial);
    int rc = ssh_order_take(req, &order);
    if (rc == OK)
        rc = item_find(req, &ssh_issuers, json_str(role, "issuer_ref", "default"), &issuer);
    if (rc != OK)
        return rc;
    EVP_PKEY *signer = key_cache_key(mount_key_owner(req), ssh_private_open, json_str(issuer, "private_key", ""));
    if (signer == NULL)
        return fail(req, ERR_CORRUPT, "the key of issuer %s is damaged", json_str(issuer, "id", ""));
    rc = EVP_PKEY_is_a(signer, "RSA") ? request_takes_time(req) : OK;
    if (rc == OK)
        rc = ssh_certificate(req, &order, signer, serial, &line);
    EVP_PKEY_free(signer);
    if (rc != OK)
        return rc;
    json_t *data = json_pack("{s:o, s:o, s:O}", "serial_number", json_sprintf("%" PRIx64, serial), "signed_key", line,
                             "issuer_id", json_object_get(issuer, "id"));
    if (private != NULL) {
        json_object_set(data, "private_key", private);
        json_object_set_new(data, "private_key_type", json_string(field_str(req, "key_type", "rsa")));
    }
    reply_data(req, data);
    return OK;
}

static int check_type(struct request *req, const json_t *role)
{
    const char *type = json_str(role, "key_type", "");
    return strcmp(type, "ca") == 0 ? OK
                                   : fail(req, ERR_INVALID, "role key type '%s' not allowed to issue key pairs", type);
}

/* The key that the caller has. */
static int take_key(struct request *req, const json_t *role, struct ssh_key *ret)
{
    const char *text = field_str(req, "public_key", "");
    struct err err = {0};
    if (text[0] == '\0')
        return fail(req, ERR_INVALID, "missing public_key");
    if (ssh_key_of_text(req, text, ret, &err) != OK)
        return fail(req, ERR_INVALID, "failed to parse public_key as SSH key: %s", err_text(&err));
    return ssh_order_check_key(req, role, ret) == OK
               ? OK
               : err_wrap(&req->err, "public_key failed to meet the key requirements");
}

int ssh_sign(struct request *req)
{
    struct ssh_key key;
    json_t *role;
    int rc = ssh_role_load(req, capture(req, "role"), &role);
    if (rc == ERR_NOTFOUND)
        return fail(req, ERR_INVALID, "Unknown role: %s", capture(req, "role"));
    if (rc == OK)
        rc = check_type(req, role);
    if (rc == OK)
        rc = take_key(req, role, &key);
    return rc == OK ? sign(req, role, &key, NULL) : rc;
}

int ssh_issue(struct request *req)
{
    EVP_PKEY *private;
    struct ssh_key key;
    struct err err = {0};
    json_t *role;
    int rc = ssh_role_load(req, capture(req, "role"), &role);
    if (rc == ERR_NOTFOUND)
        return fail(req, ERR_INVALID, "unknown role: %s", capture(req, "role"));
    if (rc == OK)
        rc = check_type(req, role);
    if (rc == OK)
        rc = ssh_private_generate(req, field_str(req, "key_type", "rsa"), field_int(req, "key_bits", 0), &private);
    if (rc != OK)
        return rc;
    rc = ssh_key_of(req, private, &key, &err) == OK ? ssh_order_check_key(req, role, &key) : fail_with(req, &err);
    if (rc == OK)
        rc = sign(req, role, &key, ssh_private_text(private, &key));
    EVP_PKEY_free(private);
    return rc;
}
