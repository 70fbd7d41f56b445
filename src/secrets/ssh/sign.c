/* SPDX-License-Identifier: Apache-2.0 */
/* sign.c — certificates for keys that others have, or for one that is made here. */
#include <inttypes.h>
#include <string.h>

#include "base/secret.h"
#include "core/engine/mount_keys.h"
#include "secrets/ssh/ssh_private.h"

static uint64_t new_serial(const struct ssh_order *order)
{
    uint64_t serial;
    if (json_flag(order->role, "generate_lease", false))
        return ssh_leased_serial(order->expires_s);
    random_bytes(&serial, sizeof serial);
    return serial;
}

/* ret_line is a new reference. */
static int sign_with(struct request *req, const json_t *issuer, const struct ssh_order *order, uint64_t serial,
                     json_t **ret_line)
{
    EVP_PKEY *signer = key_cache_key(mount_key_owner(req), ssh_private_open, json_str(issuer, "private_key", ""));
    if (signer == NULL)
        return fail(req, ERR_CORRUPT, "the key of issuer %s is damaged", json_str(issuer, "id", ""));
    int rc = EVP_PKEY_is_a(signer, "RSA") ? request_takes_time(req) : OK;
    if (rc == OK)
        rc = ssh_certificate(req, order, signer, serial, ret_line);
    EVP_PKEY_free(signer);
    return rc;
}

/* private: of a key that was made here; or NULL. Takes over the reference. */
static int sign(struct request *req, const json_t *role, const struct ssh_key *key, json_t *private)
{
    struct ssh_order order = {.role = role, .key = *key};
    json_t *issuer, *line = NULL;
    request_own(req, private);
    int rc = ssh_order_take(req, &order);
    if (rc == OK)
        rc = item_find(req, &ssh_issuers, json_str(role, "issuer_ref", "default"), &issuer);
    if (rc != OK)
        return rc;
    uint64_t serial = new_serial(&order);
    rc = sign_with(req, issuer, &order, serial, &line);
    request_own(req, line);
    if (rc == OK && json_flag(role, "generate_lease", false))
        rc = ssh_certificate_lease(req, &order, serial);
    if (rc != OK)
        return rc;
    reply_data(req, json_pack("{s:o, s:O, s:O, s:I, s:O*, s:s*}", "serial_number", json_sprintf("%" PRIx64, serial),
                              "signed_key", line, "issuer_id", json_object_get(issuer, "id"), "expiration",
                              (json_int_t)order.expires_s, "private_key", private, "private_key_type",
                              private != NULL ? field_str(req, "key_type", "rsa") : NULL));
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
