/* SPDX-License-Identifier: Apache-2.0 */
/* Compares the walk through a certificate with OpenSSL's decoding, on usual certificates and on near misses. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include "base/text.h"
#include "secrets/pki/der_cursor.h"
#include "summary_check.h"

#include <cmocka.h> /* last: its macro fail() would break the declaration in engine.h */

#define NOT_BEFORE_S 1700000000
#define NOT_AFTER_S  INT64_C(4000000000) /* after 2049, so it is a GeneralizedTime */
#define ALT_NAMES    "DNS:a,IP:192.0.2.1,DNS:b,DNS:c,email:a@b,DNS:d,DNS:e,DNS:f"

static const struct {
    const char *algorithm, *curve, *type;
    int bits;
    bool is_usual;
} keys[] = {{"EC", "P-256", "ec", 256, true},        {"RSA", NULL, "rsa", 513, true},
            {"ED25519", NULL, "ed25519", 256, true}, {"EC", "P-224", "ec", 224, true},
            {"EC", "P-384", "ec", 384, true},        {"EC", "P-521", "ec", 521, true},
            {"EC", "secp256k1", NULL, 256, false},   {"ED448", NULL, NULL, 456, false}};

#define N_KEYS    (sizeof keys / sizeof keys[0])
#define N_MUTATED 3 /* one of each type */

static struct buf certificates[N_KEYS];
static json_t *issuers; /* shared by all comparisons, so that a wrong hit in it shows */

/* ---- Certificates ---- */

static void add_part(X509_NAME *name, const char *field, const char *text)
{
    assert_true(X509_NAME_add_entry_by_txt(name, field, MBSTRING_UTF8, (const unsigned char *)text, -1, -1, 0));
}

static void add_extension(X509 *certificate, int nid, const char *value)
{
    X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, NULL, nid, value);
    assert_true(X509_add_ext(certificate, extension, -1));
    X509_EXTENSION_free(extension);
}

/* The walk reads a subject in ASCII itself, and leaves others to OpenSSL. */
static const char *common_name(size_t key)
{
    return key % 2 == 0 ? "Zoe" : "Zoë";
}

static void fill(X509 *certificate, const char *name)
{
    X509_set_version(certificate, X509_VERSION_3);
    ASN1_INTEGER_set(X509_get_serialNumber(certificate), 0x8001);
    ASN1_TIME_set(X509_getm_notBefore(certificate), NOT_BEFORE_S);
    ASN1_TIME_set(X509_getm_notAfter(certificate), NOT_AFTER_S);
    add_part(X509_get_issuer_name(certificate), "O", "Müller, Inc.");
    add_part(X509_get_issuer_name(certificate), "CN", "ca");
    add_part(X509_get_subject_name(certificate), "CN", "Users");
    add_part(X509_get_subject_name(certificate), "C", "DE");
    add_part(X509_get_subject_name(certificate), "CN", name);
    add_extension(certificate, NID_key_usage, "critical,digitalSignature");
    add_extension(certificate, NID_subject_alt_name, ALT_NAMES);
}

static void make_certificate(EVP_PKEY *key, const char *name, struct buf *ret)
{
    X509 *certificate = X509_new();
    unsigned char *der = NULL;
    bool is_edwards = EVP_PKEY_is_a(key, "ED25519") || EVP_PKEY_is_a(key, "ED448");
    fill(certificate, name);
    assert_true(X509_set_pubkey(certificate, key));
    assert_true(X509_sign(certificate, key, is_edwards ? NULL : EVP_sha256()));
    int len = i2d_X509(certificate, &der);
    buf_put(ret, der, (size_t)len);
    OPENSSL_free(der);
    X509_free(certificate);
}

static int setup(void **state)
{
    (void)state;
    issuers = json_object();
    for (size_t i = 0; i < N_KEYS; i++) {
        EVP_PKEY *key = strcmp(keys[i].algorithm, "RSA") == 0
                            ? EVP_PKEY_Q_keygen(NULL, NULL, "RSA", (size_t)keys[i].bits)
                            : EVP_PKEY_Q_keygen(NULL, NULL, keys[i].algorithm, keys[i].curve);
        make_certificate(key, common_name(i), &certificates[i]);
        EVP_PKEY_free(key);
    }
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    for (size_t i = 0; i < N_KEYS; i++)
        buf_close(&certificates[i]);
    json_decref(issuers);
    return 0;
}

static void check_summary(const struct certificate_summary *summary, size_t key)
{
    assert_string_equal(summary->common_name, common_name(key));
    assert_string_equal(summary->issuer, "CN=ca,O=Müller\\, Inc.");
    assert_true(keys[key].type != NULL ? same_text(summary->key_type, keys[key].type) : summary->key_type == NULL);
    assert_int_equal(summary->key_bits, keys[key].bits);
    assert_int_equal(summary->validity.not_before_s, NOT_BEFORE_S);
    assert_int_equal(summary->validity.not_after_s, NOT_AFTER_S);
    assert_int_equal(summary->n_dns_names, 5);
    assert_string_equal(summary->dns_names[4], "e");
}

