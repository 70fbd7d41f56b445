/* SPDX-License-Identifier: Apache-2.0 */
/* signature.c — signing and verifying with a version of a key. */
#include <openssl/ec.h>
#include <openssl/rsa.h>
#include <string.h>

#include "crypto/ecdsa.h"
#include "base/json.h"
#include "secrets/transit/transit_private.h"
#include "storage/barrier/crypto.h"

#define SEED_SIZE 32 /* of Ed25519 */

/* ---- Keys ---- */

int signature_derive(const json_t *key, int64_t version, const struct buf *context, EVP_PKEY **ret_key, struct err *err)
{
    struct buf seed = BUF_INIT;
    int rc = cipher_secret(key, version, context, SEED_SIZE, &seed, err);
    if (rc == OK) {
        *ret_key = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, seed.data, seed.len);
        crypto_must(*ret_key != NULL, "Ed25519");
    }
    buf_close(&seed);
    return rc == OK ? OK : err_wrap(err, "error deriving key");
}

static int private_key(const struct key_batch *batch, int64_t version, const struct buf *context, EVP_PKEY **ret_key,
                       struct err *err)
{
    if (json_flag(batch->key, "derived", false))
        return signature_derive(batch->key, version, context, ret_key, err);
    *ret_key = material_private(batch->owner, batch->type, key_version(batch->key, version));
    return *ret_key != NULL
               ? OK
               : err_set(err, ERR_INVALID, "requested version for signing does not contain a private part");
}

static int public_key(const struct key_batch *batch, int64_t version, const struct buf *context, EVP_PKEY **ret_key,
                      struct err *err)
{
    if (json_flag(batch->key, "derived", false))
        return signature_derive(batch->key, version, context, ret_key, err);
    *ret_key = material_public(batch->owner, key_version(batch->key, version));
    return *ret_key != NULL ? OK : err_set(err, ERR_INVALID, "no such key version");
}

/* ---- What is signed ---- */

/* Ed25519 hashes by itself. Of an empty hash anybody can make an ECDSA signature that is valid. */
static int hash_input(const struct key_type *type, const struct buf *input, const struct signature_options *options,
                      struct buf *ret, struct err *err)
{
    unsigned len = 0;
    if (type->kind == KEY_EC && options->is_hashed && input->len == 0)
        return err_set(err, ERR_INVALID, "hash cannot be empty");
    if (type->kind == KEY_ED25519 || options->is_hashed || options->digest == NULL) {
        buf_put(ret, input->data, input->len);
        return OK;
    }
    buf_reserve(ret, EVP_MAX_MD_SIZE);
    crypto_must(EVP_Digest(input->data, input->len, ret->data, &len, options->digest, NULL) == 1, "a hash");
    ret->len = len;
    return OK;
}

/* As long as the key has room for, unless a length was asked for. */
static bool is_salt_possible(const EVP_PKEY *key, const struct signature_options *options)
{
    int hash = options->digest != NULL ? EVP_MD_get_size(options->digest) : 0;
    return options->salt < 0 || options->salt <= (EVP_PKEY_get_bits(key) + 6) / 8 - 2 - hash;
}

/* Of EC without a hash's name: it would have to be as long as that. */
static int set_up(EVP_PKEY_CTX *ctx, const EVP_PKEY *key, const struct signature_options *options, struct err *err)
{
    if (!EVP_PKEY_is_a(key, "RSA"))
        return OK;
    if (!options->is_pkcs1 && !is_salt_possible(key, options))
        return err_set(err, ERR_INVALID, "requested salt length %d is invalid", options->salt);
    bool done = EVP_PKEY_CTX_set_rsa_padding(ctx, options->is_pkcs1 ? RSA_PKCS1_PADDING : RSA_PKCS1_PSS_PADDING) == 1 &&
                (options->digest == NULL || EVP_PKEY_CTX_set_signature_md(ctx, options->digest) == 1) &&
                (options->is_pkcs1 || EVP_PKEY_CTX_set_rsa_pss_saltlen(ctx, options->salt) == 1);
    return done ? OK : err_set(err, ERR_INVALID, "the key cannot sign with these options");
}

/* ---- Signing ---- */

static int sign_ed25519(EVP_PKEY *key, const struct buf *input, struct buf *ret, struct err *err)
{
    size_t len = (size_t)EVP_PKEY_get_size(key);
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    buf_reserve(ret, len);
    bool done = ctx != NULL && EVP_DigestSignInit(ctx, NULL, NULL, NULL, key) == 1 &&
                EVP_DigestSign(ctx, ret->data + ret->len, &len, input->data, input->len) == 1;
    if (done)
        ret->len += len;
    EVP_MD_CTX_free(ctx);
    return done ? OK : err_set(err, ERR_INVALID, "key type ed25519 is not available in FIPS mode");
}

