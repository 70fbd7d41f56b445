/* SPDX-License-Identifier: Apache-2.0 */
/* material.c — the bytes of a version, and what OpenSSL makes of them. */
#include <openssl/ec.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/encoding.h"
#include "base/json.h"
#include "base/secret.h"
#include "crypto/key_der.h"
#include "crypto/rsa_pool.h"
#include "secrets/transit/transit_private.h"

#define HMAC_KEY_SIZE 32
#define ED25519_SIZE  32 /* of a seed, and of a public key */

bool material_bytes(const json_t *version, const char *field, struct buf *ret)
{
    return text_bytes(json_str(version, field, ""), ret);
}

/* ---- Keys of OpenSSL's ---- */

static EVP_PKEY *decode_ed25519(const char *base64)
{
    struct buf secret = BUF_INIT;
    EVP_PKEY *key = text_bytes(base64, &secret) && secret.len >= ED25519_SIZE
                        ? EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, secret.data, ED25519_SIZE)
                        : NULL;
    buf_close(&secret);
    return key;
}

/* OpenSSL is told the type: to guess it takes several times as long. */
static EVP_PKEY *decode_as(int type, const char *base64)
{
    struct buf der = BUF_INIT;
    EVP_PKEY *key =
        text_bytes(base64, &der) ? d2i_PrivateKey(type, NULL, &(const unsigned char *){der.data}, (long)der.len) : NULL;
    buf_close(&der);
    return key;
}

static EVP_PKEY *decode_rsa(const char *base64)
{
    return decode_as(EVP_PKEY_RSA, base64);
}

static EVP_PKEY *decode_ec(const char *base64)
{
    return decode_as(EVP_PKEY_EC, base64);
}

EVP_PKEY *material_private(const struct key_owner *owner, const struct key_type *type, const json_t *version)
{
    key_decoder *decode = type->kind == KEY_ED25519 ? decode_ed25519 : type->kind == KEY_RSA ? decode_rsa : decode_ec;
    return key_cache_key(owner, decode, json_str(version, "secret", ""));
}

EVP_PKEY *material_public(const struct key_owner *owner, const json_t *version)
{
    return key_cache_key(owner, key_decode_public, json_str(version, "public", ""));
}

/* ---- Versions ---- */

static json_t *version_new(int64_t now_ns)
{
    unsigned char hmac[HMAC_KEY_SIZE];
    random_bytes(hmac, sizeof hmac);
    json_t *version = json_pack("{s:I, s:o}", "made_ns", now_ns, "hmac", text_base64(hmac, sizeof hmac));
    secret_wipe(hmac, sizeof hmac);
    return version;
}

/* Its seed and its public key, one after the other, is what others keep and derive from. */
static int put_ed25519(json_t *version, const EVP_PKEY *key)
{
    unsigned char both[2 * ED25519_SIZE];
    size_t seed = ED25519_SIZE, public = ED25519_SIZE;
    if (EVP_PKEY_get_raw_private_key(key, both, &seed) != 1 ||
        EVP_PKEY_get_raw_public_key(key, both + ED25519_SIZE, &public) != 1)
        return ERR_INTERNAL;
    json_object_set_new(version, "secret", text_base64(both, sizeof both));
    secret_wipe(both, sizeof both);
    return OK;
}

static int put_private(json_t *version, const struct key_type *type, const EVP_PKEY *key)
{
    struct buf der = BUF_INIT;
    if (type->kind == KEY_ED25519)
        return put_ed25519(version, key);
    if (!key_der_private(key, KEY_FORMAT_TRADITIONAL, &der))
        return ERR_INTERNAL;
    json_object_set_new(version, "secret", text_base64(der.data, der.len));
    buf_close(&der);
    return OK;
}

static int put_public(json_t *version, const EVP_PKEY *key)
{
    unsigned char *der = NULL;
    int len = i2d_PUBKEY(key, &der);
    if (len <= 0)
        return ERR_INTERNAL;
    json_object_set_new(version, "public", text_base64(der, (size_t)len));
    OPENSSL_free(der);
    return OK;
}

static int version_of_key(const struct key_type *type, const EVP_PKEY *key, bool is_private, int64_t now_ns,
                          json_t **ret_version)
{
    json_t *version = version_new(now_ns);
    int rc = put_public(version, key);
    if (rc == OK && is_private)
        rc = put_private(version, type, key);
    if (rc == OK)
        *ret_version = version;
    else
        json_decref(version);
    return rc;
}

static json_t *version_of_bytes(const struct key_type *type, const void *bytes, size_t len, int64_t now_ns)
{
    json_t *version = version_new(now_ns);
    json_object_set_new(version, "secret", text_base64(bytes, len));
    if (type->kind == KEY_HMAC)
        json_object_set(version, "hmac", json_object_get(version, "secret"));
    return version;
}

static EVP_PKEY *generate(const struct key_type *type)
{
    if (type->kind == KEY_RSA)
        return rsa_key_generate((size_t)type->size);
    return type->kind == KEY_EC ? key_generate_ec(type->curve) : EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
}

int material_new(const struct key_type *type, int64_t key_size, int64_t now_ns, json_t **ret_version)
{
    unsigned char bytes[HMAC_SIZE_MAX];
    if (type->kind == KEY_AEAD || type->kind == KEY_HMAC) {
        size_t size = type->kind == KEY_AEAD ? (size_t)type->size : (size_t)key_size;
        random_bytes(bytes, size);
        *ret_version = version_of_bytes(type, bytes, size, now_ns);
        secret_wipe(bytes, sizeof bytes);
        return OK;
    }
    EVP_PKEY *key = generate(type);
    int rc = key != NULL ? version_of_key(type, key, true, now_ns, ret_version) : ERR_INTERNAL;
    EVP_PKEY_free(key);
    return rc;
}

int material_of_bytes(const struct key_type *type, const struct buf *bytes, int64_t now_ns, json_t **ret_version,
                      struct err *err)
{
    bool fits = type->kind == KEY_HMAC ? bytes->len >= HMAC_SIZE_MIN && bytes->len <= HMAC_SIZE_MAX
                                       : bytes->len == (size_t)type->size;
    if (!fits)
        return err_set(err, ERR_INVALID, "invalid key size %zu bytes for key type %s", bytes->len, type->name);
    *ret_version = version_of_bytes(type, bytes->data, bytes->len, now_ns);
    return OK;
}

static bool is_of_type(const struct key_type *type, const EVP_PKEY *key)
{
    char curve[32];
    size_t len = 0;
    if (type->kind == KEY_RSA)
        return EVP_PKEY_is_a(key, "RSA") && EVP_PKEY_get_bits(key) == type->size;
    if (type->kind == KEY_ED25519)
        return EVP_PKEY_is_a(key, "ED25519");
    return EVP_PKEY_is_a(key, "EC") && EVP_PKEY_get_group_name(key, curve, sizeof curve, &len) == 1 &&
           OBJ_sn2nid(curve) == EC_curve_nist2nid(type->curve);
}

int material_of_key(const struct key_type *type, EVP_PKEY *key, bool is_private, int64_t now_ns, json_t **ret_version,
                    struct err *err)
{
    if (!is_of_type(type, key))
        return err_set(err, ERR_INVALID, "invalid key type: expected %s", type->name);
    int rc = version_of_key(type, key, is_private, now_ns, ret_version);
    return rc == OK ? OK : err_set(err, rc, "the key cannot be imported");
}
