/* SPDX-License-Identifier: Apache-2.0 */
/* crypt.c — encrypting, decrypting, and both at once. */
#include <string.h>

#include "base/json.h"
#include "base/secret.h"
#include "core/engine/request.h"
#include "secrets/transit/transit_private.h"

static void extra_close(struct cipher_extra *extra)
{
    buf_close(&extra->context);
    buf_close(&extra->aad);
}

static int extra_of(const struct key_batch *batch, const json_t *item, struct cipher_extra *ret, struct err *err)
{
    const struct key_type *type = batch->type;
    bool has_aad = json_str(item, "associated_data", "")[0] != '\0';
    if (has_aad && type->kind != KEY_AEAD)
        return err_set(err, ERR_INVALID, "'[%zu].associated_data' provided for non-AEAD cipher suite %s", batch->at,
                       type->name);
    int rc = json_object_get(item, "context") != NULL ? item_bytes(item, "context", "", &ret->context, err) : OK;
    return rc == OK && has_aad ? item_bytes(item, "associated_data", "", &ret->aad, err) : rc;
}

/* ---- Encrypting ---- */

static int encrypt(struct key_batch *batch, const json_t *item, const struct buf *plain, struct item_result *result,
                   struct err *err)
{
    struct cipher_extra extra = {0};
    struct buf sealed = BUF_INIT;
    int64_t version = 0;
    if (json_str(item, "nonce", "")[0] != '\0') /* whoever uses one twice gives the key away */
        return err_set(err, ERR_INVALID, "nonce provided when not allowed");
    int rc = extra_of(batch, item, &extra, err);
    if (rc == OK && key_type_encrypts(batch->type))
        rc = versioned_choose(batch->key, json_int(item, "key_version", 0), "encryption", &version, err);
    if (rc == OK)
        rc = cipher_encrypt(batch, version, &extra, plain, &sealed, err);
    if (rc == OK) {
        versioned_put(&result->ciphertext, version, sealed.data, sealed.len, false);
        result->key_version = version;
        result->has_key_version = true;
    }
    extra_close(&extra);
    buf_close(&sealed);
    return rc;
}

static int encrypt_item(struct key_batch *batch, const json_t *item, struct item_result *result, const void *arg,
                        struct err *err)
{
    struct buf plain = BUF_INIT;
    (void)arg;
    int rc = item_bytes(item, "plaintext", "", &plain, err);
    if (rc == OK)
        rc = encrypt(batch, item, &plain, result, err);
    buf_close(&plain);
    return rc;
}

/* Each must have what is to be worked on; an empty text may be encrypted. */
static int check_given(struct request *req, const json_t *items, const char *member, const char *missing)
{
    const json_t *item;
    size_t i;
    json_array_foreach(items, i, item)
    {
        if (!json_is_string(json_object_get(item, member)))
            return fail(req, ERR_INVALID, "%s", missing);
    }
    return batch_check_contexts(req, items);
}

/* A key that is not there is made, if the caller may create it. */
static int make_key(struct request *req, const json_t *items, json_t **ret_key)
{
    const char *name = field_str(req, "type", "aes256-gcm96");
    struct key_wishes wishes = {.type = key_type_named(name),
                                .is_derived = json_str(json_array_get(items, 0), "context", "")[0] != '\0',
                                .is_convergent = field_bool(req, "convergent_encryption", false)};
    bool may;
    int rc = config_allows_upsert(req, &may);
    if (rc != OK)
        return rc;
    if (wishes.is_convergent && !wishes.is_derived)
        return fail(req, ERR_INVALID,
                    "convergent encryption requires derivation to be enabled, so context is required");
    if (wishes.type != NULL && wishes.type->kind == KEY_EC)
        return fail(req, ERR_INVALID, "key type %s not supported for this operation", name);
    if (wishes.type == NULL || wishes.type->kind != KEY_AEAD)
        return fail(req, ERR_INVALID, "unknown key type %.64s", name);
    if (!may)
        return fail(req, ERR_INVALID, "encryption key not found");
    rc = key_new(req, capture(req, "name"), &wishes, ret_key);
    if (rc == OK)
        rc = key_rotate(req, *ret_key);
    return rc == OK ? key_save(req, *ret_key) : rc;
}

int transit_encrypt(struct request *req)
{
    json_t *items, *key;
    int rc = batch_items(req, false, &items);
    if (rc == OK)
        rc = check_given(req, items, "plaintext", "missing plaintext to encrypt");
    if (rc == OK)
        rc = req->operation == OP_CREATE ? make_key(req, items, &key)
                                         : key_find_for_new(req, "encryption key not found", &key);
    return rc == OK ? batch_run(req, key, items, encrypt_item, NULL, true) : rc;
}

