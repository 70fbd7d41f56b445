/* SPDX-License-Identifier: Apache-2.0 */
/*
 * certificate_peek.c — reads single fields of a stored certificate, for walks over all of them. Decoding a whole
 * certificate with its key takes 100 times as long.
 */
#include <arpa/inet.h>
#include <openssl/err.h>
#include <string.h>

#include "secrets/pki/der_cursor.h"
#include "secrets/pki/pki_private.h"

/* Decodes the record's certificate into `der`, and skips its optional version, its serial number and its algorithm. */
static bool seek_issuer(const json_t *record, struct buf *der, struct cursor *ret)
{
    if (!text_bytes(json_str(record, "der", ""), der) || der->len == 0)
        return false;
    *ret = (struct cursor){der->data, der->data + der->len};
    bool is_sound = cursor_step(ret, true) && cursor_step(ret, true);
    for (int n = is_sound && cursor_is_at(ret, TAG_VERSION) ? 3 : 2; n > 0 && is_sound; n--)
        is_sound = cursor_step(ret, false);
    return is_sound;
}

/* ---- The validity ---- */

struct validity certificate_validity(const json_t *record)
{
    struct buf der = BUF_INIT;
    struct cursor cursor;
    struct validity validity = {0};
    bool is_sound = seek_issuer(record, &der, &cursor) && cursor_step(&cursor, false);
    X509_VAL *times = is_sound ? d2i_X509_VAL(NULL, &cursor.at, cursor.end - cursor.at) : NULL;
    if (times != NULL)
        validity = (struct validity){time_s(times->notBefore), time_s(times->notAfter)};
    X509_VAL_free(times);
    buf_close(&der);
    return validity;
}

/* ---- The subject ---- */

/* Returns an IP address as text, or NULL if it is malformed. */
static const char *address_text(struct request *req, const ASN1_OCTET_STRING *address)
{
    int len = ASN1_STRING_length(address);
    if (len != sizeof(struct in_addr) && len != sizeof(struct in6_addr))
        return NULL;
    return inet_ntop(len == sizeof(struct in_addr) ? AF_INET : AF_INET6, ASN1_STRING_get0_data(address),
                     arena_alloc(&req->arena, INET6_ADDRSTRLEN), INET6_ADDRSTRLEN);
}

/* Names that have no text are given in hex. */
static const char *general_name_text(struct request *req, const GENERAL_NAME *name)
{
    bool is_text = name->type == GEN_DNS || name->type == GEN_EMAIL || name->type == GEN_URI;
    const char *text = is_text ? x509_text(&req->arena, name->d.ia5) : NULL;
    if (name->type == GEN_IPADD)
        text = address_text(req, name->d.iPAddress);
    if (text != NULL)
        return text;
    unsigned char *der = NULL;
    int len = i2d_GENERAL_NAME(name, &der);
    json_t *hex = text_colons(der, len > 0 ? (size_t)len : 0);
    text = arena_strdup(&req->arena, json_string_value(hex));
    json_decref(hex);
    OPENSSL_free(der);
    return text;
}

static void take_extensions(struct request *req, const X509_EXTENSIONS *extensions, struct subject *subject)
{
    GENERAL_NAMES *names = X509V3_get_d2i(extensions, NID_subject_alt_name, NULL, NULL);
    BASIC_CONSTRAINTS *constraints = X509V3_get_d2i(extensions, NID_basic_constraints, NULL, NULL);
    subject->is_ca = constraints != NULL && constraints->ca != 0;
    subject->names = arena_alloc(&req->arena, (size_t)(sk_GENERAL_NAME_num(names) + 2) * sizeof *subject->names);
    if (subject->common_name[0] != '\0')
        subject->names[subject->n_names++] = subject->common_name;
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++)
        subject->names[subject->n_names++] = general_name_text(req, sk_GENERAL_NAME_value(names, i));
    BASIC_CONSTRAINTS_free(constraints);
    GENERAL_NAMES_free(names);
}

/* Returns NULL if the certificate has no extensions, or if they are malformed. */
static X509_EXTENSIONS *read_extensions(struct cursor *cursor)
{
    while (!cursor_is_at(cursor, TAG_EXTENSIONS))
        if (cursor->at >= cursor->end || !cursor_step(cursor, false))
            return NULL;
    return cursor_step(cursor, true) ? d2i_X509_EXTENSIONS(NULL, &cursor->at, cursor->end - cursor->at) : NULL;
}

static void read_subject(struct request *req, struct cursor *cursor, struct subject *subject)
{
    const unsigned char *issuer = cursor->at;
    bool is_sound = cursor_step(cursor, false);
    size_t issuer_len = (size_t)(cursor->at - issuer);
    is_sound = is_sound && cursor_step(cursor, false); /* the validity */
    const unsigned char *own = cursor->at;
    X509_NAME *name = is_sound ? d2i_X509_NAME(NULL, &cursor->at, cursor->end - cursor->at) : NULL;
    if (name == NULL)
        return;
    subject->is_self_issued = (size_t)(cursor->at - own) == issuer_len && memcmp(own, issuer, issuer_len) == 0;
    subject->common_name = x509_name_part(&req->arena, name, NID_commonName);
    X509_EXTENSIONS *extensions = read_extensions(cursor);
    take_extensions(req, extensions, subject);
    sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
    X509_NAME_free(name);
}

struct subject certificate_subject(struct request *req, const json_t *record)
{
    struct buf der = BUF_INIT;
    struct cursor cursor;
    struct subject subject = {.common_name = ""};
    if (seek_issuer(record, &der, &cursor))
        read_subject(req, &cursor, &subject);
    ERR_clear_error();
    buf_close(&der);
    return subject;
}
