/* SPDX-License-Identifier: Apache-2.0 */
#include "import/keys.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/protobuf.h"
#include "base/encoding.h"
#include "base/json.h"
#include "base/secret.h"
#include "storage/barrier/crypto.h"

#define HEAD_SIZE  5 /* term and version */
#define SEALED_MIN (AEAD_NONCE_SIZE + AEAD_TAG_SIZE)

struct foreign_term {
    uint32_t term;
    EVP_CIPHER_CTX *ctx;
};

struct foreign_keys {
    size_t n;
    struct foreign_term terms[];
};

/* ---- One value ---- */

static int open_sealed(EVP_CIPHER_CTX *ctx, struct aead_part aad, const void *sealed, size_t len, struct buf *ret)
{
    if (len < SEALED_MIN)
        return ERR_CORRUPT;
    buf_reserve(ret, len);
    if (!aead_open(ctx, aad, sealed, len, ret->data + ret->len))
        return ERR_CORRUPT;
    ret->len += len - SEALED_MIN;
    return OK;
}

static int open_value(EVP_CIPHER_CTX *ctx, const char *path, const unsigned char *value, size_t len, struct buf *ret)
{
    struct aead_part aad = {path, strlen(path)}, none = {"", 0};
    if (len < HEAD_SIZE + SEALED_MIN || value[4] < 1 || value[4] > 2)
        return ERR_CORRUPT;
    return open_sealed(ctx, value[4] == 1 ? none : aad, value + HEAD_SIZE, len - HEAD_SIZE, ret);
}

int foreign_value_open(const unsigned char key[FOREIGN_KEY_SIZE], const char *path, const void *value, size_t len,
                       struct buf *ret)
{
    EVP_CIPHER_CTX *ctx = aead_decrypt_new(key);
    int rc = open_value(ctx, path, value, len, ret);
    EVP_CIPHER_CTX_free(ctx);
    return rc;
}

int foreign_blob_read(const void *blob, size_t len, struct foreign_blob *ret)
{
    struct protobuf_field ciphertext = {0}, nonce = {0}, info = {0}, id = {0};
    if (!protobuf_find(blob, len, 1, &ciphertext) || !ciphertext.is_block)
        return ERR_CORRUPT;
    *ret = (struct foreign_blob){.sealed = BUF_INIT};
    if (protobuf_find(blob, len, 2, &nonce) && nonce.is_block)
        buf_put(&ret->sealed, nonce.data, nonce.len);
    buf_put(&ret->sealed, ciphertext.data, ciphertext.len);
    if (protobuf_find(blob, len, 5, &info) && info.is_block && protobuf_find(info.data, info.len, 3, &id) &&
        id.is_block)
        snprintf(ret->key_id, sizeof ret->key_id, "%.*s", (int)(id.len < sizeof ret->key_id ? id.len : 0),
                 (const char *)id.data);
    return OK;
}

/* ---- The keyring ---- */

static bool read_term(const json_t *row, struct foreign_term *ret)
{
    unsigned char key[FOREIGN_KEY_SIZE];
    const char *text = json_str(row, "Value", "");
    size_t size = 0;
    bool fits = base64_decode(text, key, sizeof key, &size) == OK && size == FOREIGN_KEY_SIZE;
    if (fits)
        *ret = (struct foreign_term){.term = (uint32_t)json_int(row, "Term", 0), .ctx = aead_decrypt_new(key)};
    secret_wipe(key, sizeof key);
    return fits;
}

struct foreign_keys *foreign_keys_new(const struct buf *keyring)
{
    json_t *record = json_read(keyring->data, keyring->len), *rows = json_list_at(record, "Keys"), *row;
    struct foreign_keys *keys = must_have(calloc(1, sizeof *keys + json_array_size(rows) * sizeof keys->terms[0]));
    size_t i;
    json_array_foreach(rows, i, row) {
        if (!read_term(row, &keys->terms[keys->n]))
            break;
        keys->n++;
    }
    bool fits = keys->n > 0 && keys->n == json_array_size(rows);
    json_decref(record);
    if (fits)
        return keys;
    foreign_keys_free(keys);
    return NULL;
}

void foreign_keys_free(struct foreign_keys *keys)
{
    if (keys == NULL)
        return;
    for (size_t i = 0; i < keys->n; i++)
        EVP_CIPHER_CTX_free(keys->terms[i].ctx);
    free(keys);
}

int foreign_keys_open(struct foreign_keys *keys, const char *path, const void *value, size_t len, struct buf *ret)
{
    struct reader reader = reader_of(value, len);
    uint32_t term = reader_u32(&reader);
    for (size_t i = keys->n; i-- > 0;)
        if (keys->terms[i].term == term)
            return open_value(keys->terms[i].ctx, path, value, len, ret);
    return ERR_CORRUPT;
}
