/* SPDX-License-Identifier: Apache-2.0 */
/* certificate.c — a certificate for a key that signs: the request for one, and what an authority has made of it. */
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string.h>

#include "base/json.h"
#include "crypto/pem.h"
#include "core/engine/request.h"
#include "secrets/transit/transit_private.h"

static char no_password[] = ""; /* OpenSSL would ask for one at the terminal */

#define ASKING  "could not create the csr"
#define KEEPING "failed to persist certificate chain"

/* The key, and which of its versions is meant: the latest, without a word. */
static int find(struct request *req, const char *doing, json_t **ret_key, json_t **ret_version)
{
    const char *name = capture(req, "name");
    int rc = key_find_usable(req, arena_printf(&req->arena, "key with provided name '%s' not found", name), ret_key);
    if (rc != OK)
        return rc;
    const struct key_type *type = key_type_of(*ret_key);
    if (!key_type_signs(type))
        return fail(req, ERR_INVALID, "key type '%s' does not support signing", type->name);
    if (json_flag(*ret_key, "derived", false))
        return fail(req, ERR_INVALID, "operation not supported for keys with derivation enabled");
    int64_t asked = field_int(req, "version", 0), number = asked != 0 ? asked : json_int(*ret_key, "latest_version", 0);
    *ret_version = key_version(*ret_key, number);
    return *ret_version != NULL && number >= json_int(*ret_key, "min_decryption_version", 1)
               ? OK
               : fail(req, ERR_INVALID, "%s: no such key version", doing);
}

static void answer(struct request *req, const json_t *key, const char *name, json_t *text)
{
    reply_data(req, json_pack("{s:O, s:O, s:o}", "name", json_object_get(key, "name"), "type",
                              json_object_get(key, "type"), name, text));
}

/* ---- The request for one ---- */

/* Whose subject and extensions are taken: the one that was sent, or one that says nothing. The caller frees it. */
static X509_REQ *template_of(const char *pem)
{
    if (pem[0] == '\0')
        return X509_REQ_new();
    BIO *bio = pem_open(pem, strlen(pem));
    X509_REQ *template = PEM_read_bio_X509_REQ(bio, NULL, NULL, no_password);
    BIO_free(bio);
    return template;
}

/* A curve is signed for with a hash as long as it is. */
static const EVP_MD *digest_for(const struct key_type *type)
{
    if (type->kind == KEY_ED25519)
        return NULL;
    return type->kind != KEY_EC || type->size <= 32 ? EVP_sha256() : type->size <= 48 ? EVP_sha384() : EVP_sha512();
}

static json_t *sign(X509_REQ *csr, const struct key_type *type, const json_t *version)
{
    EVP_PKEY *key = material_private(NULL, type, version);
    unsigned char *der = NULL;
    bool is_signed = key != NULL && X509_REQ_set_pubkey(csr, key) == 1 && X509_REQ_sign(csr, key, digest_for(type)) > 0;
    int len = is_signed ? i2d_X509_REQ(csr, &der) : 0;
    json_t *text = len > 0 ? text_pem("CERTIFICATE REQUEST", der, (size_t)len, false) : NULL;
    OPENSSL_free(der);
    EVP_PKEY_free(key);
    return text;
}

int transit_csr(struct request *req)
{
    json_t *key, *version;
    int rc = find(req, ASKING, &key, &version);
    if (rc == OK)
        rc = request_takes_time(req);
    if (rc != OK)
        return rc;
    X509_REQ *csr = template_of(field_str(req, "csr", ""));
    json_t *text = csr != NULL ? sign(csr, key_type_of(key), version) : NULL;
    if (text != NULL)
        answer(req, key, "csr", text);
    else
        rc = fail(req, ERR_INVALID,
                  csr == NULL ? "could not decode PEM CSR" : ASKING ": the key has no private part here");
    X509_REQ_free(csr);
    return rc;
}

/* ---- What came of it: an array of certificates in base64, "certificates" of the version ---- */

json_t *certificate_chain(const json_t *version)
{
    struct buf text = BUF_INIT, der = BUF_INIT;
    const json_t *one;
    size_t i;
    json_array_foreach(json_list_at(version, "certificates"), i, one)
    {
        const char *base64 = json_string_value(one);
        if (base64 == NULL || !text_bytes(base64, &der))
            continue;
        json_t *pem = text_pem("CERTIFICATE", der.data, der.len, true);
        buf_printf(&text, "%s%s", text.len > 0 ? "\n" : "", json_string_value(pem));
        json_decref(pem);
        buf_clear(&der);
    }
    json_t *value = json_string(buf_str(&text));
    buf_close(&text);
    buf_close(&der);
    return value;
}

static bool fits(X509 *certificate, const json_t *version)
{
    EVP_PKEY *key = material_public(NULL, version);
    bool is_its = key != NULL && EVP_PKEY_eq(X509_get0_pubkey(certificate), key) == 1;
    EVP_PKEY_free(key);
    return is_its;
}

/* The first is the key's own; the others vouch for it. */
static const char *take(const char *pems, const json_t *version, json_t *certificates)
{
    const char *wrong = NULL;
    BIO *bio = pem_open(pems, strlen(pems));
    X509 *one;
    while (wrong == NULL && (one = PEM_read_bio_X509(bio, NULL, NULL, no_password)) != NULL) {
        unsigned char *der = NULL;
        int len = i2d_X509(one, &der);
        if (json_array_size(certificates) == 0 && X509_check_ca(one) != 0)
            wrong = KEEPING ": certificate in the first element is not a valid leaf certificate";
        else if (json_array_size(certificates) == 0 && !fits(one, version))
            wrong = KEEPING ": the first certificate is for another key";
        if (len > 0)
            json_array_append_new(certificates, text_base64(der, (size_t)len));
        OPENSSL_free(der);
        X509_free(one);
    }
    BIO_free(bio);
    return wrong == NULL && json_array_size(certificates) == 0
               ? "provided certificate chain did not contain any valid PEM encoded certificate"
               : wrong;
}

int transit_set_certificate(struct request *req)
{
    json_t *key, *version, *certificates = json_array();
    request_own(req, certificates);
    int rc = find(req, KEEPING, &key, &version);
    if (rc == OK)
        rc = request_takes_time(req);
    if (rc != OK)
        return rc;
    const char *wrong = take(field_str(req, "certificate_chain", ""), version, certificates);
    if (wrong != NULL)
        return fail(req, ERR_INVALID, "%s", wrong);
    json_object_set(version, "certificates", certificates);
    answer(req, key, "certificate_chain", certificate_chain(version));
    return key_save(req, key);
}
