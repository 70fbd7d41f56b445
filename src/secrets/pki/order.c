/* SPDX-License-Identifier: Apache-2.0 */
/* order.c — a certificate that is asked for, and the key that it is for. */
#include <openssl/core_names.h>
#include <string.h>

#include "secrets/pki/pki_private.h"

/* A key that somebody else made must be of the role's type, and no smaller than its keys. */
static int check_key(struct request *req, const struct order *order)
{
    EVP_PKEY *key = order->csr_key;
    const char *type = key != NULL ? key_type(key) : NULL, *wanted = json_str(order->role, "key_type", "");
    int64_t least = strcmp(wanted, "any") != 0 ? json_int(order->role, "key_bits", 0) : 0;
    if (type == NULL)
        return fail(req, ERR_INVALID, "the key of the CSR is none of rsa, ec and ed25519");
    if (strcmp(wanted, "any") != 0 && strcmp(wanted, type) != 0)
        return fail(req, ERR_INVALID, "role requires keys of type %s", wanted);
    if (strcmp(type, "rsa") == 0 && least < 2048)
        least = 2048;
    if (strcmp(type, "ed25519") != 0 && EVP_PKEY_get_bits(key) < least)
        return fail(req, ERR_INVALID, "role requires a minimum of a %lld-bit key, but CSR's key is %d bits",
                    (long long)least, EVP_PKEY_get_bits(key));
    int rc = strcmp(type, "rsa") == 0 ? request_takes_time(req) : OK; /* by what its numbers are, milliseconds */
    if (rc != OK)
        return rc;
    return X509_REQ_verify(order->csr, key) == 1 ? OK : fail(req, ERR_INVALID, "request signature invalid");
}

/* A CSR may have explicit parameters or a compressed point. The certificate gets the same key in the usual form. */
static void normalize_key(EVP_PKEY *key)
{
    if (EVP_PKEY_get_base_id(key) != EVP_PKEY_EC)
        return;
    (void)EVP_PKEY_set_utf8_string_param(key, OSSL_PKEY_PARAM_EC_ENCODING, OSSL_PKEY_EC_ENCODING_GROUP);
    (void)EVP_PKEY_set_utf8_string_param(key, OSSL_PKEY_PARAM_EC_POINT_CONVERSION_FORMAT,
                                         OSSL_PKEY_EC_POINT_CONVERSION_FORMAT_UNCOMPRESSED);
}

static json_t *list_new(struct request *req)
{
    json_t *list = json_array();
    request_own(req, list);
    return list;
}

int order_take(struct request *req, struct order *order)
{
    int rc = pki_role_check_oids(req, order->role); /* that of a request comes from outside */
    if (rc == OK && order->is_ca)
        rc = name_constraints_check(req);
    if (rc == OK && order->csr != NULL)
        rc = check_key(req, order);
    if (rc == OK && order->csr != NULL)
        normalize_key(order->csr_key);
    order->dns = list_new(req);
    order->emails = list_new(req);
    order->ips = list_new(req);
    order->uris = list_new(req);
    order->others = list_new(req);
    order->user_ids = list_new(req);
    return rc == OK ? order_take_names(req, order) : rc;
}
