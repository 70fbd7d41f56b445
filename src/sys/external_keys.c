/* SPDX-License-Identifier: Apache-2.0 */
/*
 * external_keys.c — sys/external-keys: configs, which name a device, and the keys in it. While a mount uses a key, its
 * settings and those of its config may change only if the device then still signs with the same key pair.
 */
#include "sys/external_keys.h"

#include "base/format.h"
#include "base/json.h"
#include "core/records/external_key/store.h"
#include "external_key/device.h"
#include "external_key/provider_awskms.h"

static const struct key_provider *provider_of(const struct external_key *key)
{
    return key_provider_find(json_str(key->config, "plugin", ""));
}

/* The settings may be at fault as well as the device, so a device's failure is reported as a mistake in the request. */
static int fail_verification(struct request *req, int rc, const char *what)
{
    if (rc != ERR_INVALID && rc != ERR_DENIED && rc != ERR_UPSTREAM && rc != ERR_UPSTREAM_BUSY)
        return rc;
    req->err.code = ERR_INVALID;
    return err_wrap(&req->err, "%s", what);
}

static void forget_contact(json_t *record)
{
    json_object_del(record, "public");
    json_object_del(record, "pinned_id");
}

/* An older member would call the config's region. */
static int check_format(struct request *req, const struct external_key *key)
{
    return awskms_is_in_other_region(json_object_get(key->config, "values"), json_object_get(key->record, "values"))
               ? request_require_format(req, FORMAT_2_7, "a kms_key_id outside the config's region")
               : OK;
}

/*
 * Calls only the place that the new settings name, so the former one may be down. If the pinned ID is unknown there,
 * the key's name is resolved anew: it may stand for a replica of the key pair.
 */
static int verify_claimed(struct request *req, struct external_key *key, const struct external_claim *claim)
{
    int rc = external_key_contact(req, key, claim->public_key);
    if (rc == ERR_INVALID && json_str(key->record, "pinned_id", "")[0] != '\0') {
        forget_contact(key->record);
        req->err = (struct err){0};
        rc = external_key_contact(req, key, claim->public_key);
    }
    return fail_verification(req, rc,
                             arena_printf(&req->arena, "key \"%s\" is in use by mount \"%s\", and must go on signing",
                                          key->name, claim->mount_path));
}

static int delete_unclaimed(struct request *req, struct external_key *key, void *arg)
{
    struct external_claim claim;
    (void)arg;
    int rc = external_key_find_claim(req, key, &claim);
    if (rc == OK && claim.mount_path != NULL)
        return fail(req, ERR_INVALID, "key \"%s\" is in use by mount \"%s\": delete it there first", key->name,
                    claim.mount_path);
    return rc == OK ? external_key_delete(req, key) : rc;
}

/* ---- Configs ---- */

int sys_external_configs_list(struct request *req)
{
    json_t *names;
    int rc = external_key_names(req, NULL, &names);
    return rc == OK ? reply_keys(req, json_list_sorted(names)) : rc;
}

int sys_external_config_read(struct request *req)
{
    struct external_key key;
    int rc = external_key_find(req, capture(req, "config"), NULL, &key);
    if (rc != OK)
        return rc;
    json_t *data = external_settings_redact(json_object_get(key.config, "values"));
    json_object_set(data, "plugin", json_object_get(key.config, "plugin"));
    reply_data(req, data);
    return OK;
}

/* Replaces key->config, which is the stored config or NULL. */
static int take_config(struct request *req, struct external_key *key)
{
    const char *name = field_str(req, "plugin", req->operation == OP_PATCH ? json_str(key->config, "plugin", "") : "");
    const struct key_provider *provider = key_provider_find(name);
    json_t *settings;
    if (name[0] == '\0')
        return fail(req, ERR_INVALID, "missing required field \"plugin\"");
    if (provider == NULL)
        return fail(req, ERR_INVALID, "unknown plugin: %.64s", name);
    if (key->config != NULL && provider != provider_of(key))
        return fail(req, ERR_INVALID, "the plugin of a config cannot be changed");
    int rc = external_settings_take(req, provider->config_settings, json_object_get(key->config, "values"), &settings);
    if (rc != OK)
        return rc;
    key->config = json_pack("{s:s, s:O, s:O*}", "plugin", name, "values", settings, "pin_verified_s",
                            json_object_get(key->config, "pin_verified_s"));
    request_own(req, key->config);
    if (field_given(req, "pin") && !json_str_is(req->fields, "pin", EXTERNAL_REDACTED))
        external_config_note_pin(key->config);
    return provider->check_config(settings, &req->err);
}

static int verify_config(struct request *req, const struct external_key *key)
{
    struct device device = external_key_device(req, key);
    device.is_trial = true;
    int rc = request_still_leading(req);
    return rc == OK ? fail_verification(req, device_connect(&device, &req->err), "failed to verify config") : rc;
}

