/* SPDX-License-Identifier: Apache-2.0 */
/*
 * seal_plugin.c — seals that are plugins of OpenBao's go-kms-wrapping. The seal's type is the plugin's name:
 *
 *     plugin "kms" "gcpckms" { command = "…"  sha256 = "…" }
 *     seal "gcpckms" { project = "…" }
 *
 * The plugin is started for each operation and stopped afterwards. That is affordable, because operations are rare, and
 * has two benefits. The unseal key does not linger in the plugin's memory, which is never wiped. And each health check
 * proves that the plugin can still start, as it must when the node restarts.
 *
 * The stored form is {"key_id", "blob"}, where blob is the plugin's BlobInfo in base64.
 */
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include "base/json.h"
#include "base/protobuf.h"
#include "base/text.h"
#include "config/config.h"
#include "seal/seal_setting.h"
#include "seal/seal_type.h"
#include "plugin/plugin.h"

#define CALL_MS     15000
#define SETTING_MAX 65536 /* bytes of a setting that is read from a file */
#define BLOB_MAX    8192  /* the blob is stored with the seal's settings, and sent to joining nodes */
#define ID_MAX      1024

/* Field numbers that the messages of pb.Wrapper share, and those of its RPCOptions. */
enum { WRAPPER_ID = 1, PAYLOAD = 10, OPTIONS = 20 };
enum { OPTION_SETTINGS = 30 };

/* A running plugin, configured with a seal's settings. */
struct wrapper {
    const char *type;
    char key[32]; /* identifies the instance to plugin_acquire() and plugin_drop() */
    struct plugin_instance *instance;
    struct buf id; /* the plugin's handle for the configuration */
};

/* ---- Calls ---- */

/*
 * Calls a method, and appends field `number` of the reply to ret, unless ret is NULL. The field may have at most `max`
 * bytes. A missing field is not an error, because proto3 omits empty fields.
 */
static int call_wrapper(struct wrapper *wrapper, const char *method, const struct buf *request, uint32_t number,
                        size_t max, struct buf *ret, struct err *err)
{
    struct buf reply = BUF_INIT;
    struct plugin_call rpc = {.method = method, .request = request, .timeout_ms = CALL_MS, .reply = &reply};
    struct protobuf_field field = {.is_block = true};
    int rc = plugin_call(wrapper->instance, &rpc, err);
    if (rc == OK && ret != NULL && protobuf_find(reply.data, reply.len, number, &field)) {
        if (field.is_block && field.len <= max)
            buf_put(ret, field.data, field.len);
        else
            rc = plugin_reject(wrapper->instance, "sent a reply that is malformed or too large", err);
    }
    buf_close(&reply);
    return rc;
}

/* Calls a method whose request has only the wrapper ID and an optional payload. Appends the reply's payload to ret. */
static int call_with_payload(struct wrapper *wrapper, const char *method, const void *payload, size_t len, size_t max,
                             struct buf *ret, struct err *err)
{
    struct buf request = BUF_INIT;
    protobuf_put_bytes(&request, WRAPPER_ID, wrapper->id.data, wrapper->id.len);
    if (payload != NULL)
        protobuf_put_bytes(&request, PAYLOAD, payload, len);
    int rc = call_wrapper(wrapper, method, &request, PAYLOAD, max, ret, err);
    buf_close(&request);
    return rc;
}

/*
 * Returns the current key ID as a new JSON string, in base64 because the ID need not be UTF-8. The string is empty if
 * the plugin has no key IDs, or if the call fails for any reason.
 */
static json_t *current_key_id(struct wrapper *wrapper)
{
    struct buf id = BUF_INIT;
    struct err err = {0};
    if (call_with_payload(wrapper, "/pb.Wrapper/KeyId", NULL, 0, ID_MAX, &id, &err) != OK)
        buf_clear(&id);
    json_t *text = text_base64(buf_str(&id), id.len);
    buf_close(&id);
    return text;
}

/* ---- Starting and stopping ---- */

static bool is_coffers(const char *name)
{
    return strcmp(name, CONFIG_SEAL_PLUGIN) == 0 || strcmp(name, "name") == 0 || strcmp(name, "priority") == 0;
}

