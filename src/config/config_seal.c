/* SPDX-License-Identifier: Apache-2.0 */
/*
 * config_seal.c — the seal stanza: its type and texts, as the type's own code will read them
 * (src/seal/seal_type.h).
 */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "base/json.h"
#include "config/config_blocks.h"
#include "config/config_keys.h"

struct seal_settings {
    const char *type;
    const struct config_key *keys; /* all of them are kept as texts; NULL: a plugin, which takes any */
};

/* What every automatic seal has. */
/* clang-format off */
#define COMMON_KEYS \
    {"name", KEY_TEXT, 0, NULL, "the type", "Tells [several seals](../operating/unsealing.md#surviving-the-loss-of-a-seal) apart: up to 32 letters, digits, `-` and `_`."}, \
    {"priority", KEY_TEXT, 0, NULL, "the order of the stanzas", "Seals are tried in this order, 1 first."}, \
    {"disabled", KEY_BOOL, 0, NULL, "`false`", \
     "Marks the seal that is [being replaced](../operating/unsealing.md#changing-the-type-of-seal)."}
/* clang-format on */

#define HOW_TO_CHANGE "to change from one to another, add disabled = \"true\" to the old one"
#define NAME_LEN_MAX  32
#define NAME_LETTERS  "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"

static const struct config_key no_keys[] = {{0}};

const struct config_key config_static_keys[] = {
    {"current_key_id", KEY_TEXT, 0, NULL, NULL, "Name of the key. Change it together with the key. Required."},
    {"current_key", KEY_TEXT, 0, NULL, NULL,
     "The key: 32 bytes, raw, in hex or in base64. Required. `file://PATH` and `env://NAME` take it from a file or a "
     "variable."},
    {"previous_key_id", KEY_TEXT, 0, NULL, NULL,
     "Name of the previous key, while you [change the key](../operating/unsealing.md#changing-the-key-of-a-seal)."},
    {"previous_key", KEY_TEXT, 0, NULL, NULL, "The previous key."},
    COMMON_KEYS,
    {0},
};

const struct config_key config_awskms_keys[] = {
    {"kms_key_id", KEY_TEXT, 0, NULL, NULL, "ID, ARN or alias of the key. Required."},
    {"region", KEY_TEXT, 0, NULL, "`AWS_REGION`, `~/.aws/config`, or the instance's", "Region of the key."},
    {"access_key", KEY_TEXT, 0, NULL, "the machine's role",
     "ID of an access key. Without one, Coffer [looks for credentials](options.md#the-identity-of-an-awskms-seal)."},
    {"secret_key", KEY_TEXT, 0, NULL, NULL, "The secret access key."},
    {"session_token", KEY_TEXT, 0, NULL, NULL, "Session token of temporary credentials."},
    {"shared_creds_filename", KEY_TEXT, 0, NULL, "`~/.aws/credentials`", "File with the keys of profiles."},
    {"shared_creds_profile", KEY_TEXT, 0, NULL, "`default`", "Profile in that file. `AWS_PROFILE` overrides it."},
    {"role_arn", KEY_TEXT, 0, NULL, "`AWS_ROLE_ARN`", "Role to assume, unless Coffer finds an access key."},
    {"role_session_name", KEY_TEXT, 0, NULL, "`AWS_ROLE_SESSION_NAME`, or `coffer`", "Name of the role's session."},
    {"web_identity_token_file", KEY_TEXT, 0, NULL, "`AWS_WEB_IDENTITY_TOKEN_FILE`",
     "File with a token for assuming the role. Without one, the machine's role assumes it."},
    {"endpoint", KEY_TEXT, 0, NULL, "`AWS_ENDPOINT_URL_KMS`, `AWS_ENDPOINT_URL`, or the region's",
     "URL of the KMS API."},
    COMMON_KEYS,
    {0},
};

