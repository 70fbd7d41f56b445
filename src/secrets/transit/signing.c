/* SPDX-License-Identifier: Apache-2.0 */
/* signing.c — sign and verify. */
#include <ctype.h>
#include <errno.h>
#include <openssl/rsa.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "core/engine/request.h"
#include "core/engine/tools.h"
#include "secrets/transit/transit_private.h"

/* ---- Options ---- */

int signing_digest(struct request *req, bool allows_none, const EVP_MD **ret_digest)
{
    const char *name = field_str(req, "urlalgorithm", "");
    if (name[0] == '\0')
        name = field_str(req, "hash_algorithm", "");
    if (name[0] == '\0')
        name = field_str(req, "algorithm", "");
    if (name[0] == '\0')
        name = "sha2-256";
    *ret_digest = strcmp(name, "sha1") == 0 ? EVP_sha1() : tools_digest(name);
    if (*ret_digest != NULL || (allows_none && strcmp(name, "none") == 0))
        return OK;
    return fail(req, ERR_INVALID, "invalid hash algorithm \"%.32s\"", name);
}

/* "auto", "hash", or a number of bytes; 0 and -1 stand for these two words, as in Vault. */
static int take_salt(struct request *req, int *ret_salt)
{
    const char *text = field_str(req, "salt_length", "auto");
    char *end;
    errno = 0;
    long length = strtol(text, &end, 10);
    bool is_number = text[0] != '\0' && *end == '\0' && errno == 0 && length <= 4096;
    *ret_salt = (int)length;
    if (strcasecmp(text, "auto") == 0 || (is_number && length == 0))
        *ret_salt = RSA_PSS_SALTLEN_AUTO;
    else if (strcasecmp(text, "hash") == 0 || (is_number && length == -1))
        *ret_salt = RSA_PSS_SALTLEN_DIGEST;
    else if (!is_number)
        return fail(req, ERR_INVALID, "salt length neither 'auto', 'hash', nor an int: %.32s", text);
    else if (length < 0)
        return fail(req, ERR_INVALID, "salt length is invalid: %ld", length);
    return OK;
}

static int take_options(struct request *req, struct signature_options *ret)
{
    const char *form = field_str(req, "marshaling_algorithm", "asn1"),
               *algorithm = field_str(req, "signature_algorithm", "");
    *ret = (struct signature_options){.is_hashed = field_bool(req, "prehashed", false),
                                      .is_pkcs1 = strcmp(algorithm, "pkcs1v15") == 0,
                                      .is_jws = strcmp(form, "jws") == 0};
    int rc = signing_digest(req, true, &ret->digest);
    if (rc == OK)
        rc = take_salt(req, &ret->salt);
    if (rc != OK)
        return rc;
    if (!ret->is_jws && strcmp(form, "asn1") != 0)
        return fail(req, ERR_INVALID, "invalid marshaling type \"%.32s\"", form);
    return OK;
}

static int check_signs(struct request *req, const json_t *key, const struct signature_options *options,
                       const char *what)
{
    const struct key_type *type = key_type_of(key);
    const char *algorithm = field_str(req, "signature_algorithm", "");
    if (!key_type_signs(type))
        return fail(req, ERR_INVALID, "key type %s does not support %s", type->name, what);
    if (type->kind == KEY_RSA && !options->is_pkcs1 && algorithm[0] != '\0' && strcmp(algorithm, "pss") != 0)
        return fail(req, ERR_INVALID, "unsupported rsa signature algorithm %.32s", algorithm);
    if (options->digest == NULL && type->kind != KEY_ED25519 && (!options->is_hashed || !options->is_pkcs1))
        return fail(req, ERR_INVALID,
                    "hash_algorithm=none requires both prehashed=true and signature_algorithm=pkcs1v15");
    return OK;
}

/* ---- Signing ---- */

/* What an item is about, and for which context. */
static int read_item(const json_t *item, struct buf *ret_input, struct buf *ret_context, struct err *err)
{
    if (json_object_get(item, "input") == NULL)
        return err_set(err, ERR_INVALID, "missing input");
    int rc = item_bytes(item, "input", "unable to decode input as base64: ", ret_input, err);
    return rc == OK ? item_bytes(item, "context", "failed to base64-decode context: ", ret_context, err) : rc;
}

struct signing {
    struct signature_options options;
    int64_t version;
};

