/* SPDX-License-Identifier: Apache-2.0 */
/*
 * backup.c — a key with all its versions as a text, and back. The text is that of Vault and OpenBao, so that a key can
 * be taken from there to here, or back, and what was encrypted with it stays readable.
 */
#include <string.h>

#include "base/clock.h"
#include "base/encoding.h"
#include "base/json.h"
#include "core/engine/request.h"
#include "secrets/transit/backup_json.h"
#include "secrets/transit/backup_private.h"

#define CONVERGENT_VERSION 3 /* how nonces are made (cipher.c) */
#define VERSIONS_MAX       100000

/* ---- Out ---- */

static void put_numbers(json_t *entry, const struct key_type *type, const json_t *version)
{
    bool is_private = json_object_get(version, "secret") != NULL;
    EVP_PKEY *key = is_private ? material_private(NULL, type, version) : material_public(NULL, version);
    if (key != NULL && type->kind == KEY_RSA)
        backup_put_rsa(entry, key, is_private);
    else if (key != NULL)
        backup_put_ec(entry, key, is_private);
    EVP_PKEY_free(key);
}

static json_t *entry_of(const json_t *key, const json_t *version)
{
    static const char *const absent[] = {"ec_x", "ec_y", "ec_d", "rsa_key", "rsa_public_key"};
    const struct key_type *type = key_type_of(key);
    int64_t made_ns = json_int(version, "made_ns", 0);
    bool is_plain = type->kind != KEY_RSA && type->kind != KEY_EC;
    json_t *secret = is_plain ? json_object_get(version, "secret") : NULL;
    json_t *public = type->kind == KEY_RSA ? json_string("") : describe_public(type, version);
    json_t *entry =
        json_pack("{s:O?, s:O?, s:o, s:I, s:o, s:i}", "key", secret, "hmac_key", json_object_get(version, "hmac"),
                  "time", text_time(made_ns), "creation_time", made_ns / 1000000000, "public_key", public,
                  "convergent_version", json_flag(key, "convergent_encryption", false) ? CONVERGENT_VERSION : 0);
    for (size_t i = 0; i < sizeof absent / sizeof absent[0]; i++)
        json_object_set_new(entry, absent[i], json_null());
    json_t *chain = json_list_at(version, "certificates");
    json_object_set_new(entry, "certificate_chain", chain != NULL ? json_incref(chain) : json_null());
    if (!is_plain && version != NULL)
        put_numbers(entry, type, version);
    return entry;
}

/* The policy has the versions that are of use; the archive has all, at the place of their number from the first on. */
static json_t *versions_of(struct request *req, const json_t *key, json_t **ret_archive)
{
    json_t *keys = json_object();
    *ret_archive = json_array();
    for (int64_t number = json_int(key, "min_available_version", 0); number <= json_int(key, "latest_version", 0);
         number++) {
        json_t *entry = entry_of(key, key_version(key, number));
        if (number >= json_int(key, "min_decryption_version", 1))
            json_object_set(keys, arena_printf(&req->arena, "%lld", (long long)number), entry);
        json_array_append_new(*ret_archive, entry);
    }
    return keys;
}

