/* SPDX-License-Identifier: Apache-2.0 */
/* private_key.c — private keys: made, and in the forms that ssh-keygen(1) writes. Its own is that of OpenSSH's
 * PROTOCOL.key, which is the only one for Ed25519. */
#include <ctype.h>
#include <openssl/x509.h>
#include <string.h>

#include "crypto/key_der.h"
#include "crypto/key_parts.h"
#include "crypto/rsa_pool.h"
#include "base/secret.h"
#include "base/text.h"
#include "secrets/ssh/ssh_private.h"

#define RSA_BITS     4096
#define RSA_BITS_MIN 2048
#define RSA_BITS_MAX 8192
#define ED25519_SIZE 32
#define PART_MAX     4096
#define FORM         "OPENSSH PRIVATE KEY"

static const char magic[] = "openssh-key-v1"; /* with the NUL */

/* ---- Making ---- */

/* bits: those of a curve that the name says. */
static const struct {
    const char *name, *type;
    int64_t bits;
} types[] = {
    {"rsa", "RSA", 0},
    {"ssh-rsa", "RSA", 0},
    {"ed25519", "ED25519", 0},
    {"ssh-ed25519", "ED25519", 0},
    {"ec", "EC", 0},
    {"ecdsa-sha2-nistp256", "EC", 256},
    {"ecdsa-sha2-nistp384", "EC", 384},
    {"ecdsa-sha2-nistp521", "EC", 521},
};

static int generate_rsa(struct request *req, const char *name, int64_t bits, EVP_PKEY **ret_key)
{
    bits = bits == 0 ? RSA_BITS : bits;
    if (bits < RSA_BITS_MIN)
        return fail(req, ERR_INVALID, "refusing to generate weak %s key: %lld bits < %d bits", name, (long long)bits,
                    RSA_BITS_MIN);
    if (bits > RSA_BITS_MAX)
        return fail(req, ERR_INVALID, "an RSA key has at most %d bits here", RSA_BITS_MAX);
    int rc = request_takes_time(req);
    if (rc == OK)
        *ret_key = rsa_key_generate((size_t)bits);
    return rc;
}

static int generate_ec(struct request *req, const char *name, int64_t bits, EVP_PKEY **ret_key)
{
    bits = bits == 0 ? 256 : bits;
    if (bits != 256 && bits != 384 && bits != 521)
        return fail(req, ERR_INVALID, "unknown ECDSA key pair algorithm and bits: %s / %lld", name, (long long)bits);
    *ret_key = key_generate_ec(arena_printf(&req->arena, "P-%lld", (long long)bits));
    return OK;
}

int ssh_private_generate(struct request *req, const char *name, int64_t bits, EVP_PKEY **ret_key)
{
    size_t i = 0, n = sizeof types / sizeof types[0];
    while (i < n && strcmp(types[i].name, name) != 0)
        i++;
    if (i == n)
        return fail(req, ERR_INVALID, "unknown ssh key pair algorithm: %.64s", name);
    *ret_key = NULL;
    int rc = strcmp(types[i].type, "RSA") == 0 ? generate_rsa(req, name, bits, ret_key)
             : strcmp(types[i].type, "EC") == 0
                 ? generate_ec(req, name, types[i].bits > 0 ? types[i].bits : bits, ret_key)
                 : OK;
    if (rc == OK && strcmp(types[i].type, "ED25519") == 0)
        *ret_key = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    return rc == OK && *ret_key == NULL ? fail(req, ERR_INTERNAL, "cannot create a key of type %s", name) : rc;
}

/* ---- Reading ---- */

static BIGNUM *read_number(struct reader *reader)
{
    size_t len;
    const unsigned char *bytes = reader_block(reader, PART_MAX, &len);
    return bytes != NULL && len > 0 && bytes[0] < 0x80 ? BN_bin2bn(bytes, (int)len, NULL) : NULL;
}

