/* SPDX-License-Identifier: Apache-2.0 */
/* describe.c — what may be known of a key: all but its secrets. */
#include <stdio.h>

#include "base/json.h"
#include "core/engine/request.h"
#include "secrets/transit/transit_private.h"

/* Of a derived key of Ed25519: 32 bytes, as they are. */
static json_t *raw_public(const EVP_PKEY *key)
{
    unsigned char bytes[32];
    size_t len = sizeof bytes;
    return EVP_PKEY_get_raw_public_key(key, bytes, &len) == 1 ? text_base64(bytes, len) : json_string("");
}

json_t *describe_public(const struct key_type *type, const json_t *version)
{
    struct buf der = BUF_INIT;
    json_t *text = NULL;
    if (material_bytes(version, "public", &der))
        text = type->kind == KEY_ED25519 ? text_base64(der.data + der.len - 32, 32) /* it ends in the key as it is */
                                         : text_pem("PUBLIC KEY", der.data, der.len, false);
    buf_close(&der);
    return text != NULL ? text : json_string("");
}

static json_t *public_text(const json_t *key, int64_t number, const struct buf *context)
{
    EVP_PKEY *derived;
    if (!json_flag(key, "derived", false))
        return describe_public(key_type_of(key), key_version(key, number));
    if (context->len == 0 || signature_derive(key, number, context, &derived, NULL) != OK)
        return json_string("");
    json_t *text = raw_public(derived);
    EVP_PKEY_free(derived);
    return text;
}

static json_t *describe_version(const json_t *key, int64_t number, const struct buf *context)
{
    const struct key_type *type = key_type_of(key);
    int64_t made_ns = json_int(key_version(key, number), "made_ns", 0);
    if (type->kind == KEY_AEAD)
        return json_integer(made_ns / 1000000000);
    return json_pack("{s:s, s:o, s:o, s:o}", "name", type->kind == KEY_EC ? type->curve : type->name, "public_key",
                     public_text(key, number, context), "creation_time", text_time(made_ns), "certificate_chain",
                     certificate_chain(key_version(key, number)));
}

/* Those that are still of use. */
static json_t *describe_versions(const json_t *key, const struct buf *context)
{
    json_t *versions = json_object();
    char name[24];
    for (int64_t number = json_int(key, "min_decryption_version", 1); number <= json_int(key, "latest_version", 0);
         number++) {
        snprintf(name, sizeof name, "%lld", (long long)number);
        if (key_version(key, number) != NULL)
            json_object_set_new(versions, name, describe_version(key, number, context));
    }
    return versions;
}

static void copy(json_t *data, const json_t *key, const char *const *names)
{
    for (; *names != NULL; names++) {
        json_t *value = json_object_get(key, *names);
        json_object_set_new(data, *names, value != NULL ? json_incref(value) : json_false());
    }
}

json_t *describe_event(const json_t *key, const char *name)
{
    const json_t *event = json_object_get(key, name);
    return event == NULL ? NULL
                         : json_pack("{s:o, s:I}", "time", text_time(json_int(event, "time_ns", 0)), "version",
                                     json_int(event, "version", 0));
}

static void put_event(json_t *data, const json_t *key, const char *name)
{
    json_t *event = describe_event(key, name);
    if (event != NULL)
        json_object_set_new(data, name, event);
}

static void put_derivation(json_t *data, const json_t *key)
{
    if (!json_flag(key, "derived", false))
        return;
    json_object_set_new(data, "kdf", json_string(key_counts(key) ? KDF_COUNTER : "hkdf_sha256"));
    if (key_counts(key))
        json_object_set_new(data, "kdf_mode", json_string(KDF_COUNTER));
    json_object_set(data, "convergent_encryption", json_object_get(key, "convergent_encryption"));
    if (json_flag(key, "convergent_encryption", false))
        json_object_set_new(data, "convergent_encryption_version", json_integer(-1)); /* each version's own, since 3 */
}

int describe_key(struct request *req, const json_t *key, const struct buf *context)
{
    static const char *const names[] = {"name",
                                        "type",
                                        "derived",
                                        "exportable",
                                        "allow_plaintext_backup",
                                        "latest_version",
                                        "min_available_version",
                                        "min_decryption_version",
                                        "min_encryption_version",
                                        "deletion_allowed",
                                        "soft_deleted",
                                        NULL};
    const struct key_type *type = key_type_of(key);
    int rc = key_versions_take_time(req, key);
    if (rc != OK)
        return rc;
    json_t *data = json_pack("{s:b, s:b, s:b, s:b, s:I, s:b}", "supports_encryption", key_type_encrypts(type),
                             "supports_decryption", key_type_encrypts(type), "supports_signing", key_type_signs(type),
                             "supports_derivation", key_type_derives(type), "auto_rotate_period",
                             json_int(key, "auto_rotate_s", 0), "imported_key", json_flag(key, "imported", false));
    copy(data, key, names);
    put_derivation(data, key);
    put_event(data, key, "backup_info");
    put_event(data, key, "restore_info");
    if (json_int(key, "key_size", 0) != 0)
        json_object_set(data, "key_size", json_object_get(key, "key_size"));
    if (json_flag(key, "imported", false))
        json_object_set_new(data, "imported_key_allow_rotation", json_boolean(json_flag(key, "allow_rotation", false)));
    if (type->kind != KEY_HMAC)
        json_object_set_new(data, "keys", describe_versions(key, context));
    reply_data(req, data);
    return OK;
}