static json_t *policy_of(const json_t *key, json_t *keys)
{
    static const char *const same[] = {"name",
                                       "derived",
                                       "convergent_encryption",
                                       "exportable",
                                       "allow_plaintext_backup",
                                       "min_decryption_version",
                                       "min_encryption_version",
                                       "latest_version",
                                       "min_available_version",
                                       "key_size"};
    json_t *policy = json_pack(
        "{s:o, s:I, s:i, s:i, s:O, s:O, s:o?, s:o?, s:s, s:s, s:I, s:b, s:b, s:b, s:b}", "keys", keys, "type",
        key_type_number(key_type_of(key)), "kdf", json_flag(key, "derived", false) && !key_counts(key) ? 1 : 0,
        "convergent_version", json_flag(key, "convergent_encryption", false) ? -1 : 0, "archive_version",
        json_object_get(key, "latest_version"), "archive_min_version", json_object_get(key, "min_available_version"),
        "backup_info", describe_event(key, "backup_info"), "restore_info", describe_event(key, "restore_info"),
        "version_template", "", "storage_prefix", "", "auto_rotate_period",
        json_int(key, "auto_rotate_s", 0) * 1000000000, "Imported", json_flag(key, "imported", false),
        "AllowImportedKeyRotation", json_flag(key, "allow_rotation", false), "soft_deleted", false, "deletion_allowed",
        json_flag(key, "deletion_allowed", false));
    for (size_t i = 0; i < sizeof same / sizeof same[0]; i++)
        json_object_set(policy, same[i], json_object_get(key, same[i]));
    return policy;
}

static json_t *event_now(struct request *req, const json_t *key)
{
    return json_pack("{s:I, s:O}", "time_ns", request_time_ns(req), "version", json_object_get(key, "latest_version"));
}

int transit_backup(struct request *req)
{
    json_t *key, *archive;
    const char *missing = arena_printf(&req->arena, "key \"%s\" not found", capture(req, "name"));
    int rc = key_find_usable(req, missing, &key);
    if (rc == OK && !json_flag(key, "exportable", false))
        return fail(req, ERR_INVALID, "exporting is disallowed on the policy");
    if (rc == OK && !json_flag(key, "allow_plaintext_backup", false))
        return fail(req, ERR_INVALID, "plaintext backup is disallowed on the policy");
    if (rc != OK)
        return rc;
    json_object_set_new(key, "backup_info", event_now(req, key));
    rc = key_save(req, key);
    if (rc != OK)
        return rc;
    json_t *keys = versions_of(req, key, &archive);
    json_t *tree = json_pack("{s:o, s:{s:o}}", "policy", policy_of(key, keys), "archived_keys", "keys", archive);
    struct buf text = BUF_INIT;
    backup_write(tree, &text);
    reply_data(req, json_pack("{s:o}", "backup", text_base64(text.data, text.len)));
    buf_close(&text);
    json_decref(tree);
    return OK;
}

/* ---- In ---- */

static int64_t time_of(const json_t *entry)
{
    int64_t time_ns = clock_parse_rfc3339(json_str(entry, "time", ""));
    return time_ns < 0 ? 0 : time_ns;
}

/* Ed25519: the seed and the public key, or that alone. */
static EVP_PKEY *take_ed25519(const json_t *entry, bool *ret_is_private)
{
    struct buf bytes = BUF_INIT;
    EVP_PKEY *key = NULL;
    *ret_is_private = material_bytes(entry, "key", &bytes);
    if (*ret_is_private && bytes.len == 64)
        key = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, bytes.data, 32);
    else if (!*ret_is_private && material_bytes(entry, "public_key", &bytes) && bytes.len == 32)
        key = EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, bytes.data, 32);
    buf_close(&bytes);
    return key;
}

int backup_version(const struct key_type *type, const json_t *entry, json_t **ret_version, struct err *err)
{
    struct buf bytes = BUF_INIT;
    bool is_private = false;
    int rc = OK;
    if (type->kind == KEY_AEAD || type->kind == KEY_HMAC) {
        material_bytes(entry, "key", &bytes);
        rc = material_of_bytes(type, &bytes, time_of(entry), ret_version, err);
        buf_close(&bytes);
    } else {
        EVP_PKEY *key = type->kind == KEY_RSA  ? backup_take_rsa(entry, &is_private)
                        : type->kind == KEY_EC ? backup_take_ec(entry, type, &is_private)
                                               : take_ed25519(entry, &is_private);
        rc = key != NULL ? material_of_key(type, key, is_private, time_of(entry), ret_version, err)
                         : err_set(err, ERR_INVALID, "a version of the key is damaged");
        EVP_PKEY_free(key);
    }
    if (rc == OK && json_is_string(json_object_get(entry, "hmac_key")))
        json_object_set(*ret_version, "hmac", json_object_get(entry, "hmac_key"));
    if (rc == OK && json_list_at(entry, "certificate_chain") != NULL)
        json_object_set(*ret_version, "certificates", json_list_at(entry, "certificate_chain"));
    return rc;
}

