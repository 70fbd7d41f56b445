/* SPDX-License-Identifier: Apache-2.0 */
/* jwt_key.c — the keys of tokens: made, stored, told to others (RFC 7517), and taken from them. */
#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <stdlib.h>
#include <string.h>

#include "base/encoding.h"
#include "base/json.h"
#include "crypto/jwt.h"
#include "crypto/jwt_private.h"
#include "crypto/key_der.h"
#include "crypto/key_parts.h"
#include "crypto/pem.h"
#include "base/secret.h"

#define RSA_BITS         2048
#define PUBLIC_POINT_MAX 66 /* bytes of a coordinate, or of a whole Ed25519 key */

/* ---- Records ---- */

/* Takes the DER over and wipes it. NULL: there is none. */
static json_t *key_record(const char *id, const char *algorithm, unsigned char *der, int len, bool is_public)
{
    if (len <= 0)
        return NULL;
    char *text = must_have(malloc(BASE64_SIZE((size_t)len)));
    base64_encode(der, (size_t)len, text);
    json_t *key = json_pack("{s:s, s:s, s:s, s:b}", "kid", id, "alg", algorithm, "der", text, "is_public", is_public);
    secret_wipe(text, strlen(text));
    free(text);
    OPENSSL_clear_free(der, (size_t)len);
    return key;
}

/* Takes over the key, which may be NULL: then so is the record. */
static json_t *public_record(const char *id, const char *algorithm, EVP_PKEY *key)
{
    unsigned char *der = NULL;
    int len = key != NULL ? i2d_PUBKEY(key, &der) : 0;
    EVP_PKEY_free(key);
    return key_record(id, algorithm, der, len, true);
}

int jwt_key_new(const char *name, json_t **ret_key)
{
    const struct jwt_algorithm *algorithm = jwt_algorithm(name);
    unsigned char *der = NULL;
    char id[37];
    if (algorithm == NULL || algorithm->is_pss)
        return ERR_INVALID;
    EVP_PKEY *key = algorithm->half > 0                   ? EVP_PKEY_Q_keygen(NULL, NULL, "EC", algorithm->curve)
                    : strcmp(algorithm->type, "RSA") == 0 ? EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)RSA_BITS)
                                                          : EVP_PKEY_Q_keygen(NULL, NULL, algorithm->type);
    if (key == NULL)
        return ERR_INTERNAL;
    random_uuid(id);
    int len = i2d_PrivateKey(key, &der);
    EVP_PKEY_free(key);
    json_t *record = key_record(id, name, der, len, false);
    if (record == NULL)
        return ERR_INTERNAL;
    *ret_key = record;
    return OK;
}

EVP_PKEY *jwt_open_key(const struct key_owner *owner, const json_t *record)
{
    key_decoder *decode = json_flag(record, "is_public", false) ? key_decode_public : key_decode_private;
    return key_cache_key(owner, decode, json_str(record, "der", ""));
}

int jwt_key_public(const json_t *record, json_t **ret_key)
{
    json_t *public =
        public_record(json_str(record, "kid", ""), json_str(record, "alg", ""), jwt_open_key(NULL, record));
    if (public == NULL)
        return ERR_CORRUPT;
    *ret_key = public;
    return OK;
}

/* ---- Told to others ---- */

static json_t *url_text(const unsigned char *data, size_t len)
{
    char text[BASE64_SIZE(SIGNATURE_MAX)];
    if (len > SIGNATURE_MAX)
        return NULL;
    base64url_encode(data, len, text);
    return json_string(text);
}

/* A number of a key in as many bytes as it has, or in `size`. */
static json_t *number_text(const EVP_PKEY *key, const char *name, size_t size)
{
    BIGNUM *number = NULL;
    unsigned char bytes[SIGNATURE_MAX];
    json_t *text = NULL;
    if (EVP_PKEY_get_bn_param(key, name, &number) == 1 && BN_num_bytes(number) <= (int)sizeof bytes) {
        int len = BN_bn2binpad(number, bytes, size > 0 ? (int)size : BN_num_bytes(number));
        text = len > 0 ? url_text(bytes, (size_t)len) : NULL;
    }
    BN_free(number);
    return text;
}

