/* SPDX-License-Identifier: Apache-2.0 */
/*
 * import.c — bringing a key along. It comes encrypted with an AES key (RFC 5649), and that with a public key of this
 * mount (RSA-OAEP), as hardware modules do (CKM_RSA_AES_KEY_WRAP); or it is a public key only, to verify or encrypt
 * with.
 */
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>
#include <string.h>
#include <strings.h>

#include "base/json.h"
#include "crypto/key_import.h"
#include "crypto/key_parts.h"
#include "crypto/pem.h"
#include "core/engine/request.h"
#include "secrets/transit/transit_private.h"

#define WRAPPING_PATH "import/wrapping-key"
#define WRAPPED_SIZE  512 /* bytes that RSA-4096 makes */
#define AES_SIZE      32

/* ---- The mount's own key ---- */

/* Made when somebody first asks for it. */
static int load_wrapping_key(struct request *req, json_t **ret_version)
{
    int rc = mount_get(req, WRAPPING_PATH, ret_version);
    if (rc == ERR_NOTFOUND) {
        rc = request_takes_time(req);
        if (rc == OK && material_new(key_type_named("rsa-4096"), 0, request_time_ns(req), ret_version) != OK)
            rc = fail(req, ERR_INTERNAL, "cannot create the wrapping key");
        if (rc == OK)
            rc = mount_put(req, WRAPPING_PATH, *ret_version);
    }
    if (rc == OK)
        request_own(req, *ret_version);
    return rc;
}

int transit_wrapping_key(struct request *req)
{
    struct buf der = BUF_INIT;
    json_t *version;
    int rc = load_wrapping_key(req, &version);
    if (rc != OK)
        return rc;
    material_bytes(version, "public", &der);
    reply_data(req, json_pack("{s:o}", "public_key", text_pem("PUBLIC KEY", der.data, der.len, false)));
    buf_close(&der);
    return OK;
}

/* ---- Unwrapping ---- */

const EVP_MD *import_digest(const char *name)
{
    static const struct {
        const char *name;
        const EVP_MD *(*digest)(void);
    } digests[] = {{"SHA1", EVP_sha1},
                   {"SHA224", EVP_sha224},
                   {"SHA256", EVP_sha256},
                   {"SHA384", EVP_sha384},
                   {"SHA512", EVP_sha512}};
    for (size_t i = 0; i < sizeof digests / sizeof digests[0]; i++)
        if (strcasecmp(digests[i].name, name) == 0)
            return digests[i].digest();
    return NULL;
}

static bool open_aes_key(EVP_PKEY *wrapping, const EVP_MD *digest, const unsigned char *wrapped,
                         unsigned char ret[WRAPPED_SIZE])
{
    size_t len = WRAPPED_SIZE;
    EVP_PKEY_CTX *ctx = wrapping != NULL ? EVP_PKEY_CTX_new_from_pkey(NULL, wrapping, NULL) : NULL;
    bool done = ctx != NULL && EVP_PKEY_decrypt_init(ctx) == 1 &&
                EVP_PKEY_CTX_set_rsa_padding(ctx, RSA_PKCS1_OAEP_PADDING) == 1 &&
                EVP_PKEY_CTX_set_rsa_oaep_md(ctx, digest) == 1 &&
                EVP_PKEY_decrypt(ctx, ret, &len, wrapped, WRAPPED_SIZE) == 1 && len == AES_SIZE;
    EVP_PKEY_CTX_free(ctx);
    return done;
}