/* ---- Decrypting ---- */

static int decrypt(struct key_batch *batch, const json_t *item, struct buf *ret_plain, struct err *err)
{
    const struct key_type *type = batch->type;
    const char *text = json_str(item, "ciphertext", "");
    struct cipher_extra extra = {0};
    struct buf sealed = BUF_INIT;
    int64_t version;
    if (text[0] == '\0')
        return err_set(err, ERR_INVALID, "missing ciphertext to decrypt");
    if (!key_type_encrypts(type))
        return err_set(err, ERR_INVALID, "message decryption not supported for key type %s", type->name);
    int rc = versioned_read(batch->key, &versioned_ciphertext, text, false, &version, &sealed, err);
    if (rc == OK)
        rc = extra_of(batch, item, &extra, err);
    if (rc == OK)
        rc = cipher_decrypt(batch, version, &extra, &sealed, ret_plain, err);
    extra_close(&extra);
    buf_close(&sealed);
    return rc;
}

static int decrypt_item(struct key_batch *batch, const json_t *item, struct item_result *result, const void *arg,
                        struct err *err)
{
    struct buf plain = BUF_INIT;
    (void)arg;
    int rc = decrypt(batch, item, &plain, err);
    result->has_plaintext = true;
    if (rc == OK)
        text_put_base64(&result->plaintext, plain.data, plain.len, false);
    buf_close(&plain);
    return rc;
}

int transit_decrypt(struct request *req)
{
    json_t *items, *key;
    int rc = batch_items(req, false, &items);
    if (rc == OK)
        rc = check_given(req, items, "ciphertext", "missing ciphertext to decrypt");
    if (rc == OK)
        rc = key_find_for_use(req, "encryption key not found", &key);
    return rc == OK ? batch_run(req, key, items, decrypt_item, NULL, true) : rc;
}

/* ---- The same text with a newer version of the key, unseen by the caller ---- */

static int rewrap_item(struct key_batch *batch, const json_t *item, struct item_result *result, const void *arg,
                       struct err *err)
{
    struct buf plain = BUF_INIT;
    (void)arg;
    int rc = decrypt(batch, item, &plain, err);
    if (rc == OK)
        rc = encrypt(batch, item, &plain, result, err);
    buf_close(&plain);
    return rc;
}

int transit_rewrap(struct request *req)
{
    json_t *items, *key;
    int rc = batch_items(req, true, &items);
    if (rc == OK)
        rc = batch_check_contexts(req, items);
    if (rc == OK)
        rc = key_find_for_new(req, "encryption key not found", &key);
    return rc == OK ? batch_run(req, key, items, rewrap_item, NULL, false) : rc;
}

/* ---- A new key for who encrypts by himself ---- */

struct datakey {
    unsigned char bytes[64];
    size_t len;
    bool is_told;
};

static int datakey_item(struct key_batch *batch, const json_t *item, struct item_result *result, const void *arg,
                        struct err *err)
{
    const struct datakey *made = arg;
    struct buf plain = BUF_INIT;
    buf_put(&plain, made->bytes, made->len);
    int rc = encrypt(batch, item, &plain, result, err);
    result->has_plaintext = rc == OK && made->is_told;
    if (result->has_plaintext)
        text_put_base64(&result->plaintext, made->bytes, made->len, false);
    buf_close(&plain);
    return rc;
}

int transit_datakey(struct request *req)
{
    const char *kind = capture(req, "kind");
    int64_t bits = field_int(req, "bits", 256);
    struct datakey made = {.len = (size_t)bits / 8, .is_told = strcmp(kind, "plaintext") == 0};
    json_t *items, *key;
    if (!made.is_told && strcmp(kind, "wrapped") != 0)
        return fail(req, ERR_INVALID, "Invalid path, must be 'plaintext' or 'wrapped'");
    int rc = key_find_for_new(req, "encryption key not found", &key);
    if (rc == OK && bits != 128 && bits != 256 && bits != 512)
        return fail(req, ERR_INVALID, "invalid bit length");
    if (rc == OK)
        rc = batch_items(req, true, &items);
    if (rc != OK)
        return rc;
    random_bytes(made.bytes, made.len);
    rc = batch_run(req, key, items, datakey_item, &made, false);
    secret_wipe(&made, sizeof made);
    return rc;
}