/* "file://" and "env://" are resolved here, since the plugin has neither the server's files nor its environment. */
static int put_setting(struct buf *request, const char *type, const char *name, const char *given, struct err *err)
{
    struct buf value = BUF_INIT;
    int rc = seal_read_secret(type, name, given, SETTING_MAX, &value, err);
    seal_trim(&value);
    if (rc == OK)
        protobuf_put_entry(request, OPTION_SETTINGS, name, buf_str(&value));
    buf_close(&value);
    return rc;
}

static int put_settings(struct buf *request, const char *type, const json_t *settings, struct err *err)
{
    size_t options = protobuf_begin(request, OPTIONS);
    const char *name;
    json_t *value;
    int rc = OK;
    json_object_foreach((json_t *)settings, name, value) {
        if (rc == OK && !is_coffers(name))
            rc = put_setting(request, type, name, json_string_value(value), err);
    }
    protobuf_end(request, options);
    return rc;
}

static int start_wrapper(struct wrapper *wrapper, struct err *err)
{
    static const struct plugin_ops no_ops;
    static atomic_uint n_started;
    struct plugin_user user = {.ops = &no_ops, .key = wrapper->key, .host = HOST_UNRESTRICTED};
    if (!plugin_choose(plugin_declared(), PLUGIN_KMS, wrapper->type, "", &user.spec))
        return err_set(err, ERR_INVALID, "there is no such plugin");
    snprintf(wrapper->key, sizeof wrapper->key, "seal/%u/", atomic_fetch_add(&n_started, 1));
    return plugin_acquire(&user, CALL_MS, &wrapper->instance, err);
}

static int configure_wrapper(struct wrapper *wrapper, const struct buf *settings, struct err *err)
{
    int rc = call_wrapper(wrapper, "/pb.Wrapper/SetConfig", settings, WRAPPER_ID, ID_MAX, &wrapper->id, err);
    return rc == OK ? call_with_payload(wrapper, "/pb.Wrapper/Init", NULL, 0, 0, NULL, err) : rc;
}

static int with_type(const struct wrapper *wrapper, int rc, struct err *err)
{
    if (rc != OK)
        err_wrap(err, "seal \"%s\"", wrapper->type);
    return rc;
}

/* The caller must call wrapper_close(), even after an error. */
static int wrapper_open(const json_t *settings, struct wrapper *ret, struct err *err)
{
    struct buf request = BUF_INIT;
    *ret = (struct wrapper){.type = json_str(settings, CONFIG_SEAL_PLUGIN, "")};
    int rc = put_settings(&request, ret->type, settings, err);
    if (rc == OK)
        rc = with_type(ret, start_wrapper(ret, err), err);
    if (rc == OK)
        rc = with_type(ret, configure_wrapper(ret, &request, err), err);
    buf_close(&request);
    return rc;
}

/* rc is the operation's result. After a timeout Finalize is skipped, to avoid waiting for a hung plugin twice. */
static void wrapper_close(struct wrapper *wrapper, int rc)
{
    struct err err = {0};
    if (wrapper->id.len > 0 && rc != ERR_TIMEOUT)
        (void)call_with_payload(wrapper, "/pb.Wrapper/Finalize", NULL, 0, 0, NULL, &err);
    plugin_release(wrapper->instance);
    if (wrapper->key[0] != '\0')
        plugin_drop(wrapper->key);
    buf_close(&wrapper->id);
}

/* ---- The seal ---- */

/* Does not start the plugin, because a broken plugin must not keep the node from starting. */
static int check_plugin_seal(const json_t *settings, struct err *err)
{
    (void)settings;
    (void)err;
    return OK;
}

static int encrypt_unseal_key(const json_t *settings, const unsigned char unseal_key[BARRIER_KEY_SIZE],
                              json_t **ret_stored, struct err *err)
{
    struct wrapper wrapper;
    struct buf blob = BUF_INIT;
    int rc = wrapper_open(settings, &wrapper, err);
    if (rc == OK)
        rc = with_type(
            &wrapper,
            call_with_payload(&wrapper, "/pb.Wrapper/Encrypt", unseal_key, BARRIER_KEY_SIZE, BLOB_MAX, &blob, err),
            err);
    if (rc == OK)
        *ret_stored =
            json_pack("{s:o, s:o}", "key_id", current_key_id(&wrapper), "blob", text_base64(buf_str(&blob), blob.len));
    wrapper_close(&wrapper, rc);
    buf_close(&blob);
    return rc;
}