const struct config_key config_transit_keys[] = {
    {"address", KEY_TEXT, 0, NULL, NULL, "URL of the server. Required."},
    {"token", KEY_TEXT, 0, NULL, NULL,
     "Token that may encrypt and decrypt with the key. `file://PATH` and `env://NAME` take it from a file or a "
     "variable. Required, unless a proxy adds it."},
    {"key_name", KEY_TEXT, 0, NULL, NULL, "Name of the key. Required."},
    {"mount_path", KEY_TEXT, 0, NULL, NULL, "Path of the transit engine, such as `transit/`. Required."},
    {"disable_renewal", KEY_BOOL, 0, NULL, "`false`", "Do not renew the token."},
    {"namespace", KEY_TEXT, 0, NULL, NULL, "Namespace on the server."},
    {"tls_ca_cert", KEY_TEXT, 0, NULL, "the system's CA certificates",
     "File with the CA certificate that verifies the server."},
    {"tls_client_cert", KEY_TEXT, 0, NULL, NULL, "File with a client certificate."},
    {"tls_client_key", KEY_TEXT, 0, NULL, NULL, "File with its private key."},
    {"tls_server_name", KEY_TEXT, 0, NULL, "the host in `address`", "Name that the server's certificate must have."},
    {"tls_skip_verify", KEY_BOOL, 0, NULL, "`false`",
     "Do not verify the server's certificate. Anyone on the network can then read the unseal key."},
    COMMON_KEYS,
    {0},
};

const struct config_key config_pkcs11_keys[] = {
    {"lib", KEY_TEXT, 0, NULL, NULL, "The PKCS#11 library of the HSM. Required."},
    {"token_label", KEY_TEXT, 0, NULL, NULL, "Label of the token. This or `slot` is required."},
    {"slot", KEY_TEXT, 0, NULL, NULL, "Number of the slot."},
    {"pin", KEY_TEXT, 0, NULL, NULL,
     "PIN of the token. Required. `file://PATH` and `env://NAME` take it from a file or a variable."},
    {"key_label", KEY_TEXT, 0, NULL, NULL, "Label of the key. This or `key_id` is required."},
    {"key_id", KEY_TEXT, 0, NULL, NULL, "ID of the key."},
    {"mechanism", KEY_TEXT, 0, NULL, "depends on the type of key", "`AES_GCM` or `RSA_PKCS_OAEP`."},
    {"rsa_oaep_hash", KEY_TEXT, 0, NULL, "`sha256`", "`sha1`, `sha224`, `sha256`, `sha384` or `sha512`."},
    {"disable_software_encryption", KEY_OTHER, 0, NULL, NULL, NULL},
    COMMON_KEYS,
    {0},
};

static const struct seal_settings seals[] = {{"shamir", no_keys},
                                             {"static", config_static_keys},
                                             {"awskms", config_awskms_keys},
                                             {"transit", config_transit_keys},
                                             {"pkcs11", config_pkcs11_keys}};

static int find_seal(const char *type, const struct seal_settings **ret, struct err *err)
{
    struct buf known = BUF_INIT;
    for (size_t i = 0; i < sizeof seals / sizeof *seals; i++) {
        if (strcasecmp(seals[i].type, type) == 0) {
            *ret = &seals[i];
            return OK;
        }
    }
    for (size_t i = 0; i < sizeof seals / sizeof *seals; i++)
        buf_printf(&known, "%s\"%s\"", i == 0 ? "" : ", ", seals[i].type);
    int rc = err_set(err, ERR_INVALID, "seal type \"%.64s\" is not supported; there are %s", type, buf_str(&known));
    buf_close(&known);
    return rc;
}

/* A new reference: switches and numbers are taken as the texts that they are written as. NULL: it is none of these. */
static json_t *text_of(const json_t *value)
{
    if (json_is_string(value))
        return json_string(json_string_value(value));
    if (json_is_boolean(value))
        return json_string(json_is_true(value) ? "true" : "false");
    return json_is_integer(value) ? json_sprintf("%lld", (long long)json_integer_value(value)) : NULL;
}

