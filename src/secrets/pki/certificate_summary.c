/* SPDX-License-Identifier: Apache-2.0 */
#include "secrets/pki/certificate_summary.h"

#include <openssl/err.h>

#include "base/utf8.h"
#include "secrets/pki/der_cursor.h"
#include "secrets/pki/public_key_peek.h"

#define PLAIN_NAME_MAX 65536 /* bytes; OpenSSL refuses names of more than 1 MiB */

#define OID_COMMON_NAME "\x55\x04\x03"
#define OID_ALT_NAMES   "\x55\x1d\x11"
#define OID_SIZE        3

/* ---- Shared by decoding and walking ---- */

static const char *name_text(struct arena *arena, const X509_NAME *name)
{
    BIO *bio = must_have(BIO_new(BIO_s_mem()));
    char *text;
    X509_NAME_print_ex(bio, name, 0, XN_FLAG_RFC2253 & ~ASN1_STRFLGS_ESC_MSB);
    long len = BIO_get_mem_data(bio, &text);
    json_t *value = json_stringn(text, (size_t)len);
    const char *copy = value != NULL ? arena_strdup(arena, json_string_value(value)) : NULL;
    json_decref(value);
    BIO_free(bio);
    return copy;
}

/* Frees the names, which may be NULL. Those that JSON cannot carry are left out. */
static void take_dns_names(struct arena *arena, GENERAL_NAMES *names, struct certificate_summary *summary)
{
    for (int i = 0; i < sk_GENERAL_NAME_num(names) && summary->n_dns_names < SUMMARY_DNS_NAMES_MAX; i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        if (name->type != GEN_DNS)
            continue;
        const char *text = arena_strndup(arena, (const char *)ASN1_STRING_get0_data(name->d.dNSName),
                                         (size_t)ASN1_STRING_length(name->d.dNSName));
        if (text[utf8_valid_length(text, strlen(text))] == '\0')
            summary->dns_names[summary->n_dns_names++] = text;
    }
    GENERAL_NAMES_free(names);
}

/* ---- Decoding ---- */

bool certificate_summarize_by_decoding(struct arena *arena, const unsigned char *der, size_t len,
                                       struct certificate_summary *ret)
{
    X509 *certificate = d2i_X509(NULL, &der, (long)len);
    if (certificate == NULL)
        return false;
    const EVP_PKEY *key = X509_get0_pubkey(certificate);
    *ret = (struct certificate_summary){
        .common_name = x509_name_part(arena, X509_get_subject_name(certificate), NID_commonName),
        .issuer = name_text(arena, X509_get_issuer_name(certificate)),
        .key_type = key != NULL ? key_type(key) : NULL,
        .key_bits = key != NULL ? EVP_PKEY_get_bits(key) : 0,
        .validity = {time_s(X509_get0_notBefore(certificate)), time_s(X509_get0_notAfter(certificate))}};
    take_dns_names(arena, X509_get_ext_d2i(certificate, NID_subject_alt_name, NULL, NULL), ret);
    X509_free(certificate);
    return true;
}

/* ---- Walking: each part that is not shown is checked at least as strictly as d2i_X509() does ---- */

struct walk {
    struct arena *arena;
    json_t *issuers;
    struct certificate_summary summary;
};

/* No number of an object identifier begins with a zero digit, and the last one is complete. */
static bool take_oid(struct cursor *cursor, struct cursor *ret_oid)
{
    bool is_between_numbers = true;
    if (!cursor_take(cursor, V_ASN1_OBJECT, ret_oid) || cursor_len(ret_oid) == 0)
        return false;
    for (const unsigned char *at = ret_oid->at; at < ret_oid->end; at++) {
        if (is_between_numbers && *at == 0x80)
            return false;
        is_between_numbers = *at < 0x80;
    }
    return is_between_numbers;
}

/* OpenSSL does not look into parameters that are a sequence, as those of RSA-PSS are. */
static bool skip_algorithm(struct cursor *cursor)
{
    struct cursor algorithm, part;
    if (!cursor_take(cursor, TAG_SEQUENCE, &algorithm) || !take_oid(&algorithm, &part))
        return false;
    return cursor_len(&algorithm) == 0 || cursor_equals(&algorithm, "\x05\x00", 2) ||
           cursor_take_last(&algorithm, TAG_SEQUENCE, &part);
}

static bool skip_version_and_serial(struct cursor *cursor)
{
    struct cursor part;
    return cursor_take(cursor, TAG_VERSION, &part) && cursor_equals(&part, "\x02\x01\x02", 3) &&
           cursor_take_positive(cursor, &part);
}

/* Advances past a sequence. ret_element includes its tag and length, as OpenSSL's parsers need them. */
static bool take_sequence(struct cursor *cursor, struct cursor *ret_element)
{
    const unsigned char *start = cursor->at;
    if (!cursor_take(cursor, TAG_SEQUENCE, ret_element))
        return false;
    ret_element->at = start;
    return true;
}

static X509_NAME *decode_name(struct cursor element)
{
    return d2i_X509_NAME(NULL, &element.at, cursor_len(&element));
}

static const char *decode_issuer(struct arena *arena, struct cursor element)
{
    X509_NAME *name = decode_name(element);
    const char *text = name != NULL ? name_text(arena, name) : NULL;
    X509_NAME_free(name);
    return text;
}

static bool read_issuer(struct walk *walk, struct cursor *cursor)
{
    struct cursor element;
    if (!take_sequence(cursor, &element))
        return false;
    json_t *key = text_base64(element.at, (size_t)cursor_len(&element));
    const char *cached = json_str(walk->issuers, json_string_value(key), NULL);
    walk->summary.issuer = cached != NULL ? arena_strdup(walk->arena, cached) : decode_issuer(walk->arena, element);
    if (cached == NULL && walk->summary.issuer != NULL && walk->issuers != NULL)
        json_object_set_new(walk->issuers, json_string_value(key), json_string(walk->summary.issuer));
    json_decref(key);
    return walk->summary.issuer != NULL;
}