static json_t *describe_rsa(const EVP_PKEY *key)
{
    return json_pack("{s:s, s:o, s:o}", "kty", "RSA", "n", number_text(key, OSSL_PKEY_PARAM_RSA_N, 0), "e",
                     number_text(key, OSSL_PKEY_PARAM_RSA_E, 0));
}

static json_t *describe_ec(const EVP_PKEY *key, const struct jwt_algorithm *algorithm)
{
    return json_pack("{s:s, s:s, s:o, s:o}", "kty", "EC", "crv", algorithm->curve, "x",
                     number_text(key, OSSL_PKEY_PARAM_EC_PUB_X, algorithm->half), "y",
                     number_text(key, OSSL_PKEY_PARAM_EC_PUB_Y, algorithm->half));
}

static json_t *describe_ed25519(const EVP_PKEY *key)
{
    unsigned char bytes[PUBLIC_POINT_MAX];
    size_t len = sizeof bytes;
    if (EVP_PKEY_get_raw_public_key(key, bytes, &len) != 1)
        return NULL;
    return json_pack("{s:s, s:s, s:o}", "kty", "OKP", "crv", "Ed25519", "x", url_text(bytes, len));
}

int jwt_key_describe(const json_t *record, json_t **ret_jwk)
{
    const struct jwt_algorithm *algorithm = jwt_algorithm(json_str(record, "alg", ""));
    EVP_PKEY *key = algorithm != NULL ? jwt_open_key(NULL, record) : NULL;
    if (key == NULL)
        return ERR_CORRUPT;
    json_t *jwk = algorithm->half > 0                   ? describe_ec(key, algorithm)
                  : strcmp(algorithm->type, "RSA") == 0 ? describe_rsa(key)
                                                        : describe_ed25519(key);
    EVP_PKEY_free(key);
    if (jwk == NULL)
        return ERR_CORRUPT;
    json_object_set(jwk, "kid", json_object_get(record, "kid"));
    json_object_set(jwk, "alg", json_object_get(record, "alg"));
    json_object_set_new(jwk, "use", json_string("sig"));
    *ret_jwk = jwk;
    return OK;
}

/* ---- Taken from others ---- */

/* A member of a JWK; 0 bytes when it is not there, or longer than max. */
static size_t member(const json_t *jwk, const char *name, unsigned char *ret, size_t max)
{
    size_t len;
    return base64url_decode(json_str(jwk, name, ""), ret, max, &len) == OK ? len : 0;
}

static BIGNUM *number(const json_t *jwk, const char *name, size_t max)
{
    unsigned char bytes[SIGNATURE_MAX];
    size_t len = member(jwk, name, bytes, max);
    return len > 0 ? BN_bin2bn(bytes, (int)len, NULL) : NULL;
}

static EVP_PKEY *take_rsa(const json_t *jwk)
{
    struct key_parts parts = key_parts_new();
    key_parts_number(&parts, OSSL_PKEY_PARAM_RSA_N, number(jwk, "n", SIGNATURE_MAX));
    key_parts_number(&parts, OSSL_PKEY_PARAM_RSA_E, number(jwk, "e", 8));
    return key_parts_build(&parts, "RSA", false);
}

static EVP_PKEY *take_ec(const json_t *jwk)
{
    static const struct {
        const char *name;
        size_t half;
    } curves[] = {{"P-256", 32}, {"P-384", 48}, {"P-521", 66}};
    unsigned char point[1 + 2 * PUBLIC_POINT_MAX] = {4}; /* uncompressed: both coordinates follow */
    for (size_t i = 0; i < sizeof curves / sizeof curves[0]; i++) {
        size_t half = curves[i].half;
        if (strcmp(json_str(jwk, "crv", ""), curves[i].name) != 0 || member(jwk, "x", point + 1, half) != half ||
            member(jwk, "y", point + 1 + half, half) != half)
            continue;
        struct key_parts parts = key_parts_new();
        key_parts_point(&parts, curves[i].name, point, 1 + 2 * half);
        return key_parts_build(&parts, "EC", false);
    }
    return NULL;
}