static bool unwrap(const unsigned char *aes_key, const unsigned char *wrapped, size_t len, struct buf *ret)
{
    int n = 0, more = 0;
    EVP_CIPHER_CTX *ctx = EVP_CIPHER_CTX_new();
    if (ctx == NULL)
        return false;
    EVP_CIPHER_CTX_set_flags(ctx, EVP_CIPHER_CTX_FLAG_WRAP_ALLOW);
    buf_reserve(ret, len + 16);
    bool done = EVP_DecryptInit_ex(ctx, EVP_aes_256_wrap_pad(), NULL, aes_key, NULL) == 1 &&
                EVP_DecryptUpdate(ctx, ret->data, &n, wrapped, (int)len) == 1 &&
                EVP_DecryptFinal_ex(ctx, ret->data + n, &more) == 1;
    EVP_CIPHER_CTX_free(ctx);
    ret->len = done ? (size_t)(n + more) : 0;
    return done;
}

static int open_wrapped(struct request *req, struct buf *ret)
{
    const EVP_MD *digest = import_digest(field_str(req, "hash_function", "SHA256"));
    const json_t *item = request_data(req);
    struct buf wrapped = BUF_INIT;
    struct err err = {0};
    unsigned char aes_key[WRAPPED_SIZE];
    json_t *version;
    if (digest == NULL)
        return fail(req, ERR_INVALID, "unknown hash function: %.32s", field_str(req, "hash_function", ""));
    int rc = load_wrapping_key(req, &version);
    if (rc == OK && item_bytes(item, "ciphertext", "", &wrapped, &err) != OK)
        rc = fail_with(req, &err);
    if (rc == OK && wrapped.len <= WRAPPED_SIZE)
        rc = fail(req, ERR_INVALID, "provided ciphertext is too short");
    if (rc == OK) {
        EVP_PKEY *wrapping = material_private(NULL, key_type_named("rsa-4096"), version);
        if (!open_aes_key(wrapping, digest, wrapped.data, aes_key) ||
            !unwrap(aes_key, wrapped.data + WRAPPED_SIZE, wrapped.len - WRAPPED_SIZE, ret))
            rc = fail(req, ERR_INVALID, "the key could not be unwrapped: it was not encrypted for this mount");
        EVP_PKEY_free(wrapping);
    }
    OPENSSL_cleanse(aes_key, sizeof aes_key);
    buf_close(&wrapped);
    return rc;
}

/* ---- What was brought ---- */

static int take_private(struct request *req, const struct key_type *type, json_t **ret_version)
{
    struct buf bytes = BUF_INIT;
    struct err err = {0};
    int rc = open_wrapped(req, &bytes);
    if (rc == OK && (type->kind == KEY_AEAD || type->kind == KEY_HMAC)) {
        if (material_of_bytes(type, &bytes, request_time_ns(req), ret_version, &err) != OK)
            rc = fail_with(req, &err);
    } else if (rc == OK) {
        EVP_PKEY *key = key_import_der(bytes.data, bytes.len);
        if (key == NULL)
            rc = fail(req, ERR_INVALID, "error parsing asymmetric key: it is not PKCS #8");
        else if (!key_signs_for(key, key)) /* what the public part encrypts, nobody could decrypt */
            rc = fail(req, ERR_INVALID, "error parsing asymmetric key: its public part belongs to another");
        else if (material_of_key(type, key, true, request_time_ns(req), ret_version, &err) != OK)
            rc = fail_with(req, &err);
        EVP_PKEY_free(key);
    }
    buf_close(&bytes);
    return rc;
}

static int take_public(struct request *req, const struct key_type *type, bool is_derived, json_t **ret_version)
{
    const char *text = field_str(req, "public_key", "");
    struct err err = {0};
    if (!key_type_signs(type) || is_derived)
        return fail(req, ERR_INVALID, "provided type does not support public_key import");
    static char no_password[] = ""; /* OpenSSL would ask for one at the terminal */
    BIO *bio = pem_open(text, strlen(text));
    EVP_PKEY *key = PEM_read_bio_PUBKEY(bio, NULL, NULL, no_password);
    int rc = key != NULL ? material_of_key(type, key, false, request_time_ns(req), ret_version, &err) : ERR_INVALID;
    BIO_free(bio);
    EVP_PKEY_free(key);
    if (key == NULL)
        return fail(req, ERR_INVALID, "error importing key: error parsing public key: not in PEM format");
    return rc == OK ? OK : fail_with(req, &err);
}