static int sign_hash(EVP_PKEY *key, const struct buf *hash, const struct signature_options *options, struct buf *ret,
                     struct err *err)
{
    size_t len = (size_t)EVP_PKEY_get_size(key);
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_pkey(NULL, key, NULL);
    crypto_must(ctx != NULL && EVP_PKEY_sign_init(ctx) == 1, "signing");
    buf_reserve(ret, len);
    int rc = set_up(ctx, key, options, err);
    if (rc == OK && EVP_PKEY_sign(ctx, ret->data + ret->len, &len, hash->data, hash->len) != 1)
        rc = err_set(err, ERR_INVALID, "input must be hashed with given hash");
    if (rc == OK)
        ret->len += len;
    EVP_PKEY_CTX_free(ctx);
    return rc;
}

static void put_public(const json_t *key, const EVP_PKEY *signer, struct buf *ret)
{
    size_t len = SEED_SIZE;
    if (!json_flag(key, "derived", false))
        return;
    buf_reserve(ret, len);
    crypto_must(EVP_PKEY_get_raw_public_key(signer, ret->data + ret->len, &len) == 1, "Ed25519");
    ret->len += len;
}

int signature_make(const struct key_batch *batch, int64_t version, const struct buf *context, const struct buf *input,
                   const struct signature_options *options, struct buf *ret, struct buf *ret_public, struct err *err)
{
    const struct key_type *type = batch->type;
    struct buf hash = BUF_INIT;
    EVP_PKEY *signer;
    int rc = private_key(batch, version, context, &signer, err);
    if (rc != OK)
        return rc;
    rc = hash_input(type, input, options, &hash, err);
    if (rc == OK)
        rc = type->kind == KEY_ED25519 ? sign_ed25519(signer, &hash, ret, err)
                                       : sign_hash(signer, &hash, options, ret, err);
    if (rc == OK && type->kind == KEY_EC && options->is_jws) {
        buf_reserve(ret, 2 * ECDSA_HALF_MAX);
        rc = ecdsa_to_numbers(ret->data, ret->len, (size_t)type->size, ret->data);
        ret->len = 2 * (size_t)type->size;
    }
    if (rc == OK)
        put_public(batch->key, signer, ret_public);
    buf_close(&hash);
    EVP_PKEY_free(signer);
    return rc;
}

/* ---- Verifying ---- */

static bool check_ed25519(EVP_PKEY *key, const struct buf *input, const struct buf *signature)
{
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool is_valid = ctx != NULL && EVP_DigestVerifyInit(ctx, NULL, NULL, NULL, key) == 1 &&
                    EVP_DigestVerify(ctx, signature->data, signature->len, input->data, input->len) == 1;
    EVP_MD_CTX_free(ctx);
    return is_valid;
}

static int check_hash(EVP_PKEY *key, const struct buf *hash, const struct signature_options *options,
                      const struct buf *signature, bool *ret_is_valid, struct err *err)
{
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_pkey(NULL, key, NULL);
    crypto_must(ctx != NULL && EVP_PKEY_verify_init(ctx) == 1, "verifying");
    int rc = set_up(ctx, key, options, err);
    if (rc == OK)
        *ret_is_valid = EVP_PKEY_verify(ctx, signature->data, signature->len, hash->data, hash->len) == 1;
    EVP_PKEY_CTX_free(ctx);
    return rc;
}

/* Of EC it must be one, true or not. */
static int read_ecdsa(const struct key_type *type, const struct signature_options *options, const struct buf *signature,
                      struct buf *ret, struct err *err)
{
    unsigned char numbers[2 * ECDSA_HALF_MAX];
    size_t len = 0;
    buf_reserve(ret, ECDSA_ASN1_MAX);
    if (!options->is_jws) {
        if (ecdsa_to_numbers(signature->data, signature->len, (size_t)type->size, numbers) != OK)
            return err_set(err, ERR_INVALID, "supplied signature is invalid");
        buf_put(ret, signature->data, signature->len);
        return OK;
    }
    if (ecdsa_from_numbers(signature->data, signature->len, (size_t)type->size, ret->data, &len) == OK)
        ret->len = len;
    return OK; /* of another length: not valid */
}

int signature_check(const struct key_batch *batch, int64_t version, const struct buf *context, const struct buf *input,
                    const struct signature_options *options, const struct buf *signature, bool *ret_is_valid,
                    struct err *err)
{
    const struct key_type *type = batch->type;
    struct buf hash = BUF_INIT, asn1 = BUF_INIT;
    EVP_PKEY *checker = NULL;
    *ret_is_valid = false;
    int rc = type->kind == KEY_EC ? read_ecdsa(type, options, signature, &asn1, err) : OK;
    if (rc == OK)
        rc = public_key(batch, version, context, &checker, err);
    if (rc == OK)
        rc = hash_input(type, input, options, &hash, err);
    if (rc == OK && type->kind == KEY_ED25519)
        *ret_is_valid = check_ed25519(checker, &hash, signature);
    else if (rc == OK)
        rc = check_hash(checker, &hash, options, type->kind == KEY_EC ? &asn1 : signature, ret_is_valid, err);
    buf_close(&hash);
    buf_close(&asn1);
    EVP_PKEY_free(checker);
    return rc;
}
