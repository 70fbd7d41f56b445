/* SPDX-License-Identifier: Apache-2.0 */
/*
 * byok.c — a key for another mount, here or elsewhere: encrypted with the public key that it gives for that
 * (wrapping_key), in the way that import.c takes.
 */
#include <openssl/x509.h>
#include <string.h>

#include "base/json.h"
#include "core/engine/request.h"
#include "crypto/key_wrap.h"
#include "secrets/transit/transit_private.h"

/* A key of bytes as it is, the others as PKCS #8. */
static bool put_secret(const struct key_type *type, const json_t *version, struct buf *ret)
{
    if (type->kind == KEY_AEAD || type->kind == KEY_HMAC)
        return material_bytes(version, "secret", ret);
    unsigned char *der = NULL;
    EVP_PKEY *key = material_private(NULL, type, version);
    PKCS8_PRIV_KEY_INFO *info = key != NULL ? EVP_PKEY2PKCS8(key) : NULL;
    int len = info != NULL ? i2d_PKCS8_PRIV_KEY_INFO(info, &der) : 0;
    if (len > 0)
        buf_put(ret, der, (size_t)len);
    OPENSSL_clear_free(der, len > 0 ? (size_t)len : 0);
    PKCS8_PRIV_KEY_INFO_free(info);
    EVP_PKEY_free(key);
    return len > 0;
}

/* A new reference; NULL: there is no private part, or it does not go into such a key. */
static json_t *wrapped_text(const struct key_type *type, const json_t *version, EVP_PKEY *to, const EVP_MD *digest)
{
    struct buf secret = BUF_INIT;
    json_t *text = put_secret(type, version, &secret) ? key_wrap_rsa_aes(to, digest, &secret) : NULL;
    buf_close(&secret);
    return text;
}

/* ---- The request ---- */

static int load(struct request *req, const char *name, const char *missing, json_t **ret_key)
{
    int rc = key_load(req, name, ret_key);
    if (rc == ERR_NOTFOUND)
        return fail(req, ERR_INVALID, "%s", missing);
    if (rc == OK && json_flag(*ret_key, "soft_deleted", false))
        return fail(req, ERR_INVALID, "refusing to use soft-deleted key");
    return rc;
}

static int find_both(struct request *req, json_t **ret_to, json_t **ret_key)
{
    int rc = load(req, capture(req, "destination"), "no such destination key to export to", ret_to);
    if (rc == OK)
        rc = load(req, capture(req, "source"), "no such source key for export", ret_key);
    if (rc == OK && !json_flag(*ret_key, "exportable", false))
        return fail(req, ERR_INVALID, "key is not exportable");
    if (rc == OK && key_type_of(*ret_to)->kind != KEY_RSA)
        return fail(req, ERR_INVALID, "unsupported key type in use; must be a rsa key");
    return rc;
}

static int put_versions(struct request *req, const json_t *key, EVP_PKEY *to, const EVP_MD *digest, json_t *keys)
{
    int64_t first, last;
    int rc = export_range(req, key, &first, &last);
    for (int64_t number = first; rc == OK && number <= last; number++) {
        json_t *text = wrapped_text(key_type_of(key), key_version(key, number), to, digest);
        if (text == NULL)
            return fail(req, ERR_INVALID, "version %lld of the key cannot be encrypted for that one",
                        (long long)number);
        json_object_set_new(keys, arena_printf(&req->arena, "%lld", (long long)number), text);
    }
    return rc;
}

int transit_byok_export(struct request *req)
{
    const EVP_MD *digest = import_digest(field_str(req, "hash", "SHA256"));
    json_t *to, *key, *keys = json_object();
    request_own(req, keys);
    int rc = find_both(req, &to, &key);
    if (rc == OK && digest == NULL)
        return fail(req, ERR_INVALID, "unknown hash function: %.32s", field_str(req, "hash", ""));
    if (rc == OK)
        rc = request_takes_time(req);
    if (rc != OK)
        return rc;
    EVP_PKEY *public = material_public(NULL, key_version(to, json_int(to, "latest_version", 0)));
    rc = public != NULL ? put_versions(req, key, public, digest, keys)
                        : fail(req, ERR_INVALID, "the destination key has no public part");
    EVP_PKEY_free(public);
    if (rc == OK)
        reply_data(req, json_pack("{s:O, s:O, s:O}", "name", json_object_get(key, "name"), "type",
                                  json_object_get(key, "type"), "keys", keys));
    return rc;
}