static int sign_item(struct key_batch *batch, const json_t *item, struct item_result *result, const void *arg,
                     struct err *err)
{
    const struct signing *signing = arg;
    struct buf input = BUF_INIT, context = BUF_INIT, signature = BUF_INIT, public = BUF_INIT;
    int64_t version = 0;
    int rc = read_item(item, &input, &context, err);
    if (rc == OK)
        rc = versioned_choose(batch->key, signing->version, "signing", &version, err);
    if (rc == OK)
        rc = signature_make(batch, version, &context, &input, &signing->options, &signature, &public, err);
    result->has_key_version = true;
    if (rc == OK) {
        result->key_version = version;
        versioned_put(&result->signature, version, signature.data, signature.len, signing->options.is_jws);
        text_put_base64(&result->public_key, public.data, public.len, false);
    }
    buf_close(&input);
    buf_close(&context);
    buf_close(&signature);
    buf_close(&public);
    return rc;
}

/* Without an input, the empty text is signed. */
static void default_input(struct request *req, json_t *items)
{
    json_t *only = json_array_get(items, 0);
    if (!field_given(req, "batch_input") && json_object_get(only, "input") == NULL)
        json_object_set_new(only, "input", json_string(""));
}

int transit_sign(struct request *req)
{
    struct signing signing = {.version = field_int(req, "key_version", 0)};
    json_t *items, *key;
    int rc = take_options(req, &signing.options);
    if (rc == OK)
        rc = key_find_for_new(req, "signing key not found", &key);
    if (rc == OK)
        rc = check_signs(req, key, &signing.options, "signing");
    if (rc == OK)
        rc = batch_items(req, true, &items);
    if (rc != OK)
        return rc;
    default_input(req, items);
    return batch_run(req, key, items, sign_item, &signing, false);
}

/* ---- Verifying ---- */

static int verify_item(struct key_batch *batch, const json_t *item, struct item_result *result, const void *arg,
                       struct err *err)
{
    const struct signature_options *options = arg;
    struct buf input = BUF_INIT, context = BUF_INIT, signature = BUF_INIT;
    int64_t version = 0;
    int rc = read_item(item, &input, &context, err);
    if (rc == OK)
        rc = versioned_read(batch->key, &versioned_signature, json_str(item, "signature", ""), options->is_jws,
                            &version, &signature, err);
    if (rc == OK)
        rc = signature_check(batch, version, &context, &input, options, &signature, &result->is_valid, err);
    result->has_valid = true;
    buf_close(&input);
    buf_close(&context);
    buf_close(&signature);
    return rc;
}

/* All have signatures, or all have HMACs. */
static int check_kind(struct request *req, const json_t *items, bool *ret_is_hmac)
{
    size_t i, signatures = 0, hmacs = 0, n = json_array_size(items);
    const json_t *item;
    json_array_foreach(items, i, item)
    {
        if (json_object_get(item, "signature") != NULL)
            signatures++;
        else if (json_object_get(item, "hmac") != NULL)
            hmacs++;
    }
    *ret_is_hmac = hmacs > 0;
    if (signatures == n || hmacs == n)
        return OK;
    if (!field_given(req, "batch_input"))
        return fail(req, ERR_INVALID, "neither a 'signature' nor an 'hmac' were given to verify");
    if (signatures > 0 && hmacs > 0)
        return fail(req, ERR_INVALID, "elements of batch_input must all provide 'signature' or all provide 'hmac'");
    if (signatures + hmacs == 0)
        return fail(req, ERR_INVALID, "no batch_input elements have 'signature' or 'hmac'");
    return fail(req, ERR_INVALID, "some elements of batch_input are missing '%s'", hmacs > 0 ? "hmac" : "signature");
}

int transit_verify(struct request *req)
{
    struct signature_options options;
    json_t *items, *key;
    bool is_hmac = false;
    int rc = batch_items(req, true, &items);
    if (rc == OK)
        rc = check_kind(req, items, &is_hmac);
    if (rc != OK)
        return rc;
    default_input(req, items);
    if (is_hmac)
        return hmac_verify(req, items);
    rc = take_options(req, &options);
    if (rc == OK)
        rc = key_find_for_use(req, "signature verification key not found", &key);
    if (rc == OK)
        rc = check_signs(req, key, &options, "verification");
    return rc == OK ? batch_run(req, key, items, verify_item, &options, false) : rc;
}