static int read_setting(const char *file, const struct hcl_item *item, const struct seal_settings *seal,
                        json_t *settings, struct err *err)
{
    if (strcmp(item->key, "disabled") == 0)
        return OK;
    if (seal->keys == NULL || config_find_key(seal->keys, item->key) != NULL) {
        json_t *text = text_of(item->value);
        if (text == NULL)
            return config_fail(err, file, item->line, "\"%s\" must be a text", item->key);
        json_object_set_new(settings, item->key, text);
        return OK;
    }
    config_warn(file, item->line, "unknown setting \"%.64s\"", item->key);
    return OK;
}

/* So is the seal marked that the cluster had, while it changes to another one. */
static int read_disabled(const char *file, const struct hcl_body *body, bool *ret_is_disabled, struct err *err)
{
    const struct hcl_item *item = hcl_find(body, "disabled");
    *ret_is_disabled = false;
    if (item == NULL || config_read_flag(item->value, ret_is_disabled))
        return OK;
    return config_fail(err, file, item->line, "\"disabled\" must be true or false");
}

static bool is_name(const char *name)
{
    return name[0] != '\0' && strlen(name) <= NAME_LEN_MAX && name[strspn(name, NAME_LETTERS)] == '\0';
}

/* ---- Seals that are plugins. The plugin's stanza may come later, or in another file. ---- */

/* Returns a copy of the type that config owns. */
static const char *note_plugin_seal(struct config *config, const char *type, const char *file, int line)
{
    if (config->plugin_seals == NULL)
        config->plugin_seals = json_object();
    if (json_object_get(config->plugin_seals, type) == NULL)
        json_object_set_new(config->plugin_seals, type,
                            json_pack("{s:o, s:i}", "file", json_string_nocheck(file), "line", line));
    return json_object_iter_key(json_object_iter_at(config->plugin_seals, type));
}

static bool declares_kms(const struct config *config, const char *name)
{
    const json_t *declared = json_object_get(config->plugins, "declared");
    for (size_t i = 0; i < json_array_size(declared); i++) {
        const json_t *plugin = json_array_get(declared, i);
        if (strcmp(json_str(plugin, "type", ""), "kms") == 0 && strcmp(json_str(plugin, "name", ""), name) == 0)
            return true;
    }
    return false;
}

int config_check_plugin_seals(const struct config *config, struct err *err)
{
    const struct seal_settings *built_in;
    struct err why = {0};
    const char *type;
    json_t *place;
    json_object_foreach(config->plugin_seals, type, place)
    {
        if (!declares_kms(config, type) && find_seal(type, &built_in, &why) != OK)
            return config_fail(err, json_str(place, "file", ""), (int)json_int(place, "line", 0),
                               "%s. Any other needs a stanza plugin \"kms\" \"%s\"", err_text(&why), type);
    }
    return OK;
}

/* ---- Several seals ---- */

/* A stanza as config->seals holds it. */
static json_t *describe(const char *type, json_t *settings)
{
    const char *name = json_str(settings, "name", type);
    return json_pack("{s:s, s:s, s:O}", "name", is_name(name) ? name : type, "type", type, "settings", settings);
}

/* 0 if it is not a number from 1 to 999; a seal without one comes last. */
static int priority_of(const json_t *seal)
{
    const char *text = json_str(json_object_get(seal, "settings"), "priority", NULL);
    if (text == NULL)
        return 1000;
    return strlen(text) <= 3 && text[strspn(text, "0123456789")] == '\0' ? (int)strtol(text, NULL, 10) : 0;
}

static bool is_shamir(const json_t *seal)
{
    return strcmp(json_str(seal, "type", ""), "shamir") == 0;
}

/* They matter only among several seals. */
static int check_name_and_priority(const json_t *seal, struct err *err)
{
    const char *name = json_str(json_object_get(seal, "settings"), "name", NULL);
    if (name != NULL && !is_name(name))
        return err_set(err, ERR_INVALID, "a seal's \"name\" has 1 to %d letters, digits, \"-\" and \"_\"",
                       NAME_LEN_MAX);
    if (priority_of(seal) == 0)
        return err_set(err, ERR_INVALID, "\"priority\" must be a number from 1 to 999");
    return OK;
}

