/* SPDX-License-Identifier: Apache-2.0 */
#include "template.h"

#include <ctype.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/encoding.h"
#include "base/text.h"

#define RESULT_MAX    65535
#define DEPTH_MAX     48
#define ARGUMENTS_MAX 6

/* ---- Encodings ---- */

static void put_base64(struct buf *out, struct buf *args)
{
    text_put_base64(out, buf_str(&args[0]), args[0].len, false);
}

static void put_base64url(struct buf *out, struct buf *args)
{
    text_put_base64(out, buf_str(&args[0]), args[0].len, true);
}

static void put_from_base64url(struct buf *out, struct buf *args)
{
    (void)!base64url_append(buf_str(&args[0]), out);
}

/* Of a PEM file, the first block. */
static void put_from_pem(struct buf *out, struct buf *args)
{
    struct buf text = BUF_INIT;
    for (const char *at = strchrnul(buf_str(&args[0]), '\n'); *at != '\0' && *at != '-'; at++)
        if (*at != '\n')
            buf_put_u8(&text, (uint8_t)*at);
    (void)!base64_append(buf_str(&text), out);
    buf_close(&text);
}

static void put_from_hex(struct buf *out, struct buf *args)
{
    const char *text = buf_str(&args[0]);
    for (size_t i = 0; i + 1 < args[0].len; i += 2)
        buf_put_u8(out, (uint8_t)strtol((char[]){text[i], text[i + 1], '\0'}, NULL, 16));
}

static void put_hex(struct buf *out, struct buf *args)
{
    for (size_t i = 0; i < args[0].len; i++)
        buf_printf(out, "%02x", args[0].data[i]);
}

static void put_block(struct buf *out, struct buf *args)
{
    buf_put_block(out, args[0].data, args[0].len);
}

void template_put_der(struct buf *out, uint8_t tag, const void *content, size_t len)
{
    buf_put_u8(out, tag);
    if (len >= 0x80)
        buf_put_u8(out, len > 0xff ? 0x82 : 0x81);
    if (len > 0xff)
        buf_put_u8(out, (uint8_t)(len >> 8));
    buf_put_u8(out, (uint8_t)len);
    buf_put(out, content, len);
}

static void put_der(struct buf *out, struct buf *args)
{
    template_put_der(out, (uint8_t)strtol(buf_str(&args[0]), NULL, 16), args[1].data, args[1].len);
}

/* ---- Texts ---- */

/* What follows the first occurrence of args[0] in args[1], up to the next "&". */
static void put_after(struct buf *out, struct buf *args)
{
    const char *at = strstr(buf_str(&args[1]), buf_str(&args[0]));
    if (at != NULL && strlen(at) >= args[0].len)
        buf_put(out, at + args[0].len, strcspn(at + args[0].len, "&"));
}

static void put_repeated(struct buf *out, struct buf *args)
{
    for (long n = strtol(buf_str(&args[0]), NULL, 10); n > 0 && args[1].len > 0 && out->len < RESULT_MAX; n--)
        buf_put(out, args[1].data, args[1].len);
}

static void put_time(struct buf *out, struct buf *args)
{
    buf_printf(out, "%lld", (long long)time(NULL) + (int32_t)strtol(buf_str(&args[0]), NULL, 10));
}

/* ---- Hashes and signatures ---- */

static void put_sha256(struct buf *out, struct buf *args)
{
    unsigned char hash[SHA256_DIGEST_LENGTH];
    buf_put(out, SHA256(args[0].data, args[0].len, hash), sizeof hash);
}

static void put_hmac(struct buf *out, struct buf *args)
{
    unsigned char mac[SHA256_DIGEST_LENGTH];
    HMAC(EVP_sha256(), buf_str(&args[0]), (int)args[0].len, args[1].data, args[1].len, mac, NULL);
    buf_put(out, mac, sizeof mac);
}

/* The Ed25519 key that is derived from a name. */
static EVP_PKEY *key_of(const struct buf *name)
{
    unsigned char seed[SHA256_DIGEST_LENGTH];
    return EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, SHA256(name->data, name->len, seed), sizeof seed);
}

static void put_public_key(struct buf *out, struct buf *args)
{
    unsigned char bytes[32];
    EVP_PKEY *key = key_of(&args[0]);
    if (EVP_PKEY_get_raw_public_key(key, bytes, &(size_t){sizeof bytes}) != 1)
        abort();
    buf_put(out, bytes, sizeof bytes);
    EVP_PKEY_free(key);
}

static void put_signature(struct buf *out, struct buf *args)
{
    unsigned char bytes[64];
    EVP_PKEY *key = key_of(&args[0]);
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    if (EVP_DigestSignInit(ctx, NULL, NULL, NULL, key) != 1 ||
        EVP_DigestSign(ctx, bytes, &(size_t){sizeof bytes}, (void *)buf_str(&args[1]), args[1].len) != 1)
        abort();
    buf_put(out, bytes, sizeof bytes);
    EVP_MD_CTX_free(ctx);
    EVP_PKEY_free(key);
}