static bool read_validity(struct walk *walk, struct cursor *cursor)
{
    X509_VAL *times = d2i_X509_VAL(NULL, &cursor->at, cursor_len(cursor));
    if (times == NULL)
        return false;
    walk->summary.validity = (struct validity){time_s(times->notBefore), time_s(times->notAfter)};
    X509_VAL_free(times);
    return true;
}

/* Advances past a relative name that has one attribute, whose value is printable ASCII. */
static bool take_plain_attribute(struct cursor *cursor, struct cursor *ret_oid, struct cursor *ret_text)
{
    struct cursor set, attribute;
    if (!cursor_take(cursor, TAG_SET, &set) || !cursor_take_last(&set, TAG_SEQUENCE, &attribute) ||
        !take_oid(&attribute, ret_oid))
        return false;
    unsigned char tag = cursor_is_at(&attribute, V_ASN1_UTF8STRING) ? V_ASN1_UTF8STRING : V_ASN1_PRINTABLESTRING;
    if (!cursor_take_last(&attribute, tag, ret_text))
        return false;
    size_t len = (size_t)cursor_len(ret_text);
    return utf8_plain_length((const char *)ret_text->at, len) == len;
}

/* Returns NULL unless all the name's attributes are plain. d2i_X509_NAME() would nearly double the walk's time. */
static const char *plain_common_name(struct arena *arena, struct cursor element)
{
    struct cursor attributes, oid, text;
    const char *name = "";
    if (cursor_len(&element) > PLAIN_NAME_MAX || !cursor_take(&element, TAG_SEQUENCE, &attributes))
        return NULL;
    while (cursor_len(&attributes) > 0) {
        if (!take_plain_attribute(&attributes, &oid, &text))
            return NULL;
        if (cursor_equals(&oid, OID_COMMON_NAME, OID_SIZE))
            name = arena_strndup(arena, (const char *)text.at, (size_t)cursor_len(&text));
    }
    return name;
}

static const char *decode_common_name(struct arena *arena, struct cursor element)
{
    X509_NAME *name = decode_name(element);
    const char *text = name != NULL ? x509_name_part(arena, name, NID_commonName) : NULL;
    X509_NAME_free(name);
    return text;
}

static bool read_subject(struct walk *walk, struct cursor *cursor)
{
    struct cursor element;
    if (!take_sequence(cursor, &element))
        return false;
    const char *plain = plain_common_name(walk->arena, element);
    walk->summary.common_name = plain != NULL ? plain : decode_common_name(walk->arena, element);
    return walk->summary.common_name != NULL;
}

static bool take_extension(struct cursor *cursor, struct cursor *ret_oid, struct cursor *ret_value)
{
    struct cursor extension, critical;
    if (!cursor_take(cursor, TAG_SEQUENCE, &extension) || !take_oid(&extension, ret_oid))
        return false;
    if (cursor_take(&extension, V_ASN1_BOOLEAN, &critical) && cursor_len(&critical) != 1)
        return false;
    return cursor_take_last(&extension, V_ASN1_OCTET_STRING, ret_value);
}

static bool read_extensions(struct walk *walk, struct cursor *cursor)
{
    struct cursor tagged, list, oid, value;
    bool has_names = false;
    if (!cursor_take_last(cursor, TAG_EXTENSIONS, &tagged) || !cursor_take_last(&tagged, TAG_SEQUENCE, &list))
        return false;
    while (cursor_len(&list) > 0) {
        if (!take_extension(&list, &oid, &value))
            return false;
        if (!cursor_equals(&oid, OID_ALT_NAMES, OID_SIZE))
            continue;
        if (has_names)
            return false;
        has_names = true;
        take_dns_names(walk->arena, d2i_GENERAL_NAMES(NULL, &value.at, cursor_len(&value)), &walk->summary);
    }
    return true;
}

static bool read_signed_part(struct walk *walk, struct cursor *cursor)
{
    return skip_version_and_serial(cursor) && skip_algorithm(cursor) && read_issuer(walk, cursor) &&
           read_validity(walk, cursor) && read_subject(walk, cursor) &&
           public_key_peek(cursor, &walk->summary.key_type, &walk->summary.key_bits) && read_extensions(walk, cursor);
}

bool certificate_summarize_by_walk(struct arena *arena, const unsigned char *der, size_t len, json_t *issuers,
                                   struct certificate_summary *ret)
{
    struct walk walk = {.arena = arena, .issuers = issuers};
    struct cursor all = {der, der + len}, certificate, signed_part, signature;
    bool is_usual = cursor_take_last(&all, TAG_SEQUENCE, &certificate) &&
                    cursor_take(&certificate, TAG_SEQUENCE, &signed_part) && skip_algorithm(&certificate) &&
                    cursor_take_last_bits(&certificate, &signature) && read_signed_part(&walk, &signed_part);
    if (is_usual)
        *ret = walk.summary;
    return is_usual;
}

/* ---- Walking first, and decoding if that fails ---- */

bool certificate_summarize(struct arena *arena, const json_t *record, json_t *issuers, struct certificate_summary *ret)
{
    struct buf der = BUF_INIT;
    bool is_read = text_bytes(json_str(record, "der", ""), &der) &&
                   (certificate_summarize_by_walk(arena, der.data, der.len, issuers, ret) ||
                    certificate_summarize_by_decoding(arena, der.data, der.len, ret));
    ERR_clear_error();
    buf_close(&der);
    return is_read;
}
