/* SPDX-License-Identifier: Apache-2.0 */
/* cipher.c — encrypting and decrypting with a version of a key. */
#include <openssl/rsa.h>
#include <string.h>

#include "base/json.h"
#include "base/secret.h"
#include "secrets/transit/transit_private.h"
#include "storage/barrier/crypto.h"

/* ---- Keys for a context ---- */

void cipher_mac(const unsigned char key[MAC_SIZE], const struct buf *text, unsigned char ret[MAC_SIZE])
{
    struct hmac *hmac = hmac_new(key, MAC_SIZE);
    hmac_compute(hmac, &(struct aead_part){text->data, text->len}, 1, ret);
    hmac_free(hmac);
}

/* HKDF (RFC 5869) with SHA-256 and no salt. OpenSSL's takes no context of more than 2 KB. */
static void derive(const struct buf *secret, const struct buf *context, size_t size, struct buf *ret)
{
    static const unsigned char no_salt[MAC_SIZE];
    unsigned char block[MAC_SIZE];
    cipher_mac(no_salt, secret, block);
    struct hmac *hmac = hmac_new(block, sizeof block);
    for (unsigned char i = 1; size > 0; i++) {
        const struct aead_part parts[] = {{block, i > 1 ? sizeof block : 0}, {context->data, context->len}, {&i, 1}};
        hmac_compute(hmac, parts, 3, block);
        size_t len = size < sizeof block ? size : sizeof block;
        buf_put(ret, block, len);
        size -= len;
    }
    hmac_free(hmac);
    secret_wipe(block, sizeof block);
}

/* NIST SP 800-108 in counter mode, with HMAC-SHA-256. One block has all that an AEAD wants. */
static void derive_by_counter(const struct buf *secret, const struct buf *context, size_t size, struct buf *ret)
{
    static const unsigned char counter[4] = {0}, bits[4] = {0, 0, 1, 0}; /* 256 of them */
    const struct aead_part parts[] = {{counter, sizeof counter}, {context->data, context->len}, {bits, sizeof bits}};
    unsigned char block[MAC_SIZE];
    struct hmac *hmac = hmac_new(secret->data, secret->len);
    hmac_compute(hmac, parts, 3, block);
    buf_put(ret, block, size < sizeof block ? size : sizeof block);
    hmac_free(hmac);
    secret_wipe(block, sizeof block);
}

int cipher_secret(const json_t *key, int64_t version, const struct buf *context, size_t size, struct buf *ret,
                  struct err *err)
{
    struct buf secret = BUF_INIT;
    if (json_flag(key, "derived", false) && context->len == 0)
        return err_set(
            err, ERR_INVALID,
            "missing 'context' for key derivation; the key was created using a derived key, which means "
            "additional, per-request information must be included in order to perform operations with the key");
    if (!material_bytes(key_version(key, version), "secret", &secret))
        return err_set(err, ERR_INVALID, "no such key version");
    if (json_flag(key, "derived", false) && key_counts(key))
        derive_by_counter(&secret, context, size, ret);
    else if (json_flag(key, "derived", false))
        derive(&secret, context, size, ret);
    else
        buf_put(ret, secret.data, secret.len);
    buf_close(&secret);
    return OK;
}

/* ---- RSA: OAEP with SHA-256 (RFC 8017, section 7.1) ---- */

static int run_rsa(EVP_PKEY *key, bool encrypts, const struct buf *input, struct buf *ret)
{
    EVP_PKEY_CTX *ctx = key != NULL ? EVP_PKEY_CTX_new_from_pkey(NULL, key, NULL) : NULL;
    size_t len = key != NULL ? (size_t)EVP_PKEY_get_size(key) : 0;
    buf_reserve(ret, len);
    bool done = ctx != NULL && (encrypts ? EVP_PKEY_encrypt_init(ctx) : EVP_PKEY_decrypt_init(ctx)) == 1 &&
                EVP_PKEY_CTX_set_rsa_padding(ctx, RSA_PKCS1_OAEP_PADDING) == 1 &&
                EVP_PKEY_CTX_set_rsa_oaep_md(ctx, EVP_sha256()) == 1 &&
                (encrypts ? EVP_PKEY_encrypt(ctx, ret->data + ret->len, &len, input->data, input->len)
                          : EVP_PKEY_decrypt(ctx, ret->data + ret->len, &len, input->data, input->len)) == 1;
    if (done)
        ret->len += len;
    EVP_PKEY_CTX_free(ctx);
    EVP_PKEY_free(key);
    return done ? OK : ERR_INVALID;
}

/* ---- Both ---- */

int cipher_encrypt(struct key_batch *batch, int64_t version, const struct cipher_extra *extra, const struct buf *plain,
                   struct buf *ret, struct err *err)
{
    const struct key_type *type = batch->type;
    if (!key_type_encrypts(type))
        return err_set(err, ERR_INVALID, "message encryption not supported for key type %s", type->name);
    if (type->kind == KEY_AEAD)
        return aead_encrypt(batch, version, extra, plain, ret, err);
    if (run_rsa(material_public(batch->owner, key_version(batch->key, version)), true, plain, ret) != OK)
        return err_set(err, ERR_INVALID, "failed to RSA encrypt the plaintext: it is too long for the key");
    return OK;
}

int cipher_decrypt(struct key_batch *batch, int64_t version, const struct cipher_extra *extra, const struct buf *sealed,
                   struct buf *ret, struct err *err)
{
    const struct key_type *type = batch->type;
    if (!key_type_encrypts(type))
        return err_set(err, ERR_INVALID, "message decryption not supported for key type %s", type->name);
    if (type->kind == KEY_AEAD)
        return aead_decrypt(batch, version, extra, sealed, ret, err);
    if (run_rsa(material_private(batch->owner, type, key_version(batch->key, version)), false, sealed, ret) != OK)
        return err_set(err, ERR_INVALID, "failed to RSA decrypt the ciphertext");
    return OK;
}