static bool differs_only_in_pin(const json_t *former_config, const json_t *config)
{
    json_t *values = json_copy(json_object_get(former_config, "values"));
    json_object_set(values, "pin", json_object_get(json_object_get(config, "values"), "pin"));
    bool is_same = json_equal(values, json_object_get(config, "values"));
    json_decref(values);
    return is_same;
}

/* The token stays the same, so the PIN only has to work: a dead key must not keep it from the healthy ones. */
static int follow_pin(struct request *req, struct external_key *key, void *config)
{
    struct external_claim claim;
    int rc = external_key_find_claim(req, key, &claim);
    return rc == OK && claim.mount_path != NULL ? verify_config(req, config) : rc;
}

/* The config may lead to another device now. */
static int follow_config(struct request *req, struct external_key *key, void *former_config)
{
    struct external_claim claim;
    awskms_follow_region(json_object_get(former_config, "values"), json_object_get(key->config, "values"),
                         json_object_get(key->record, "values"));
    int rc = check_format(req, key);
    if (rc == OK)
        rc = external_key_find_claim(req, key, &claim);
    if (rc == OK && claim.mount_path != NULL)
        rc = verify_claimed(req, key, &claim);
    else
        forget_contact(key->record);
    return rc == OK ? external_key_save(req, key) : rc;
}

int sys_external_config_write(struct request *req)
{
    struct external_key key = {0};
    int rc = req->operation == OP_PATCH ? external_key_find(req, capture(req, "config"), NULL, &key)
                                        : external_config_load(req, capture(req, "config"), &key);
    json_t *stored = key.config;
    if (rc == OK || rc == ERR_NOTFOUND)
        rc = take_config(req, &key);
    if (rc == OK && field_bool(req, "verify", true))
        rc = verify_config(req, &key);
    if (rc == OK && !json_equal(json_object_get(stored, "values"), json_object_get(key.config, "values")))
        rc = differs_only_in_pin(stored, key.config) ? external_key_each(req, &key, follow_pin, &key)
                                                     : external_key_each(req, &key, follow_config, stored);
    return rc == OK ? external_config_save(req, &key) : rc;
}

int sys_external_config_delete(struct request *req)
{
    struct external_key key;
    int rc = external_config_load(req, capture(req, "config"), &key);
    if (rc == ERR_NOTFOUND)
        return OK;
    if (rc == OK)
        rc = external_key_each(req, &key, delete_unclaimed, NULL);
    return rc == OK ? external_config_delete(req, &key) : rc;
}

/* ---- Keys ---- */

int sys_external_keys_list(struct request *req)
{
    json_t *names;
    int rc = external_key_names(req, capture(req, "config"), &names);
    return rc == OK ? reply_keys(req, json_list_sorted(names)) : rc;
}

int sys_external_key_read(struct request *req)
{
    struct external_key key;
    int rc = external_key_find(req, capture(req, "config"), capture(req, "key"), &key);
    if (rc == OK)
        reply_data(req, json_deep_copy(json_object_get(key.record, "values")));
    return rc;
}

/* A POST may also create the key. */
static int load_for_write(struct request *req, struct external_key *ret)
{
    int rc = external_key_look_up(req, capture(req, "config"), capture(req, "key"), ret);
    if (rc != ERR_NOTFOUND)
        return rc;
    if (ret->config == NULL || req->operation == OP_PATCH)
        return external_key_find(req, capture(req, "config"), capture(req, "key"), ret);
    ret->record = json_pack("{s:{}}", "grants");
    request_own(req, ret->record);
    return OK;
}

static int put_settings(struct request *req, struct external_key *key, json_t *settings)
{
    bool is_changed = !json_equal(settings, json_object_get(key->record, "values"));
    bool verifies = field_bool(req, "verify", true);
    struct external_claim claim;
    int rc = external_key_find_claim(req, key, &claim);
    json_object_set(key->record, "values", settings);
    if (rc == OK)
        rc = check_format(req, key);
    if (rc != OK)
        return rc;
    if (is_changed || claim.mount_path == NULL)
        forget_contact(key->record);
    if (claim.mount_path != NULL)
        return is_changed || verifies ? verify_claimed(req, key, &claim) : OK;
    return verifies ? fail_verification(req, external_key_contact(req, key, NULL), "failed to verify key") : OK;
}

int sys_external_key_write(struct request *req)
{
    struct external_key key;
    json_t *settings;
    int rc = load_for_write(req, &key);
    if (rc != OK)
        return rc;
    rc = external_settings_take(req, provider_of(&key)->key_settings, json_object_get(key.record, "values"), &settings);
    if (rc == OK)
        rc = provider_of(&key)->check_key(settings, &req->err);
    if (rc == OK)
        rc = put_settings(req, &key, settings);
    return rc == OK ? external_key_save(req, &key) : rc;
}

int sys_external_key_delete(struct request *req)
{
    struct external_key key;
    int rc = external_key_look_up(req, capture(req, "config"), capture(req, "key"), &key);
    if (rc == ERR_NOTFOUND)
        return OK;
    return rc == OK ? delete_unclaimed(req, &key, NULL) : rc;
}