/* d modulo p - 1: by it RSA signs several times as fast. */
static BIGNUM *exponent_of(const BIGNUM *d, const BIGNUM *p)
{
    BIGNUM *less = p != NULL ? BN_dup(p) : NULL, *exponent = BN_new();
    BN_CTX *context = BN_CTX_new();
    bool is_known = d != NULL && less != NULL && exponent != NULL && context != NULL && BN_sub_word(less, 1) == 1 &&
                    !BN_is_zero(less) && BN_mod(exponent, d, less, context) == 1;
    BN_CTX_free(context);
    BN_clear_free(less);
    if (is_known)
        return exponent;
    BN_clear_free(exponent);
    return NULL;
}

static EVP_PKEY *read_rsa(struct reader *reader)
{
    struct key_parts parts = key_parts_new();
    key_parts_number(&parts, OSSL_PKEY_PARAM_RSA_N, read_number(reader));
    key_parts_number(&parts, OSSL_PKEY_PARAM_RSA_E, read_number(reader));
    BIGNUM *d = read_number(reader), *coefficient = read_number(reader), *p = read_number(reader),
           *q = read_number(reader);
    key_parts_number(&parts, OSSL_PKEY_PARAM_RSA_EXPONENT1, exponent_of(d, p));
    key_parts_number(&parts, OSSL_PKEY_PARAM_RSA_EXPONENT2, exponent_of(d, q));
    key_parts_number(&parts, OSSL_PKEY_PARAM_RSA_D, d);
    key_parts_number(&parts, OSSL_PKEY_PARAM_RSA_COEFFICIENT1, coefficient);
    key_parts_number(&parts, OSSL_PKEY_PARAM_RSA_FACTOR1, p);
    key_parts_number(&parts, OSSL_PKEY_PARAM_RSA_FACTOR2, q);
    return key_parts_build(&parts, "RSA", true);
}

static EVP_PKEY *read_ec(struct reader *reader)
{
    char curve[32];
    size_t len, point_len;
    const char *name = reader_block(reader, sizeof curve - 1, &len);
    const unsigned char *point = reader_block(reader, PART_MAX, &point_len);
    if (name == NULL || point == NULL || len != strlen("nistp256") || memcmp(name, "nistp", 5) != 0)
        return NULL;
    snprintf(curve, sizeof curve, "P-%.3s", name + 5);
    struct key_parts parts = key_parts_new();
    key_parts_point(&parts, curve, point, point_len);
    key_parts_number(&parts, OSSL_PKEY_PARAM_PRIV_KEY, read_number(reader));
    return key_parts_build(&parts, "EC", true);
}

static EVP_PKEY *read_ed25519(struct reader *reader)
{
    size_t len;
    (void)reader_block(reader, ED25519_SIZE, &len);
    const unsigned char *seed = reader_block(reader, 2 * ED25519_SIZE, &len); /* and the public key again */
    return seed != NULL && len == 2 * ED25519_SIZE
               ? EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, seed, ED25519_SIZE)
               : NULL;
}

static bool is_called(const char *type, size_t len, const char *name)
{
    return len == strlen(name) && memcmp(type, name, len) == 0;
}

/* One key; without a password both numbers at its beginning are the same, and it can be read. */
static EVP_PKEY *read_private(const unsigned char *data, size_t data_len)
{
    struct reader reader = reader_of(data, data_len);
    uint32_t check = reader_u32(&reader);
    size_t len;
    bool is_plain = reader_u32(&reader) == check;
    const char *type = reader_block(&reader, PART_MAX, &len);
    if (!is_plain || type == NULL)
        return NULL;
    return is_called(type, len, "ssh-rsa")       ? read_rsa(&reader)
           : is_called(type, len, "ssh-ed25519") ? read_ed25519(&reader)
                                                 : read_ec(&reader);
}