static int take_version(struct request *req, const json_t *key, json_t **ret_version)
{
    const struct key_type *type = key_type_of(key);
    int rc = request_takes_time(req);
    if (rc != OK)
        return rc;
    return field_given(req, "ciphertext") ? take_private(req, type, ret_version)
                                          : take_public(req, type, json_flag(key, "derived", false), ret_version);
}

/* ---- The requests ---- */

/* Later versions of a key for HMACs are as long as the first. */
static void note_size(json_t *key, const json_t *version)
{
    struct buf secret = BUF_INIT;
    if (key_type_of(key)->kind == KEY_HMAC && material_bytes(version, "secret", &secret))
        json_object_set_new(key, "key_size", json_integer((json_int_t)secret.len));
    buf_close(&secret);
}

int transit_import(struct request *req)
{
    const char *name = capture(req, "name"), *type = field_str(req, "type", "aes256-gcm96");
    const struct key_wishes wishes = {
        .type = key_type_named(type),
        .is_derived = field_bool(req, "derived", false),
        .is_exportable = field_bool(req, "exportable", false),
        .allows_backup = field_bool(req, "allow_plaintext_backup", false),
        .auto_rotate_s = field_int(req, "auto_rotate_period", 0),
    };
    json_t *key, *version;
    if (wishes.type == NULL)
        return fail(req, ERR_INVALID, "unknown key type: %.64s", type);
    if (wishes.auto_rotate_s > 0 && !field_bool(req, "allow_rotation", false))
        return fail(req, ERR_INVALID, "allow_rotation must be set to true if auto-rotation is enabled");
    int rc = key_load(req, name, &key);
    if (rc == OK)
        return fail(req, ERR_INVALID,
                    "the import path cannot be used with an existing key; use import-version to rotate an existing "
                    "imported key");
    if (rc == ERR_NOTFOUND)
        rc = key_new(req, name, &wishes, &key);
    if (rc == OK)
        rc = take_version(req, key, &version);
    if (rc != OK)
        return rc;
    note_size(key, version);
    if (wishes.is_derived && wishes.type->kind == KEY_AEAD)
        json_object_set_new(key, "kdf", json_string(KDF_COUNTER));
    json_object_set_new(key, "imported", json_true());
    json_object_set_new(key, "allow_rotation", json_boolean(field_bool(req, "allow_rotation", false)));
    key_add_version(key, version);
    return key_save(req, key);
}

/* The private part of a version that was only public; false when it belongs to another. */
static bool complete(json_t *key, int64_t number, const json_t *version)
{
    json_t *former = key_version(key, number);
    if (former == NULL || json_object_get(former, "secret") != NULL || json_object_get(version, "secret") == NULL ||
        !json_equal(json_object_get(former, "public"), json_object_get(version, "public")))
        return false;
    json_object_set(former, "secret", json_object_get(version, "secret"));
    return true;
}

int transit_import_version(struct request *req)
{
    json_t *key, *version;
    const char *missing = arena_printf(
        &req->arena, "no key found with name %s; to import a new key, use the import/ endpoint", capture(req, "name"));
    int rc = key_find_usable(req, missing, &key);
    if (rc == OK && !json_flag(key, "imported", false))
        return fail(req, ERR_INVALID, "the import_version endpoint can only be used with an imported key");
    if (rc == OK)
        rc = take_version(req, key, &version);
    if (rc != OK)
        return rc;
    request_own(req, version);
    int64_t number = field_int(req, "version", json_int(key, "latest_version", 0));
    bool is_complete = complete(key, number, version);
    if (!is_complete && field_given(req, "version"))
        return fail(req, ERR_INVALID, "cannot import key, key pair does not match");
    if (!is_complete)
        key_add_version(key, json_incref(version));
    return key_save(req, key);
}
