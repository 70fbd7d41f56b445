/* SPDX-License-Identifier: Apache-2.0 */
#include "crypto/key_parts.h"

#include <openssl/err.h>
#include <openssl/pem.h>

#include "base/buf.h"
#include "crypto/pem.h"
#include "base/secret.h"

struct key_parts key_parts_new(void)
{
    return (struct key_parts){.params = must_have(OSSL_PARAM_BLD_new())};
}

void key_parts_number(struct key_parts *parts, const char *name, BIGNUM *number)
{
    if (number == NULL || OSSL_PARAM_BLD_push_BN(parts->params, name, number) != 1)
        parts->failed = true;
    if (number != NULL)
        parts->numbers[parts->n++] = number;
}

void key_parts_point(struct key_parts *parts, const char *curve, const unsigned char *point, size_t len)
{
    if (OSSL_PARAM_BLD_push_utf8_string(parts->params, OSSL_PKEY_PARAM_GROUP_NAME, curve, 0) != 1 ||
        OSSL_PARAM_BLD_push_octet_string(parts->params, OSSL_PKEY_PARAM_PUB_KEY, point, len) != 1)
        parts->failed = true;
}

EVP_PKEY *key_parts_build(struct key_parts *parts, const char *type, bool is_private)
{
    EVP_PKEY *key = NULL;
    EVP_PKEY_CTX *context = must_have(EVP_PKEY_CTX_new_from_name(NULL, type, NULL));
    OSSL_PARAM *params = parts->failed ? NULL : OSSL_PARAM_BLD_to_param(parts->params);
    if (params != NULL && EVP_PKEY_fromdata_init(context) == 1)
        (void)EVP_PKEY_fromdata(context, &key, is_private ? EVP_PKEY_KEYPAIR : EVP_PKEY_PUBLIC_KEY, params);
    for (int i = 0; i < parts->n; i++)
        BN_clear_free(parts->numbers[i]);
    EVP_PKEY_CTX_free(context);
    OSSL_PARAM_free(params);
    OSSL_PARAM_BLD_free(parts->params);
    return key;
}

static int no_password(char *text, int size, int is_writing, void *arg)
{
    (void)text, (void)size, (void)is_writing, (void)arg;
    return -1;
}

EVP_PKEY *key_of_pem(const char *pem)
{
    BIO *bio = pem_open(pem, strlen(pem));
    EVP_PKEY *key = PEM_read_bio_PrivateKey(bio, NULL, no_password, NULL);
    BIO_free(bio);
    ERR_clear_error();
    return key;
}

bool key_signs_for(EVP_PKEY *key, EVP_PKEY *public)
{
    unsigned char text[32];
    struct buf signature = BUF_INIT;
    size_t len = (size_t)EVP_PKEY_get_size(key);
    EVP_MD_CTX *signer = EVP_MD_CTX_new(), *checker = EVP_MD_CTX_new();
    random_bytes(text, sizeof text);
    buf_reserve(&signature, len);
    bool is_valid = signer != NULL && checker != NULL && EVP_DigestSignInit(signer, NULL, NULL, NULL, key) == 1 &&
                    EVP_DigestSign(signer, signature.data, &len, text, sizeof text) == 1 &&
                    EVP_DigestVerifyInit(checker, NULL, NULL, NULL, public) == 1 &&
                    EVP_DigestVerify(checker, signature.data, len, text, sizeof text) == 1;
    EVP_MD_CTX_free(signer);
    EVP_MD_CTX_free(checker);
    buf_close(&signature);
    ERR_clear_error();
    return is_valid;
}
