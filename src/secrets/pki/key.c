/* SPDX-License-Identifier: Apache-2.0 */
/* key.c — the private keys of issuers, and those that are made for others and not kept. */
#include <openssl/ec.h>
#include <openssl/pem.h>
#include <openssl/sha.h>
#include <string.h>

#include "base/encoding.h"
#include "base/secret.h"
#include "crypto/rsa_pool.h"
#include "secrets/pki/pki_private.h"

#define RSA_BITS_MIN 2048

const struct item_kind key_items = {"key", "PKI key", "keys/", "config/keys", false};

/* ---- Making ---- */

/* 0 ends a list. */
static const int64_t rsa_sizes[] = {2048, 3072, 4096, 8192, 0}, ec_sizes[] = {224, 256, 384, 521, 0},
                     hash_sizes[] = {256, 384, 512, 0};

static bool is_among(const int64_t *sizes, int64_t size)
{
    while (*sizes != 0 && *sizes != size)
        sizes++;
    return *sizes != 0;
}

int key_settle_bits(struct request *req, const char *type, int64_t *bits, int64_t *signature_bits)
{
    bool is_rsa = strcmp(type, "rsa") == 0, is_ec = strcmp(type, "ec") == 0;
    if (!is_rsa && !is_ec && strcmp(type, "ed25519") != 0 && strcmp(type, "any") != 0)
        return fail(req, ERR_INVALID, "unknown key type %.64s", type);
    if (*bits == 0)
        *bits = is_rsa ? 2048 : is_ec ? 256 : 0;
    if (is_rsa && *bits < RSA_BITS_MIN)
        return fail(req, ERR_INVALID, "RSA keys < %d bits are unsafe and not supported: got %lld", RSA_BITS_MIN,
                    (long long)*bits);
    if ((is_rsa && !is_among(rsa_sizes, *bits)) || (is_ec && !is_among(ec_sizes, *bits)))
        return fail(req, ERR_INVALID, "unsupported bit length for %s key: %lld", is_rsa ? "RSA" : "EC",
                    (long long)*bits);
    if (*signature_bits == 0 && is_rsa)
        *signature_bits = 256;
    if (!is_rsa && !is_ec)
        *signature_bits = 0;
    if (is_rsa && !is_among(hash_sizes, *signature_bits))
        return fail(req, ERR_INVALID, "unsupported hash signature algorithm: %lld", (long long)*signature_bits);
    return OK;
}

int key_generate(struct request *req, const char *type, int64_t bits, EVP_PKEY **ret_key)
{
    bool is_rsa = strcmp(type, "rsa") == 0;
    int rc = is_rsa ? request_takes_time(req) : OK;
    if (rc != OK)
        return rc;
    *ret_key = is_rsa                    ? rsa_key_generate((size_t)bits)
               : strcmp(type, "ec") == 0 ? key_generate_ec(arena_printf(&req->arena, "P-%lld", (long long)bits))
                                         : EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    return *ret_key != NULL ? OK : fail(req, ERR_INTERNAL, "cannot create a key of type %s", type);
}

/* The curves that whoever checks a certificate knows. NIST has others: shorter, or of characteristic two. */
static bool is_on_known_curve(const EVP_PKEY *key)
{
    char curve[32];
    int nid = EVP_PKEY_get_group_name(key, curve, sizeof curve, NULL) == 1 ? OBJ_sn2nid(curve) : NID_undef;
    return nid == NID_secp224r1 || nid == NID_X9_62_prime256v1 || nid == NID_secp384r1 || nid == NID_secp521r1;
}

const char *key_type(const EVP_PKEY *key)
{
    return EVP_PKEY_is_a(key, "RSA")                            ? "rsa"
           : EVP_PKEY_is_a(key, "EC") && is_on_known_curve(key) ? "ec"
           : EVP_PKEY_is_a(key, "ED25519")                      ? "ed25519"
                                                                : NULL;
}

/* ---- Keeping ---- */

static const char *path_of_public(struct request *req, const unsigned char *der, size_t len)
{
    unsigned char hash[SHA256_DIGEST_LENGTH];
    char text[2 * sizeof hash + 1];
    SHA256(der, len, hash);
    hex_encode(hash, sizeof hash, text);
    return arena_join(&req->arena, "key-of/", text, NULL);
}

/* The key with this public part; NULL when there is none. */
static int find(struct request *req, const char *path, json_t **ret_item)
{
    json_t *id;
    *ret_item = NULL;
    int rc = mount_get_shared(req, path, &id);
    if (rc != OK)
        return rc == ERR_NOTFOUND ? OK : rc;
    request_own(req, id);
    rc = item_load(req, &key_items, json_str(id, "id", ""), ret_item);
    return rc == ERR_NOTFOUND ? OK : rc;
}

int key_of_public(struct request *req, const EVP_PKEY *key, json_t **ret_item)
{
    unsigned char *der = NULL;
    int len = i2d_PUBKEY(key, &der);
    int rc = find(req, path_of_public(req, must_have(der), (size_t)len), ret_item);
    OPENSSL_free(der);
    return rc;
}

int key_of_certificate(struct request *req, const X509 *certificate, json_t **ret_item)
{
    unsigned char *der = NULL;
    int len = i2d_X509_PUBKEY(X509_get_X509_PUBKEY(certificate), &der);
    int rc = len > 0 ? find(req, path_of_public(req, der, (size_t)len), ret_item)
                     : fail(req, ERR_CORRUPT, "a certificate has no public key");
    OPENSSL_free(der);
    return rc;
}

