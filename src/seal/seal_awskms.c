/* SPDX-License-Identifier: Apache-2.0 */
/*
 * seal_awskms.c — a seal whose key is in AWS's Key Management Service, and never leaves it.
 *
 *     seal "awskms" {
 *       region     = "eu-central-1"
 *       kms_key_id = "alias/coffer"
 *     }
 *
 * awskms_access.c decides as whom, and where, KMS is called. Another key becomes the seal's by being named, or by being
 * what the name stands for: what the former one has encrypted says by itself which one that was. The settings are
 * Vault's: https://developer.hashicorp.com/vault/docs/configuration/seal/awskms
 */
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "base/protobuf.h"
#include "base/secret.h"
#include "base/text.h"
#include "seal/awskms_access.h"
#include "seal/seal_setting.h"
#include "seal/seal_type.h"
#include "storage/barrier/crypto.h"

/* Field numbers in the protobuf BlobInfo, and in its KeyInfo. */
#define BLOB_KEY_INFO        5
#define KEY_INFO_WRAPPED_KEY 5

/* "" when none is. */
static const char *first_set(const char *first, const char *second, const char *third)
{
    const char *const values[] = {first, second, third};
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++)
        if (values[i] != NULL && values[i][0] != '\0')
            return values[i];
    return "";
}

/* As in Vault, the environment wins over the file. */
static const char *key_id_of(const json_t *settings)
{
    return first_set(getenv("VAULT_AWSKMS_SEAL_KEY_ID"), getenv("BAO_AWSKMS_SEAL_KEY_ID"),
                     json_str(settings, "kms_key_id", NULL));
}

static int check(const json_t *settings, struct err *err)
{
    if (key_id_of(settings)[0] == '\0')
        return err_set(err, ERR_INVALID, "seal \"awskms\": kms_key_id must be given");
    return awskms_check_access(settings, err);
}

/* Consumes the body. */
static int call(const json_t *settings, enum awskms_action action, json_t *body, json_t **ret_answer, struct err *err)
{
    int rc = awskms_call(settings, action, body, ret_answer, err);
    json_decref(body);
    if (rc != OK)
        err_wrap(err, "seal \"awskms\"");
    return rc;
}

static int ask_to_encrypt(const json_t *settings, const void *data, size_t len, json_t **ret_answer, struct err *err)
{
    return call(settings, AWSKMS_ENCRYPT,
                json_pack("{s:s, s:o}", "KeyId", key_id_of(settings), "Plaintext", text_base64(data, len)), ret_answer,
                err);
}

/* Which key it was, whatever it is called: the end of its ARN, which the replicas of a multi-region key share. */
static const char *key_in(const json_t *answer)
{
    const char *arn = json_str(answer, "KeyId", ""), *slash = strrchr(arn, '/');
    return slash != NULL ? slash + 1 : arn;
}

static int encrypt(const json_t *settings, const unsigned char unseal_key[BARRIER_KEY_SIZE], json_t **ret_stored,
                   struct err *err)
{
    json_t *answer;
    int rc = ask_to_encrypt(settings, unseal_key, BARRIER_KEY_SIZE, &answer, err);
    if (rc != OK)
        return rc;
    *ret_stored =
        json_pack("{s:s, s:s}", "key_id", key_in(answer), "unseal_key", json_str(answer, "CiphertextBlob", ""));
    json_decref(answer);
    return OK;
}

/* An alias may have come to stand for another key, which KMS tells when it encrypts. If it does not, that may be so. */
static bool is_former(const json_t *settings, const char *key_id)
{
    json_t *answer;
    if (ask_to_encrypt(settings, "", 1, &answer, NULL) != OK)
        return true;
    bool is_other = strcmp(key_id, key_in(answer)) != 0;
    json_decref(answer);
    return is_other;
}

/* The ciphertext is in base64. */
static int decrypt_key(const json_t *settings, const char *ciphertext, unsigned char ret_key[BARRIER_KEY_SIZE],
                       struct err *err)
{
    json_t *answer;
    int rc = call(settings, AWSKMS_DECRYPT, json_pack("{s:s}", "CiphertextBlob", ciphertext), &answer, err);
    if (rc != OK)
        return rc;
    if (seal_take_key(json_str(answer, "Plaintext", ""), ret_key) != OK)
        rc = err_set(err, ERR_CORRUPT, "seal \"awskms\": what KMS has decrypted is not an unseal key");
    json_decref(answer);
    return rc;
}

static int decrypt(const json_t *settings, const json_t *stored, unsigned char ret_unseal_key[BARRIER_KEY_SIZE],
                   bool *ret_is_old, struct err *err)
{
    int rc = decrypt_key(settings, json_str(stored, "unseal_key", ""), ret_unseal_key, err);
    if (rc == OK && ret_is_old != NULL)
        *ret_is_old = is_former(settings, json_str(stored, "key_id", ""));
    else if (rc == OK && awskms_only_encrypt_fell_back(settings))
        (void)is_former(settings, ""); /* encrypts, so that the finding ends once the permission is granted */
    return rc;
}

/* OpenBao and Vault use envelope encryption: KMS has encrypted a data key, which is stored beside the ciphertext. */
static int open_foreign(const json_t *settings, const struct foreign_ciphertext *foreign, struct buf *ret,
                        struct err *err)
{
    struct protobuf_field info, wrapped;
    if (!protobuf_find(foreign->blob, foreign->blob_len, BLOB_KEY_INFO, &info) || !info.is_block ||
        !protobuf_find(info.data, info.len, KEY_INFO_WRAPPED_KEY, &wrapped) || !wrapped.is_block)
        return err_set(err, ERR_CORRUPT, "seal \"awskms\": the record has no encrypted data key");
    json_t *ciphertext = text_base64(wrapped.data, wrapped.len);
    unsigned char *key = secret_alloc(BARRIER_KEY_SIZE);
    int rc = decrypt_key(settings, json_string_value(ciphertext), key, err);
    if (rc == OK && !aead_open_with(key, foreign->sealed, ret))
        rc = err_set(err, ERR_CORRUPT, "seal \"awskms\": the record's data key cannot decrypt it");
    secret_free(key);
    json_decref(ciphertext);
    return rc;
}

const struct seal_type seal_awskms = {.name = "awskms",
                                      .check = check,
                                      .encrypt = encrypt,
                                      .decrypt = decrypt,
                                      .open_foreign = open_foreign,
                                      .is_falling_back = awskms_is_falling_back};
