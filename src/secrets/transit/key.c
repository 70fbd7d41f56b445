/* SPDX-License-Identifier: Apache-2.0 */
/* key.c — the record of a key: its type, its limits, its versions. */
#include <stdio.h>
#include <string.h>

#include "base/json.h"
#include "core/engine/request.h"
#include "secrets/transit/transit_private.h"

#define VERSIONS_FEW 100 /* whose keys OpenSSL reads in some milliseconds */

/* In the order of their numbers. */
static const struct key_type types[] = {
    {"aes256-gcm96", KEY_AEAD, 32, 12, EVP_aes_256_gcm, NULL},
    {"ecdsa-p256", KEY_EC, 32, 0, NULL, "P-256"},
    {"ed25519", KEY_ED25519, 0, 0, NULL, NULL},
    {"rsa-2048", KEY_RSA, 2048, 0, NULL, NULL},
    {"rsa-4096", KEY_RSA, 4096, 0, NULL, NULL},
    {"chacha20-poly1305", KEY_AEAD, 32, 12, EVP_chacha20_poly1305, NULL},
    {"ecdsa-p384", KEY_EC, 48, 0, NULL, "P-384"},
    {"ecdsa-p521", KEY_EC, 66, 0, NULL, "P-521"},
    {"aes128-gcm96", KEY_AEAD, 16, 12, EVP_aes_128_gcm, NULL},
    {"rsa-3072", KEY_RSA, 3072, 0, NULL, NULL},
    {"hmac", KEY_HMAC, 0, 0, NULL, NULL},
    {"xchacha20-poly1305", KEY_AEAD, 32, 24, EVP_chacha20_poly1305, NULL},
};

#define N_TYPES (int)(sizeof types / sizeof types[0])

const struct key_type *key_type_named(const char *name)
{
    for (int i = 0; i < N_TYPES; i++)
        if (strcmp(types[i].name, name) == 0)
            return &types[i];
    return NULL;
}

const struct key_type *key_type_numbered(int64_t number)
{
    return number >= 0 && number < N_TYPES ? &types[number] : NULL;
}

int64_t key_type_number(const struct key_type *type)
{
    return type - types;
}

/* Of the AEADs it is the one that may be missing. */
int key_type_check(const struct key_type *type, struct err *err)
{
    if (type->cipher != EVP_chacha20_poly1305)
        return OK;
    EVP_CIPHER *cipher = EVP_CIPHER_fetch(NULL, "ChaCha20-Poly1305", NULL);
    bool is_there = cipher != NULL;
    EVP_CIPHER_free(cipher);
    return is_there ? OK : err_set(err, ERR_INVALID, "key type %s is not available in FIPS mode", type->name);
}

bool key_type_encrypts(const struct key_type *type)
{
    return type->kind == KEY_AEAD || type->kind == KEY_RSA;
}

bool key_type_signs(const struct key_type *type)
{
    return type->kind == KEY_RSA || type->kind == KEY_EC || type->kind == KEY_ED25519;
}

bool key_type_derives(const struct key_type *type)
{
    return type->kind == KEY_AEAD || type->kind == KEY_ED25519;
}

/* A record names a type that there is: it was made here. */
const struct key_type *key_type_of(const json_t *key)
{
    const struct key_type *type = key_type_named(json_str(key, "type", ""));
    return type != NULL ? type : &types[0];
}

bool key_counts(const json_t *key)
{
    return strcmp(json_str(key, "kdf", ""), KDF_COUNTER) == 0;
}

json_t *key_version(const json_t *key, int64_t version)
{
    char name[24], *end = name + sizeof name, *first = end; /* without printf(): each item of a batch comes here */
    for (; version > 0; version /= 10)
        *--first = (char)('0' + version % 10);
    return json_object_getn(json_object_get(key, "versions"), first, (size_t)(end - first));
}

int key_versions_take_time(struct request *req, const json_t *key)
{
    bool are_many = json_int(key, "latest_version", 0) - json_int(key, "min_decryption_version", 1) >= VERSIONS_FEW;
    return are_many && key_type_of(key)->kind != KEY_AEAD ? request_takes_time(req) : OK;
}

/* ---- Finding ---- */

int key_find(struct request *req, const char *missing, json_t **ret_key)
{
    int rc = key_load(req, capture(req, "name"), ret_key);
    return rc == ERR_NOTFOUND ? fail(req, ERR_INVALID, "%s", missing) : rc;
}

/* Not everybody who may use a key here may make versions of it here; and of some it is not known how long they are. */
static int check_rotation(const json_t *key, struct err *err)
{
    if (json_flag(key, "imported", false) && !json_flag(key, "allow_rotation", false))
        return err_set(err, ERR_INVALID, "imported key %s does not allow rotation within Vault",
                       json_str(key, "name", ""));
    if (key_type_of(key)->kind == KEY_HMAC && json_int(key, "key_size", 0) == 0)
        return err_set(err, ERR_INVALID, "invalid key size for HMAC key, must be between %d and %d bytes",
                       HMAC_SIZE_MIN, HMAC_SIZE_MAX);
    return OK;
}

