/* SPDX-License-Identifier: Apache-2.0 */
#include "crypto/jwt.h"

#include <openssl/evp.h>
#include <openssl/rsa.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "crypto/ecdsa.h"
#include "base/encoding.h"
#include "base/json.h"
#include "crypto/jwt_private.h"

#define TOKEN_TEXT_MAX (128 << 10) /* of somebody who is in some thousand groups */

static const struct jwt_algorithm algorithms[] = {
    {"RS256", "RSA", NULL, "SHA256", 0, false},    {"RS384", "RSA", NULL, "SHA384", 0, false},
    {"RS512", "RSA", NULL, "SHA512", 0, false},    {"ES256", "EC", "P-256", "SHA256", 32, false},
    {"ES384", "EC", "P-384", "SHA384", 48, false}, {"ES512", "EC", "P-521", "SHA512", 66, false},
    {"EdDSA", "ED25519", NULL, NULL, 0, false},    {"PS256", "RSA", NULL, "SHA256", 0, true},
    {"PS384", "RSA", NULL, "SHA384", 0, true},     {"PS512", "RSA", NULL, "SHA512", 0, true},
};

#define N_ALGORITHMS (sizeof algorithms / sizeof algorithms[0])

const struct jwt_algorithm *jwt_algorithm(const char *name)
{
    for (size_t i = 0; i < N_ALGORITHMS; i++)
        if (strcmp(algorithms[i].name, name) == 0)
            return &algorithms[i];
    return NULL;
}

json_t *jwt_algorithms(void)
{
    json_t *names = json_array();
    for (size_t i = 0; i < N_ALGORITHMS; i++)
        if (!algorithms[i].is_pss)
            json_array_append_new(names, json_string(algorithms[i].name));
    return names;
}

bool jwt_knows(const char *algorithm)
{
    return jwt_algorithm(algorithm) != NULL;
}

/* ---- Signing ---- */

static int to_numbers(const struct jwt_algorithm *algorithm, unsigned char *signature, size_t *len)
{
    int rc = ecdsa_to_numbers(signature, *len, algorithm->half, signature);
    *len = 2 * algorithm->half;
    return rc == OK ? OK : ERR_INTERNAL;
}

static int sign_text(EVP_PKEY *key, const struct jwt_algorithm *algorithm, struct buf *token)
{
    unsigned char signature[SIGNATURE_MAX];
    size_t len = sizeof signature;
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    int rc = ctx != NULL && EVP_DigestSignInit_ex(ctx, NULL, algorithm->digest, NULL, NULL, key, NULL) == 1 &&
                     EVP_DigestSign(ctx, signature, &len, token->data, token->len) == 1
                 ? OK
                 : ERR_CORRUPT;
    EVP_MD_CTX_free(ctx);
    if (rc == OK && algorithm->half > 0)
        rc = to_numbers(algorithm, signature, &len);
    if (rc == OK) {
        buf_puts(token, ".");
        text_put_base64(token, signature, len, true);
    }
    return rc;
}

static void put_json(struct buf *token, const json_t *value)
{
    char *text = json_format(value);
    text_put_base64(token, text, strlen(text), true);
    json_text_free(text);
}

int jwt_sign(const struct key_owner *owner, const json_t *record, const json_t *claims, struct buf *ret_token)
{
    const struct jwt_algorithm *algorithm = jwt_algorithm(json_str(record, "alg", ""));
    EVP_PKEY *key = algorithm != NULL && !json_flag(record, "is_public", false) ? jwt_open_key(owner, record) : NULL;
    if (key == NULL)
        return ERR_CORRUPT;
    json_t *header =
        json_pack("{s:O, s:O}", "alg", json_object_get(record, "alg"), "kid", json_object_get(record, "kid"));
    struct buf token = BUF_INIT;
    put_json(&token, header);
    buf_puts(&token, ".");
    put_json(&token, claims);
    int rc = sign_text(key, algorithm, &token);
    if (rc == OK)
        buf_put(ret_token, token.data, token.len);
    buf_close(&token);
    json_decref(header);
    EVP_PKEY_free(key);
    return rc;
}

void jwt_half_hash(const char *algorithm_name, const char *text, char ret[JWT_HALF_HASH_SIZE])
{
    const struct jwt_algorithm *algorithm = jwt_algorithm(algorithm_name);
    const char *digest = algorithm != NULL && algorithm->digest != NULL ? algorithm->digest : "SHA512"; /* Ed25519's */
    unsigned char hash[EVP_MAX_MD_SIZE];
    unsigned len = 0;
    if (EVP_Digest(text, strlen(text), hash, &len, EVP_get_digestbyname(digest), NULL) != 1)
        abort();
    base64url_encode(hash, len / 2, ret);
}

/* ---- Checking ---- */

/* A token in its parts, decoded. */
struct parts {
    json_t *header, *claims;
    size_t signed_len; /* of the text before the second dot */
    unsigned char signature[SIGNATURE_MAX];
    size_t size;
};