json_t *key_private_base64(const EVP_PKEY *key)
{
    struct buf der = BUF_INIT;
    json_t *text = key_der_private(key, KEY_FORMAT_PKCS8, &der) ? text_base64(der.data, der.len) : NULL;
    buf_close(&der);
    return text;
}

/* Looks the key up, and otherwise stores it. external_ref: NULL for a private key. */
static int keep(struct request *req, const EVP_PKEY *key, const char *external_ref, json_t *item, json_t **ret_item)
{
    unsigned char *der = NULL;
    int len = key_type(key) != NULL ? i2d_PUBKEY(key, &der) : 0;
    if (len <= 0)
        return fail(req, ERR_INVALID, "only keys of type rsa, ec and ed25519 can be used");
    const char *by_public = path_of_public(req, der, (size_t)len);
    json_object_set_new(item, "public", text_base64(der, (size_t)len));
    OPENSSL_free(der);
    int rc = find(req, by_public, ret_item);
    if (rc != OK || *ret_item != NULL)
        return rc;
    json_object_set_new(item, "type", json_string(key_type(key)));
    if (external_ref != NULL ? json_object_set_new(item, "external_ref", json_string(external_ref)) != 0
                             : json_object_set_new(item, "private", key_private_base64(key)) != 0)
        return fail(req, ERR_INTERNAL, "the key cannot be written");
    *ret_item = item;
    rc = item_save(req, &key_items, item);
    if (rc == OK)
        rc = mount_put_new(req, by_public, json_pack("{s:O}", "id", json_object_get(item, "id")));
    return rc == OK ? item_make_default(req, &key_items, item, true) : rc;
}

/* Owned by the request. */
static json_t *item_named(struct request *req, const char *id, const char *name)
{
    char new_id[37];
    random_uuid(new_id);
    json_t *item = json_pack("{s:s, s:s}", "id", id != NULL ? id : new_id, "name", name);
    request_own(req, item);
    return item;
}

int key_keep(struct request *req, const EVP_PKEY *key, const char *id, const char *name, json_t **ret_item,
             bool *ret_is_new)
{
    json_t *item = item_named(req, id, name);
    int rc = keep(req, key, NULL, item, ret_item);
    *ret_is_new = rc == OK && *ret_item == item;
    return rc;
}

const char *key_external_ref(const json_t *item)
{
    return json_str(item, "external_ref", NULL);
}

int key_keep_external(struct request *req, const EVP_PKEY *key, const char *ref, const char *id, const char *name,
                      json_t **ret_item)
{
    int rc = keep(req, key, ref, item_named(req, id, name), ret_item);
    if (rc == OK && !json_str_is(*ret_item, "external_ref", ref))
        return fail(req, ERR_INVALID,
                    "this mount already has the same key pair, as key %s: keys/generate/kms moves it to this reference",
                    json_str(*ret_item, "id", ""));
    return rc == OK ? external_key_claim(req, ref, json_str(*ret_item, "public", "")) : rc;
}

int key_forget(struct request *req, const json_t *item, bool *ret_was_default)
{
    struct buf der = BUF_INIT;
    int rc =
        text_bytes(json_str(item, "public", ""), &der) ? mount_delete(req, path_of_public(req, der.data, der.len)) : OK;
    buf_close(&der);
    if (rc == OK && key_external_ref(item) != NULL)
        rc = external_key_release(req, key_external_ref(item));
    return rc == OK ? item_delete(req, &key_items, item, ret_was_default) : rc;
}

EVP_PKEY *key_open(struct request *req, const json_t *item)
{
    if (key_external_ref(item) != NULL)
        return key_cache_key(mount_key_owner(req), key_decode_public, json_str(item, "public", ""));
    return key_cache_key(mount_key_owner(req), key_decode_private, json_str(item, "private", ""));
}

/* ---- Telling ---- */

/* The forms that are usual: PKCS #1 for RSA, SEC 1 for EC. There is none but PKCS #8 for Ed25519. */
json_t *key_pem(const EVP_PKEY *key, bool is_pkcs8)
{
    const char *type = key_type(key);
    bool is_old = !is_pkcs8 && strcmp(type, "ed25519") != 0;
    const char *label = !is_old ? "PRIVATE KEY" : strcmp(type, "rsa") == 0 ? "RSA PRIVATE KEY" : "EC PRIVATE KEY";
    struct buf der = BUF_INIT;
    bool is_written = key_der_private(key, is_old ? KEY_FORMAT_TRADITIONAL : KEY_FORMAT_PKCS8, &der);
    json_t *text = is_written ? text_pem(label, der.data, der.len, true) : NULL;
    buf_close(&der);
    return text;
}

json_t *key_hash(const json_t *item)
{
    unsigned char hash[SHA_DIGEST_LENGTH];
    struct buf der = BUF_INIT;
    X509_PUBKEY *key = NULL;
    const unsigned char *bits;
    int len = 0;
    if (text_bytes(json_str(item, "public", ""), &der)) {
        bits = der.data;
        key = d2i_X509_PUBKEY(NULL, &bits, (long)der.len);
    }
    if (key != NULL && X509_PUBKEY_get0_param(NULL, &bits, &len, NULL, key) == 1)
        SHA1(bits, (size_t)len, hash);
    X509_PUBKEY_free(key);
    buf_close(&der);
    return len > 0 ? text_colons(hash, sizeof hash) : json_string("");
}