/*
 * Replaces *key_id with the ID that encrypt_unseal_key() would store now. Some wrappers name one key differently before
 * and after they have encrypted with it, such as by ID and by ARN.
 */
static int probe_key_id(struct wrapper *wrapper, json_t **key_id)
{
    static const unsigned char probe[BARRIER_KEY_SIZE];
    int rc = call_with_payload(wrapper, "/pb.Wrapper/Encrypt", probe, sizeof probe, 0, NULL, &(struct err){0});
    if (rc == OK) {
        json_decref(*key_id);
        *key_id = current_key_id(wrapper);
    }
    return rc;
}

/*
 * ret_key_id, unless NULL, receives the ID of the current encryption key. If the plugin cannot encrypt, that is the ID
 * from before decrypting, because some wrappers report the key that they used last.
 */
static int decrypt_blob(const json_t *settings, const void *blob, size_t len, struct buf *ret, json_t **ret_key_id,
                        struct err *err)
{
    struct wrapper wrapper;
    int rc = wrapper_open(settings, &wrapper, err);
    if (rc == OK && ret_key_id != NULL)
        *ret_key_id = current_key_id(&wrapper);
    if (rc == OK)
        rc =
            with_type(&wrapper, call_with_payload(&wrapper, "/pb.Wrapper/Decrypt", blob, len, BLOB_MAX, ret, err), err);
    int last_rc = rc == OK && ret_key_id != NULL ? probe_key_id(&wrapper, ret_key_id) : rc;
    wrapper_close(&wrapper, last_rc);
    return rc;
}

static int decrypt_unseal_key(const json_t *settings, const json_t *stored,
                              unsigned char ret_unseal_key[BARRIER_KEY_SIZE], bool *ret_is_old, struct err *err)
{
    const char *type = json_str(settings, CONFIG_SEAL_PLUGIN, "");
    struct buf blob = BUF_INIT, key = BUF_INIT;
    json_t *key_id = NULL;
    int rc = text_bytes(json_str(stored, "blob", ""), &blob)
                 ? decrypt_blob(settings, blob.data, blob.len, &key, ret_is_old != NULL ? &key_id : NULL, err)
                 : err_set(err, ERR_CORRUPT, "seal \"%s\": the stored unseal key is damaged", type);
    if (rc == OK && key.len != BARRIER_KEY_SIZE)
        rc = err_set(err, ERR_CORRUPT, "seal \"%s\": what the plugin has decrypted is not an unseal key", type);
    else if (rc == OK)
        memcpy(ret_unseal_key, key.data, BARRIER_KEY_SIZE);
    if (rc == OK && ret_is_old != NULL)
        *ret_is_old = json_string_length(key_id) > 0 && !json_equal(key_id, json_object_get(stored, "key_id"));
    json_decref(key_id);
    buf_close(&key);
    buf_close(&blob);
    return rc;
}

static int open_foreign(const json_t *settings, const struct foreign_ciphertext *foreign, struct buf *ret,
                        struct err *err)
{
    return decrypt_blob(settings, foreign->blob, foreign->blob_len, ret, NULL, err);
}

/* ---- One type for each plugin ---- */

const struct seal_type *seal_plugin_find(const char *name)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    static struct seal_type types[SEALS_MAX + 1]; /* enough, since only configured seals are looked up */
    struct seal_type *type = types, *end = types + sizeof types / sizeof *types;
    struct plugin_spec spec;
    if (!plugin_choose(plugin_declared(), PLUGIN_KMS, name, "", &spec))
        return NULL;
    pthread_mutex_lock(&mutex);
    while (type < end && type->name != NULL && strcmp(type->name, name) != 0)
        type++;
    if (type < end && type->name == NULL)
        *type = (struct seal_type){.name = spec.name,
                                   .is_plugin = true,
                                   .check = check_plugin_seal,
                                   .encrypt = encrypt_unseal_key,
                                   .decrypt = decrypt_unseal_key,
                                   .open_foreign = open_foreign};
    pthread_mutex_unlock(&mutex);
    return type < end ? type : NULL;
}
