/* SPDX-License-Identifier: Apache-2.0 */
#include "crypto/x509_text.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>

#include "base/buf.h"
#include "base/encoding.h"
#include "crypto/pem.h"

const char *x509_text(struct arena *arena, const ASN1_STRING *string)
{
    unsigned char *text = NULL;
    int len = ASN1_STRING_to_UTF8(&text, string);
    const char *copy = len >= 0 && strlen((char *)text) == (size_t)len ? arena_strdup(arena, (char *)text) : NULL;
    OPENSSL_free(text);
    return copy;
}

static const char *part_at(struct arena *arena, const X509_NAME *name, int at)
{
    const char *text = x509_text(arena, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at)));
    return text != NULL ? text : "";
}

const char *x509_name_part(struct arena *arena, const X509_NAME *name, int nid)
{
    int last = -1;
    for (int at = -1; (at = X509_NAME_get_index_by_NID(name, nid, at)) >= 0;)
        last = at;
    return last >= 0 ? part_at(arena, name, last) : "";
}

void x509_name_parts(struct arena *arena, const X509_NAME *name, int nid, json_t *list)
{
    for (int at = -1; (at = X509_NAME_get_index_by_NID(name, nid, at)) >= 0;)
        json_array_append_new(list, json_string(part_at(arena, name, at)));
}

X509_CRL *x509_crl_of_pem(const void *pem, size_t len, size_t *ret_rest)
{
    static char no_password[] = ""; /* OpenSSL would ask for one at the terminal */
    BIO *bio = pem_open(pem, len);
    X509_CRL *list = PEM_read_bio_X509_CRL(bio, NULL, NULL, no_password);
    if (ret_rest != NULL)
        *ret_rest = BIO_ctrl_pending(bio);
    BIO_free(bio);
    ERR_clear_error();
    return list;
}

/* ---- All in a text ---- */

struct visited {
    STACK_OF(X509_CRL) * lists;
    EVP_PKEY *key;
    int n_certificates;
    struct err *err;
};

static int say_damaged(struct visited *visited, const char *label)
{
    ERR_clear_error();
    return err_set(visited->err, ERR_INVALID, "the PEM has a %.64s that cannot be read", label);
}

static int take_list(void *arg, const char *label, const unsigned char *der, size_t len)
{
    struct visited *visited = arg;
    if (strcmp(label, PEM_STRING_X509_CRL) != 0)
        return OK;
    X509_CRL *list = d2i_X509_CRL(NULL, &der, (long)len);
    return list != NULL && sk_X509_CRL_push(visited->lists, list) > 0 ? OK : say_damaged(visited, label);
}

int x509_crls_of_pem(const char *pem, STACK_OF(X509_CRL) * *ret_lists, struct err *err)
{
    struct visited visited = {.lists = must_have(sk_X509_CRL_new_null()), .err = err};
    int rc = pem_each_among(pem, take_list, &visited, err);
    if (rc == OK && sk_X509_CRL_num(visited.lists) == 0)
        rc = err_set(err, ERR_INVALID, "it is none in PEM");
    if (rc == OK)
        *ret_lists = visited.lists;
    else
        sk_X509_CRL_pop_free(visited.lists, X509_CRL_free);
    return rc;
}

static int check_certificate(void *arg, const char *label, const unsigned char *der, size_t len)
{
    struct visited *visited = arg;
    if (!pem_has_certificate(label))
        return OK;
    X509 *certificate = d2i_X509(NULL, &der, (long)len);
    int rc = certificate != NULL ? OK : say_damaged(visited, label);
    if (rc == OK && visited->key != NULL && visited->n_certificates == 0 &&
        X509_check_private_key(certificate, visited->key) != 1)
        rc = err_set(visited->err, ERR_INVALID, "the private key is of another certificate");
    X509_free(certificate);
    visited->n_certificates++;
    return rc;
}

int x509_check_pem(const char *pem, EVP_PKEY *key, struct err *err)
{
    struct visited visited = {.key = key, .err = err};
    int rc = pem_each_among(pem, check_certificate, &visited, err);
    ERR_clear_error();
    return rc == OK && visited.n_certificates == 0
               ? err_set(err, ERR_INVALID,
                         "it has no certificate in PEM, which begins with -----BEGIN CERTIFICATE-----")
               : rc;
}

json_t *text_colons(const unsigned char *bytes, size_t len)
{
    struct buf text = BUF_INIT;
    for (size_t i = 0; i < len; i++) {
        char digits[3];
        hex_encode(&bytes[i], 1, digits);
        if (i > 0)
            buf_put_u8(&text, ':');
        buf_put(&text, digits, 2);
    }
    json_t *value = json_string(buf_str(&text));
    buf_close(&text);
    return value;
}
