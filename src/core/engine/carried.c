/* SPDX-License-Identifier: Apache-2.0 */
#include "core/engine/carried.h"

#include <string.h>

#include "base/encoding.h"
#include "base/json.h"
#include "base/secret.h"
#include "core/engine/request.h"
#include "storage/barrier/crypto.h"

#define ENDS "ends_s" /* a member of the record */

json_t *carried_key(void)
{
    unsigned char key[AEAD_KEY_SIZE];
    char hex[2 * sizeof key + 1];
    random_bytes(key, sizeof key);
    hex_encode(key, sizeof key, hex);
    json_t *text = json_string(hex);
    secret_wipe(key, sizeof key);
    secret_wipe(hex, sizeof hex);
    return text;
}

static bool read_key(const char *hex, unsigned char ret_key[AEAD_KEY_SIZE])
{
    size_t size;
    return strlen(hex) == 2 * AEAD_KEY_SIZE && hex_decode(hex, ret_key, &size) == OK;
}

const char *carried_seal(struct request *req, const char *key_text, json_t *record, int64_t good_for_s)
{
    unsigned char key[AEAD_KEY_SIZE], nonce[AEAD_NONCE_SIZE];
    struct buf sealed = BUF_INIT;
    if (!read_key(key_text, key))
        return "";
    json_object_set_new(record, ENDS, json_integer(request_time_s(req) + good_for_s));
    char *text = json_format(record);
    EVP_CIPHER_CTX *ctx = aead_encrypt_new(key);
    random_bytes(nonce, sizeof nonce);
    aead_seal(ctx, nonce, (struct aead_part){"", 0}, &(struct aead_part){text, strlen(text)}, 1, &sealed);
    char *carried = arena_alloc(&req->arena, BASE64_SIZE(sealed.len));
    base64url_encode(sealed.data, sealed.len, carried);
    EVP_CIPHER_CTX_free(ctx);
    secret_wipe(key, sizeof key);
    json_text_free(text);
    buf_close(&sealed);
    return carried;
}

/* The record, a new reference, or NULL when it is not genuine. */
static json_t *open_sealed(struct request *req, const unsigned char *key, const unsigned char *sealed, size_t len)
{
    if (len < AEAD_NONCE_SIZE + AEAD_TAG_SIZE)
        return NULL;
    size_t text_len = len - AEAD_NONCE_SIZE - AEAD_TAG_SIZE;
    unsigned char *text = arena_alloc(&req->arena, text_len + 1);
    EVP_CIPHER_CTX *ctx = aead_decrypt_new(key);
    bool is_genuine = aead_open(ctx, (struct aead_part){"", 0}, sealed, len, text);
    EVP_CIPHER_CTX_free(ctx);
    return is_genuine ? json_read(text, text_len) : NULL;
}

int carried_open(struct request *req, const char *key_text, const char *text, json_t **ret_record)
{
    unsigned char key[AEAD_KEY_SIZE];
    json_t *record = NULL;
    size_t len;
    const unsigned char *sealed = base64url_bytes(&req->arena, text, &len);
    if (read_key(key_text, key) && sealed != NULL)
        record = open_sealed(req, key, sealed, len);
    secret_wipe(key, sizeof key);
    request_own(req, record);
    if (record == NULL || json_int(record, ENDS, 0) < request_time_s(req))
        return ERR_NOTFOUND;
    *ret_record = record;
    return OK;
}
