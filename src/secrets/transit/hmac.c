/* SPDX-License-Identifier: Apache-2.0 */
/* hmac.c — HMACs (RFC 2104), by the key that each version has for them. */
#include <string.h>

#include "base/json.h"
#include "base/secret.h"
#include "core/engine/request.h"
#include "secrets/transit/transit_private.h"
#include "storage/barrier/crypto.h"

struct hmac_options {
    const EVP_MD *digest;
    int64_t version;
};

static int compute(const json_t *key, int64_t version, const EVP_MD *digest, const struct buf *input,
                   unsigned char ret[EVP_MAX_MD_SIZE], size_t *ret_len, struct err *err)
{
    struct buf secret = BUF_INIT;
    if (!material_bytes(key_version(key, version), "hmac", &secret))
        return err_set(err, ERR_INVALID, "no HMAC key exists for that key version");
    crypto_must(EVP_Q_mac(NULL, "HMAC", NULL, EVP_MD_get0_name(digest), NULL, secret.data, secret.len, input->data,
                          input->len, ret, EVP_MAX_MD_SIZE, ret_len) != NULL,
                "HMAC");
    buf_close(&secret);
    return OK;
}

static int read_input(const json_t *item, const char *missing, struct buf *ret, struct err *err)
{
    if (json_object_get(item, "input") == NULL)
        return err_set(err, ERR_INVALID, "%s", missing);
    return item_bytes(item, "input", "unable to decode input as base64: ", ret, err);
}

/* ---- Making ---- */

static int choose_version(const json_t *key, int64_t asked, int64_t *ret_version, struct err *err)
{
    int64_t latest = json_int(key, "latest_version", 0);
    *ret_version = asked == 0 ? latest : asked;
    if (asked < 0)
        return err_set(err, ERR_INVALID, "key version does not exist (cannot be negative)");
    if (asked > latest)
        return err_set(err, ERR_INVALID, "key version does not exist; latest key version is %lld", (long long)latest);
    if (*ret_version < json_int(key, "min_encryption_version", 0))
        return err_set(err, ERR_INVALID, "cannot generate HMAC: version is too old (disallowed by policy)");
    return OK;
}

static int hmac_item(struct key_batch *batch, const json_t *item, struct item_result *result, const void *arg,
                     struct err *err)
{
    const struct hmac_options *options = arg;
    struct buf input = BUF_INIT;
    unsigned char mac[EVP_MAX_MD_SIZE];
    size_t len = 0;
    int rc = read_input(item, "missing input for HMAC", &input, err);
    if (rc == OK)
        rc = compute(batch->key, options->version, options->digest, &input, mac, &len, err);
    if (rc == OK)
        versioned_put(&result->hmac, options->version, mac, len, false);
    buf_close(&input);
    return rc;
}

int transit_hmac(struct request *req)
{
    struct hmac_options options;
    struct err err = {0};
    json_t *items, *key;
    int rc = key_find_for_new(req, "encryption key not found", &key);
    if (rc == OK && choose_version(key, field_int(req, "key_version", 0), &options.version, &err) != OK)
        return fail_with(req, &err);
    if (rc == OK)
        rc = signing_digest(req, false, &options.digest);
    if (rc == OK)
        rc = batch_items(req, true, &items);
    return rc == OK ? batch_run(req, key, items, hmac_item, &options, false) : rc;
}

/* ---- Verifying ---- */

static int check(const json_t *key, const json_t *item, const EVP_MD *digest, const struct buf *input,
                 bool *ret_is_valid, struct err *err)
{
    unsigned char mac[EVP_MAX_MD_SIZE];
    struct buf given = BUF_INIT;
    int64_t version;
    size_t len = 0;
    int rc = versioned_read(key, &versioned_hmac, json_str(item, "hmac", ""), false, &version, &given, err);
    if (rc == OK)
        rc = compute(key, version, digest, input, mac, &len, err);
    *ret_is_valid = rc == OK && given.len == len && secret_equal(mac, given.data, len);
    buf_close(&given);
    return rc;
}

static int verify_item(struct key_batch *batch, const json_t *item, struct item_result *result, const void *arg,
                       struct err *err)
{
    struct buf input = BUF_INIT;
    int rc = read_input(item, "missing input", &input, err);
    if (rc == OK)
        rc = check(batch->key, item, arg, &input, &result->is_valid, err);
    result->has_valid = true;
    buf_close(&input);
    return rc;
}

int hmac_verify(struct request *req, const json_t *items)
{
    const EVP_MD *digest;
    json_t *key;
    int rc = key_find_for_use(req, "encryption key not found", &key);
    if (rc == OK)
        rc = signing_digest(req, false, &digest);
    return rc == OK ? batch_run(req, key, items, verify_item, digest, false) : rc;
}
