/* SPDX-License-Identifier: Apache-2.0 */
/* certificate.c — certificates as OpenSSH reads them (its PROTOCOL.certkeys), and signatures (RFC 4253, 6.6; RFC 5656,
 * 3.1.2; RFC 8332; RFC 8709, 6). */
#include <openssl/ec.h>
#include <string.h>

#include "base/secret.h"
#include "secrets/ssh/ssh_private.h"

#define NONCE_SIZE    32
#define SIGNATURE_MAX 2048
#define TYPE_USER     1
#define TYPE_HOST     2
#define VENDOR        "@openssh.com"

/* ---- Signatures ---- */

struct algorithm {
    const char *name;
    const EVP_MD *digest; /* NULL of Ed25519, which has its own */
};

/* An RSA key can sign in several ways, of which the role may choose one. */
static int choose_algorithm(struct request *req, const json_t *role, const struct ssh_key *signer,
                            struct algorithm *ret)
{
    const char *wanted = json_str(role, "algorithm_signer", "default");
    bool is_usual = strcmp(wanted, "default") == 0;
    if (strcmp(signer->format->kind, "rsa") != 0) {
        *ret = (struct algorithm){signer->format->name, signer->bits > 384   ? EVP_sha512()
                                                        : signer->bits > 256 ? EVP_sha384()
                                                        : signer->bits > 0   ? EVP_sha256()
                                                                             : NULL};
        return is_usual ? OK : fail(req, ERR_INVALID, "algorithm_signer %s needs an issuer with an RSA key", wanted);
    }
    *ret = (struct algorithm){is_usual ? "rsa-sha2-256" : wanted, strcmp(wanted, "rsa-sha2-512") == 0 ? EVP_sha512()
                                                                  : strcmp(wanted, "ssh-rsa") == 0    ? EVP_sha1()
                                                                                                      : EVP_sha256()};
    return OK;
}

/* ECDSA's two numbers, out of ASN.1. */
static bool put_numbers(struct buf *ret, const unsigned char *asn1, size_t len)
{
    struct buf numbers = BUF_INIT;
    ECDSA_SIG *signature = d2i_ECDSA_SIG(NULL, &asn1, (long)len);
    if (signature != NULL) {
        ssh_put_number(&numbers, ECDSA_SIG_get0_r(signature));
        ssh_put_number(&numbers, ECDSA_SIG_get0_s(signature));
        buf_put_block(ret, numbers.data, numbers.len);
    }
    ECDSA_SIG_free(signature);
    buf_close(&numbers);
    return signature != NULL;
}

/* Appends the signature of what is there. */
static bool put_signature(struct buf *certificate, EVP_PKEY *signer, const struct algorithm *algorithm)
{
    unsigned char bytes[SIGNATURE_MAX];
    size_t len = sizeof bytes;
    struct buf signature = BUF_INIT;
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    bool is_signed = context != NULL && EVP_DigestSignInit(context, NULL, algorithm->digest, NULL, signer) == 1 &&
                     EVP_DigestSign(context, bytes, &len, certificate->data, certificate->len) == 1;
    EVP_MD_CTX_free(context);
    buf_put_block(&signature, algorithm->name, strlen(algorithm->name));
    if (is_signed && EVP_PKEY_is_a(signer, "EC"))
        is_signed = put_numbers(&signature, bytes, len);
    else
        buf_put_block(&signature, bytes, is_signed ? len : 0);
    buf_put_block(certificate, signature.data, signature.len);
    buf_close(&signature);
    return is_signed;
}

/* ---- What is signed ---- */

static void put_text(struct buf *buf, const char *text)
{
    buf_put_block(buf, text, strlen(text));
}

/* Takes what is in the inner buffer. */
static void put_inner(struct buf *buf, struct buf *inner)
{
    buf_put_block(buf, inner->data, inner->len);
    buf_close(inner);
}

static void put_principals(struct buf *certificate, const json_t *names)
{
    struct buf list = BUF_INIT;
    json_t *name;
    size_t i;
    json_array_foreach(names, i, name)
        put_text(&list, json_string_value(name));
    put_inner(certificate, &list);
}

/* In the order of their names. A value is a text within the text; there may be none. */
static void put_options(struct buf *certificate, const json_t *options)
{
    struct buf list = BUF_INIT;
    json_t *names = json_array(), *sorted, *name;
    const char *key;
    const json_t *value;
    size_t i;
    json_object_foreach((json_t *)options, key, value)
        json_array_append_new(names, json_string(key));
    sorted = json_list_sorted(names);
    json_array_foreach(sorted, i, name)
    {
        const char *text = json_str(options, json_string_value(name), "");
        struct buf inner = BUF_INIT;
        put_text(&list, json_string_value(name));
        if (text[0] != '\0')
            put_text(&inner, text);
        put_inner(&list, &inner);
    }
    json_decref(names);
    json_decref(sorted);
    put_inner(certificate, &list);
}

/* "ssh-rsa" → "ssh-rsa-cert-v01@openssh.com"; one that is OpenSSH's own already says so once. */
static const char *certificate_name(struct request *req, const char *format)
{
    const char *vendor = strstr(format, VENDOR);
    size_t len = vendor != NULL ? (size_t)(vendor - format) : strlen(format);
    return arena_printf(&req->arena, "%.*s-cert-v01" VENDOR, (int)len, format);
}

static void put_body(struct request *req, const struct ssh_order *order, uint64_t serial, struct buf *certificate)
{
    unsigned char nonce[NONCE_SIZE];
    int64_t now_s = order->expires_s - order->ttl_s;
    random_bytes(nonce, sizeof nonce);
    put_text(certificate, certificate_name(req, order->key.format->name));
    buf_put_block(certificate, nonce, sizeof nonce);
    buf_put(certificate, order->key.blob + order->key.name_len, order->key.len - order->key.name_len);
    buf_put_u64(certificate, serial);
    buf_put_u32(certificate, order->is_host ? TYPE_HOST : TYPE_USER);
    put_text(certificate, order->key_id);
    put_principals(certificate, order->principals);
    buf_put_u64(certificate, (uint64_t)(now_s - json_int(order->role, "not_before_duration", 0)));
    buf_put_u64(certificate, (uint64_t)order->expires_s);
    put_options(certificate, order->critical_options);
    put_options(certificate, order->extensions);
    put_text(certificate, ""); /* reserved */
}

int ssh_certificate(struct request *req, const struct ssh_order *order, EVP_PKEY *signer, uint64_t serial,
                    json_t **ret_line)
{
    struct ssh_key public;
    struct algorithm algorithm;
    struct err err = {0};
    struct buf certificate = BUF_INIT;
    if (ssh_key_of(req, signer, &public, &err) != OK)
        return fail(req, ERR_CORRUPT, "the issuer's key cannot sign: %s", err_text(&err));
    int rc = choose_algorithm(req, order->role, &public, &algorithm);
    if (rc != OK)
        return rc;
    put_body(req, order, serial, &certificate);
    buf_put_block(&certificate, public.blob, public.len);
    if (put_signature(&certificate, signer, &algorithm))
        *ret_line = ssh_line(certificate_name(req, order->key.format->name), certificate.data, certificate.len);
    else
        rc = fail(req, ERR_INTERNAL, "the certificate cannot be signed");
    buf_close(&certificate);
    return rc;
}
