/* SPDX-License-Identifier: Apache-2.0 */
/* keys.c — making keys, setting their limits, taking them away. */
#include "base/json.h"
#include "core/engine/request.h"
#include "secrets/transit/transit_private.h"

static const struct buf no_context = BUF_INIT;

int transit_key_exists(struct request *req, bool *ret_exists)
{
    int rc = key_is_stored(req, capture(req, "name"));
    *ret_exists = rc == OK;
    return rc == ERR_NOTFOUND ? OK : rc;
}

static int save_and_describe(struct request *req, json_t *key)
{
    int rc = key_save(req, key);
    return rc == OK ? describe_key(req, key, &no_context) : rc;
}

/* Creating a key again is harmless, unless the caller would go on to use it as another kind of key. */
static int describe_existing(struct request *req, const json_t *key)
{
    static const char *const flags[] = {"derived", "convergent_encryption"};
    const char *name = capture(req, "name"), *type = json_str(key, "type", "");
    if (key_type_named(field_str(req, "type", type)) != key_type_named(type))
        return fail(req, ERR_INVALID, "key %s already exists with type %s", name, type);
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++)
        if (field_bool(req, flags[i], false) && !json_flag(key, flags[i], false))
            return fail(req, ERR_INVALID, "key %s already exists without %s", name, flags[i]);
    reply_warn(req, "key %s already existed", name);
    return describe_key(req, key, &no_context);
}

int transit_key_create(struct request *req)
{
    const char *name = capture(req, "name"), *type = field_str(req, "type", "aes256-gcm96");
    const struct key_wishes wishes = {
        .type = key_type_named(type),
        .is_derived = field_bool(req, "derived", false),
        .is_convergent = field_bool(req, "convergent_encryption", false),
        .is_exportable = field_bool(req, "exportable", false),
        .allows_backup = field_bool(req, "allow_plaintext_backup", false),
        .auto_rotate_s = field_int(req, "auto_rotate_period", 0),
        .key_size = field_int(req, "key_size", 0),
    };
    json_t *key;
    if (wishes.type == NULL)
        return fail(req, ERR_INVALID, "unknown key type %.64s", type);
    int rc = key_load(req, name, &key);
    if (rc == OK)
        return describe_existing(req, key);
    if (rc == ERR_NOTFOUND)
        rc = key_new(req, name, &wishes, &key);
    if (rc == OK)
        rc = key_rotate(req, key);
    return rc == OK ? save_and_describe(req, key) : rc;
}

int transit_key_read(struct request *req)
{
    struct buf context = BUF_INIT;
    json_t *key;
    int rc = key_load(req, capture(req, "name"), &key);
    if (rc != OK)
        return rc;
    rc = text_decode(field_str(req, "context", ""), false, &context);
    rc = rc == OK ? describe_key(req, key, &context) : fail(req, ERR_INVALID, "failed to base64-decode context");
    buf_close(&context);
    return rc;
}

int transit_keys_list(struct request *req)
{
    return reply_list(req, "keys/");
}

int transit_key_delete(struct request *req)
{
    const char *name = capture(req, "name");
    json_t *key;
    int rc = key_load_for_use(req, name, &key);
    if (rc == ERR_NOTFOUND)
        return fail(req, ERR_INVALID, "error deleting policy %s: could not delete key; not found", name);
    if (rc == OK && !json_flag(key, "deletion_allowed", false))
        return fail(req, ERR_INVALID, "error deleting policy %s: deletion is not allowed for this key", name);
    return rc == OK ? key_delete(req, key) : rc;
}

static int set_hidden(struct request *req, bool is_hidden, const char *already)
{
    json_t *key;
    int rc = key_load(req, capture(req, "name"), &key);
    if (rc != OK)
        return rc;
    if (json_flag(key, "soft_deleted", false) == is_hidden)
        reply_warn(req, "%s", already);
    json_object_set_new(key, "soft_deleted", json_boolean(is_hidden));
    return save_and_describe(req, key);
}

int transit_key_hide(struct request *req)
{
    return set_hidden(req, true, "key was already marked as soft deleted");
}

int transit_key_unhide(struct request *req)
{
    return set_hidden(req, false, "key was already restored");
}

int transit_key_rotate(struct request *req)
{
    json_t *key;
    int rc = key_find_usable(req, "key not found", &key);
    if (rc == OK)
        rc = key_rotate(req, key);
    return rc == OK ? save_and_describe(req, key) : rc;
}