/* One that cannot be rotated stays as it is, whatever its period. */
static bool is_due(struct request *req, const json_t *key)
{
    struct err unsaid = {0};
    int64_t period_s = json_int(key, "auto_rotate_s", 0),
            made_ns = json_int(key_version(key, json_int(key, "latest_version", 0)), "made_ns", 0);
    return period_s > 0 && request_time_ns(req) - made_ns >= period_s * 1000000000 &&
           check_rotation(key, &unsaid) == OK;
}

static int check_usable(struct request *req, const json_t *key)
{
    return json_flag(key, "soft_deleted", false) ? fail(req, ERR_INVALID, "refusing to use soft-deleted key") : OK;
}

int key_find_usable(struct request *req, const char *missing, json_t **ret_key)
{
    int rc = key_find(req, missing, ret_key);
    return rc == OK ? check_usable(req, *ret_key) : rc;
}

int key_find_for_use(struct request *req, const char *missing, json_t **ret_key)
{
    int rc = key_load_for_use(req, capture(req, "name"), ret_key);
    if (rc == OK)
        rc = check_usable(req, *ret_key);
    if (rc == OK)
        rc = key_bring(req, *ret_key, field_int(req, "key_version", 0));
    return rc == ERR_NOTFOUND ? fail(req, ERR_INVALID, "%s", missing) : rc;
}

/* No clock has to wake up for it: what matters is that nothing new is made with a key that is too old. */
int key_find_for_new(struct request *req, const char *missing, json_t **ret_key)
{
    int rc = key_find_for_use(req, missing, ret_key);
    if (rc != OK || !is_due(req, *ret_key))
        return rc;
    rc = key_rotate(req, *ret_key);
    return rc == OK ? key_save(req, *ret_key) : rc;
}

/* ---- Making ---- */

static int check_wishes(struct request *req, const struct key_wishes *wishes)
{
    const struct key_type *type = wishes->type;
    if (wishes->is_convergent && !wishes->is_derived)
        return fail(req, ERR_INVALID, "convergent encryption requires derivation to be enabled");
    if (wishes->is_derived && !key_type_derives(type))
        return fail(req, ERR_INVALID, "key derivation and convergent encryption not supported for keys of type %s",
                    type->name);
    if (wishes->is_convergent && type->kind != KEY_AEAD)
        return fail(req, ERR_INVALID, "convergent encryption not supported for keys of type %s", type->name);
    if (wishes->auto_rotate_s != 0 && wishes->auto_rotate_s < 3600)
        return fail(req, ERR_INVALID, "auto rotate period must be 0 to disable or at least an hour");
    if (wishes->key_size != 0 && type->kind != KEY_HMAC)
        return fail(req, ERR_INVALID, "key_size is not valid for algorithm %s", type->name);
    if (wishes->key_size != 0 && (wishes->key_size < HMAC_SIZE_MIN || wishes->key_size > HMAC_SIZE_MAX))
        return fail(req, ERR_INVALID, "invalid key_size %lld", (long long)wishes->key_size);
    return OK;
}

int key_new(struct request *req, const char *name, const struct key_wishes *wishes, json_t **ret_key)
{
    struct err err = {0};
    int rc = check_wishes(req, wishes);
    if (rc == OK && key_type_check(wishes->type, &err) != OK)
        rc = fail(req, ERR_INVALID, "%s", err_text(&err));
    if (rc != OK)
        return rc;
    *ret_key =
        json_pack("{s:s, s:s, s:b, s:b, s:b, s:b, s:I, s:I, s:i, s:i, s:i, s:i, s:{}}", "name", name, "type",
                  wishes->type->name, "derived", wishes->is_derived, "convergent_encryption", wishes->is_convergent,
                  "exportable", wishes->is_exportable, "allow_plaintext_backup", wishes->allows_backup, "auto_rotate_s",
                  wishes->auto_rotate_s, "key_size", wishes->key_size, "latest_version", 0, "min_available_version", 0,
                  "min_decryption_version", 1, "min_encryption_version", 0, "versions");
    request_own(req, *ret_key);
    return OK;
}

void key_add_version(json_t *key, json_t *version)
{
    char name[24];
    int64_t latest = json_int(key, "latest_version", 0) + 1;
    snprintf(name, sizeof name, "%lld", (long long)latest);
    json_object_set_new(json_object_get(key, "versions"), name, version);
    json_object_set_new(key, "latest_version", json_integer(latest));
}

int key_rotate(struct request *req, json_t *key)
{
    const struct key_type *type = key_type_of(key);
    struct err err = {0};
    json_t *version;
    int rc = type->kind == KEY_RSA ? request_takes_time(req) : OK;
    if (rc != OK)
        return rc;
    if (check_rotation(key, &err) != OK)
        return fail_with(req, &err);
    rc = material_new(type, json_int(key, "key_size", 0), request_time_ns(req), &version);
    if (rc != OK)
        return fail(req, rc, "cannot create a key of type %s", type->name);
    json_object_set_new(key, "imported", json_false());
    key_add_version(key, version);
    return OK;
}
