/* SPDX-License-Identifier: Apache-2.0 */
/* export.c — taking a key out, which must have been allowed; and its public part, which always may. */
#include <openssl/x509.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "core/engine/request.h"
#include "secrets/transit/transit_private.h"

enum format { FORMAT_DEFAULT, FORMAT_RAW, FORMAT_DER, FORMAT_PEM };

static const char *const formats[] = {"", "raw", "der", "pem"};

enum part { PART_ENCRYPTION, PART_SIGNING, PART_HMAC, PART_PUBLIC, PART_CHAIN };

static const char *const parts[] = {"encryption-key", "signing-key", "hmac-key", "public-key", "certificate-chain"};

static int find(const char *const *names, size_t n, const char *name)
{
    for (size_t i = 0; i < n; i++)
        if (strcmp(names[i], name) == 0)
            return (int)i;
    return -1;
}

/* ---- One version ---- */

static json_t *text_of(const char *label, const void *der, size_t len, enum format format, bool is_trimmed)
{
    return format == FORMAT_DER ? text_base64(der, len) : text_pem(label, der, len, is_trimmed);
}

/* PKCS #8, which has the same form for all. */
static json_t *pkcs8_text(EVP_PKEY *key, enum format format, bool is_trimmed)
{
    unsigned char *der = NULL;
    PKCS8_PRIV_KEY_INFO *info = EVP_PKEY2PKCS8(key);
    int len = info != NULL ? i2d_PKCS8_PRIV_KEY_INFO(info, &der) : 0;
    json_t *text = len > 0 ? text_of("PRIVATE KEY", der, (size_t)len, format, is_trimmed) : NULL;
    OPENSSL_clear_free(der, len > 0 ? (size_t)len : 0);
    PKCS8_PRIV_KEY_INFO_free(info);
    return text;
}

/* The form that each kind of key had before there was PKCS #8 is what is given without a format. */
static json_t *private_text(const struct key_type *type, const json_t *version, enum format format)
{
    struct buf secret = BUF_INIT;
    json_t *text = NULL;
    EVP_PKEY *key = NULL;
    if (!material_bytes(version, "secret", &secret))
        return json_string(""); /* only its public part was brought */
    if (type->kind == KEY_AEAD || type->kind == KEY_HMAC || (type->kind == KEY_ED25519 && format <= FORMAT_RAW))
        text = format <= FORMAT_RAW ? text_base64(secret.data, secret.len) : NULL;
    else if (format == FORMAT_DEFAULT)
        text = type->kind == KEY_RSA ? text_pem("RSA PRIVATE KEY", secret.data, secret.len, false)
                                     : text_pem("EC PRIVATE KEY", secret.data, secret.len, true);
    else if (format != FORMAT_RAW && (key = material_private(NULL, type, version)) != NULL)
        text = pkcs8_text(key, format, type->kind != KEY_RSA);
    EVP_PKEY_free(key);
    buf_close(&secret);
    return text;
}

static json_t *public_text(const struct key_type *type, const json_t *version, enum format format)
{
    struct buf der = BUF_INIT;
    json_t *text = NULL;
    if (!material_bytes(version, "public", &der))
        return NULL;
    if (type->kind == KEY_ED25519 && format <= FORMAT_RAW)
        text = text_base64(der.data + der.len - 32, 32); /* it ends in the key as it is */
    else if (format != FORMAT_RAW)
        text = text_of("PUBLIC KEY", der.data, der.len, format, type->kind != KEY_RSA);
    buf_close(&der);
    return text;
}

static json_t *hmac_text(const json_t *version, enum format format)
{
    json_t *text = json_object_get(version, "hmac");
    return format <= FORMAT_RAW && text != NULL ? json_incref(text) : NULL;
}

static json_t *part_text(const struct key_type *type, const json_t *version, enum part part, enum format format)
{
    switch (part) {
    case PART_HMAC:
        return hmac_text(version, format);
    case PART_PUBLIC:
        return public_text(type, version, format);
    case PART_ENCRYPTION:
    case PART_SIGNING:
        return private_text(type, version, format);
    case PART_CHAIN:
        return json_list_at(version, "certificates") != NULL ? certificate_chain(version) : NULL;
    }
    return NULL;
}

/* ---- The request ---- */

static int check_part(struct request *req, const json_t *key, enum part part)
{
    const struct key_type *type = key_type_of(key);
    if (part != PART_PUBLIC && part != PART_CHAIN && !json_flag(key, "exportable", false))
        return fail(req, ERR_INVALID, "private key material is not exportable");
    if (json_flag(key, "soft_deleted", false))
        return fail(req, ERR_INVALID, "refusing to use soft-deleted key");
    if (part == PART_ENCRYPTION && !key_type_encrypts(type))
        return fail(req, ERR_INVALID, "encryption not supported for the key");
    if (part == PART_SIGNING && !key_type_signs(type))
        return fail(req, ERR_INVALID, "signing not supported for the key");
    return OK;
}

int export_range(struct request *req, const json_t *key, int64_t *ret_first, int64_t *ret_last)
{
    const char *text = field_str(req, "version", "");
    char *end;
    int64_t latest = json_int(key, "latest_version", 0), lowest = json_int(key, "min_decryption_version", 1);
    *ret_first = lowest;
    *ret_last = latest;
    if (text[0] == '\0')
        return OK;
    int64_t number = strcmp(text, "latest") == 0 ? latest : strtoll(text + (text[0] == 'v'), &end, 10);
    if (strcmp(text, "latest") != 0 && *end != '\0')
        return fail(req, ERR_INVALID, "invalid key version");
    if (number < lowest)
        return fail(req, ERR_INVALID, "version for export is below minimum decryption version");
    if (key_version(key, number) == NULL)
        return fail(req, ERR_INVALID, "version does not exist or cannot be found");
    *ret_first = *ret_last = number;
    return OK;
}

static int put_versions(struct request *req, const json_t *key, enum part part, enum format format, json_t *keys)
{
    const struct key_type *type = key_type_of(key);
    int64_t first, last;
    int rc = export_range(req, key, &first, &last);
    if (rc == OK)
        rc = key_versions_take_time(req, key);
    for (int64_t number = first; rc == OK && number <= last; number++) {
        json_t *text = part_text(type, key_version(key, number), part, format);
        if (text == NULL && part == PART_CHAIN)
            return fail(req, ERR_INVALID, "selected key version does not have a certificate chain imported");
        if (text == NULL)
            return fail(req, ERR_INVALID, "a %s of type %s cannot be returned in this format", parts[part], type->name);
        json_object_set_new(keys, arena_printf(&req->arena, "%lld", (long long)number), text);
    }
    return rc;
}

int transit_export(struct request *req)
{
    const char *kind = capture(req, "kind"), *wanted = field_str(req, "format", "");
    int part = find(parts, sizeof parts / sizeof parts[0], kind),
        format = find(formats, sizeof formats / sizeof formats[0], wanted);
    json_t *key, *keys = json_object();
    request_own(req, keys);
    if (part < 0)
        return fail(req, ERR_INVALID, "invalid export type: %.64s", kind);
    if (format < 0)
        return fail(req, ERR_INVALID, "invalid format: %.64s", wanted);
    int rc = key_load(req, capture(req, "name"), &key);
    if (rc == OK)
        rc = check_part(req, key, (enum part)part);
    if (rc == OK)
        rc = put_versions(req, key, (enum part)part, (enum format)format, keys);
    if (rc == OK)
        reply_data(req, json_pack("{s:O, s:O, s:O}", "name", json_object_get(key, "name"), "type",
                                  json_object_get(key, "type"), "keys", keys));
    return rc;
}
