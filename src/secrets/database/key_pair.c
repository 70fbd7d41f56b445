/* SPDX-License-Identifier: Apache-2.0 */
#include "secrets/database/key_pair.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/json.h"
#include "core/engine/record.h"
#include "core/engine/request.h"
#include "crypto/pem.h"
#include "crypto/rsa_pool.h"

#define PEM_BEGIN "-----BEGIN " PEM_STRING_PKCS8INF "-----"

/* ---- Roles ---- */

bool key_pair_is_wanted(const json_t *role)
{
    return strcmp(json_str(role, "credential_type", ""), CREDENTIAL_RSA) == 0;
}

bool key_pair_is_key(const char *secret)
{
    return strncmp(secret, PEM_BEGIN, strlen(PEM_BEGIN)) == 0;
}

/* Returns 0 if key_bits is invalid. Imported roles store it as a number, other roles as a string. */
static size_t bits_of(const json_t *role)
{
    const json_t *settings = json_map_at(role, "credential_config");
    char *end;
    int64_t bits = json_int(settings, "key_bits", strtol(json_str(settings, "key_bits", ""), &end, 10));
    bits = bits == 0 ? 2048 : bits;
    return *end == '\0' && (bits == 2048 || bits == 3072 || bits == 4096) ? (size_t)bits : 0;
}

static int refuse_driver(struct request *req, const json_t *config)
{
    return fail(req, ERR_INVALID, "unsupported credential_type: \"" CREDENTIAL_RSA "\": %s does not offer it",
                json_str(config, "plugin_name", ""));
}

/* The connection may not exist yet. Whether a plugin supports keys is checked only when the role is used. */
static int check_connection(struct request *req, const json_t *role)
{
    json_t *config;
    int rc = record_load(req, &(struct record_kind){.dir = "config/"}, json_str(role, "db_name", ""), &config);
    if (rc == OK && !database_is_plugin(config))
        return refuse_driver(req, config);
    return rc == ERR_NOTFOUND ? OK : rc;
}

int key_pair_check_role(struct request *req, const json_t *role)
{
    const char *format = json_str(json_map_at(role, "credential_config"), "format", "");
    if (!key_pair_is_wanted(role))
        return json_str_is(role, "credential_type", "") ? fail(req, ERR_INVALID, "invalid credential_type \"\"") : OK;
    if (bits_of(role) == 0)
        return fail(req, ERR_INVALID, "invalid key_bits: it must be 2048, 3072 or 4096");
    if (format[0] != '\0' && strcasecmp(format, "pkcs8") != 0)
        return fail(req, ERR_INVALID, "invalid format: it must be pkcs8");
    if (json_flag(role, "verify_password", false))
        return fail(req, ERR_INVALID, "verify_password must be false: the server cannot log in with a key");
    return check_connection(req, role);
}

int key_pair_check_support(struct request *req, const struct database *database)
{
    bool is_offered = database_is_plugin(database->config) && dbplugin_takes_keys(database);
    return is_offered ? OK : refuse_driver(req, database->config);
}

/* ---- Keys ---- */

int key_pair_generate(struct request *req, const json_t *role, struct buf *ret_private)
{
    EVP_PKEY *key = rsa_key_generate(bits_of(role));
    BIO *out = must_have(BIO_new(BIO_s_secmem()));
    char *text = NULL;
    bool is_written = key != NULL && PEM_write_bio_PrivateKey(out, key, NULL, NULL, 0, NULL, NULL) == 1;
    long len = BIO_get_mem_data(out, &text);
    if (is_written)
        buf_put(ret_private, text, (size_t)len);
    BIO_free(out);
    EVP_PKEY_free(key);
    ERR_clear_error();
    return is_written ? OK : fail(req, ERR_INTERNAL, "cannot generate an RSA key");
}

int key_pair_public(struct request *req, const char *private_key, const char **ret_public)
{
    BIO *in = pem_open(private_key, strlen(private_key)), *out = must_have(BIO_new(BIO_s_mem()));
    EVP_PKEY *key = PEM_read_bio_PrivateKey(in, NULL, NULL, (char[]){""}); /* never prompts for a passphrase */
    char *text = NULL;
    bool is_written = key != NULL && PEM_write_bio_PUBKEY(out, key) == 1;
    long len = BIO_get_mem_data(out, &text);
    if (is_written)
        *ret_public = arena_strndup(&req->arena, text, (size_t)len);
    BIO_free(in);
    BIO_free(out);
    EVP_PKEY_free(key);
    ERR_clear_error();
    return is_written ? OK : fail(req, ERR_INVALID, "cannot read the private key");
}

int key_pair_set(struct request *req, struct database *database, const json_t *statements, const char *username,
                 const char *private_key)
{
    const char *public_key = NULL;
    struct err err = {0};
    int rc = key_pair_check_support(req, database);
    if (rc == OK)
        rc = key_pair_public(req, private_key, &public_key);
    if (rc == OK)
        rc = request_still_leading(req);
    if (rc != OK || (rc = dbplugin_set_public_key(database, username, public_key, statements, &err)) == OK)
        return rc;
    return fail(req, rc == ERR_UPSTREAM ? ERR_INVALID : rc, "the key of %s could not be changed: %s", username,
                err_text(&err));
}