static EVP_PKEY *take_okp(const json_t *jwk)
{
    unsigned char bytes[PUBLIC_POINT_MAX];
    size_t len = member(jwk, "x", bytes, sizeof bytes);
    return strcmp(json_str(jwk, "crv", ""), "Ed25519") == 0
               ? EVP_PKEY_new_raw_public_key_ex(NULL, "ED25519", NULL, bytes, len)
               : NULL;
}

int jwt_key_of_jwk(const json_t *jwk, json_t **ret_key)
{
    const char *type = json_str(jwk, "kty", ""), *algorithm = json_str(jwk, "alg", "");
    if (strcmp(json_str(jwk, "use", "sig"), "sig") != 0 || (algorithm[0] != '\0' && !jwt_knows(algorithm)))
        return ERR_INVALID;
    EVP_PKEY *key = strcmp(type, "RSA") == 0   ? take_rsa(jwk)
                    : strcmp(type, "EC") == 0  ? take_ec(jwk)
                    : strcmp(type, "OKP") == 0 ? take_okp(jwk)
                                               : NULL;
    json_t *record = public_record(json_str(jwk, "kid", ""), algorithm, key);
    if (record == NULL)
        return ERR_INVALID;
    *ret_key = record;
    return OK;
}

struct pem_keys {
    json_t *keys;
    struct err *err;
};

/* A public key, or a certificate with one. Of other things no key can be had to check by: they are passed over. */
static int take_block(void *arg, const char *label, const unsigned char *der, size_t len)
{
    struct pem_keys *found = arg;
    X509 *certificate = pem_has_certificate(label) ? d2i_X509(NULL, &der, (long)len) : NULL;
    EVP_PKEY *key = certificate != NULL                         ? X509_get_pubkey(certificate)
                    : strcmp(label, PEM_STRING_PUBLIC) == 0     ? d2i_PUBKEY(NULL, &der, (long)len)
                    : strcmp(label, PEM_STRING_RSA_PUBLIC) == 0 ? d2i_PublicKey(EVP_PKEY_RSA, NULL, &der, (long)len)
                                                                : NULL;
    bool is_other = !pem_has_certificate(label) && strstr(label, PEM_STRING_PUBLIC) == NULL;
    X509_free(certificate);
    json_t *record = public_record("", "", key);
    if (record != NULL)
        json_array_append_new(found->keys, record);
    return record != NULL || is_other ? OK
                                      : err_set(found->err, ERR_INVALID, "the PEM has a %.64s that is none", label);
}

static int add_pem(const char *pem, json_t *keys, struct err *err)
{
    struct pem_keys found = {.keys = keys, .err = err};
    size_t before = json_array_size(keys);
    int rc = pem_each_among(pem, take_block, &found, err);
    return rc == OK && json_array_size(keys) == before
               ? err_set(err, ERR_INVALID, "data does not contain any valid public keys")
               : rc;
}

int jwt_key_of_pem(const char *pem, json_t **ret_key)
{
    json_t *keys = json_array();
    int rc = add_pem(pem, keys, NULL);
    if (rc == OK)
        *ret_key = json_incref(json_array_get(keys, 0));
    json_decref(keys);
    return rc;
}

int jwt_keys_of_pems(const json_t *pems, json_t **ret_keys, struct err *err)
{
    json_t *keys = json_array();
    const json_t *pem;
    int rc = OK;
    size_t i;
    json_array_foreach(pems, i, pem)
    {
        if (rc == OK)
            rc = add_pem(json_string_value(pem), keys, err);
    }
    if (rc == OK)
        *ret_keys = json_incref(keys);
    json_decref(keys);
    return rc;
}