static int check_addition(const json_t *others, const json_t *seal, struct err *err)
{
    const char *name = json_str(seal, "name", "");
    if (json_array_size(others) == CONFIG_SEALS_MAX)
        return err_set(err, ERR_INVALID, "more than %d seals", CONFIG_SEALS_MAX);
    for (size_t i = 0; i < json_array_size(others); i++) {
        const json_t *other = json_array_get(others, i);
        if (check_name_and_priority(seal, err) != OK || check_name_and_priority(other, err) != OK)
            return ERR_INVALID;
        if (is_shamir(seal) || is_shamir(other))
            return err_set(err, ERR_INVALID, "there is already a seal; " HOW_TO_CHANGE);
        if (strcmp(json_str(other, "name", ""), name) == 0)
            return err_set(
                err, ERR_INVALID,
                "there is already a seal named \"%s\"; to use both, give each its own \"name\"; " HOW_TO_CHANGE, name);
    }
    return OK;
}

static int add_seal(struct config *config, const char *type, json_t *settings, struct err *err)
{
    json_t *seal = describe(type, settings);
    size_t at = 0;
    if (config->seals == NULL)
        config->seals = json_array();
    int rc = check_addition(config->seals, seal, err);
    while (at < json_array_size(config->seals) && priority_of(json_array_get(config->seals, at)) <= priority_of(seal))
        at++;
    if (rc == OK)
        json_array_insert(config->seals, at, seal);
    if (rc == OK && at == 0) {
        config->seal_type = type;
        config->seal = settings;
    }
    json_decref(seal);
    return rc;
}

static int set_old_seal(struct config *config, const char *type, json_t *settings, struct err *err)
{
    if (config->old_seal_type != NULL)
        return err_set(err, ERR_INVALID, "there is already a seal that is disabled; remove those that are not needed");
    config->old_seal_type = type;
    config->old_seal = json_incref(settings);
    return OK;
}

int config_set_seal_type(struct config *config, const char *type, struct err *err)
{
    const struct seal_settings *seal;
    int rc = find_seal(type, &seal, err);
    if (rc != OK)
        return rc;
    if (json_array_size(config->seals) > 1)
        return err_set(err, ERR_INVALID, "it cannot be used with several seal stanzas");
    json_t *settings = config->seal != NULL ? json_incref(config->seal) : json_object();
    json_array_clear(config->seals);
    rc = add_seal(config, seal->type, settings, err);
    json_decref(settings);
    return rc;
}

int config_read_seal(const char *file, const struct hcl_item *item, struct config *config, struct err *err)
{
    const char *type = config_block_type(file, item, err);
    if (type == NULL)
        return ERR_INVALID;
    const struct seal_settings *seal;
    struct seal_settings plugin = {0};
    struct err why = {0};
    bool is_old;
    if (find_seal(type, &seal, &why) != OK) {
        if (!is_name(type))
            return config_fail(err, file, item->line, "%s", err_text(&why));
        plugin.type = note_plugin_seal(config, type, file, item->line);
        seal = &plugin;
    }
    int rc = read_disabled(file, item->body, &is_old, err);
    json_t *settings = json_object();
    for (size_t i = 0; rc == OK && i < item->body->n_items; i++)
        rc = read_setting(file, &item->body->items[i], seal, settings, err);
    if (seal == &plugin)
        json_object_set_new(settings, CONFIG_SEAL_PLUGIN, json_string(type));
    if (rc == OK && (is_old ? set_old_seal : add_seal)(config, seal->type, settings, &why) != OK)
        rc = config_fail(err, file, item->line, "%s", err_text(&why));
    if (rc == OK && !is_old && check_name_and_priority(json_array_get(config->seals, 0), &why) != OK)
        config_warn(file, item->line, "%s; it is ignored for a single seal", err_text(&why));
    json_decref(settings);
    return rc;
}
