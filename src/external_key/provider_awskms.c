/* SPDX-License-Identifier: Apache-2.0 */
/* provider_awskms.c — asymmetric keys in AWS KMS. The settings are named as in the seal. */
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "aws/kms.h"
#include "base/job.h"
#include "base/json.h"
#include "base/text.h"
#include "crypto/key_der.h"
#include "external_key/provider.h"

#define ATTEMPTS       3
#define FIRST_PAUSE_MS 100

static struct aws_account account_of(const json_t *config, struct host_access host)
{
    static const struct aws_identity no_files = {"", "", "", "", ""};
    return (struct aws_account){.access_key = json_str(config, "access_key", ""),
                                .secret_key = json_str(config, "secret_key", ""),
                                .session_token = json_str(config, "session_token", ""),
                                .region = json_str(config, "region", ""),
                                .kms_endpoint = json_str(config, "endpoint", ""),
                                .host = host,
                                .identity = &no_files,
                                .uses_endpoint_variables = host_lends(host, HOST_ENVIRONMENT)};
}

/* The region is required, because nodes in two regions would otherwise resolve one alias to two keys. */
static int check_config(const json_t *config, struct err *err)
{
    const struct aws_account account = account_of(config, (struct host_access){0});
    if (account.region[0] == '\0')
        return err_set(err, ERR_INVALID, "missing required field \"region\"");
    if ((account.access_key[0] == '\0') != (account.secret_key[0] == '\0'))
        return err_set(err, ERR_INVALID, "access_key and secret_key must be given together");
    return aws_target_of(&account, AWS_KMS, &(struct aws_target){0}, err);
}

static int check_key(const json_t *key, struct err *err)
{
    bool has_id = json_str(key, "kms_key_id", "")[0] != '\0';
    return has_id ? OK : err_set(err, ERR_INVALID, "missing required field \"kms_key_id\"");
}

/* ---- Calls ---- */

static int call_with_retries(struct aws_kms *kms, const char *action, const json_t *body, json_t **ret_answer,
                             struct err *err)
{
    for (int attempt = 1;; attempt++) {
        int rc = aws_kms_call(kms, action, body, ret_answer, err);
        if (rc != OK && kms->is_throttled)
            rc = err->code = ERR_UPSTREAM_BUSY;
        if ((rc != ERR_UPSTREAM && rc != ERR_UPSTREAM_BUSY) || attempt == ATTEMPTS)
            return rc;
        usleep(1000 * (useconds_t)backoff_jitter_ms(FIRST_PAUSE_MS / 2, (int64_t)FIRST_PAUSE_MS << attempt));
    }
}

/* Consumes the body, and adds the key's ID to it. Without an action, it only finds the credentials. */
static int call(const struct device *device, const char *action, json_t *body, json_t **ret_answer, struct err *err)
{
    const struct aws_account account = account_of(device->config, device->host);
    const char *id = device->pinned_id[0] != '\0' ? device->pinned_id : json_str(device->key, "kms_key_id", "");
    struct arena arena;
    struct aws_kms kms;
    arena_init(&arena);
    json_object_set_new(body, "KeyId", json_string(id));
    int rc = aws_kms_open(&arena, &account, &kms, err);
    if (rc == OK && action != NULL)
        rc = call_with_retries(&kms, action, body, ret_answer, err);
    arena_close(&arena);
    json_decref(body);
    return rc;
}

static int find_credentials(const struct device *device, struct err *err)
{
    return call(device, NULL, json_object(), NULL, err);
}

static int read_description(const json_t *answer, struct key_description *ret, struct err *err)
{
    const char *arn = json_str(answer, "KeyId", "");
    if (!json_str_is(answer, "KeyUsage", "SIGN_VERIFY"))
        return err_set(err, ERR_INVALID, "the key's usage in KMS is not SIGN_VERIFY");
    if (arn[0] == '\0' || strlen(arn) >= sizeof ret->pinned_id)
        return err_set(err, ERR_UPSTREAM, "KMS has not returned the key's ARN");
    snprintf(ret->pinned_id, sizeof ret->pinned_id, "%s", arn);
    ret->public_key = key_decode_public(json_str(answer, "PublicKey", ""));
    return ret->public_key != NULL ? OK : err_set(err, ERR_INVALID, "the public key from KMS cannot be decoded");
}

static int describe(const struct device *device, struct key_description *ret, struct err *err)
{
    json_t *answer = NULL;
    int rc = call(device, "GetPublicKey", json_object(), &answer, err);
    if (rc == OK)
        rc = read_description(answer, ret, err);
    json_decref(answer);
    return rc;
}

static int sign(const struct device *device, const struct digest *digest, struct buf *ret_signature, struct err *err)
{
    static const char *const algorithms[] = {
        [SCHEME_ECDSA] = "ECDSA", [SCHEME_RSA_PKCS1] = "RSASSA_PKCS1_V1_5", [SCHEME_RSA_PSS] = "RSASSA_PSS"};
    int size = EVP_MD_get_size(digest->md);
    json_t *answer = NULL;
    json_t *body =
        json_pack("{s:o, s:s, s:o}", "Message", text_base64(digest->bytes, (size_t)size), "MessageType", "DIGEST",
                  "SigningAlgorithm", json_sprintf("%s_SHA_%d", algorithms[digest->scheme], 8 * size));
    int rc = call(device, "Sign", body, &answer, err);
    if (rc == OK && !text_bytes(json_str(answer, "Signature", ""), ret_signature))
        rc = err_set(err, ERR_UPSTREAM, "KMS has not returned a signature");
    json_decref(answer);
    return rc;
}

const struct key_provider provider_awskms = {
    .name = "awskms",
    .config_settings = (const char *const[]){"region", "endpoint", "access_key", "secret_key", "session_token", NULL},
    .key_settings = (const char *const[]){"kms_key_id", NULL},
    .check_config = check_config,
    .check_key = check_key,
    .connect = find_credentials,
    .describe = describe,
    .sign = sign,
};
