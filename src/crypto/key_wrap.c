/* SPDX-License-Identifier: Apache-2.0 */
#include "crypto/key_wrap.h"

#include <openssl/rsa.h>

#include "base/secret.h"
#include "base/text.h"

#define AES_SIZE 32

static bool put_aes_key(EVP_PKEY *to, const EVP_MD *digest, const unsigned char *aes_key, struct buf *ret)
{
    size_t len = (size_t)EVP_PKEY_get_size(to);
    buf_reserve(ret, len);
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_pkey(NULL, to, NULL);
    bool done = ctx != NULL && EVP_PKEY_encrypt_init(ctx) == 1 &&
                EVP_PKEY_CTX_set_rsa_padding(ctx, RSA_PKCS1_OAEP_PADDING) == 1 &&
                EVP_PKEY_CTX_set_rsa_oaep_md(ctx, digest) == 1 &&
                EVP_PKEY_encrypt(ctx, ret->data + ret->len, &len, aes_key, AES_SIZE) == 1;
    EVP_PKEY_CTX_free(ctx);
    ret->len += done ? len : 0;
    return done;
}

static bool put_wrapped(const unsigned char *aes_key, const struct buf *secret, struct buf *ret)
{
    int n = 0, more = 0;
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    if (ctx == NULL)
        return false;
    EVP_CIPHER_CTX_set_flags(ctx, EVP_CIPHER_CTX_FLAG_WRAP_ALLOW);
    buf_reserve(ret, secret->len + 16);
    bool done = EVP_EncryptInit_ex(ctx, EVP_aes_256_wrap_pad(), NULL, aes_key, NULL) == 1 &&
                EVP_EncryptUpdate(ctx, ret->data + ret->len, &n, secret->data, (int)secret->len) == 1 &&
                EVP_EncryptFinal_ex(ctx, ret->data + ret->len + n, &more) == 1;
    EVP_CIPHER_CTX_free(ctx);
    ret->len += done ? (size_t)(n + more) : 0;
    return done;
}

json_t *key_wrap_rsa_aes(EVP_PKEY *to, const EVP_MD *digest, const struct buf *secret)
{
    struct buf wrapped = BUF_INIT;
    unsigned char aes_key[AES_SIZE];
    random_bytes(aes_key, sizeof aes_key);
    bool done = put_aes_key(to, digest, aes_key, &wrapped) && put_wrapped(aes_key, secret, &wrapped);
    json_t *text = done ? text_base64(wrapped.data, wrapped.len) : NULL;
    secret_wipe(aes_key, sizeof aes_key);
    buf_close(&wrapped);
    return text;
}