/* ---- Limits ---- */

/* name: "decryption" or "encryption". */
static int take_minimum(struct request *req, json_t *key, const char *name)
{
    const char *field = arena_printf(&req->arena, "min_%s_version", name);
    int64_t wanted = field_int(req, field, json_int(key, field, 0)), latest = json_int(key, "latest_version", 0);
    if (wanted < 0)
        return fail(req, ERR_INVALID, "min %s version cannot be negative", name);
    if (wanted > latest)
        return fail(req, ERR_INVALID, "cannot set min %s version of %lld, latest key version is %lld", name,
                    (long long)wanted, (long long)latest);
    json_object_set_new(key, field, json_integer(wanted));
    return OK;
}

static int check_minimums(struct request *req, json_t *key)
{
    int64_t decryption = json_int(key, "min_decryption_version", 1),
            encryption = json_int(key, "min_encryption_version", 0),
            available = json_int(key, "min_available_version", 0);
    if (decryption == 0) {
        reply_warn(req, "transit key numbering starts at 1; forcing minimum to 1");
        decryption = 1;
        json_object_set_new(key, "min_decryption_version", json_integer(1));
    }
    if (encryption > 0 && encryption < decryption)
        return fail(
            req, ERR_INVALID,
            "cannot set min encryption/decryption values; min encryption version of %lld must be greater than or "
            "equal to min decryption version of %lld",
            (long long)encryption, (long long)decryption);
    if (available > encryption)
        return fail(req, ERR_INVALID, "min encryption version should not be less than min available version");
    if (available > decryption)
        return fail(req, ERR_INVALID, "min decryption version should not be less then min available version");
    return OK;
}

/* These two are for ever: who was promised that a key cannot leave should be able to rely on it. */
static void take_permission(struct request *req, json_t *key, const char *name)
{
    if (field_bool(req, name, false))
        json_object_set_new(key, name, json_true());
}

int transit_key_configure(struct request *req)
{
    json_t *key;
    const char *missing = arena_printf(&req->arena, "no existing key named %s could be found", capture(req, "name"));
    int rc = key_find(req, missing, &key);
    if (rc != OK)
        return rc;
    int64_t period_s = field_int(req, "auto_rotate_period", json_int(key, "auto_rotate_s", 0));
    if (period_s != 0 && period_s < 3600)
        return fail(req, ERR_INVALID, "auto rotate period must be 0 to disable or at least an hour");
    rc = take_minimum(req, key, "decryption");
    if (rc == OK)
        rc = take_minimum(req, key, "encryption");
    if (rc == OK)
        rc = check_minimums(req, key);
    if (rc != OK)
        return rc;
    json_object_set_new(key, "auto_rotate_s", json_integer(period_s));
    if (field_given(req, "deletion_allowed"))
        json_object_set_new(key, "deletion_allowed", json_boolean(field_bool(req, "deletion_allowed", false)));
    take_permission(req, key, "exportable");
    take_permission(req, key, "allow_plaintext_backup");
    return save_and_describe(req, key);
}

static int check_trim(struct request *req, const json_t *key, int64_t wanted)
{
    int64_t encryption = json_int(key, "min_encryption_version", 0);
    if (wanted < json_int(key, "min_available_version", 0))
        return fail(req, ERR_INVALID, "minimum available version cannot be decremented");
    if (encryption == 0)
        return fail(req, ERR_INVALID,
                    "minimum available version cannot be set when minimum encryption version is not set");
    if (wanted > encryption)
        return fail(req, ERR_INVALID, "minimum available version cannot be greater than minmum encryption version");
    if (wanted > json_int(key, "min_decryption_version", 1))
        return fail(req, ERR_INVALID, "minimum available version cannot be greater than minimum decryption version");
    return wanted > 0 ? OK : fail(req, ERR_INVALID, "minimum available version should be positive");
}

int transit_key_trim(struct request *req)
{
    json_t *key;
    int64_t wanted = field_int(req, "min_available_version", 0);
    int rc = key_find(req, "invalid key name", &key);
    if (rc == OK && !field_given(req, "min_available_version"))
        return fail(req, ERR_INVALID, "missing min_available_version");
    if (rc == OK)
        rc = check_trim(req, key, wanted);
    if (rc != OK)
        return rc;
    rc = key_forget_versions(req, key, wanted);
    if (rc != OK)
        return rc;
    json_object_set_new(key, "min_available_version", json_integer(wanted));
    return save_and_describe(req, key);
}