/* What old versions of Vault made in ways that are not done here. */
static int check_methods(const json_t *policy, const json_t *entry, struct err *err)
{
    int64_t convergent = json_int(entry, "convergent_version", 0);
    if (json_flag(policy, "convergent_encryption", false) && convergent != CONVERGENT_VERSION)
        return err_set(err, ERR_INVALID,
                       "convergent encryption of version %lld is not supported: rotate the key, and trim",
                       (long long)convergent);
    return OK;
}

static int take_versions(struct request *req, const json_t *tree, json_t *key)
{
    const json_t *policy = json_object_get(tree, "policy"), *current = json_object_get(policy, "keys"),
                 *archive = json_object_get(json_object_get(tree, "archived_keys"), "keys");
    int64_t first = json_int(policy, "min_available_version", 0), latest = json_int(policy, "latest_version", 0);
    struct err err = {0};
    json_t *version;
    for (int64_t number = first > 0 ? first : 1; number <= latest; number++) {
        const char *name = arena_printf(&req->arena, "%lld", (long long)number);
        const json_t *entry = json_object_get(current, name);
        if (entry == NULL)
            entry = json_array_get(archive, (size_t)(number - first));
        if (entry == NULL)
            return fail(req, ERR_INVALID, "the backup lacks version %s of the key", name);
        if (check_methods(policy, entry, &err) != OK || backup_version(key_type_of(key), entry, &version, &err) != OK)
            return fail_with(req, &err);
        json_object_set_new(json_object_get(key, "versions"), name, version);
    }
    return OK;
}

/* One that a path can have, or nobody could ever read or delete the key. */
static bool is_name(const char *name)
{
    static const char inside[] = ".-_0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
    const char *at_ends = inside + strlen(".-");
    size_t len = strlen(name);
    return len > 0 && strspn(name, inside) == len && strchr(at_ends, name[0]) != NULL &&
           strchr(at_ends, name[len - 1]) != NULL;
}

static int take_limits(struct request *req, const json_t *policy, json_t *key)
{
    static const char *const limits[] = {"latest_version", "min_available_version", "min_decryption_version",
                                         "min_encryption_version"};
    int64_t latest = json_int(policy, "latest_version", 0);
    for (size_t i = 0; i < sizeof limits / sizeof limits[0]; i++) {
        int64_t value = json_int(policy, limits[i], 0);
        if (value < 0 || value > latest || latest < 1 || latest > VERSIONS_MAX)
            return fail(req, ERR_INVALID, "the backup's %s does not make sense", limits[i]);
        json_object_set_new(key, limits[i], json_integer(value));
    }
    if (json_int(key, "min_decryption_version", 0) == 0)
        json_object_set_new(key, "min_decryption_version", json_integer(1));
    return OK;
}

static int check_derivation(struct request *req, const json_t *policy, const struct key_wishes *wishes,
                            bool *ret_counts)
{
    int64_t kdf = json_int(policy, "kdf", 0);
    *ret_counts = kdf == 0;
    if (kdf == 1 || (kdf == 0 && wishes->type->kind == KEY_AEAD && !wishes->is_convergent))
        return OK;
    return fail(req, ERR_INVALID, "the way in which this key is derived is not supported: re-encrypt with a newer one");
}

/* Vault gives the type hmac the number that OpenBao gives xchacha20-poly1305. Only HMAC keys have a key_size. */
static const struct key_type *type_of(const json_t *policy)
{
    const struct key_type *type = key_type_numbered(json_int(policy, "type", -1));
    bool is_vaults_hmac = type == key_type_named("xchacha20-poly1305") && json_int(policy, "key_size", 0) > 0;
    return is_vaults_hmac ? key_type_named("hmac") : type;
}