static EVP_PKEY *read_form(const unsigned char *data, size_t data_len)
{
    struct reader reader = reader_of(data, data_len);
    size_t cipher_len, len;
    const void *start = reader_bytes(&reader, sizeof magic);
    const void *cipher = reader_block(&reader, PART_MAX, &cipher_len);
    (void)reader_block(&reader, PART_MAX, &len); /* how its key comes of a password, */
    (void)reader_block(&reader, PART_MAX, &len); /* and by what */
    uint32_t n_keys = reader_u32(&reader);
    (void)reader_block(&reader, PART_MAX, &len); /* the public key */
    const unsigned char *secret = reader_block(&reader, 16 * PART_MAX, &len);
    bool is_plain = secret != NULL && memcmp(start, magic, sizeof magic) == 0 && n_keys == 1 &&
                    cipher_len == strlen("none") && memcmp(cipher, "none", cipher_len) == 0;
    return is_plain ? read_private(secret, len) : NULL;
}

/* Its lines are longer than those of PEM may be. */
static EVP_PKEY *open_own_form(const char *text)
{
    struct buf base64 = BUF_INIT, data = BUF_INIT;
    const char *start = strstr(text, "-----BEGIN " FORM "-----"), *end = strstr(text, "-----END " FORM "-----");
    EVP_PKEY *key = NULL;
    for (start += strlen("-----BEGIN " FORM "-----"); start < end; start++)
        if (!isspace((unsigned char)*start))
            buf_put_u8(&base64, (uint8_t)*start);
    if (text_bytes(buf_str(&base64), &data))
        key = read_form(data.data, data.len);
    buf_close(&base64);
    buf_close(&data);
    return key;
}

EVP_PKEY *ssh_private_open(const char *text)
{
    return strstr(text, "-----BEGIN " FORM "-----") != NULL ? open_own_form(text) : key_of_pem(text);
}

/* ---- Writing ---- */

static void put_private_ed25519(struct buf *ret, const EVP_PKEY *key, const struct ssh_key *public)
{
    unsigned char seed_and_public[2 * ED25519_SIZE];
    size_t len = ED25519_SIZE;
    uint32_t check;
    random_bytes(&check, sizeof check);
    (void)EVP_PKEY_get_raw_private_key(key, seed_and_public, &len);
    memcpy(seed_and_public + ED25519_SIZE, public->blob + public->len - ED25519_SIZE, ED25519_SIZE);
    buf_put_u32(ret, check);
    buf_put_u32(ret, check);
    buf_put(ret, public->blob, public->len);
    buf_put_block(ret, seed_and_public, sizeof seed_and_public);
    buf_put_block(ret, "", 0); /* no comment */
    for (uint8_t i = 1; ret->len % 8 != 0; i++)
        buf_put_u8(ret, i);
    secret_wipe(seed_and_public, sizeof seed_and_public);
}

static json_t *own_form(const EVP_PKEY *key, const struct ssh_key *public)
{
    struct buf form = BUF_INIT, secret = BUF_INIT;
    put_private_ed25519(&secret, key, public);
    buf_put(&form, magic, sizeof magic);
    buf_put_block(&form, "none", 4);
    buf_put_block(&form, "none", 4);
    buf_put_block(&form, "", 0);
    buf_put_u32(&form, 1);
    buf_put_block(&form, public->blob, public->len);
    buf_put_block(&form, secret.data, secret.len);
    json_t *text = text_pem(FORM, form.data, form.len, false);
    buf_close(&form);
    buf_close(&secret);
    return text;
}

json_t *ssh_private_text(const EVP_PKEY *key, const struct ssh_key *public)
{
    struct buf der = BUF_INIT;
    if (strcmp(public->format->kind, "ed25519") == 0)
        return own_form(key, public);
    const char *label = strcmp(public->format->kind, "rsa") == 0 ? "RSA PRIVATE KEY" : "EC PRIVATE KEY";
    json_t *text =
        key_der_private(key, KEY_FORMAT_TRADITIONAL, &der) ? text_pem(label, der.data, der.len, false) : NULL;
    buf_close(&der);
    return text;
}