static void decode_base32(const char *text, struct buf *ret)
{
    unsigned bits = 0, n_bits = 0;
    for (; isalnum((unsigned char)*text); text++) {
        bits = (bits & 0xff) << 5 | ((unsigned)(*text >= 'A' ? *text - 'A' : *text - '2' + 26) & 31);
        if ((n_bits += 5) >= 8)
            buf_put_u8(ret, (uint8_t)(bits >> (n_bits -= 8)));
    }
}

/* The current passcode for a secret in base32, with the defaults of RFC 6238. */
static void put_totp(struct buf *out, struct buf *args)
{
    unsigned char mac[SHA_DIGEST_LENGTH];
    struct buf key = BUF_INIT, period = BUF_INIT;
    decode_base32(buf_str(&args[0]), &key);
    buf_put_u64(&period, (uint64_t)time(NULL) / 30);
    HMAC(EVP_sha1(), buf_str(&key), (int)key.len, period.data, period.len, mac, NULL);
    struct reader code = reader_of(mac + (mac[sizeof mac - 1] & 0xf), 4);
    buf_printf(out, "%06u", (reader_u32(&code) & 0x7fffffff) % 1000000);
    buf_close(&key);
    buf_close(&period);
}

static const struct function {
    const char *name;
    void (*put)(struct buf *out, struct buf *args);
} functions[] = {
    {"b64", put_base64},              /* bytes */
    {"b64url", put_base64url},        /* bytes */
    {"unb64url", put_from_base64url}, /* text */
    {"unpem", put_from_pem},          /* text */
    {"hex", put_hex},                 /* bytes */
    {"x", put_from_hex},              /* text */
    {"block", put_block},             /* bytes, which get a 32-bit length */
    {"der", put_der},                 /* tag in hex | content */
    {"after", put_after},             /* part | text */
    {"repeat", put_repeated},         /* count | bytes */
    {"now", put_time},                /* seconds to add */
    {"sha256", put_sha256},           /* bytes */
    {"hmac", put_hmac},               /* key | bytes */
    {"public", put_public_key},       /* name of a key */
    {"sign", put_signature},          /* name of a key | bytes */
    {"totp", put_totp},               /* secret */
    {0},
};

/* ---- Expanding ---- */

struct expansion {
    const struct template_scope *scope;
    const char *at, *end;
    const struct buf *args; /* of the macro that is being expanded, or NULL */
    int depth;
};

static void expand(struct expansion *ex, bool is_argument, struct buf *out);

static void call(const struct expansion *ex, const char *name, size_t len, struct buf *args, struct buf *out)
{
    for (const struct function *function = functions; function->name != NULL; function++) {
        if (strlen(function->name) == len && memcmp(function->name, name, len) == 0) {
            function->put(out, args);
            return;
        }
    }
    const char *macro = json_string_value(json_object_getn(ex->scope->macros, name, len));
    if (macro != NULL)
        expand(&(struct expansion){ex->scope, macro, macro + strlen(macro), args, ex->depth + 1}, false, out);
}

/* Begins at the opening parenthesis. */
static void expand_call(struct expansion *ex, const char *name, size_t len, struct buf *out)
{
    struct buf args[ARGUMENTS_MAX] = {0};
    ex->depth++;
    for (size_t i = 0; ex->at < ex->end && *ex->at++ != ')'; i += i + 1 < ARGUMENTS_MAX)
        expand(ex, true, &args[i]);
    ex->depth--;
    call(ex, name, len, args, out);
    for (size_t i = 0; i < ARGUMENTS_MAX; i++)
        buf_close(&args[i]);
}

/* Begins behind the dollar sign. */
static void expand_name(struct expansion *ex, struct buf *out)
{
    const char *name = ex->at;
    if (ex->args != NULL && *name >= '1' && *name < '1' + ARGUMENTS_MAX) {
        const struct buf *arg = &ex->args[*ex->at++ - '1'];
        buf_put(out, arg->data, arg->len);
        return;
    }
    while (ex->at < ex->end && (isalnum((unsigned char)*ex->at) || *ex->at == '_'))
        ex->at++;
    size_t len = (size_t)(ex->at - name);
    const json_t *value = json_object_getn(ex->scope->variables, name, len);
    if (ex->at < ex->end && *ex->at == '(' && ex->depth < DEPTH_MAX)
        expand_call(ex, name, len, out);
    else
        buf_put(out, json_string_value(value), json_string_length(value));
}

static void expand(struct expansion *ex, bool is_argument, struct buf *out)
{
    while (ex->at < ex->end && !(is_argument && (*ex->at == '|' || *ex->at == ')'))) {
        char c = *ex->at++;
        if (c == '$')
            expand_name(ex, out);
        else
            buf_put_u8(out, (uint8_t)c);
        if (out->len > RESULT_MAX)
            out->len = RESULT_MAX;
    }
}

void template_expand(const struct template_scope *scope, const char *text, size_t len, struct buf *ret)
{
    expand(&(struct expansion){scope, text, text + len}, false, ret);
}