/* The record that a backup stands for. */
static int key_of(struct request *req, const json_t *tree, const char *name, json_t **ret_key)
{
    const json_t *policy = json_object_get(tree, "policy");
    const struct key_wishes wishes = {
        .type = type_of(policy),
        .is_derived = json_flag(policy, "derived", false),
        .is_convergent = json_flag(policy, "convergent_encryption", false),
        .is_exportable = json_flag(policy, "exportable", false),
        .allows_backup = json_flag(policy, "allow_plaintext_backup", false),
        .auto_rotate_s = json_int(policy, "auto_rotate_period", 0) / 1000000000,
        .key_size = json_int(policy, "key_size", 0),
    };
    bool counts = false;
    if (wishes.type == NULL)
        return fail(req, ERR_INVALID, "the backup has a key of a type that is not known here");
    int rc = wishes.is_derived ? check_derivation(req, policy, &wishes, &counts) : OK;
    if (rc == OK)
        rc = key_new(req, name, &wishes, ret_key);
    if (rc == OK)
        rc = take_limits(req, policy, *ret_key);
    if (rc == OK)
        rc = take_versions(req, tree, *ret_key);
    if (rc != OK)
        return rc;
    if (counts)
        json_object_set_new(*ret_key, "kdf", json_string(KDF_COUNTER));
    json_object_set_new(*ret_key, "imported", json_boolean(json_flag(policy, "Imported", false)));
    json_object_set_new(*ret_key, "allow_rotation", json_boolean(json_flag(policy, "AllowImportedKeyRotation", false)));
    json_object_set_new(*ret_key, "deletion_allowed", json_boolean(json_flag(policy, "deletion_allowed", false)));
    json_object_set_new(*ret_key, "soft_deleted", json_boolean(json_flag(policy, "soft_deleted", false)));
    return OK;
}

static int read_tree(struct request *req, json_t **ret_tree)
{
    struct buf text = BUF_INIT;
    struct err err = {0};
    int rc = item_bytes(request_data(req), "backup", "", &text, &err);
    if (rc == OK)
        rc = backup_read(text.data, text.len, ret_tree, &err);
    buf_close(&text);
    if (rc != OK)
        return fail(req, ERR_INVALID, "this is not a backup of a key");
    request_own(req, *ret_tree);
    return OK;
}

int transit_restore(struct request *req)
{
    json_t *tree, *key, *former;
    if (field_str(req, "backup", "")[0] == '\0')
        return fail(req, ERR_INVALID, "'backup' must be supplied");
    int rc = request_takes_time(req);
    if (rc == OK)
        rc = read_tree(req, &tree);
    if (rc != OK)
        return rc;
    const json_t *policy = json_object_get(tree, "policy");
    const char *name = capture(req, "name") != NULL ? capture(req, "name") : json_str(policy, "name", "");
    if (!is_name(name))
        return fail(req, ERR_INVALID, "the backup does not name a key");
    rc = key_load_for_use(req, name, &former);
    if (rc == OK && !field_bool(req, "force", false))
        return fail(req, ERR_INVALID, "key \"%s\" already exists", name);
    if (rc == OK)
        rc = key_delete(req, former);
    if (rc == OK || rc == ERR_NOTFOUND)
        rc = key_of(req, tree, name, &key);
    if (rc != OK)
        return rc;
    int64_t backed_up_ns = time_of(json_object_get(policy, "backup_info"));
    json_object_set_new(key, "backup_info",
                        json_pack("{s:I, s:I}", "time_ns", backed_up_ns, "version",
                                  json_int(json_object_get(policy, "backup_info"), "version", 0)));
    json_object_set_new(key, "restore_info", event_now(req, key));
    return key_save(req, key);
}