static void usual_certificates_are_walked_and_others_decoded(void **state)
{
    (void)state;
    struct certificate_summary summary;
    struct arena arena;
    arena_init(&arena);
    for (size_t i = 0; i < N_KEYS; i++) {
        const struct buf *der = &certificates[i];
        json_t *record = json_pack("{s:o}", "der", text_base64(der->data, der->len));
        assert_int_equal(compare_summaries(der->data, der->len, issuers),
                         keys[i].is_usual ? WALK_AGREES : WALK_DECLINES);
        assert_true(certificate_summarize(&arena, record, issuers, &summary));
        check_summary(&summary, i);
        json_decref(record);
    }
    arena_close(&arena);
}

/* ---- Near misses ---- */

/* Compares an exact copy, so that a sanitizer sees a read past its end. */
static void tally(const unsigned char *der, size_t len, size_t counts[static 3])
{
    unsigned char *copy = memcpy(must_have(malloc(len + (len == 0))), der, len);
    enum comparison result = compare_summaries(copy, len, issuers);
    if (result == WALK_DIFFERS)
        print_error("differs: %s\n", json_string_value(text_base64(der, len)));
    counts[result]++;
    free(copy);
}

static void check_counts(const size_t counts[static 3], size_t min)
{
    assert_int_equal(counts[WALK_DIFFERS], 0);
    assert_true(counts[WALK_AGREES] > min);
    assert_true(counts[WALK_DECLINES] > min);
}

static void the_walk_agrees_with_openssl_after_any_byte_is_changed(void **state)
{
    (void)state;
    size_t counts[3] = {0};
    for (struct buf *der = certificates; der < certificates + N_MUTATED; der++) {
        for (size_t at = 0; at < der->len; at++) {
            const unsigned char was = der->data[at],
                                others[] = {was + 1, was - 1, was ^ 0x20, was ^ 0x80, 0, 0x80, 0x1e};
            for (size_t i = 0; i < sizeof others; i++) {
                der->data[at] = others[i];
                tally(der->data, der->len, counts);
            }
            der->data[at] = was;
            tally(der->data, at, counts);
        }
    }
    check_counts(counts, 1000);
}

enum change { DROP, REPEAT, EMPTY, LEADING_ZERO, TRAILING_NULL, TRAILING_END, INDEFINITE, N_CHANGES };

struct mutation {
    enum change change;
    long countdown; /* the elements that come before the changed one */
};

/* Lengths always have two bytes, which BER allows and DER does not. */
static void put_element(struct buf *out, unsigned char tag, const struct buf *content)
{
    buf_put(out, (const unsigned char[]){tag, 0x82, content->len >> 8, content->len & 0xff}, 4);
    buf_put(out, content->data, content->len);
}

static void put_changed(struct buf *out, unsigned char tag, const struct buf *content, enum change change)
{
    struct buf changed = BUF_INIT;
    buf_put(&changed, "", change == LEADING_ZERO);
    buf_put(&changed, content->data, change == EMPTY ? 0 : content->len);
    buf_put(&changed, "\x05\x00", change == TRAILING_NULL ? 2 : 0);
    buf_put(&changed, "\x00\x00", change == TRAILING_END || change == INDEFINITE ? 2 : 0);
    if (change == INDEFINITE) {
        buf_put(out, (const unsigned char[]){tag, 0x80}, 2);
        buf_put(out, changed.data, changed.len);
    }
    for (int n = change == DROP || change == INDEFINITE ? 0 : change == REPEAT ? 2 : 1; n > 0; n--)
        put_element(out, tag, &changed);
    buf_close(&changed);
}

/* Copies the elements, and gives those around the changed one their new lengths. */
static void mutate(struct cursor cursor, struct mutation *mutation, struct buf *out)
{
    for (struct cursor inner; cursor_len(&cursor) > 0;) {
        const unsigned char *start = cursor.at;
        struct buf content = BUF_INIT;
        long before = mutation->countdown--;
        assert_true(cursor_take(&cursor, *start, &inner));
        if (*start & V_ASN1_CONSTRUCTED)
            mutate(inner, mutation, &content);
        else
            buf_put(&content, inner.at, (size_t)cursor_len(&inner));
        if (before == 0)
            put_changed(out, *start, &content, mutation->change);
        else if (before > 0 && mutation->countdown < 0)
            put_element(out, *start, &content);
        else
            buf_put(out, start, (size_t)(cursor.at - start));
        buf_close(&content);
    }
}

static void the_walk_agrees_with_openssl_after_any_element_is_changed(void **state)
{
    (void)state;
    size_t counts[3] = {0};
    for (const struct buf *der = certificates; der < certificates + N_MUTATED; der++) {
        bool is_changed = true;
        for (long n = 0; is_changed; n++) {
            struct mutation mutation = {.change = (enum change)(n % N_CHANGES), .countdown = n / N_CHANGES};
            struct buf out = BUF_INIT;
            buf_reserve(&out, der->len);
            mutate((struct cursor){der->data, der->data + der->len}, &mutation, &out);
            is_changed = mutation.countdown < 0;
            tally(out.data, out.len, counts);
            buf_close(&out);
        }
    }
    check_counts(counts, 100);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(usual_certificates_are_walked_and_others_decoded),
        cmocka_unit_test(the_walk_agrees_with_openssl_after_any_byte_is_changed),
        cmocka_unit_test(the_walk_agrees_with_openssl_after_any_element_is_changed),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