/* NULL for what is no object in base64url; one that says a thing twice is none: who reads it may take either. */
static json_t *read_object(const char *text, size_t len)
{
    char *part = must_have(strndup(text, len));
    struct buf bytes = BUF_INIT;
    json_t *value = NULL;
    if (base64url_append(part, &bytes) == OK)
        value = json_loadb((const char *)bytes.data, bytes.len, JSON_REJECT_DUPLICATES, NULL);
    free(part);
    buf_close(&bytes);
    if (json_is_object(value))
        return value;
    json_decref(value);
    return NULL;
}

static void parts_close(struct parts *parts)
{
    json_decref(parts->header);
    json_decref(parts->claims);
}

/* ERR_INVALID also for what must be understood and is not (RFC 7515, section 4.1.11). Close it in any case. */
static int split(const char *token, bool may_be_empty, struct parts *parts)
{
    const char *first = strchr(token, '.'), *second = first != NULL ? strchr(first + 1, '.') : NULL;
    if (second == NULL || strlen(token) > TOKEN_TEXT_MAX ||
        base64url_decode(second + 1, parts->signature, sizeof parts->signature, &parts->size) != OK || parts->size == 0)
        return ERR_INVALID;
    parts->signed_len = (size_t)(second - token);
    parts->header = read_object(token, (size_t)(first - token));
    parts->claims =
        may_be_empty && second == first + 1 ? json_null() : read_object(first + 1, (size_t)(second - first - 1));
    return parts->header != NULL && parts->claims != NULL && json_object_get(parts->header, "crit") == NULL
               ? OK
               : ERR_INVALID;
}

static bool check_signature(EVP_PKEY *key, const struct jwt_algorithm *algorithm, const char *text, size_t len,
                            const unsigned char *signature, size_t size)
{
    EVP_PKEY_CTX *way;
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool fits = ctx != NULL && EVP_DigestVerifyInit_ex(ctx, &way, algorithm->digest, NULL, NULL, key, NULL) == 1 &&
                (!algorithm->is_pss || (EVP_PKEY_CTX_set_rsa_padding(way, RSA_PKCS1_PSS_PADDING) == 1 &&
                                        EVP_PKEY_CTX_set_rsa_pss_saltlen(way, RSA_PSS_SALTLEN_DIGEST) == 1)) &&
                EVP_DigestVerify(ctx, signature, size, (const unsigned char *)text, len) == 1;
    EVP_MD_CTX_free(ctx);
    return fits;
}

static bool fits(const struct key_owner *owner, const json_t *record, const char *token, const struct parts *parts)
{
    unsigned char asn1[ECDSA_ASN1_MAX];
    const unsigned char *signature = parts->signature;
    size_t size = parts->size;
    const char *own = json_str(record, "alg", "");
    const struct jwt_algorithm *algorithm = jwt_algorithm(own[0] != '\0' ? own : json_str(parts->header, "alg", ""));
    if (algorithm == NULL)
        return false;
    if (algorithm->half > 0) {
        if (ecdsa_from_numbers(signature, size, algorithm->half, asn1, &size) != OK)
            return false;
        signature = asn1;
    }
    EVP_PKEY *key = jwt_open_key(owner, record);
    bool does = key != NULL && EVP_PKEY_is_a(key, algorithm->type) == 1 &&
                check_signature(key, algorithm, token, parts->signed_len, signature, size);
    EVP_PKEY_free(key);
    return does;
}

/* Tries the keys that have the token's key ID, or all the others. */
static bool fits_any(const struct key_owner *owner, const json_t *keys, bool are_named, const char *token,
                     const struct parts *parts)
{
    const json_t *key, *id = json_object_get(parts->header, "kid");
    size_t i;
    json_array_foreach(keys, i, key)
    {
        if ((json_equal(id, json_object_get(key, "kid")) == 1) == are_named && fits(owner, key, token, parts))
            return true;
    }
    return false;
}

static int verify(const struct key_owner *owner, const json_t *keys, const char *token, bool may_be_empty,
                  json_t **ret_claims)
{
    struct parts parts = {0};
    int rc = split(token, may_be_empty, &parts);
    if (rc == OK && !fits_any(owner, keys, true, token, &parts) && !fits_any(owner, keys, false, token, &parts))
        rc = ERR_DENIED;
    if (rc == OK)
        *ret_claims = json_incref(parts.claims);
    parts_close(&parts);
    return rc;
}

int jwt_verify(const struct key_owner *owner, const json_t *keys, const char *token, json_t **ret_claims)
{
    return verify(owner, keys, token, false, ret_claims);
}

int jws_verify(const json_t *keys, const char *text, json_t **ret_payload)
{
    return verify(NULL, keys, text, true, ret_payload);
}

json_t *jwt_algorithm_of(const char *token)
{
    struct parts parts = {0};
    json_t *name = split(token, false, &parts) == OK ? json_incref(json_object_get(parts.header, "alg")) : NULL;
    parts_close(&parts);
    if (json_is_string(name))
        return name;
    json_decref(name);
    return NULL;
}

json_t *jwt_claims_of(const char *token)
{
    struct parts parts = {0};
    json_t *claims = split(token, false, &parts) == OK ? json_incref(parts.claims) : NULL;
    parts_close(&parts);
    return claims;
}
