/* SPDX-License-Identifier: Apache-2.0 */
/* signature.c — see signature.h. */
#include "aws/signature.h"

#include <ctype.h>
#include <openssl/hmac.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "base/buf.h"
#include "base/encoding.h"
#include "base/secret.h"

#define ALGORITHM   "AWS4-HMAC-SHA256"
#define DIGEST_SIZE 32
#define WHITE_SPACE " \t\r\n"

void aws_hash(const void *data, size_t size, char ret[AWS_HASH_SIZE])
{
    unsigned char digest[DIGEST_SIZE];
    if (EVP_Digest(data, size, digest, NULL, EVP_sha256(), NULL) != 1)
        abort();
    hex_encode(digest, sizeof digest, ret);
}

/* ---- Headers ---- */

void aws_add_header(struct aws_request *request, const char *name, const char *value)
{
    struct buf line = BUF_INIT;
    buf_printf(&line, "%s:", name);
    for (size_t len; *(value += strspn(value, WHITE_SPACE)) != '\0'; value += len) {
        len = strcspn(value, WHITE_SPACE);
        buf_printf(&line, " %.*s", (int)len, value);
    }
    if (line.len > strlen(name) + 1)
        request->headers = must_have(curl_slist_append(request->headers, buf_str(&line)));
    buf_close(&line);
}

static int compare_names(const char *line, const char *other)
{
    size_t len = strcspn(line, ":"), other_len = strcspn(other, ":");
    int order = strncasecmp(line, other, len < other_len ? len : other_len);
    return order != 0 ? order : (len > other_len) - (len < other_len);
}

/* Returns the header whose name follows `last` in the alphabet, or NULL. */
static const char *header_after(const struct curl_slist *headers, const char *last)
{
    const char *next = NULL;
    for (; headers != NULL; headers = headers->next)
        if (compare_names(headers->data, last) > 0 && (next == NULL || compare_names(headers->data, next) < 0))
            next = headers->data;
    return next;
}

static void put_name(struct buf *text, const char *line)
{
    for (; *line != ':'; line++)
        buf_put_u8(text, (uint8_t)tolower((unsigned char)*line));
}

static void put_headers(const struct curl_slist *headers, struct buf *lines, struct buf *names)
{
    for (const char *line = ""; (line = header_after(headers, line)) != NULL;) {
        put_name(lines, line);
        buf_printf(lines, ":%s\n", strchr(line, ' ') + 1);
        buf_puts(names, names->len > 0 ? ";" : "");
        put_name(names, line);
    }
}

/* ---- The URL ---- */

static void put_part(struct buf *text, CURLU *url, CURLUPart which, const char *prefix)
{
    char *part = NULL;
    if (curl_url_get(url, which, &part, CURLU_NO_DEFAULT_PORT) == CURLUE_OK)
        buf_printf(text, "%s%s", prefix, part);
    curl_free(part);
}

static void add_host(struct aws_request *request, CURLU *url)
{
    struct buf host = BUF_INIT;
    put_part(&host, url, CURLUPART_HOST, "");
    put_part(&host, url, CURLUPART_PORT, ":");
    aws_add_header(request, "Host", buf_str(&host));
    buf_close(&host);
}

/* ---- The signature ---- */

static void hash_canonical_request(const struct aws_request *request, CURLU *url, struct buf *ret_names,
                                   char ret[AWS_HASH_SIZE])
{
    struct buf text = BUF_INIT;
    buf_puts(&text, request->method);
    put_part(&text, url, CURLUPART_PATH, "\n");
    buf_puts(&text, "\n");
    put_part(&text, url, CURLUPART_QUERY, "");
    buf_puts(&text, "\n");
    put_headers(request->headers, &text, ret_names);
    buf_printf(&text, "\n%s\n%s", buf_str(ret_names), request->body_hash);
    aws_hash(text.data, text.len, ret);
    buf_close(&text);
}

/* Replaces the key with the text's MAC. A FIPS module may refuse a short key: AWS then refuses the signature. */
static void derive(struct buf *key, const char *text, size_t len)
{
    unsigned char mac[DIGEST_SIZE] = {0};
    HMAC(EVP_sha256(), key->data, (int)key->len, (const unsigned char *)text, len, mac, NULL);
    buf_clear(key);
    buf_put(key, mac, sizeof mac);
    secret_wipe(mac, sizeof mac);
}

/* The signing key is derived from each part of the scope in turn. */
static void put_signature(struct buf *ret, const char *secret_key, const char *scope, const struct buf *text)
{
    struct buf key = BUF_INIT;
    char hex[AWS_HASH_SIZE];
    buf_printf(&key, "AWS4%s", secret_key);
    for (size_t len; *scope != '\0'; scope += len + (scope[len] == '/')) {
        len = strcspn(scope, "/");
        derive(&key, scope, len);
    }
    derive(&key, (const char *)text->data, text->len);
    hex_encode(key.data, key.len, hex);
    buf_puts(ret, hex);
    buf_close(&key);
}

static void add_authorization(struct aws_request *request, CURLU *url, const struct aws_keys *keys, const char *date)
{
    struct buf names = BUF_INIT, scope = BUF_INIT, text = BUF_INIT, value = BUF_INIT;
    char hash[AWS_HASH_SIZE];
    hash_canonical_request(request, url, &names, hash);
    buf_printf(&scope, "%.8s/%s/%s/aws4_request", date, request->region, request->service);
    buf_printf(&text, ALGORITHM "\n%s\n%s\n%s", date, buf_str(&scope), hash);
    buf_printf(&value, ALGORITHM " Credential=%s/%s, SignedHeaders=%s, Signature=", keys->access_key, buf_str(&scope),
               buf_str(&names));
    put_signature(&value, keys->secret_key, buf_str(&scope), &text);
    aws_add_header(request, "Authorization", buf_str(&value));
    buf_close(&names);
    buf_close(&scope);
    buf_close(&text);
    buf_close(&value);
}

void aws_sign(struct aws_request *request, const struct aws_keys *keys)
{
    CURLU *url = must_have(curl_url());
    char date[20];
    strftime(date, sizeof date, "%Y%m%dT%H%M%SZ", gmtime_r(&(time_t){time(NULL)}, &(struct tm){0}));
    if (keys->access_key[0] != '\0' && curl_url_set(url, CURLUPART_URL, request->url, 0) == CURLUE_OK) {
        add_host(request, url);
        aws_add_header(request, "X-Amz-Date", date);
        aws_add_header(request, "X-Amz-Security-Token", keys->token);
        add_authorization(request, url, keys, date);
    }
    curl_url_cleanup(url);
}
